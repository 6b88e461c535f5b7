package backup

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// startRetry is the pause between two attempts to take a snapshot of an Etcd that is starting or stopping.
const startRetry = 3 * time.Second

// inTransition changes nothing about the condition Ready.
var inTransition = trouble{reason: v1alpha1.ReasonHibernated, text: "The Etcd is starting or stopping. Snapshots resume when it is running."}

// transitions has, for each backup, since when its Etcd is starting or stopping on purpose. The time is zero while it is stopped.
type transitions struct {
	mu    sync.Mutex
	since map[types.UID]time.Time
}

// observe notes the Etcd's state, and reports whether it may be unreachable without a fault. e is nil if it does not exist.
func (t *transitions) observe(backup types.UID, e *v1alpha1.Etcd, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since == nil {
		t.since = map[types.UID]time.Time{}
	}
	if e == nil || e.Status.ClusterID == "" || isIdle(unavailable(e).reason) {
		t.since[backup] = time.Time{}
		return true
	}
	since, isKnown := t.since[backup]
	awaitsSnapshot := e.Status.SnapshotRequest != nil && !e.Status.SnapshotRequest.Done
	isStopping := e.Spec.Replicas != nil && *e.Spec.Replicas == 0 && !awaitsSnapshot
	isStarting := isKnown && !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionReady)
	if !isStopping && !isStarting {
		delete(t.since, backup)
		return false
	}
	if since.IsZero() {
		t.since[backup] = now
	}
	return now.Sub(t.since[backup]) < clusterStart
}

// isInTransition reads the Etcd again, because it may have begun to stop during the reconcile.
func (c *etcdSubject) isInTransition(ctx context.Context) bool {
	e, err := cycle.Get[v1alpha1.Etcd](ctx, c.Live, client.ObjectKeyFromObject(c.etcd))
	return err == nil && c.transitions.observe(c.object.UID, e, c.Clock.Now())
}

// isInTransition is false, because a restore's marker stays until the cluster serves again.
func (*talosSubject) isInTransition(context.Context) bool { return false }

// awaitTransition ends the steps without a failure.
func (c *backupCycle) awaitTransition() error {
	c.AgainWithin(startRetry)
	return c.stop(inTransition)
}
