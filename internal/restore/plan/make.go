package plan

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
)

// Request is what somebody would like to restore. An empty cluster or backup is the only
// one there is, an empty snapshot the newest.
type Request struct {
	Namespace, Cluster, Backup, Snapshot string
	WithoutUndo, AllowUnconditionalStore bool
	// AllowUnsigned lets a snapshot pass for which nobody can vouch.
	AllowUnsigned bool
	// Installation is the namespace of the manager.
	Installation string
	// Quorate is the version of this program.
	Quorate string
}

// Beyond reads the object store, etcd and the machines, which takes Secrets. The plan leaves out
// whatever the caller may not read.
type Beyond interface {
	// Secrets reads the cluster's secrets bundle.
	Secrets(ctx context.Context) (Secrets, error)
	// Then is what is recorded beside a snapshot. ErrNotWhole if nothing is.
	Then(ctx context.Context, snapshot string) (Then, error)
	// Marker is that of a restore that has begun; nil if none has.
	Marker(ctx context.Context) (*restoring.OtherMarker, error)
	// Now asks the cluster's etcd.
	Now(ctx context.Context) (Now, error)
	// Survey asks the control plane nodes. After an error it has what the other nodes said.
	Survey(ctx context.Context) (Survey, error)
	// Found is what is in a snapshot.
	Found(ctx context.Context, name string) (snapshot.Inspection, error)
	// KeysThen and KeysNow are the keys below a prefix, sorted, of the snapshot and of
	// etcd as it is now. A list ends with its first error.
	KeysThen(ctx context.Context, snapshot, prefix string) iter.Seq2[string, error]
	KeysNow(ctx context.Context, prefix string) iter.Seq2[etcd.Key, error]
	// Reported is what a machine calls its Node, empty if it does not say.
	Reported(ctx context.Context, m *v1alpha1.TalosMachine) string
	// Close gives up what is open.
	Close() error
}

// ErrNotWhole means that nothing is recorded beside the snapshot, so that it is not whole.
var ErrNotWhole = errors.New("the object store has no complete snapshot with this name")

// Open reaches what lies behind the Secrets of a cluster and one of its backups.
type Open func(ctx context.Context, cluster *v1alpha1.TalosCluster, backup *v1alpha1.TalosEtcdBackup, machines []v1alpha1.TalosMachine) (Beyond, error)

// Bounds of one question beyond the API server, and of the time without progress while a snapshot is read.
const (
	readTimeout    = 30 * time.Second
	compareTimeout = 10 * time.Minute
)

// Make reads and plans. It fails with ErrChoice if it is open what is to be restored, and
// if the API server does not answer; that the caller may not do something is no failure.
// Without open, nothing beyond the API server is asked.
func Make(ctx context.Context, kube client.Reader, open Open, r Request, now time.Time) (*Plan, error) {
	f := &facts{request: r, now: now}
	for _, read := range []func(context.Context, client.Reader) error{f.readChoice, f.readMachines, f.readOperations} {
		if err := read(ctx, kube); err != nil {
			return nil, err
		}
	}
	beyond, err := f.open(ctx, open)
	if err != nil {
		f.missing("Could not inspect the snapshot and etcd", err)
	}
	if beyond != nil {
		defer func() { _ = beyond.Close() }() // nothing was written
		f.readBeyond(ctx, beyond)
	}
	f.readOwn(ctx, kube, beyond)
	return f.plan(), nil
}

func (f *facts) open(ctx context.Context, open Open) (Beyond, error) {
	if open == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return open(ctx, f.cluster, f.backup, f.machines)
}

func (f *facts) missing(what string, err error) {
	f.unknown = append(f.unknown, fmt.Sprintf("%s: %v.", what, err))
}

func (f *facts) readChoice(ctx context.Context, kube client.Reader) (err error) {
	if f.cluster, err = pickCluster(ctx, kube, f.request.Namespace, f.request.Cluster); err != nil {
		return err
	}
	if f.backup, err = pickBackup(ctx, kube, f.cluster, f.request.Backup); err != nil {
		return err
	}
	f.snapshot, f.listed, err = pickSnapshot(f.backup, f.request.Snapshot)
	return err
}

// readMachines also gives etcd's revision: that of a list is the store's own.
func (f *facts) readMachines(ctx context.Context, kube client.Reader) error {
	var list v1alpha1.TalosMachineList
	if err := kube.List(ctx, &list, client.InNamespace(f.cluster.Namespace)); err != nil {
		return fmt.Errorf("list the TalosMachines in %s: %w", f.cluster.Namespace, err)
	}
	f.machines = slices.DeleteFunc(list.Items, func(m v1alpha1.TalosMachine) bool { return m.Spec.ClusterRef.Name != f.cluster.Name })
	slices.SortFunc(f.machines, func(a, b v1alpha1.TalosMachine) int { return strings.Compare(a.Name, b.Name) })
	f.revision, _ = strconv.ParseInt(list.ResourceVersion, 10, 64) // 0 if it is none: not known
	return nil
}

