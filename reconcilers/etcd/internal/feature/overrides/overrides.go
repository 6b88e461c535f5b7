// Package overrides reports the annotations that skip a check of an Etcd.
package overrides

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/internal/override"
)

// Memory has the overrides that a watch has seen and no reconcile has handled. An object is usually
// annotated and deleted at once, so the next reconcile may not find it.
type Memory struct {
	mu   sync.Mutex
	seen []v1alpha1.Override
	// scan is of the objects that no watch covers. Only reconciles use it.
	scan override.Scan
}

// Note remembers the override on an object of an Etcd, if it has one. It may be called during a reconcile.
func (m *Memory) Note(o client.Object, now metav1.Time) {
	noted, found := overrideOn(o, namesByLabel(o), now)
	m.mu.Lock()
	defer m.mu.Unlock()
	if found && len(m.seen) < override.Max && override.Index(m.seen, noted) < 0 {
		m.seen = append(m.seen, noted)
	}
}

func (m *Memory) list() []v1alpha1.Override {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.seen)
}

func (m *Memory) dropOldest(count int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seen = slices.Clone(m.seen[count:])
}

// Reconciler has the steps that report overrides, for one reconcile.
type Reconciler struct {
	State  *state.Observed
	Out    *state.Outcome
	Memory *Memory
	Cache  client.Reader
	Live   client.Reader
	Events events.EventRecorder
	// CanReadBackups is set if the kind EtcdBackup is installed.
	CanReadBackups bool

	seen, unreported []v1alpha1.Override
}

// Record sets status.overrides in memory. It reads the objects after the Memory: an override that is
// missing from older objects would be reported as ended, and once more by the next reconcile.
func (r *Reconciler) Record(ctx context.Context) error {
	s, seen := r.State, r.Memory.list()
	objects, err := r.readObjects(ctx)
	if err != nil { // The rest of the status matters more, and the next reconcile tries again.
		r.Out.Log.V(1).Info("cannot read the overrides", "why", err.Error())
		return nil
	}
	var found []v1alpha1.Override
	for _, o := range objects {
		if annotated, ok := overrideOn(o, s.Names, s.Now()); ok {
			found = append(found, annotated)
		}
	}
	for _, o := range r.Out.Status.Overrides { // A failed read does not end an override.
		if _, isRead := s.Volumes[o.Name]; o.Kind == "PersistentVolume" && !isRead && s.VolumesErr != nil {
			found = append(found, o)
		}
	}
	scanner := override.Scanner{Live: r.Live, Clock: s.Clock, Log: r.Out.Log, Namespace: s.Etcd.Namespace, Recorded: r.Out.Status.Overrides}
	found = append(found, scanner.Renew(ctx, &r.Memory.scan, func(ctx context.Context) []override.Ref {
		return append(unwatchedObjects(s.Names, objects), r.backupKeys(ctx)...)
	})...)
	r.seen = seen
	r.Out.Status.Overrides, r.unreported = override.Update(r.Out.Status.Overrides, found, seen)
	return nil
}

// backupKeys returns the Secrets with the keys of the Etcd's backups, or those of the recorded overrides if the backups are unknown.
func (r *Reconciler) backupKeys(ctx context.Context) (keys []override.Ref) {
	if !r.CanReadBackups {
		return nil
	}
	backups, err := observe.BackupsOf(ctx, r.Cache, r.State.Etcd)
	if err != nil {
		r.Out.Log.V(1).Info("cannot find the keys of the backups", "why", err.Error())
		return override.RefsOf(r.Out.Status.Overrides, "secrets")
	}
	for _, b := range backups {
		keys = append(keys, override.Ref{Resource: "secrets", Name: b.Spec.IdentityRef.Name})
	}
	return keys
}

// readObjects returns the Etcd and the cached objects that admission protects, in a stable order. They must not be changed.
func (r *Reconciler) readObjects(ctx context.Context) ([]client.Object, error) {
	n, objects := r.State.Names, []client.Object{r.State.Etcd}
	for _, named := range []struct {
		name string
		into client.Object
	}{
		{n.StatefulSet(), &appsv1.StatefulSet{}}, {n.Etcd.Name, &policyv1.PodDisruptionBudget{}}, {n.ConfigMap(), &corev1.ConfigMap{}},
		{n.ClientService(), &corev1.Service{}}, {n.PeerService(), &corev1.Service{}},
	} {
		if err := r.Cache.Get(ctx, n.Key(named.name), named.into); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("get %T %s: %w", named.into, named.name, err)
		}
		objects = append(objects, named.into)
	}
	own := []client.ListOption{client.InNamespace(n.Etcd.Namespace), client.MatchingLabels(n.Labels()), client.UnsafeDisableDeepCopy}
	for _, list := range []client.ObjectList{&corev1.PodList{}, &corev1.PersistentVolumeClaimList{}} {
		if err := r.Cache.List(ctx, list, own...); err != nil {
			return nil, fmt.Errorf("get %T: %w", list, err)
		}
		first := len(objects)
		_ = meta.EachListItem(list, func(o runtime.Object) error { // These lists always have items.
			objects = append(objects, o.(client.Object))
			return nil
		})
		slices.SortFunc(objects[first:], func(a, b client.Object) int { return strings.Compare(a.GetName(), b.GetName()) })
	}
	for i := range render.MaxOrdinals {
		if volume := r.State.Volume(i); volume != nil {
			objects = append(objects, volume)
		}
	}
	return objects, nil
}

// Report logs, counts and sends an event for each new override. It must follow the write of the status.
func (r *Reconciler) Report(context.Context) error {
	e := r.State.Etcd
	r.Memory.dropOldest(len(r.seen))
	for _, o := range r.unreported {
		r.Out.Metrics.CountOverride(e, o.Annotation)
		override.Report(r.Events, r.Out.Log, e, o, override.Index(e.Status.Overrides, o) >= 0)
	}
	return nil
}
