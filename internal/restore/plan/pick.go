package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// ErrChoice means that what is to be restored was not said, and is not the only one of its kind; or
// there is nothing of the name.
var ErrChoice = errors.New("cannot determine what to restore")

// choice is an ErrChoice that says no more than what to choose.
type choice string

func (c choice) Error() string { return string(c) }
func (choice) Unwrap() error   { return ErrChoice }

func choicef(format string, args ...any) error { return choice(fmt.Sprintf(format, args...)) }

// pickCluster is the named cluster, or the only one of the namespace.
func pickCluster(ctx context.Context, kube client.Reader, namespace, name string) (*v1alpha1.TalosCluster, error) {
	if name != "" {
		return named(ctx, kube, namespace, name, "TalosCluster", &v1alpha1.TalosCluster{})
	}
	var list v1alpha1.TalosClusterList
	if err := kube.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list the TalosClusters in %s: %w", namespace, err)
	}
	if len(list.Items) == 0 {
		return nil, choicef("no TalosCluster found in namespace %s; select another namespace with -n", namespace)
	}
	var names []string
	for _, c := range list.Items {
		names = append(names, c.Name)
	}
	if err := only(names, "TalosCluster", "in namespace "+namespace, "quorate restore talos NAME"); err != nil {
		return nil, err
	}
	return &list.Items[0], nil
}

// pickBackup is the named backup, of whatever cluster, or the only one of the cluster.
func pickBackup(ctx context.Context, kube client.Reader, cluster *v1alpha1.TalosCluster, name string) (*v1alpha1.TalosEtcdBackup, error) {
	if name != "" {
		return named(ctx, kube, cluster.Namespace, name, "TalosEtcdBackup", &v1alpha1.TalosEtcdBackup{})
	}
	var list v1alpha1.TalosEtcdBackupList
	if err := kube.List(ctx, &list, client.InNamespace(cluster.Namespace)); err != nil {
		return nil, fmt.Errorf("list the TalosEtcdBackups in %s: %w", cluster.Namespace, err)
	}
	ours := slices.DeleteFunc(list.Items, func(b v1alpha1.TalosEtcdBackup) bool { return b.Spec.ClusterRef.Name != cluster.Name })
	var names []string
	for _, b := range ours {
		names = append(names, b.Name)
	}
	if err := only(names, "TalosEtcdBackup", "for cluster "+cluster.Name, "--backup"); err != nil {
		return nil, err
	}
	return &ours[0], nil
}

// pickSnapshot is the named snapshot, or the newest. One that is not listed is an answer
// too, with the time that its name has.
func pickSnapshot(b *v1alpha1.TalosEtcdBackup, name string) (s v1alpha1.Snapshot, err error) {
	if name == "" {
		if len(b.Status.Snapshots) == 0 {
			return s, choicef("TalosEtcdBackup %s has no snapshots yet; take one with %s", b.Name, shell.Command("quorate", "backup", "now", b.Name, "-n", b.Namespace))
		}
		s = defaultAmong(b.Status.Snapshots)
		if err := listed.Of(b).CheckSuccessor(s, s.Revision); err != nil {
			return s, choice(err.Error())
		}
		return s, nil
	}
	if s, ok := listed.Of(b).Snapshot(name); ok {
		return s, nil
	}
	taken, ok := snapshot.ParseName(name)
	if !ok {
		return s, choicef("%q is not a valid snapshot name; expected a name such as etcd-20300102T150405Z.snapshot.age", name)
	}
	return v1alpha1.Snapshot{Name: name, Time: metav1.NewTime(taken)}, nil
}

// defaultAmong falls back on a safety snapshot if there is no other. snapshots are sorted newest first, and not empty.
func defaultAmong(snapshots []v1alpha1.Snapshot) v1alpha1.Snapshot {
	if s, ok := stored.DefaultSnapshot(snapshots); ok {
		return s
	}
	return snapshots[0]
}

func named[O client.Object](ctx context.Context, kube client.Reader, namespace, name, kind string, into O) (O, error) {
	err := kube.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, into)
	if apierrors.IsNotFound(err) {
		return into, choicef("%s %s not found in namespace %s", kind, name, namespace)
	}
	if err != nil {
		return into, fmt.Errorf("get %s %s: %w", kind, name, err)
	}
	return into, nil
}

func only(names []string, kind, where, selector string) error {
	switch len(names) {
	case 1:
		return nil
	case 0:
		return choicef("no %s found %s", kind, where)
	}
	slices.Sort(names)
	return choicef("found more than one %s %s: %s; select one with %s", kind, where, strings.Join(names, ", "), selector)
}

