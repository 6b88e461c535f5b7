package backup

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// transition is a period in which an Etcd is stopped, or is starting or stopping on purpose.
type transition struct {
	isUnderWay bool
	// since is when the Etcd began to start or to stop. It is zero while the Etcd is stopped.
	since time.Time
}

// next returns the transition that an Etcd is in now. e is nil if the Etcd does not exist.
func (t transition) next(e *v1alpha1.Etcd, now time.Time) transition {
	if e == nil || e.Status.ClusterID == "" || engine.IsIdle(unavailable(e).Reason) {
		return transition{isUnderWay: true}
	}
	awaitsSnapshot := e.Status.SnapshotRequest != nil && !e.Status.SnapshotRequest.Done
	isStopping := e.Spec.Replicas != nil && *e.Spec.Replicas == 0 && !awaitsSnapshot
	isStarting := t.isUnderWay && !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case !isStopping && !isStarting:
		return transition{}
	case t.since.IsZero():
		return transition{isUnderWay: true, since: now}
	}
	return t
}

// observeTransition notes the Etcd's state, and reports whether the Etcd may be unreachable without a fault.
func (c *etcdSubject) observeTransition(e *v1alpha1.Etcd) bool {
	now := c.reconciler.Clock.Now()
	t := c.transition.next(e, now)
	*c.transition = t
	return t.isUnderWay && (t.since.IsZero() || now.Sub(t.since) < engine.ClusterStart)
}

// IsInTransition reads the Etcd again, because it may have begun to stop during the reconcile.
func (c *etcdSubject) IsInTransition(ctx context.Context) bool {
	e, err := cycle.Get[v1alpha1.Etcd](ctx, c.reconciler.Live, client.ObjectKeyFromObject(c.etcd))
	return err == nil && c.observeTransition(e)
}
