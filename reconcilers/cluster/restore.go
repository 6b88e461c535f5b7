package cluster

import (
	"context"
	"errors"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Gate holds up what cannot be undone while a restore is on its way.
type Gate cycle.Gate

// waits tells whether a removal has to wait for a restore: the ledger by which it is
// due may be one of before. It is asked before the lock and again under it.
func (c *clusterCycle) waits(ctx context.Context, target guard.Member) (bool, error) {
	if c.Gate == nil {
		return false, nil
	}
	why, err := c.Gate.Wait(ctx, c.cluster.Namespace, c.cluster.Name)
	if err != nil || why == "" {
		return false, err
	}
	c.waiting = why
	c.hinder(target, strings.TrimSuffix(why, "."))
	c.AgainWithin(unwell)
	return true, nil
}

// excuse notes a restore that explains why another etcd answers: the recovered one is another
// cluster until the restore has recorded it.
func (c *clusterCycle) excuse(ctx context.Context) (err error) {
	if c.Gate != nil && errors.Is(c.viewErr, controlplane.ErrOtherCluster) {
		c.waiting, err = c.Gate.Wait(ctx, c.cluster.Namespace, c.cluster.Name)
	}
	return err
}

// restoring sets Reconciling while a restore is waited for: the work goes on by itself.
func (c *clusterCycle) restoring() {
	if c.waiting == "" {
		meta.RemoveStatusCondition(&c.cluster.Status.Conditions, v1alpha1.ConditionReconciling)
		return
	}
	c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonRestoreInProgress, c.waiting)
}
