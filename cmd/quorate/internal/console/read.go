package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/lease"
)

// readTimeout bounds all that is read for one page.
const readTimeout = 15 * time.Second

// inventory is what the API has of one namespace or of all. A page reads the lists that it needs.
type inventory struct {
	etcds      v1alpha1.EtcdList
	clusters   v1alpha1.TalosClusterList
	machines   v1alpha1.TalosMachineList
	backups    v1alpha1.TalosEtcdBackupList
	operations v1alpha1.TalosOperationList

	etcdBackups    v1alpha1.EtcdBackupList
	etcdOperations v1alpha1.EtcdOperationList
	// denied has the API server's answer for each list that the person may not read.
	denied map[client.ObjectList]error
}

// read fills lists of the inventory, all at once.
func (in *inventory) read(ctx context.Context, kube client.Reader, namespace string, lists ...client.ObjectList) error {
	errs := make([]error, len(lists))
	var asked sync.WaitGroup
	for i, list := range lists {
		asked.Go(func() { errs[i] = kube.List(ctx, list, client.InNamespace(namespace)) })
	}
	asked.Wait()
	in.denied = map[client.ObjectList]error{}
	for i, err := range errs {
		switch {
		case apierrors.IsForbidden(err):
			in.denied[lists[i]] = err
		case apierrors.IsNotFound(err) && (lists[i] == &in.etcdBackups || lists[i] == &in.etcdOperations):
			// An older installation has neither kind.
		case apierrors.IsNotFound(err):
			return fmt.Errorf("%w. Run quorate doctor to check whether Quorate is installed in this cluster", err)
		case err != nil:
			return err
		}
	}
	return nil
}

// unknown says what could not be read, and why.
func (in *inventory) unknown() (out []string) {
	for _, err := range in.denied {
		out = append(out, err.Error()+". The ClusterRole quorate-viewer grants this permission.")
	}
	slices.Sort(out)
	return out
}

// family is a TalosCluster with the objects that name it.
type family struct {
	cluster    *v1alpha1.TalosCluster
	machines   []v1alpha1.TalosMachine
	backups    []v1alpha1.TalosEtcdBackup
	operations []v1alpha1.TalosOperation
	// backupsDenied says that there may be backups all the same.
	backupsDenied bool
}

func (in *inventory) families() []family {
	out, byName := make([]family, len(in.clusters.Items)), map[client.ObjectKey]*family{}
	for i := range out {
		out[i] = family{cluster: &in.clusters.Items[i], backupsDenied: in.denied[&in.backups] != nil}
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

// family reads one TalosCluster, and says what of it could not be read.
func (s *server) family(ctx context.Context, key client.ObjectKey) (family, []string, error) {
	in := inventory{clusters: v1alpha1.TalosClusterList{Items: make([]v1alpha1.TalosCluster, 1)}}
	if err := s.kube.Get(ctx, key, &in.clusters.Items[0]); err != nil {
		return family{}, nil, err
	}
	err := in.read(ctx, s.kube, key.Namespace, &in.machines, &in.backups, &in.operations)
	return in.families()[0], in.unknown(), err
}

// entry is a line of a log.
type entry struct {
	At      time.Time
	Text    string
	Warning bool
}

const maxEvents = 15

// events reads the newest events of objects in one namespace. Those of all but the first object
// are told with its name.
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

// unattendedAfter leaves room for a change of the leading manager, and for clocks that differ.
const unattendedAfter = 2 * time.Minute

// doubt says why the statuses that the API has may be old. It is zero if nothing speaks for that.
type doubt struct {
	// Rewinds lead to restores that have put the API back, and whose controller has not returned.
	Rewinds []link
	// Unattended is since when no manager has run, for somebody who may read their lease.
	Unattended time.Time
}

func (s *server) doubt(ctx context.Context) doubt {
	d, election := doubt{Rewinds: s.outages(false)}, &coordinationv1.Lease{}
	err := s.kube.Get(ctx, client.ObjectKey{Namespace: s.Installation, Name: lease.Election}, election)
	if renewed := election.Spec.RenewTime; err == nil && renewed != nil && now().Sub(renewed.Time) > unattendedAfter {
		d.Unattended = renewed.Time
	}
	return d
}
