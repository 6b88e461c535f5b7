package restore

import (
	"context"
	"fmt"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// over lets a completed operation be deleted.
func (c *restoreCycle) over(ctx context.Context) error {
	return c.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcdRestore)
}

// nothing leaves an operation as it is.
func (c *restoreCycle) nothing(context.Context) error { return nil }

// stayHeld waits for a person.
func (c *restoreCycle) stayHeld(ctx context.Context) error {
	text := gate.HeldText("TalosOperation", c.op)
	c.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonHeldByRestore, text)
	c.SetCondition(v1alpha1.ConditionStalled, true, v1alpha1.ReasonHeldByRestore, text)
	c.RemoveConditions(v1alpha1.ConditionReconciling)
	return c.rest(ctx, 0)
}

// release has an operation begin anew that a person has let go on: what its status says
// is of another time.
func (c *restoreCycle) release(ctx context.Context) error {
	c.op.Status.Phase, c.op.Status.FailureReason, c.op.Status.EtcdRestore = v1alpha1.PhasePending, "", nil
	c.RemoveConditions(v1alpha1.ConditionStalled)
	c.Inform(v1alpha1.ReasonReleased, "A person has let this operation go on.")
	if err := c.writeStatus(ctx); err != nil {
		return err
	}
	return c.unannotate(ctx)
}

// unannotate removes the annotations that held the operation and that released it.
func (c *restoreCycle) unannotate(ctx context.Context) error {
	c.Again = soonest
	return c.Patch(ctx, func(o *v1alpha1.TalosOperation) {
		delete(o.Annotations, v1alpha1.AnnotationRelease)
		delete(o.Annotations, v1alpha1.AnnotationHeldByRestore)
		delete(o.Annotations, v1alpha1.AnnotationResumes) // Whoever released it has the verb override.
	})
}

// holder has what a rewind brought back wait for a person. It can be repeated.
type holder struct {
	client client.Client
	live   client.Reader
	marker *restore.Marker
	// namespace and cluster are the TalosCluster's.
	namespace, cluster string
	// hosting tells whether this API server was rewound.
	hosting gate.Hosting
	// own is the operation of the restore itself.
	own string
	// held are those that it found to be held, with the reason, by name.
	held []string
}

func (h *holder) epoch() string { return strconv.FormatInt(h.marker.Epoch, 10) }