func (f *facts) readOperations(ctx context.Context, kube client.Reader) error {
	operations, err := controlplane.UnfinishedOf(ctx, kube, f.cluster.Namespace, f.cluster.Name)
	for _, o := range operations {
		f.unfinished = append(f.unfinished, restoring.Unfinished{Name: o.Name, Phase: o.Status.Phase})
	}
	return err
}

// readOwn finds the controller's machine. That it could not be looked for is said, since
// then nothing in the plan says whose wipe ends the controller.
func (f *facts) readOwn(ctx context.Context, kube client.Reader, beyond Beyond) {
	name, err := ControllerNode(ctx, kube, f.request.Installation, f.cluster.Namespace)
	if err != nil {
		f.missing("Could not determine where the controller runs", err)
	}
	if name == "" {
		return
	}
	node := &corev1.Node{}
	if err := kube.Get(ctx, types.NamespacedName{Name: name}, node); err != nil {
		node = nil // then its addresses say nothing
	}
	var reported prepare.Reported
	if beyond != nil {
		reported = beyond.Reported
	}
	f.own = prepare.MachineOf(ctx, f.machines, name, node, reported)
}

// readBeyond reads what lies beyond the API server, and says of each piece if it could not.
func (f *facts) readBeyond(ctx context.Context, beyond Beyond) {
	read := func(failed string, do func(context.Context) error) {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		if err := do(ctx); err != nil {
			f.missing(failed, err)
		}
	}
	read("Could not read the snapshot's metadata", func(ctx context.Context) error { return f.readMeta(ctx, beyond) })
	read("Could not compare the CAs and the backup encryption key", into(&f.secrets, beyond.Secrets))
	read("Could not check whether another restore has started", into(&f.marker, beyond.Marker))
	read("Could not read the etcd revision and alarms", func(ctx context.Context) error { return f.readEtcd(ctx, beyond) })
	read("Could not check that the control plane nodes can be wiped and can rejoin etcd", into(&f.survey, beyond.Survey))
	if f.then == nil {
		return
	}
	if err := f.inspect(ctx, beyond); errors.Is(err, snapshot.ErrDamaged) {
		f.damaged = err.Error()
		return
	} else if err != nil {
		f.missing("Could not check the snapshot for the objects that the controllers need after the restore", err)
	}
	if err := f.compare(ctx, beyond); err != nil {
		f.missing("Could not compare the current objects with the snapshot", err)
	}
}

// readMeta also knows of a snapshot that the backup's status does not list yet, or that is
// gone although it does. Where nobody named one, the newest is taken that is not gone and
// whose description can be believed.
func (f *facts) readMeta(ctx context.Context, beyond Beyond) error {
	then, err := beyond.Then(ctx, f.snapshot.Name)
	if unfit(then, err) && f.request.Snapshot == "" {
		for _, s := range defaults(f.backup)[1:] {
			older, failed := beyond.Then(ctx, s.Name)
			if unfit(older, failed) {
				continue
			}
			if failed == nil {
				f.gone, f.snapshot = f.snapshot.Name, s
			}
			then, err = older, failed
			break
		}
	}
	if errors.Is(err, ErrNotWhole) {
		f.listed = false
		return nil
	}
	if err != nil {
		return err
	}
	f.then, f.listed = &then, true
	f.snapshot.Time.Time = then.Time
	if then.Revision > 0 {
		f.snapshot.Revision = then.Revision
	}
	return nil
}

func unfit(t Then, err error) bool {
	return errors.Is(err, ErrNotWhole) || err == nil && t.Unproved != ""
}

func (f *facts) readEtcd(ctx context.Context, beyond Beyond) error {
	now, err := beyond.Now(ctx)
	if err != nil {
		return err
	}
	f.alarms = now.Alarms
	if now.Revision > 0 {
		f.revision = now.Revision
	}
	return nil
}

func (f *facts) inspect(ctx context.Context, beyond Beyond) error {
	ctx, cancel := progress.WithTimeout(ctx, compareTimeout)
	defer cancel()
	found, err := beyond.Found(ctx, f.snapshot.Name)
	if err == nil {
		f.found = &found
	}
	return progress.Explain(ctx, err)
}

func (f *facts) compare(ctx context.Context, beyond Beyond) (err error) {
	ctx, cancel := progress.WithTimeout(ctx, compareTimeout)
	defer cancel()
	f.differences, err = compare(ctx, beyond.KeysNow(ctx, registry), beyond.KeysThen(ctx, f.snapshot.Name, registry), f.snapshot.Revision)
	if err == nil && f.lost().Revisions >= snapshot.RevisionBump {
		f.unknown = append(f.unknown, "The cluster has been restored since this snapshot was taken. Objects reverted by that restore are not counted as changed.")
	}
	return err
}

// into returns a function that stores what get returns.
func into[T any](to *T, get func(context.Context) (T, error)) func(context.Context) error {
	return func(ctx context.Context) (err error) {
		*to, err = get(ctx)
		return err
	}
}
