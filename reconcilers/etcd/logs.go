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
	if !changes || c.releaseHeld {
		return nil
	}
	if rejoin.NeedsNewEntries(c.running().Cluster.String()) { // every member has run such a release
		return nil
	}
	if c.view == nil {
		c.releaseHeld = true
		if c.replicas() > 0 { // else it sleeps, and wakes with what it ran
			c.rolling, c.doing = true, fmt.Sprintf("etcd %s is rolled out once the members answer: before that, their logs may have entries that it would crash on.", release)
		}
		return nil
	}
	for i := range c.recorded().StatefulSet {
		old, err := c.oldEntries(ctx, i)
		switch {
		case err != nil:
			c.releaseHeld, c.rolling = true, true
			c.doing = fmt.Sprintf("etcd %s is not rolled out yet: it would crash on entries of etcd 3.5, and whether the log of %s has any is not known: %s.", release, c.names.pod(i), oneLine(err))
			c.AgainWithin(busy)
			return nil
		case old.Answer == rejoin.Yes:
			c.padLogs(ctx, fmt.Sprintf("etcd %s is not rolled out yet: it would crash on what etcd 3.5 wrote into the log of %s (%s).", release, c.names.pod(i), old.Why))
			return nil
		}
	}
	// A downgrade by hand makes etcd write the snapshot too. It lowers the cluster version, and 3.7 does not
	// start before that has risen again.
	c.refreshMembers(ctx)
	c.releaseHeld = c.view == nil
	return nil
}

const (
	// padding is more than the entries after which 3.6 writes a snapshot of its log, and than those
	// that a leader keeps in memory for new members.
	padding = 10_100
	// padEvery leaves the agents the time to read their logs again.
	padEvery = 2 * time.Minute
)

// padLogs makes every member write a snapshot of its log, behind the entries of 3.5. A low
// snapshot count would do the same, and cost a restart of each member.
func (c *etcdCycle) padLogs(ctx context.Context, why string) {
	c.holdRelease(why + " Empty writes push that out of the logs, and then the rollout begins.")
	if c.Clock.Since(c.upkeep().padded) < padEvery {
		return
	}
	if err := c.maintain(ctx, c.leader(), func(m maintainer) error { return m.PadLog(ctx, padding) }); err != nil {
		c.fail(v1alpha1.ErrVersion, fmt.Sprintf("%s Pushing it out has failed, and is tried again: %s. To call it off, set spec.etcd.version to %s", why, oneLine(err), c.templateRelease()))
		return
	}
	c.upkeep().padded = c.Clock.Now()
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
