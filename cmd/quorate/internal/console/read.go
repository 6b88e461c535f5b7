package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate/report"
)

// readTimeout limits all reads for one page together.
const readTimeout = 15 * time.Second

// readTalosObjects reads one TalosCluster with its objects. It also returns a message for each list that the
// user may not read.
func (s *server) readTalosObjects(ctx context.Context, key client.ObjectKey) (report.TalosObjects, []string, error) {
	in := report.Inventory{Installation: s.Installation, Clusters: v1alpha1.TalosClusterList{Items: make([]v1alpha1.TalosCluster, 1)}}
	if err := s.kube.Get(ctx, key, &in.Clusters.Items[0]); err != nil {
		return report.TalosObjects{}, nil, err
	}
	err := in.Read(ctx, s.kube, key.Namespace, &in.Machines, &in.Backups, &in.Operations)
	return in.ByCluster()[0], in.Unknown(), err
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

// staleness explains why the statuses in the API may be out of date. It is zero if there is no sign of that.
type staleness struct {
	// Restores link to the restores that have reverted the API to a snapshot, and that the controller has not resumed yet.
	Restores []link
	// NoManagerSince is when a manager last renewed its Lease. It is set only if the user may read the Lease.
	NoManagerSince time.Time
}

func (s *server) staleness(ctx context.Context) staleness {
	d := staleness{Restores: s.activeRestores(false)}
	if manager := report.ReadManager(ctx, s.kube, s.Installation); manager.State == report.ManagerAbsent {
		d.NoManagerSince = manager.LastSeen
	}
	return d
}
