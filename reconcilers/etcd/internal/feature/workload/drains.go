package workload

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
)

// HoldDrains applies the PDB after the members' data was compared, and reports whether drains wait. It also
// runs when Sync does not, as in a paused Etcd. It leaves an Etcd alone that has never had a mismatch.
func (r *Reconciler) HoldDrains(ctx context.Context) error {
	s, found := r.State, r.State.Etcd.Status.Repair
	isHolding := found.DataDisputed && desired.WantsPDB(s) && s.Replicas() > 0
	if desired.WantsPDB(s) && (found.DataDisputed || !found.LastMismatch.IsZero()) {
		if err := r.syncPDB(ctx); err != nil {
			return r.Out.Tolerate(err)
		}
	}
	if !isHolding {
		r.Out.RemoveConditions(v1alpha1.ConditionDrainsBlocked)
		return nil
	}
	r.Out.SetCondition(v1alpha1.ConditionDrainsBlocked, true, v1alpha1.ReasonDataDisputed, fmt.Sprintf(
		"Node drains wait until the members have the same data, because a member that is away for long receives the leader's data. "+
			"To let one pod go although it may have the only good copy, run %q with the pod's name. "+
			"The drain then continues if the other members keep a quorum. Otherwise you have to delete that pod.",
		shell.Command("kubectl", "annotate", "-n", s.Etcd.Namespace, "pod/NAME", v1alpha1.AnnotationSkipProtection+"=true")))
	return nil
}
