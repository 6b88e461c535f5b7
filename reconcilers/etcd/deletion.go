package etcd

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// deletion ends an Etcd. One that has its cluster for itself goes at once. One that
// shares a cluster first takes its own members out of it, safely; where nobody answers
// any more there is nothing to protect, and it ends all the same.
var deletion = []cycle.Step[*etcdCycle]{
	{Name: "held", Do: (*etcdCycle).held},
	{Name: "observe", Do: (*etcdCycle).observe},
	{Name: "start", Do: (*etcdCycle).start},
	{Name: "look", Do: (*etcdCycle).readMembers},
	{Name: "leave", Do: (*etcdCycle).leave},
	{Name: "status", Do: (*etcdCycle).status},
	{Name: "finish", Do: (*etcdCycle).finish},
}

// held ends the cycle where our finalizer is gone: the rest is others' to do.
func (c *etcdCycle) held(context.Context) error {
	if !controllerutil.ContainsFinalizer(c.etcd, v1alpha1.FinalizerEtcd) {
		return cycle.ErrOver
	}
	return nil
}

func (c *etcdCycle) leave(ctx context.Context) error {
	if waits, err := c.untouched(ctx); err != nil || waits {
		return err
	}
	if c.view == nil {
		return c.leaveSilent(ctx)
	}
	if err := c.confirm(ctx); err != nil {
		return err
	}
	own := c.beyond(0)
	if len(c.strangers()) == 0 || len(own) == 0 {
		return c.over(ctx)
	}
	c.doing = fmt.Sprintf("%d members leave the shared cluster, one by one.", len(own))
	c.AgainWithin(busy)
	others := c.staying(own)
	if err := c.removeNext(ctx, own, true); err != nil || !c.acted || len(own) > 1 {
		return err
	}
	return c.left(ctx, others)
}

// left asks those who stay whether the last own member has left: none of its own
// answers after that.
func (c *etcdCycle) left(ctx context.Context, others []string) error {
	view, err := c.listAt(ctx, others)
	if err != nil {
		c.log.Info("those who stay give no list yet", "why", err.Error())
		return nil
	}
	c.view = view
	if err := c.confirm(ctx); err != nil || len(c.beyond(0)) > 0 {
		return err
	}
	return c.over(ctx)
}

// leaveSilent ends an Etcd whose cluster gives no list: at once if nobody shares it,
// else after the progress deadline, with a warning.
func (c *etcdCycle) leaveSilent(ctx context.Context) error {
	if !c.mayShare() || c.recorded().StatefulSet == 0 || c.gone() {
		return c.over(ctx)
	}
	waited := c.Clock.Since(c.etcd.DeletionTimestamp.Time)
	if waited < c.deadline() {
		c.doing = fmt.Sprintf("The shared cluster gives no member list, so members cannot leave it safely; they are left in it after %s.", c.deadline())
		c.AgainWithin(busy)
		return nil
	}
	c.Warn(v1alpha1.EventMembersAbandoned, fmt.Sprintf("The shared cluster has given no member list for %s: this Etcd's members stay in its list. Remove them there; their volumes are kept here.", c.deadline()))
	return c.over(ctx)
}

// mayShare tells whether others may count on this Etcd's members.
func (c *etcdCycle) mayShare() bool {
	if len(c.etcd.Status.BootstrapWithExistingClusterMembers) > 0 || c.joining() != nil && c.etcd.Status.ClusterID != "" {
		return true
	}
	for _, m := range c.etcd.Status.Members {
		if _, own := c.ordinalOf(m.Name); m.Name != "" && !own {
			return true
		}
	}
	return false
}

// over lets the Etcd go; what it owns goes with it, but for the volumes.
func (c *etcdCycle) over(ctx context.Context) error {
	c.releaseVolumes(ctx)
	c.SendEvents()
	if err := c.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcd); err != nil {
		return err
	}
	c.log.Info("the Etcd is gone; its volumes stay")
	return cycle.ErrOver
}
