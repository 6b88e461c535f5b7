package diagnose

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// foreignToGiveUp returns the members that an advised command names. Abandoned members need no flag, which an older CLI would reject.
func foreignToGiveUp(s *state.Observed) []v1alpha1.HexID {
	if guard.HasAbandonedMembers(s.Etcd) && s.JoiningSource() == nil {
		return nil
	}
	return guard.ForeignIDs(s.Etcd, v1alpha1.MemberUnreachable, v1alpha1.MemberReachabilityUnknown)
}

// AbandonedMembers describes the members that another Etcd has left in the cluster, and how to get rid of them.
func AbandonedMembers(s *state.Observed) v1alpha1.Problem {
	const cause = "Another Etcd that shared this cluster was deleted before its members were removed"
	var names, ids []string
	if s.View != nil {
		for _, m := range s.ForeignMembers() {
			if !m.Healthy {
				names, ids = append(names, m.Label()), append(ids, string(etcdclient.FormatID(m.ID)))
			}
		}
		return v1alpha1.Problem{
			ID:    v1alpha1.ReasonMembersAbandoned,
			Cause: cause + ".", Detail: "The cluster still lists " + conditions.List(names, 5), Risk: quorumRisk(s),
			Steps: do("Check that their pods are gone for good", "Run etcdctl member remove for each of these IDs: "+strings.Join(ids, ", ")),
		}
	}
	for _, m := range s.Etcd.Status.ForeignMembers {
		names = append(names, cmp.Or(m.Name, string(m.ID)))
	}
	adopt := "If their PVCs exist, create that Etcd again with spec.storage.adoptClusterID set to " + string(s.Etcd.Status.ClusterID)
	if len(s.Etcd.Status.SourceEndpoints) == 0 {
		// The other Etcd was the joiner. It cannot join without a quorum, and until one of the two names
		// the other as its source, neither may check the other's members.
		adopt += ", and without spec.etcd.bootstrapWithExistingCluster. Once the quorum is back, delete it with --cascade=orphan " +
			"and create it from its original manifest, so that the migration can be finished or canceled"
	}
	return v1alpha1.Problem{
		ID:    v1alpha1.ReasonMembersAbandoned,
		Cause: "No quorum. " + cause + ".", Detail: "The quorum still counts " + cmp.Or(conditions.List(names, 5), "them"), Risk: noWrites,
		Steps: append(do(adopt, "If they do not, make sure that their pods are gone"),
			v1alpha1.ProblemStep{Text: "Once their pods are gone for good, run", Command: recoveryOf(s, nil).Run()}),
	}
}
