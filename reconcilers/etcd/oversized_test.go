package etcd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
)

// sizeLimit refuses every read of an Etcd that is not essential, and counts the others.
type sizeLimit struct {
	client.Reader
	wholeReads int
}

func (r *sizeLimit) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	if _, isEtcd := into.(*v1alpha1.Etcd); isEtcd {
		if !kube.IsEssential(ctx) {
			return dial.ErrTooLong
		}
		r.wholeReads++
	}
	return r.Reader.Get(ctx, key, into, options...)
}

func (l *life) makeOversized() *sizeLimit {
	l.etcd().Annotations = map[string]string{"example.com/list": strings.Repeat(",", 100_000)}
	limit := &sizeLimit{Reader: l.apiStore}
	l.r.Live = limit
	return limit
}

// reconcileAsManager reconciles once a second, and returns the last result.
func (l *life) reconcileAsManager(n int) (result reconcile.Result) {
	for range n {
		var err error
		if result, err = l.r.reconcileUnlessOversized(l.t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(l.etcd())}); err != nil {
			l.note("  the reconcile failed: %v", err)
		}
		l.clock.SetTime(l.clock.Now().Add(time.Second))
	}
	return result
}

func TestOversizedEtcdIsReportedOnce(t *testing.T) {
	l := settledLife(t, 3)
	limit := l.makeOversized()
	l.reconcileAsManager(1)
	l.wantStatus("ERR_TOO_LARGE", "KiB of annotations")
	l.wantNotTrue(v1alpha1.ConditionReady)
	if l.reconcileAsManager(60); limit.wholeReads != 1 {
		t.Errorf("the whole Etcd was read %d times, want once", limit.wholeReads)
	}
	l.etcd().Annotations, l.r.Live = nil, l.apiStore
	l.reconcileAsManager(1)
	l.wantReady()
}

func TestOversizedEtcdAwaitsItsTurnWithoutBackoff(t *testing.T) {
	l := settledLife(t, 1)
	limit := l.makeOversized()
	oversizedTurn.Lock()
	defer oversizedTurn.Unlock()
	if result := l.reconcileAsManager(1); result.RequeueAfter == 0 || limit.wholeReads > 0 {
		t.Errorf("got %+v after %d reads, want a requeue and no read", result, limit.wholeReads)
	}
}

// The manager's reader repeats its error for a while, also for a new Etcd of the same name.
func TestSuccessorOfAnOversizedEtcdIsNotReported(t *testing.T) {
	l := settledLife(t, 1)
	l.r.Live = &sizeLimit{Reader: l.apiStore}
	l.reconcileAsManager(1)
	l.wantReady()
}

func TestOversizedEtcdIsFinalized(t *testing.T) {
	for name, c := range map[string]struct{ strangers, membersLeft int }{"its own cluster": {0, 3}, "a shared cluster": {3, 0}} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			for i := range c.strangers {
				name := fmt.Sprint("moved-", i)
				l.strangers = append(l.strangers, guard.Member{ID: uint64(i + 1), Name: name, PeerURLs: []string{"http://" + name}, Started: true, Healthy: true})
			}
			l.pass()
			limit := l.makeOversized()
			l.reconcileAsManager(1)
			l.mustDelete(l.etcd())
			l.etcd().DeletionTimestamp.Time = l.clock.Now()
			if l.reconcileAsManager(120); len(l.etcd().Finalizers) > 0 || len(l.seats) != c.membersLeft {
				l.fatal(fmt.Sprintf("got the finalizers %v and %d members, want none and %d", l.etcd().Finalizers, len(l.seats), c.membersLeft))
			}
			before := limit.wholeReads
			if l.reconcileAsManager(60); limit.wholeReads != before { // Somebody else's finalizer can keep the Etcd.
				t.Error("the finalized Etcd is still being read")
			}
		})
	}
}
