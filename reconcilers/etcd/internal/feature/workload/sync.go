// Package workload applies the Kubernetes objects of an Etcd, and decides the size of its StatefulSet.
package workload

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// Canary decides when an Etcd gets a pod template with new images.
type Canary interface {
	// Admit puts the current template into wanted if the new one has to wait, and reports whether it did.
	Admit(ctx context.Context, wanted *appsv1.StatefulSet) (held bool, err error)
	// Abandon releases the other Etcds when the template could not be applied.
	Abandon()
	// Announce sends events for the new images in a template that was applied.
	Announce(applied *appsv1.StatefulSet)
}

// Memory is what the workload steps keep between reconciles.
type Memory struct {
	// hasNoNetworkPolicy records that the Etcd is known to own no NetworkPolicy.
	hasNoNetworkPolicy bool
	reviews            reviews
}

// Reconciler has the workload steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Memory  *Memory
	Live    client.Reader
	Observe *observe.Observer
	Apply   *apply.Applier
	Act     *act.Actor
	Canary  Canary
	// Successors finds the defaults that keep pods from starting.
	Successors *successor.Checker
	// ManagerNamespace is where the pods run that a NetworkPolicy admits as the manager.
	ManagerNamespace string

	// appliedPDB is the PDB that this reconcile has applied, or nil.
	appliedPDB *policyv1.PodDisruptionBudget
}

// Sync applies all objects. A blocked removal holds back only the size, because a change of resources
// or certificates may be what heals the cluster.
func (r *Reconciler) Sync(ctx context.Context) error {
	s := r.State
	if s.JoiningSource() != nil && !s.HasFormed() { // No pod may start before the source has answered once.
		return nil
	}
	objects := []client.Object{render.PeerService(s.Names), render.ClientService(s.Names)}
	if s.Names.HasOwnServiceAccount() {
		objects = append(objects, render.ServiceAccount(s.Names))
	}
	for _, o := range objects {
		if _, err := r.Apply.Apply(ctx, o); r.Out.Tolerate(err) != nil {
			return err
		}
	}
	if err := r.Out.Tolerate(r.syncPDB(ctx)); err != nil {
		return err
	}
	if err := r.Out.Tolerate(r.syncNetworkPolicy(ctx)); err != nil {
		return err
	}
	if _, invalid := desired.AcceptedMembers(s.Etcd); len(invalid) > 0 {
		r.Out.Fail(v1alpha1.ErrSyncResource, fmt.Sprintf("The annotation %s contains %.40q, which is not a member ID. List hexadecimal IDs, separated by commas.",
			v1alpha1.AnnotationAcceptMembers, invalid[0]))
	}
	if _, err := r.Apply.ApplyConfigMap(ctx); err != nil {
		return r.Out.Tolerate(err)
	}
	return r.Out.Tolerate(r.syncStatefulSet(ctx))
}

// syncPDB applies the PDB a second time in a reconcile only if it has to change.
func (r *Reconciler) syncPDB(ctx context.Context) error {
	if !desired.WantsPDB(r.State) {
		return r.deletePDB(ctx)
	}
	r.Observe.ReadDisrupted(ctx)
	wanted := desired.PDB(r.State)
	if equality.Semantic.DeepEqual(wanted, r.appliedPDB) {
		return nil
	}
	if _, err := r.Apply.Apply(ctx, wanted); err != nil {
		return err
	}
	r.appliedPDB = wanted
	return nil
}

func (r *Reconciler) deletePDB(ctx context.Context) error {
	pdb, err := cycle.Get[policyv1.PodDisruptionBudget](ctx, r.Apply.Client, client.ObjectKeyFromObject(r.State.Etcd))
	if pdb == nil || !r.State.Owns(pdb) {
		return err
	}
	return r.Act.DeletePDB(ctx, pdb)
}

// syncNetworkPolicy looks for a policy to delete only once in a process, and after it has applied one.
func (r *Reconciler) syncNetworkPolicy(ctx context.Context) error {
	s := r.State
	if s.Etcd.Spec.NetworkPolicy != nil {
		r.Memory.hasNoNetworkPolicy = false
		_, err := r.Apply.Apply(ctx, render.NetworkPolicy(s.Names, r.ManagerNamespace))
		return err
	}
	if r.Memory.hasNoNetworkPolicy {
		return nil
	}
	policy, err := cycle.Get[networkingv1.NetworkPolicy](ctx, r.Apply.Live, s.Names.Key(s.Names.NetworkPolicy()))
	switch {
	case apierrors.IsForbidden(err): // The roles of an older release do not allow creating one either.
		err = nil
	case policy != nil && s.Owns(policy):
		err = r.Act.DeleteNetworkPolicy(ctx, policy)
	}
	r.Memory.hasNoNetworkPolicy = err == nil
	return err
}

