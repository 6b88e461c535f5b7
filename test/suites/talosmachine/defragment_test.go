package talosmachine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
)

func TestFullDatabaseIsDefragmentedOnRequest(t *testing.T) {
	t.Parallel()
	const quota = 16 << 20
	f := newFleet(t, plan{controlPlanes: 3, quota: quota})
	put := func(ctx context.Context) error {
		return ask(ctx, f.talos.Node("cp-1"), func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Put(ctx, "history", strings.Repeat("x", 1<<20))
			return err
		})
	}
	f.until("the history to fill the quota", func(ctx context.Context) error {
		if err := put(ctx); !errors.Is(err, rpctypes.ErrNoSpace) {
			return errors.Join(errNotYet, err)
		}
		return nil
	})
	f.untilCluster("the alarm", func(c *v1alpha1.TalosCluster) error {
		if ready := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionReady); ready.Reason != v1alpha1.ReasonAlarmRaised || !slices.Equal(c.Status.Alarms, []string{"NOSPACE"}) {
			return fmt.Errorf("%w: %+v", errNotYet, c.Status)
		}
		return nil
	})

	leader := etcd.FormatID(f.id(f.leader()))
	must(t, admin.Patch(t.Context(), f.cluster(), client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"1"}}}`, v1alpha1.AnnotationDefragmentRequested))))
	f.untilCluster("the space to be freed", func(c *v1alpha1.TalosCluster) error {
		if s := c.Status; s.Defragmentation.EndedAt.IsZero() || s.Space.Size.Value() > quota/4 || !meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) {
			return fmt.Errorf("%w: %+v", errNotYet, s)
		}
		return nil
	})
	if done := f.cluster().Status.Defragmentation; done.Failure != "" || slices.Index(done.Members, leader) != 2 {
		t.Errorf("want no failure and the leader %s last, got %+v", leader, done)
	}
	must(t, put(t.Context()))
}
