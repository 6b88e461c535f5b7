package workload

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// HoldDrains applies the PDB after the members' data was compared, and reports whether drains wait. It also runs when Sync
// does not, as in a paused Etcd. It leaves an Etcd alone that has its cluster to itself and has never had a mismatch,
// unless a member is down behind a ready pod, or a voter is or was losing its volume.
func (r *Reconciler) HoldDrains(ctx context.Context) error {
	s, found := r.State, r.State.Etcd.Status.Repair
	isOrWasShared := len(s.ForeignMembers())+len(s.Etcd.Status.ForeignMembers) > 0
	isOrWasDisputed := found.DataDisputed || !found.LastMismatch.IsZero()
	hasDownMember := slices.ContainsFunc(s.Pods, func(pod corev1.Pod) bool { return s.IsDownButReady(&pod) })
	if desired.WantsPDB(s) && (isOrWasShared || isOrWasDisputed || hasDownMember || len(s.VotersLosingVolumes()) > 0 || r.isPDBRaised(ctx)) {
		if err := r.syncPDB(ctx); err != nil {
			return r.Out.Tolerate(err)
		}
	}
	override := shell.Command("kubectl", "annotate", "-n", s.Etcd.Namespace, "pod/NAME", v1alpha1.AnnotationSkipProtection+"=true")
	switch hasBudget := desired.WantsPDB(s) && s.Replicas() > 0; {
	case hasBudget && found.DataDisputed:
		r.Out.Report(v1alpha1.ConditionDrainsBlocked, metav1.ConditionTrue, v1alpha1.ReasonDataDisputed, v1alpha1.Problem{
			Cause: "Node drains wait until the data agrees, because a returning member may receive the leader's data.",
			Steps: []v1alpha1.ProblemStep{
				{Text: stepToEndDispute(s)},
				{
					Text: "Only if a drain cannot wait, run this for pod NAME, which may have the only good copy. " +
						"If the quorum needs that pod, the drain still waits, and deleting the pod loses the quorum",
					Command: override,
				},
			},
		})
	case hasBudget && desired.DrainsWaitForOtherSide(s):
		r.Out.Report(v1alpha1.ConditionDrainsBlocked, metav1.ConditionTrue, v1alpha1.ReasonClusterShared, v1alpha1.Problem{
			Cause: "Node drains wait, because voters in status.foreignMembers are down or cannot be checked, " +
				"so the quorum needs all available members of this Etcd.",
			Steps: []v1alpha1.ProblemStep{
				{Text: "Repair those voters, or finish or cancel the migration"},
				{Text: "To let one pod go although the cluster may lose its quorum, run this with the pod's name", Command: override},
			},
		})
	default:
		r.Out.RemoveConditions(v1alpha1.ConditionDrainsBlocked)
	}
	return nil
}

func stepToEndDispute(s *state.Observed) string {
	const how = ", as the error " + string(v1alpha1.ErrDataMismatch) + " describes"
	switch {
	case s.View == nil: // That error is reported only with a member list. The quorum may be lost, or only out of the manager's reach.
		return "First fix the problem that keeps the manager from listing the members"
	case s.AwaitsDataChoice():
		return "Choose the data to keep" + how
	}
	return "Let Quorate replace the members that lack the chosen data" + how
}

// isPDBRaised reports whether the PDB keeps more pods than it has to, as after a Terminating PVC has gone. If the cache cannot be read,
// the next reconcile checks again.
func (r *Reconciler) isPDBRaised(ctx context.Context) bool {
	if r.appliedPDB != nil {
		return false
	}
	pdb, _ := cycle.Get[policyv1.PodDisruptionBudget](ctx, r.Apply.Client, client.ObjectKeyFromObject(r.State.Etcd))
	return pdb != nil && r.State.Owns(pdb) && pdb.Spec.MinAvailable != nil &&
		pdb.Spec.MinAvailable.IntValue() > desired.PDB(r.State).Spec.MinAvailable.IntValue()
}

// IsolateWrongData tells the agents of a paused Etcd which data to keep from clients and from joining members. The rest of their
// configuration stays as it is.
func (r *Reconciler) IsolateWrongData(ctx context.Context) error {
	s := r.State
	if found := s.Etcd.Status.Repair; found.LastMismatch.IsZero() && len(found.CorruptMembers) == 0 {
		return nil
	}
	current, err := cycle.Get[corev1.ConfigMap](ctx, r.Live, s.Names.Key(s.Names.ConfigMap()))
	if current == nil || !s.Owns(current) {
		return r.Out.Tolerate(err)
	}
	wanted, err := desired.ConfigMap(s, nil)
	if err != nil {
		return r.Out.Tolerate(err)
	}
	isFinding := func(key, _ string) bool { return key == agent.CorruptMembersFile || key == agent.JoinHoldFile }
	maps.DeleteFunc(wanted.Data, func(key, value string) bool { return !isFinding(key, value) })
	maps.DeleteFunc(current.Data, isFinding)
	maps.Copy(wanted.Data, current.Data)
	_, err = r.Apply.Apply(ctx, wanted)
	return r.Out.Tolerate(err)
}
