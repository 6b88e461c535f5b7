package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// minor holds another minor of etcd back until the cluster is well, and after the beginning of a
// downgrade until every disk is ready for it. Going back before the cluster version has risen is the
// cure of an upgrade that fails, and waits for nothing.
func (c *etcdCycle) minor(context.Context) error {
	_, asked := c.askedImage()
	has, running, target := c.templateRelease(), c.running(), guard.ReleaseOf(string(c.etcd.Status.Downgrade))
	reachable := asked.Known() && running.Cluster.Known() && running.Reaches(asked) == nil
	if !reachable || asked.Minor == has.Minor && !running.Downgrades(asked) {
		return nil
	}
	var why string
	switch {
	case running.Downgrades(asked) && asked.Minor == target.Minor:
		// It was checked before it was recorded, and a scale-out waits for it now.
	case running.Downgrades(asked):
		why = cmp.Or(c.unwell(), c.mixed(running.Cluster))
		// Waiting heals neither a shared cluster nor an image that does not start.
		if why != "" && (len(c.strangers()) > 0 || !c.templateProved() && slices.ContainsFunc(c.podStates(), func(s podState) bool { return s.down })) {
			c.fail(v1alpha1.ErrVersion, fmt.Sprintf("etcd %s takes a downgrade, which cannot begin. Correct %s to a release of 3.%d", asked, c.releaseField(), running.Cluster.Minor))
		}
	case asked.Minor == target.Minor:
		why = c.unconverted(target)
	case asked.Minor > max(has.Minor, running.Cluster.Minor) && !target.Known() && c.templateProved():
		why = c.unwell()
	}
	if why != "" {
		c.holdRelease(fmt.Sprintf("etcd %s is not rolled out yet: %s", asked, sentence(why)))
	}
	return nil
}

func (c *etcdCycle) holdRelease(text string) {
	if c.releaseHeld = true; c.replicas() > 0 { // else it sleeps, and wakes with what it ran
		c.rolling, c.doing = true, text
		c.AgainWithin(busy)
	}
}

func (c *etcdCycle) templateRelease() guard.Release {
	return cmp.Or(releaseOf(c.set), guard.ReleaseOf(string(c.etcd.Status.Version)))
}

// templateProved reports whether a member serves with the present template. If none does, another
// image may be what heals.
func (c *etcdCycle) templateProved() bool {
	return c.set != nil && slices.ContainsFunc(c.pods, func(p corev1.Pod) bool { return ready(&p) && isFresh(&p, c.set) })
}

// unwell says what is wrong with members or alarms, or nothing.
func (c *etcdCycle) unwell() string {
	if c.view == nil {
		return "the members do not answer"
	}
	return cmp.Or(strings.Join(c.ill(), "; "), c.alarms())
}

// mixed says why not all members are ours and of one minor, or nothing.
func (c *etcdCycle) mixed(cluster guard.Release) string {
	if len(c.strangers()) > 0 {
		return "a downgrade is for the whole cluster, which has members that are not this Etcd's"
	}
	for _, m := range c.beyond(0) {
		if guard.ReleaseOf(m.Version).Minor != cluster.Minor {
			return fmt.Sprintf("%s does not run 3.%d; finish that change first", m.Label(), cluster.Minor)
		}
	}
	return ""
}

// unconverted names a member on whose disk the older minor would not start yet, or nothing.
func (c *etcdCycle) unconverted(target guard.Release) string {
	if c.view == nil {
		return "the members do not answer"
	}
	for _, m := range c.view.Members {
		if m.Started && guard.ReleaseOf(or(m.StorageVersion, m.Version)).Minor != target.Minor {
			return fmt.Sprintf("%s has yet to convert its database to 3.%d", m.Label(), target.Minor)
		}
	}
	return ""
}

// downgrade begins and ends etcd's own. It is recorded before it begins, since one that nobody
// ends keeps the cluster version from ever rising again.
func (c *etcdCycle) downgrade(ctx context.Context) error {
	if c.view == nil || c.replicas() == 0 {
		return nil
	}
	_, asked := c.askedImage()
	if target := guard.ReleaseOf(string(c.etcd.Status.Downgrade)); target.Known() {
		done := c.running().Cluster.Minor == target.Minor && c.mixed(target) == ""
		// As long as the template has the older minor, a member may still start with it.
		if done || asked.Minor != target.Minor && c.templateRelease().Minor != target.Minor {
			return c.endDowngrade(ctx, target)
		}
	}
	if !c.running().Downgrades(asked) || c.releaseHeld || c.changesHeld {
		return nil
	}
	c.holdRelease(fmt.Sprintf("etcd lowers its cluster version for %s, once every member answers.", asked))
	if waits, err := c.untouched(ctx); err != nil || waits {
		return err
	}
	target := v1alpha1.Release(guard.Release{Major: asked.Major, Minor: asked.Minor}.String())
	if c.etcd.Status.Downgrade != target {
		c.etcd.Status.Downgrade = target
		c.Inform(v1alpha1.EventDowngrade, c.doing)
	}
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	if err := c.maintain(ctx, c.leader(), func(m maintainer) error { return m.Downgrade(ctx, string(target)) }); err != nil {
		c.fail(v1alpha1.ErrVersion, fmt.Sprintf("etcd %s is not rolled out: %s. It is tried again. Correct %s to call it off", asked, oneLine(err), c.releaseField()))
	}
	return nil
}

func (c *etcdCycle) endDowngrade(ctx context.Context, target guard.Release) error {
	c.holdRelease("The downgrade of etcd ends.")
	if err := c.maintain(ctx, c.leader(), func(m maintainer) error { return m.EndDowngrade(ctx) }); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		c.fail(v1alpha1.ErrVersion, oneLine(err)+"; it is tried again")
		return nil
	}
	c.etcd.Status.Downgrade = ""
	c.Inform(v1alpha1.EventDowngrade, fmt.Sprintf("The downgrade to 3.%d has ended.", target.Minor))
	return c.WriteStatus(ctx)
}
