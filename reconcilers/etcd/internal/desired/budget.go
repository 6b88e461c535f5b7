package desired

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// WantsPDB reports whether the spec asks for a PodDisruptionBudget at the cluster's current size.
func WantsPDB(s *state.Observed) bool {
	mode := s.Etcd.Spec.PodDisruptionBudget
	return mode != v1alpha1.BudgetDisabled && (mode != v1alpha1.BudgetUnlessSingleMember || max(s.Recorded().Size(), s.Replicas()) > 1)
}

// budget counts the pods that have to stay available.
type budget struct {
	// alone is enough for a quorum of the Etcd's own size, and shared for that of a shared cluster too.
	alone, shared int
	// all allows no eviction.
	all int
}

func budgetOf(s *state.Observed) budget {
	size := max(s.Recorded().Size(), s.Replicas())
	if s.Etcd.Status.Downgrade != "" || s.IsRelaxingAffinity() || s.IsPaused() { // A scale-out waits for these to end.
		size = s.Recorded().Size()
	}
	unreliable := unreliablePods(s)
	alone := guard.Quorum(size) + unreliable
	all := max(size, len(s.Pods), alone)
	return budget{alone: alone, shared: min(all, max(alone, state.OwnVotersNeeded(s)+unreliable)), all: all}
}

// DrainsWaitForOtherSide reports whether the PDB would allow an eviction, were it not for the other side of a shared cluster.
func DrainsWaitForOtherSide(s *state.Observed) bool {
	b, available := budgetOf(s), availablePods(s)
	return b.alone < available && available <= b.shared
}

// PDB keeps a quorum of the requested size available, and in a shared cluster also the voters that the other side lacks. While the
// members have different data it keeps all of them available, because a member that is away for long receives the leader's database.
func PDB(s *state.Observed) *policyv1.PodDisruptionBudget {
	b := budgetOf(s)
	needed, despiteOverride := b.shared, b.alone
	switch {
	case s.Etcd.Status.Repair.DataDisputed:
		needed, despiteOverride = b.all, b.shared
	case b.shared == b.alone:
		return render.PDB(s.Names, needed)
	}
	// A lower minAvailable would let any pod go, so an overridden pod is left out of the budget instead.
	exempt := exemptPods(s, despiteOverride)
	pdb := render.PDB(s.Names, min(needed, b.all-len(exempt)))
	if len(exempt) > 0 {
		pdb.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: appsv1.StatefulSetPodNameLabel, Operator: metav1.LabelSelectorOpNotIn, Values: exempt}}
	}
	return pdb
}

// exemptPods names the pods whose protection a user has overridden, as far as the needed number stays available without them.
func exemptPods(s *state.Observed, needed int) (names []string) {
	spare := availablePods(s) - needed
	for i := range render.MaxOrdinals {
		switch pod := s.Pod(i); {
		case pod == nil || pod.Annotations[v1alpha1.AnnotationSkipProtection] != "true":
		case conditions.IsPodAvailable(pod) && spare > 0:
			names, spare = append(names, pod.Name), spare-1
		case !conditions.IsPodAvailable(pod) && spare >= 0:
			names = append(names, pod.Name)
		}
	}
	return names
}

func availablePods(s *state.Observed) (count int) {
	for i := range render.MaxOrdinals {
		if conditions.IsPodAvailable(s.Pod(i)) {
			count++
		}
	}
	return count
}

// unreliablePods counts the available pods that the quorum cannot rely on, because their members
// are down, have wrong data, or are being replaced or removed. It leaves out a pod for which the deletion of its volume
// has left a reservation in the PDB, because the budget would pay for that pod twice.
func unreliablePods(s *state.Observed) (count int) {
	for i := range render.MaxOrdinals {
		if !conditions.IsPodAvailable(s.Pod(i)) || s.IsLosingVolume(i) && slices.Contains(s.Disrupted, s.Names.Pod(i)) {
			continue
		}
		m, listed := s.Member(i)
		intended := slices.ContainsFunc(s.Etcd.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool { return r.ID == etcdclient.FormatID(m.ID) })
		if s.IsLosingVolume(i) || s.View != nil && (!listed || intended || !m.Healthy || s.IsCorrupt(m)) {
			count++
		}
	}
	return count
}
