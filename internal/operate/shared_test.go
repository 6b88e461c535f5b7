package operate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestPlanSaysWhetherTheOtherSideCanHaveAQuorum(t *testing.T) {
	for want, tc := range map[string]struct {
		foreign int
		without []string
	}{
		"With 1 of 2 voters, the other side has no quorum by itself": {foreign: 1},
		"With 1 of 2 voters, the other side MAY HAVE A QUORUM":       {foreign: 1, without: []string{"orders-0"}},
		"With 2 of 3 voters, the other side HAS A QUORUM BY ITSELF":  {foreign: 2},
	} {
		e, p := &v1alpha1.Etcd{}, &EtcdPlan{Order: v1alpha1.EtcdOperationSpec{Without: tc.without}}
		e.Status.Members = []v1alpha1.EtcdMember{{ID: "a1", Name: "orders-0", Role: v1alpha1.RoleVoter}}
		for i := range tc.foreign {
			m := v1alpha1.ForeignMember{ID: v1alpha1.HexID(fmt.Sprint("b", i)), Name: fmt.Sprint("orders-", i), Role: v1alpha1.RoleVoter}
			m.Reachability = v1alpha1.MemberReachabilityUnknown
			e.Status.ForeignMembers = append(e.Status.ForeignMembers, m)
		}
		e.Spec.Etcd = &v1alpha1.EtcdConfig{AdditionalAdvertisePeerURLs: &v1alpha1.AdditionalPeerURLs{}}
		p.addOtherSide(e)
		if !strings.Contains(strings.Join(p.Steps, " "), "Remove spec.etcd.additionalAdvertisePeerURLs") {
			t.Errorf("the steps leave the additional URLs: %q", p.Steps)
		}
		for _, part := range []string{want, "orders-0 (ID b0)", "must be powered off", "COULD NOT CHECK"} {
			if got := strings.Join(p.Lost, " "); !strings.Contains(got, part) {
				t.Errorf("the plan lacks %q: %s", part, got)
			}
		}
	}
}
