package diagnose

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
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
func AbandonedMembers(s *state.Observed) string {
	const cause = "Another Etcd that shared this cluster was deleted before its members were removed"
	var names, ids []string
	if s.View != nil {
		for _, m := range s.ForeignMembers() {
			if !m.Healthy {
				names, ids = append(names, m.Label()), append(ids, string(etcdclient.FormatID(m.ID)))
			}
		}
		return fmt.Sprintf("%s. The cluster still lists %s. Check that their pods are gone for good. "+
			"Run etcdctl member remove for each of these IDs: %s.", cause, conditions.List(names, 5), strings.Join(ids, ", "))
	}
	for _, m := range s.Etcd.Status.ForeignMembers {
		names = append(names, cmp.Or(m.Name, string(m.ID)))
	}
	args := []string{"quorate", "restore", "etcd", s.Etcd.Name, "-n", s.Etcd.Namespace, "--recover-quorum"}
	args = append(args, guard.ExclusionFlags(v1alpha1.EtcdOperationSpec{WithoutForeign: foreignToGiveUp(s)})...)
	otherwise := "make sure that their pods are gone, and run: " + shell.Command(append(args, "--override", "--follow")...)
	adopt := "create that Etcd again with spec.storage.adoptClusterID set to " + string(s.Etcd.Status.ClusterID)
	if len(s.Etcd.Status.SourceEndpoints) == 0 {
		// The other Etcd was the joiner. It cannot join without a quorum, and until one of the two names
		// the other as its source, neither may check the other's members.
		adopt += ", and without spec.etcd.bootstrapWithExistingCluster. Once the quorum is back, delete it with --cascade=orphan " +
			"and create it from its original manifest, so that the migration can be finished or canceled"
	}
	return fmt.Sprintf("No quorum. %s, and the quorum still counts %s. If their PVCs exist, %s. If they do not, %s",
		cause, cmp.Or(conditions.List(names, 5), "them"), adopt, otherwise)
}
