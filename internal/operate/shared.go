package operate

import (
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// addOtherSide says what it means to give up the other side of a shared cluster.
func (p *EtcdPlan) addOtherSide(e *v1alpha1.Etcd) {
	if !guard.HasStartedForeignMembers(e) {
		return
	}
	_, voters := guard.VotersLeft(e, nil)
	foreign := guard.ForeignVoters(e)
	quorum := "has no quorum by itself, unless it has removed members of this Etcd since the last member list."
	if foreign >= guard.Quorum(voters) {
		quorum = "HAS A QUORUM BY ITSELF. If it still runs, it accepts writes, and the new cluster will lack them."
	} else if foreign >= guard.Quorum(voters-len(p.Order.Without)) || foreign+len(p.Abandoned) >= guard.Quorum(voters) {
		quorum = "MAY HAVE A QUORUM, if it has removed the excluded members or still reaches them. The new cluster would lack its writes."
	}
	p.Lost = append(p.Lost,
		"The other side of the shared cluster is given up: "+guard.DescribeForeign(e, guard.ForeignIDs(e))+". "+
			"These members must be powered off, and stay off. Quorate cannot tell a lost side from a broken link.",
		fmt.Sprintf("With %d of %d voters, the other side %s", foreign, voters, quorum))
	if unchecked := guard.ForeignIDs(e, v1alpha1.MemberReachabilityUnknown); len(unchecked) > 0 {
		p.Lost = append(p.Lost, "Quorate COULD NOT CHECK whether these members still answer: "+guard.DescribeForeign(e, unchecked)+".")
	}
	if e.Spec.Etcd != nil && e.Spec.Etcd.BootstrapWithExistingCluster != nil {
		p.Steps = append(p.Steps, "The migration ends. Remove spec.etcd.bootstrapWithExistingCluster afterwards, also from your saved manifest.")
	}
	if e.Spec.Etcd != nil && e.Spec.Etcd.AdditionalAdvertisePeerURLs != nil {
		p.Steps = append(p.Steps, "Remove spec.etcd.additionalAdvertisePeerURLs afterwards, which restarts the members one at a time.")
	}
}