// recreating keeps the Etcd from being Ready, because the new StatefulSet may start a rolling update.
const recreating = "Recreating the StatefulSet. Its pods keep running."

func (r *Reconciler) syncStatefulSet(ctx context.Context) error {
	s := r.State
	if s.Set != nil {
		r.Act.ReportRefusedPodUpdates(ctx)
	}
	if s.Set != nil && !s.Set.DeletionTimestamp.IsZero() || s.Set == nil && !r.Act.CanCreateStatefulSet(ctx) {
		r.Out.SetRolling(recreating)
		return nil
	}
	size, err := r.prepareResize(ctx)
	if err != nil {
		return err
	}
	if s.Set != nil && s.SetReplicas() != size {
		r.Out.Log.Info("resizing the StatefulSet", "from", s.SetReplicas(), "to", size)
	}
	wanted := render.StatefulSet(desired.Params(s, r.Out), size)
	held, err := r.Canary.Admit(ctx, wanted)
	if err != nil {
		return err
	}
	changed, err := r.Apply.Apply(ctx, wanted)
	if s.Set != nil && apierrors.IsInvalid(err) {
		changed, err = r.applyValidParts(ctx, wanted, held, err)
	}
	if changed {
		r.Out.AgainWithin(state.RequeueImmediate)
	}
	switch {
	case err != nil:
		r.Canary.Abandon()
		return err
	case changed && s.Set != nil:
		r.Canary.Announce(wanted)
	case s.Set != nil:
		return nil
	}
	return r.Observe.RefreshStatefulSet(ctx) // Its revisions are out of date now.
}

// applyValidParts handles a StatefulSet that the API server has refused as invalid. If only the PVC
// template is at fault, which is immutable, the StatefulSet is recreated. The size is applied in any
// case, because members that have left etcd must lose their pods.
func (r *Reconciler) applyValidParts(ctx context.Context, wanted *appsv1.StatefulSet, held bool, refusal error) (changed bool, _ error) {
	partial := wanted.DeepCopy()
	partial.Spec.VolumeClaimTemplates = r.State.Set.Spec.VolumeClaimTemplates
	// A dry run tells the cases apart, because the wording of the refusal depends on the Kubernetes release.
	switch err := r.Apply.DryRun(ctx, partial); {
	case apierrors.IsInvalid(err):
		partial.Spec.Template = r.State.Set.Spec.Template
		if err := r.Apply.DryRun(ctx, partial); apierrors.IsInvalid(err) { // Both templates are as they are stored.
			return false, fmt.Errorf("an admission policy refuses each update of the StatefulSet or changes its volumeClaimTemplates, "+
				"so exempt the StatefulSet's updates from that policy: %w", err)
		}
		changed, err = r.Apply.Apply(ctx, partial)
		return changed, errors.Join(refusal, err)
	case err != nil:
		return false, fmt.Errorf("dry-run the update of the StatefulSet: %w", err)
	case !held && sizeIfRecreated(r.State) == int(*wanted.Spec.Replicas):
		if isDeleted, err := r.deleteForRecreation(ctx, wanted); err != nil {
			return false, err
		} else if isDeleted {
			r.Out.SetRolling(recreating)
			return false, nil
		}
	}
	return r.Apply.Apply(ctx, partial)
}

// sizeIfRecreated can differ from the current size during a scale operation, whose progress only
// the StatefulSet records.
func sizeIfRecreated(s *state.Observed) int {
	recorded := s.Recorded()
	recorded.Exists, recorded.StatefulSet = false, 0
	return guard.TargetSize(recorded, s.Progress())
}

// deleteForRecreation deletes the StatefulSet, and reports whether it did. A later reconcile creates the wanted one,
// which adopts the pods.
func (r *Reconciler) deleteForRecreation(ctx context.Context, wanted *appsv1.StatefulSet) (isDeleted bool, _ error) {
	// If the new one were refused, the members would have none.
	probe := wanted.DeepCopy()
	probe.Name, probe.GenerateName = "", wanted.Name+"-"
	if err := r.Apply.Client.Create(ctx, probe, client.DryRunAll); err != nil {
		return false, fmt.Errorf("recreate the StatefulSet with a new PVC template: %w", err)
	}
	// An admission policy that changes the PVC template of a new StatefulSet would have it recreated without end.
	if equality.Semantic.DeepEqual(probe.Spec.VolumeClaimTemplates, r.State.Set.Spec.VolumeClaimTemplates) {
		return false, nil
	}
	return r.Act.OrphanStatefulSet(ctx)
}
