package backup

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// startRetry is the pause between two attempts to take a snapshot of an Etcd that is starting or stopping.
const startRetry = 3 * time.Second

// inTransition changes nothing about the condition Ready.
var inTransition = trouble{reason: v1alpha1.ReasonHibernated, text: "The Etcd is starting or stopping. Snapshots resume when it is running."}

// transition is a period in which an Etcd is stopped, or is starting or stopping on purpose.
type transition struct {
	isUnderWay bool
	// since is when the Etcd began to start or to stop. It is zero while the Etcd is stopped.
	since time.Time
}

// next returns the transition that an Etcd is in now. e is nil if the Etcd does not exist.
func (t transition) next(e *v1alpha1.Etcd, now time.Time) transition {
	if e == nil || e.Status.ClusterID == "" || isIdle(unavailable(e).reason) {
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
	now := c.Clock.Now()
	t := c.memory.update(func(r *remembered) { r.transition = r.transition.next(e, now) }).transition
	return t.isUnderWay && (t.since.IsZero() || now.Sub(t.since) < clusterStart)
}

// isInTransition reads the Etcd again, because it may have begun to stop during the reconcile.
func (c *etcdSubject) isInTransition(ctx context.Context) bool {
	e, err := cycle.Get[v1alpha1.Etcd](ctx, c.Live, client.ObjectKeyFromObject(c.etcd))
	return err == nil && c.observeTransition(e)
}

// awaitTransition ends the steps without a failure.
func (c *backupCycle) awaitTransition() error {
	c.AgainWithin(startRetry)
	return c.stop(inTransition)
}
