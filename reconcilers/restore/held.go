package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// holdReturned holds the unfinished work that the rewind brought back, which would otherwise run
// a second time, and records the epoch. It has to run while the marker still blocks that work.
func (c *restoredCluster) holdReturned(ctx context.Context) error {
	if s := c.marker.Step; s != v1alpha1.StepRejoining && s != v1alpha1.StepReconciling {
		return nil
	}
	hosting, err := c.rewoundHere(ctx)
	if err != nil {
		return err
	}
	var held []string
	hold := func(r returned) error {
		if r.why == "" {
			return nil
		}
		if err := c.hold(ctx, r.object); err != nil {
			return fmt.Errorf("hold %s: %w", r.name, err)
		}
		held = append(held, fmt.Sprintf("%s (%s)", r.name, r.why))
		return nil
	}
	if err := c.eachReturned(ctx, hosting, hold); err != nil {
		return err
	}
	if len(held) > 0 {
		c.out.Warn(v1alpha1.ReasonHeldByRestore, fmt.Sprintf("Objects with unfinished work are on hold until you release them (see quorate operation list and quorate operation release): %s.", conditions.List(held, 8)))
	}
	return c.recordEpoch(ctx)
}

// returned is an object that the rewind brought back. why is empty unless it has unfinished work.
type returned struct {
	object    client.Object
	name, why string
}

func (c *restoredCluster) eachReturned(ctx context.Context, hosting gate.Hosting, visit func(returned) error) error {
	operations, err := controlplane.UnfinishedOf(ctx, c.Live, c.key.Namespace, c.key.Name)
	if err != nil {
		return err
	}
	for _, o := range operations {
		if o.Name != c.out.op.Name && unfinishedOperation(&o) {
			if err := visit(returned{&o, "TalosOperation " + o.Name, "unfinished in the snapshot"}); err != nil {
				return err
			}
		}
	}
	machines, err := c.machines(ctx)
	if err != nil {
		return err
	}
	for _, m := range machines {
		if err := visit(returned{&m, "TalosMachine " + m.Name, unfinishedMachine(&m)}); err != nil {
			return err
		}
	}
	sizes := map[string]int32{}
	for _, was := range c.marker.Etcds {
		sizes[was.Namespace+"/"+was.Name] = was.Replicas
	}
	isIncomplete := slices.Contains(c.marker.Etcds, restore.EtcdSize{})
	var failed error
	err = eachEtcdInReach(ctx, c.Live, hosting, c.key.Namespace, func(e *v1alpha1.Etcd) bool {
		name := e.Namespace + "/" + e.Name
		size, known := sizes[name]
		why := unfinishedEtcd(e, size, known)
		if why == "" && !known && isIncomplete {
			why = "its size was not recorded, because there are too many Etcds"
		}
		failed = visit(returned{e, "Etcd " + name, why})
		return failed == nil
	})
	return cmp.Or(failed, err)
}

// hold makes an object wait for a person. An operation gets its phase last, since only the
// annotation says which restore holds it.
func (c *restoredCluster) hold(ctx context.Context, o client.Object) error {
	if before := o.DeepCopyObject().(client.Object); gate.Hold(o, strconv.FormatInt(c.marker.Epoch, 10)) {
		if err := c.Client.Patch(ctx, o, cycle.Unchanged(before)); err != nil {
			return client.IgnoreNotFound(err)
		}
	}
	if op, ok := o.(*v1alpha1.TalosOperation); ok {
		return cycle.PatchStatus(ctx, c.Client, op, func(op *v1alpha1.TalosOperation) { op.Status.Phase = v1alpha1.PhaseHeld })
	}
	return nil
}

func (c *restoredCluster) recordEpoch(ctx context.Context) error {
	if c.cluster == nil || c.cluster.Status.RestoreEpoch >= c.marker.Epoch {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.RestoreEpoch = c.marker.Epoch }); err != nil {
		return fmt.Errorf("record the restore in the cluster's status: %w", err)
	}
	return nil
}

// unfinishedMachine tells why a machine that came back is held; empty if it is not.
func unfinishedMachine(m *v1alpha1.TalosMachine) string {
	if m.DeletionTimestamp.IsZero() {
		return ""
	}
	return "being deleted in the snapshot"
}

// unfinishedEtcd tells why an Etcd that came back is held. before is its size when the
// restore began; known is false if there was none of the name.
func unfinishedEtcd(e *v1alpha1.Etcd, before int32, known bool) string {
	switch {
	case !e.DeletionTimestamp.IsZero():
		return "being deleted in the snapshot"
	case meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionScaleOperationInProgress):
		return "membership change in progress in the snapshot"
	case known && sizeOf(e) != before:
		return fmt.Sprintf("%d members requested in the snapshot, but %d when the restore started", sizeOf(e), before)
	}
	return ""
}

// sizeOf is how many members an Etcd asks for.
func sizeOf(e *v1alpha1.Etcd) int32 { return ptr.Deref(e.Spec.Replicas, 0) }

// unfinishedOperation reports whether an operation that came back is held.
func unfinishedOperation(o *v1alpha1.TalosOperation) bool {
	return o.Status.Phase != v1alpha1.PhaseCompleted && o.Status.Phase != v1alpha1.PhaseHeld
}
