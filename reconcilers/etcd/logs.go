package etcd

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/agent"
)

// logs holds a release back that would crash on what 3.5 wrote into the log of a member,
// until the agents of all members say that there is no such entry. Whoever is restarted
// before that does not come back, and an Etcd of one member would be down.
func (c *etcdCycle) logs(ctx context.Context) error {
	release, changes := c.dropsOldEntries()
	if !changes {
		return nil
	}
	if rejoin.NeedsNewEntries(c.running().Cluster.String()) { // every member has run such a release
		return nil
	}
	if c.view == nil {
		c.logsHold = true
		if c.replicas() > 0 { // else it sleeps, and wakes with what it ran
			c.rolling, c.doing = true, fmt.Sprintf("etcd %s is rolled out once the members answer: before that, their logs may have entries that it would crash on.", release)
		}
		return nil
	}
	for i := range c.recorded().StatefulSet {
		old, err := c.oldEntries(ctx, i)
		switch {
		case err != nil:
			c.logsHold, c.rolling = true, true
			c.doing = fmt.Sprintf("etcd %s is not rolled out yet: it would crash on entries of etcd 3.5, and whether the log of %s has any is not known: %s.", release, c.names.pod(i), oneLine(err))
			c.AgainWithin(busy)
			return nil
		case old.Answer == rejoin.Yes:
			c.logsHold = true
			c.fail(v1alpha1.ErrVersion, fmt.Sprintf(
				"etcd %s is not rolled out yet: it would crash on what etcd 3.5 wrote into the log of %s (%s). The members run on, and the rollout begins by itself once each has written a snapshot of its log: after 10,000 writes, or at once by etcdctl downgrade enable 3.5 and, when status.clusterVersion is 3.5.0, etcdctl downgrade cancel. To call it off, set spec.etcd.version to %s",
				release, c.names.pod(i), old.Why, or(releaseOf(c.set).String(), "the release that runs")))
			return nil
		}
	}
	// Who lets etcd write the snapshot has lowered the cluster version for it, and 3.7 does not
	// start before that has risen again.
	c.lookAgain(ctx)
	c.logsHold = c.view == nil
	return nil
}

// dropsOldEntries tells whether spec asks a cluster for its first release that cannot read
// entries of 3.5, and for which. A release that is refused anyway is none.
func (c *etcdCycle) dropsOldEntries() (guard.Release, bool) {
	asked, release := c.askedImage()
	now := etcdImageOf(c.set)
	changes := c.etcd.Status.ClusterID != "" && now != "" && now != asked &&
		rejoin.NeedsNewEntries(release.String()) && !rejoin.NeedsNewEntries(releaseOf(c.set).String())
	return release, changes && c.running().Allows(release) == nil
}

// agentTimeout is for one answer. An agent that needs longer for a large log has it the next
// time.
const agentTimeout = 10 * time.Second

// oldEntries asks the agent beside a member.
func (c *etcdCycle) oldEntries(ctx context.Context, ordinal int) (rejoin.Witness, error) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	address := c.agentAddress(ordinal)
	if c.askAgent != nil {
		return c.askAgent(ctx, address)
	}
	return agent.AskOldEntries(ctx, c.agentClient(), address)
}