// managerLabels are those of the manager's Deployment.
var managerLabels = client.MatchingLabels{"app.kubernetes.io/name": "quorate", "app.kubernetes.io/component": "manager"}

// ControllerNode is the name of the Node that the controller runs on: of the manager's
// pod that holds the lease, looked for in the namespace of the installation, then in the
// cluster's, then everywhere. Empty if there is no such pod here: it runs elsewhere.
func ControllerNode(ctx context.Context, kube client.Reader, installation, namespace string) (string, error) {
	for _, where := range []string{installation, namespace, corev1.NamespaceAll} {
		var pods corev1.PodList
		if err := kube.List(ctx, &pods, client.InNamespace(where), managerLabels); err != nil {
			return "", fmt.Errorf("list the manager's pods: %w", err)
		}
		running := slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool {
			return p.Spec.NodeName == "" || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
		})
		if len(running) > 0 {
			return leader(ctx, kube, running)
		}
	}
	return "", nil
}

// leader is the Node of the pod that holds the lease; the first one by name if none does
// just now.
func leader(ctx context.Context, kube client.Reader, pods []corev1.Pod) (string, error) {
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return strings.Compare(a.Name, b.Name) })
	var election coordinationv1.Lease
	err := kube.Get(ctx, types.NamespacedName{Namespace: pods[0].Namespace, Name: lease.Election}, &election)
	if err != nil && !apierrors.IsNotFound(err) {
		return "", fmt.Errorf("get Lease %s to find the leading manager replica: %w", lease.Election, err)
	}
	holder := ""
	if election.Spec.HolderIdentity != nil {
		holder, _, _ = strings.Cut(*election.Spec.HolderIdentity, "_") // the host name, which is the pod's or, on the host's network, the Node's
	}
	for _, p := range pods {
		if holder != "" && (p.Name == holder || p.Spec.NodeName == holder) {
			return p.Spec.NodeName, nil
		}
	}
	return pods[0].Spec.NodeName, nil
}

// NewerChanges returns a sentence if a backup has recorded changes after a snapshot, which a restore of that
// snapshot would not use.
func NewerChanges(b v1alpha1.Backup, s v1alpha1.Snapshot) string {
	newest, isNewer := listed.Of(b).RangeAfter(s)
	if !isNewer {
		return ""
	}
	return fmt.Sprintf("Backup %s has recorded newer changes, up to %s (revision %d). "+
		"To keep them, restore to the latest state or to a time (on the command line, --latest or --time).",
		b.GetName(), conditions.Time(newest.To.Time), newest.ToRevision)
}

// UnnamedStateBlocker returns why a restore has to name its state instead of using the newest snapshot, or "". That snapshot lacks
// the later changes, and the latest state may have the mistake that the restore is to undo.
func UnnamedStateBlocker(b v1alpha1.Backup, newestSnapshot v1alpha1.Snapshot) string {
	for _, earlier := range b.BackupStatus().EarlierEtcds {
		if string(earlier.Snapshot) == newestSnapshot.Name && earlier.Revision > max(newestSnapshot.Revision, 1) {
			return fmt.Sprintf("Backup %s has recorded changes of an earlier Etcd after the newest snapshot, so choose the state to restore: "+
				"--snapshot %[2]s --revision %[3]d for all of them, or --snapshot %[2]s for none of them.", b.GetName(), earlier.Snapshot,
				earlier.Revision)
		}
	}
	newest, isNewer := listed.Of(b).RangeAfter(newestSnapshot)
	if !isNewer {
		return ""
	}
	return fmt.Sprintf("Backup %s has recorded changes after the newest snapshot, so choose the state to restore: "+
		"--latest for all of them, up to revision %d; --time %s or an earlier time, back to %s, for the state before a mistake; "+
		"or --snapshot %s for none of them.",
		b.GetName(), newest.ToRevision, conditions.Time(newest.To.Time), conditions.Time(newest.From.Time), newestSnapshot.Name)
}

// ConcurrentHistory returns a warning if a backup lists snapshots of another cluster that ran at the same time.
// named is the snapshot or the base that the user has named, if any.
func ConcurrentHistory(b v1alpha1.Backup, named string) []string {
	const other = "another cluster that ran at the same time, such as a restored copy"
	for _, s := range b.BackupStatus().OtherSnapshots {
		switch {
		case s.Concurrent && s.Name == named:
			return []string{fmt.Sprintf("Snapshot %s is of %s. All data of this cluster is replaced.", s.Name, other)}
		case s.Concurrent && named == "":
			return []string{fmt.Sprintf("Backup %s also has data of %s. That data is not used unless you name one of its snapshots, such as %s.",
				b.GetName(), other, s.Name)}
		}
	}
	return nil
}
