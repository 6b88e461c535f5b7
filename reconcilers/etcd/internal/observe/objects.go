// Package observe fills the state.Observed of a reconcile from Kubernetes and etcd, and reports
// what it could not read.
package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Memory has the time of the last event about an expiring certificate, and what was last read about each pod and its volume.
type Memory struct {
	expiryWarnedAt time.Time
	reasons        [render.MaxOrdinals]reasons
	mountable      [render.MaxOrdinals]mountable
}

// Observer reads the state of one Etcd.
type Observer struct {
	State  *state.Observed
	Out    *state.Outcome
	Memory *Memory
	// Cache may be out of date. Live reads from the API server.
	Cache, Live client.Reader
	Remote      *remote.Client

	certificatesRead bool
}

// ReadObjects reads the StatefulSet, the pods, the PVCs and their volumes. It must run before ReadMembers, so that
// a pod whose agent has finished is certain to be in the member list.
func (o *Observer) ReadObjects(ctx context.Context) (err error) {
	o.State.Set, err = o.LiveStatefulSet(ctx)
	switch foreign := errors.Is(err, state.ErrForeign); {
	case foreign && o.State.Etcd.DeletionTimestamp.IsZero(): // It does not hold up a deletion.
		return cmp.Or(o.Out.Tolerate(err), state.ErrSkipToStatus)
	case err != nil && !foreign:
		return err
	}
	if err := ReadPods(ctx, o.Cache, o.State); err != nil {
		return err
	}
	o.readVolumes(ctx)
	o.readPodCreationFailure(ctx)
	return nil
}

// ReadNamespace finds out whether the namespace of an Etcd that shares its cluster was deleted. Kubernetes
// may wait for the pods before it deletes the Etcd, and the pods wait for their members to be removed.
func (o *Observer) ReadNamespace(ctx context.Context) {
	if !o.State.IsShared() {
		return
	}
	namespace, err := cycle.Get[corev1.Namespace](ctx, o.Live, client.ObjectKey{Name: o.State.Etcd.Namespace})
	if err != nil { // The next reconcile tries again.
		o.Out.Log.V(1).Info("cannot read the namespace", "why", err.Error())
	} else if namespace != nil {
		o.State.NamespaceDeletedAt = namespace.DeletionTimestamp
	}
}

// RefreshPods reads the pods and the PVCs again, past the cache.
func (o *Observer) RefreshPods(ctx context.Context) error { return ReadPods(ctx, o.Live, o.State) }

// ReadDisrupted reads which pods the PDB takes for disrupted. Without that answer, the PDB only becomes stricter.
func (o *Observer) ReadDisrupted(ctx context.Context) {
	s, pdb := o.State, &policyv1.PodDisruptionBudget{}
	s.Disrupted = nil
	if len(s.VotersLosingVolumes()) == 0 || o.Live.Get(ctx, client.ObjectKeyFromObject(s.Etcd), pdb) != nil {
		return
	}
	if s.Disrupted = reservation.Counted(pdb, s.Clock.Now()); len(s.Disrupted) > 0 {
		o.Out.AgainWithin(state.RequeueBlocked) // The PDB's spec has to take over before the entries expire.
	}
}

// ReadPods reads the pods and the PVCs into s.
func ReadPods(ctx context.Context, from client.Reader, s *state.Observed) error {
	own := []client.ListOption{client.InNamespace(s.Etcd.Namespace), client.MatchingLabels(s.Names.Labels())}
	var pods corev1.PodList
	if err := from.List(ctx, &pods, own...); err != nil {
		return fmt.Errorf("list the pods: %w", err)
	}
	var pvcs corev1.PersistentVolumeClaimList
	if err := from.List(ctx, &pvcs, own...); err != nil {
		return fmt.Errorf("list the PVCs: %w", err)
	}
	s.Pods, s.PVCs = pods.Items, pvcs.Items
	return nil
}

// LiveStatefulSet returns the StatefulSet from the API server, or nil. It fails if somebody else owns it.
func (o *Observer) LiveStatefulSet(ctx context.Context) (*appsv1.StatefulSet, error) {
	set, err := cycle.Get[appsv1.StatefulSet](ctx, o.Live, o.State.Names.Key(o.State.Names.StatefulSet()))
	switch {
	case set == nil:
		return nil, err
	case !o.State.Owns(set) && !o.State.IsOrphan(set):
		return nil, fmt.Errorf("StatefulSet %s: %w", set.Name, state.ErrForeign)
	case !set.DeletionTimestamp.IsZero(): // It is created again once it is gone. Until then its size counts.
		o.Out.AgainWithin(state.RequeueWaiting)
	}
	return set, nil
}

// RefreshStatefulSet reads the StatefulSet again, after it was changed.
func (o *Observer) RefreshStatefulSet(ctx context.Context) (err error) {
	o.State.Set, err = o.LiveStatefulSet(ctx)
	return err
}

// eventMaxAge is a little longer than the StatefulSet controller's longest backoff (1000 s, from
// client-go's default rate limiter). An older failure has not been repeated.
const eventMaxAge = 20 * time.Minute

const reasonFailedCreate = "FailedCreate"

// readPodCreationFailure finds out why a pod is missing, such as an exceeded ResourceQuota. The
// StatefulSet controller reports that only in events. The reconcile can go on without the answer.
func (o *Observer) readPodCreationFailure(ctx context.Context) {
	s, missing := o.State, false
	for i := range s.SetReplicas() {
		missing = missing || s.Pod(i) == nil
	}
	if !missing || s.Set.Status.ObservedGeneration != s.Set.Generation {
		return
	}
	var list eventsv1.EventList
	err := o.Live.List(ctx, &list, client.InNamespace(s.Etcd.Namespace), client.MatchingFields{
		"regarding.kind": "StatefulSet", "regarding.name": s.Set.Name, "reason": reasonFailedCreate,
	})
	if err != nil {
		o.Out.Log.V(1).Info("cannot list the StatefulSet's events", "why", err.Error())
		return
	}
	if e := newestEvent(list.Items, s.Set.UID, reasonFailedCreate); s.Clock.Since(e.At) < eventMaxAge {
		s.PodCreationFailure = e.Note
	}
}