// hold goes through all that the rewind may have brought back.
func (h *holder) hold(ctx context.Context) error {
	for _, one := range []func(context.Context) error{h.operations, h.machines, h.etcds} {
		if err := one(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (h *holder) operations(ctx context.Context) error {
	var list v1alpha1.TalosOperationList
	if err := h.live.List(ctx, &list, client.InNamespace(h.namespace)); err != nil {
		return fmt.Errorf("list the operations of before: %w", err)
	}
	for i := range list.Items {
		o := &list.Items[i]
		if o.Name == h.own || o.Spec.ClusterRef.Name != h.cluster || !unfinishedOperation(o) {
			continue
		}
		if err := h.operation(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// operation holds by annotation first: the phase says by which restore only with it.
func (h *holder) operation(ctx context.Context, o *v1alpha1.TalosOperation) error {
	if err := h.annotate(ctx, o); err != nil {
		return err
	}
	before := o.DeepCopy()
	o.Status.Phase = v1alpha1.PhaseHeld
	if err := h.client.Status().Patch(ctx, o, cycle.Unchanged(before)); err != nil {
		return fmt.Errorf("hold TalosOperation %s: %w", o.Name, err)
	}
	h.held = append(h.held, "TalosOperation "+o.Name+" (it was unfinished at the snapshot)")
	return nil
}

func (h *holder) machines(ctx context.Context) error {
	var list v1alpha1.TalosMachineList
	if err := h.live.List(ctx, &list, client.InNamespace(h.namespace)); err != nil {
		return fmt.Errorf("list the machines of before: %w", err)
	}
	for i := range list.Items {
		m := &list.Items[i]
		if m.Spec.ClusterRef.Name != h.cluster {
			continue
		}
		if err := h.keep(ctx, m, "TalosMachine "+m.Name, unfinishedMachine(m)); err != nil {
			return err
		}
	}
	return nil
}

func (h *holder) etcds(ctx context.Context) error {
	all, err := etcdsInReach(ctx, h.live, h.hosting, h.namespace)
	if err != nil {
		return err
	}
	for i := range all {
		e := &all[i]
		size, known := h.sizeBefore(e)
		if err := h.keep(ctx, e, "Etcd "+e.Namespace+"/"+e.Name, unfinishedEtcd(e, size, known)); err != nil {
			return err
		}
	}
	return nil
}

func (h *holder) sizeBefore(e *v1alpha1.Etcd) (size int32, known bool) {
	for _, was := range h.marker.Etcds {
		if was.Namespace == e.Namespace && was.Name == e.Name {
			return was.Replicas, true
		}
	}
	return 0, false
}

func (h *holder) keep(ctx context.Context, o client.Object, name, why string) error {
	if why == "" {
		return nil
	}
	h.held = append(h.held, fmt.Sprintf("%s (%s)", name, why))
	return h.annotate(ctx, o)
}

func (h *holder) annotate(ctx context.Context, o client.Object) error {
	before, ok := o.DeepCopyObject().(client.Object)
	if !ok || !gate.Hold(o, h.epoch()) {
		return nil
	}
	err := h.client.Patch(ctx, o, cycle.Unchanged(before))
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("hold %s: %w", o.GetName(), err)
	}
	return nil
}

// holdReturned holds what the rewind brought back, and records the epoch in the cluster.
// It comes before the end of the marker, which keeps all of it from being done so far.
// Where etcd was not rewound, there is nothing to hold.
func (c *restoreCycle) holdReturned(ctx context.Context) error {
	if s := c.marker.Step; s != v1alpha1.StepRejoining && s != v1alpha1.StepReconciling {
		return nil
	}
	hosting, err := c.rewoundHere(ctx)
	if err != nil {
		return err
	}
	h := &holder{hosting: hosting, client: c.Client, live: c.Live, marker: c.marker, namespace: c.op.Namespace, cluster: c.clusterKey().Name, own: c.op.Name}
	if err := h.hold(ctx); err != nil {
		return err
	}
	if len(h.held) > 0 {
		c.Warn(v1alpha1.ReasonHeldByRestore, conditions.Cut(fmt.Sprintf("Held until a person lets it go on (quorate operation list, quorate operation release): %s.", names(h.held, 8)), conditions.MaxNote))
	}
	return c.recordEpoch(ctx)
}

func (c *restoreCycle) recordEpoch(ctx context.Context) error {
	if c.cluster == nil || c.cluster.Status.RestoreEpoch >= c.marker.Epoch {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.RestoreEpoch = c.marker.Epoch }); err != nil {
		return fmt.Errorf("record the restore in the cluster's status: %w", err)
	}
	return nil
}

// What a rewind brings back unfinished would go on by itself, on the word of a state
// that is not any more. It is held until a person releases it.

// unfinishedMachine tells why a machine that came back is held; empty if it is not.
func unfinishedMachine(m *v1alpha1.TalosMachine) string {
	if m.DeletionTimestamp.IsZero() {
		return ""
	}
	return "it is being deleted, as it was at the snapshot"
}

// unfinishedEtcd tells why an Etcd that came back is held. before is its size when the
// restore began; known is false if there was none of the name.
func unfinishedEtcd(e *v1alpha1.Etcd, before int32, known bool) string {
	switch {
	case !e.DeletionTimestamp.IsZero():
		return "it is being deleted, as it was at the snapshot"
	case meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionScaleOperationInProgress):
		return "a membership change is on its way, as it was at the snapshot"
	case known && sizeOf(e) != before:
		return fmt.Sprintf("it asks for %d members, as it did at the snapshot, and for %d when the restore began", sizeOf(e), before)
	}
	return ""
}

// sizeOf is how many members an Etcd asks for.
func sizeOf(e *v1alpha1.Etcd) int32 { return ptr.Deref(e.Spec.Replicas, 0) }

// unfinishedOperation tells whether an operation that came back is held.
func unfinishedOperation(o *v1alpha1.TalosOperation) bool {
	return o.Status.Phase != v1alpha1.PhaseCompleted && o.Status.Phase != v1alpha1.PhaseHeld
}
