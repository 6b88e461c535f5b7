package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/lease"
)

// readTimeout limits all reads for one page together.
const readTimeout = 15 * time.Second

// inventory holds the objects of one namespace or of all namespaces. A page reads only the lists that it needs.
type inventory struct {
	etcds      v1alpha1.EtcdList
	clusters   v1alpha1.TalosClusterList
	machines   v1alpha1.TalosMachineList
	backups    v1alpha1.TalosEtcdBackupList
	operations v1alpha1.TalosOperationList

	etcdBackups    v1alpha1.EtcdBackupList
	etcdOperations v1alpha1.EtcdOperationList
	external       v1alpha1.ExternalEtcdBackupList
	// denied has the API server's error for each list that the user may not read.
	denied map[client.ObjectList]error
}

// read fills the given lists of the inventory in parallel.
func (in *inventory) read(ctx context.Context, kube client.Reader, namespace string, lists ...client.ObjectList) error {
	errs := parallel.Map(lists, func(list client.ObjectList) error { return kube.List(ctx, list, client.InNamespace(namespace)) })
	in.denied = map[client.ObjectList]error{}
	external := slices.Index(lists, client.ObjectList(&in.external))
	for i, err := range errs {
		switch {
		case apierrors.IsForbidden(err):
			in.denied[lists[i]] = err
		case apierrors.IsNotFound(err) && (lists[i] == &in.etcdBackups || lists[i] == &in.etcdOperations || lists[i] == &in.external):
			// An older installation lacks these kinds.
		case apierrors.IsNotFound(err) && external >= 0 && errs[external] == nil:
			// An installation may have no other kind than ExternalEtcdBackup.
		case apierrors.IsNotFound(err):
			return fmt.Errorf("%w. Run quorate doctor to check whether Quorate is installed in this cluster", err)
		case err != nil:
			return err
		}
	}
	return nil
}

// unknown returns a message for each list that the user may not read.
func (in *inventory) unknown() (out []string) {
	for _, err := range in.denied {
		out = append(out, err.Error()+". The ClusterRole quorate-viewer grants this permission.")
	}
	slices.Sort(out)
	return out
}

// talosObjects are a TalosCluster and the objects that refer to it.
type talosObjects struct {
	cluster    *v1alpha1.TalosCluster
	machines   []v1alpha1.TalosMachine
	backups    []v1alpha1.TalosEtcdBackup
	operations []v1alpha1.TalosOperation
	// backupsDenied is set if the user may not list backups, so some may exist although backups is empty.
	backupsDenied bool
}

func (in *inventory) byCluster() []talosObjects {
	out, byName := make([]talosObjects, len(in.clusters.Items)), map[client.ObjectKey]*talosObjects{}
	for i := range out {
		out[i] = talosObjects{cluster: &in.clusters.Items[i], backupsDenied: in.denied[&in.backups] != nil}
		byName[client.ObjectKeyFromObject(out[i].cluster)] = &out[i]
	}
	for _, m := range in.machines.Items {
		if f := byName[client.ObjectKey{Namespace: m.Namespace, Name: m.Spec.ClusterRef.Name}]; f != nil {
			f.machines = append(f.machines, m)
		}
	}
	for _, b := range in.backups.Items {
		if f := byName[client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name}]; f != nil {
			f.backups = append(f.backups, b)
		}
	}
	for _, o := range in.operations.Items {
		if f := byName[client.ObjectKey{Namespace: o.Namespace, Name: o.Spec.ClusterRef.Name}]; f != nil {
			f.operations = append(f.operations, o)
		}
	}
	return out
}

// readTalosObjects reads one TalosCluster with its objects. It also returns a message for each list that the
// user may not read.
func (s *server) readTalosObjects(ctx context.Context, key client.ObjectKey) (talosObjects, []string, error) {
	in := inventory{clusters: v1alpha1.TalosClusterList{Items: make([]v1alpha1.TalosCluster, 1)}}
	if err := s.kube.Get(ctx, key, &in.clusters.Items[0]); err != nil {
		return talosObjects{}, nil, err
	}
	err := in.read(ctx, s.kube, key.Namespace, &in.machines, &in.backups, &in.operations)
	return in.byCluster()[0], in.unknown(), err
}

// entry is one line of a log on a page.
type entry struct {
	At      time.Time
	Text    string
	Warning bool
}

const maxEvents = 15

// events reads the newest events of objects in one namespace. It prefixes each message with the object's name,
// except for the first object.
func (s *server) events(ctx context.Context, objects ...client.Object) (out []entry, _ error) {
	names := map[types.UID]string{objects[0].GetUID(): ""}
	for _, o := range objects[1:] {
		names[o.GetUID()] = o.GetName() + ": "
	}
	about := client.MatchingFields{"involvedObject.apiVersion": v1alpha1.GroupVersion.String()}
	if len(objects) == 1 {
		about["involvedObject.name"] = objects[0].GetName()
	}
	var list corev1.EventList
	if err := s.kube.List(ctx, &list, client.InNamespace(objects[0].GetNamespace()), about); err != nil {
		return nil, err
	}
	for _, e := range list.Items {
		at := cmp.Or(e.LastTimestamp.Time, e.EventTime.Time, e.CreationTimestamp.Time)
		if e.Series != nil {
			at = e.Series.LastObservedTime.Time
		}
		if name, ours := names[e.InvolvedObject.UID]; ours {
			out = append(out, entry{at, name + e.Message, e.Type == corev1.EventTypeWarning})
		}
	}
	slices.SortStableFunc(out, func(a, b entry) int { return b.At.Compare(a.At) })
	return out[:min(len(out), maxEvents)], nil
}

// managerAbsentAfter is how old the leader election Lease must be before the console warns. It allows for a
// change of leader and for clock skew.
const managerAbsentAfter = 2 * time.Minute

// staleness explains why the statuses in the API may be out of date. It is zero if there is no sign of that.
type staleness struct {
	// Restores link to the restores that have reverted the API to a snapshot, and that the controller has not resumed yet.
	Restores []link
	// NoManagerSince is when a manager last renewed its Lease. It is set only if the user may read the Lease.
	NoManagerSince time.Time
}

func (s *server) staleness(ctx context.Context) staleness {
	d, election := staleness{Restores: s.activeRestores(false)}, &coordinationv1.Lease{}
	err := s.kube.Get(ctx, client.ObjectKey{Namespace: s.Installation, Name: lease.Election}, election)
	if renewed := election.Spec.RenewTime; err == nil && renewed != nil && now().Sub(renewed.Time) > managerAbsentAfter {
		d.NoManagerSince = renewed.Time
	}
	return d
}
