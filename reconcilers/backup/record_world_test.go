package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

// watchedWorld has members that can be watched, on a simulated clock that starts at a full hour.
type watchedWorld struct {
	*world
	head, watches atomic.Int64
	noQuorum      atomic.Bool
	// replayed is the digest that a replay gives.
	replayed string
	// replayTime is how long a replay takes.
	replayTime time.Duration
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// whileRecording runs a test after the first reconcile of a backup with a window of an hour, which keeps one snapshot.
func whileRecording(t *testing.T, test func(*watchedWorld)) {
	_, err := bundleYAML()
	must(t, err)
	synctest.Test(t, func(t *testing.T) {
		w := &watchedWorld{replayed: "equal", world: newWorld(t, func(b *v1alpha1.TalosEtcdBackup) {
			b.CreationTimestamp, b.Spec.Retention = metav1.Now(), 1
			b.Spec.Continuous = &v1alpha1.ContinuousBackup{Interval: metav1.Duration{Duration: time.Minute}, Window: metav1.Duration{Duration: time.Hour}}
		})}
		w.head.Store(w.revision)
		w.r.Clock, w.r.Inspector = clock.RealClock{}, w
		w.r.memberAt = func(name string, _ etcd.Options) recorder.Source {
			return recorder.Source{Name: name, Connect: func(context.Context) (recorder.Member, error) { return w, nil }}
		}
		defer w.r.backups.end(talosKind, nightly)
		w.reconcile()
		synctest.Wait() // The test's first change must not race with the start of the watch.
		test(w)
	})
}

func (w *watchedWorld) Close() error                                     { return nil }
func (w *watchedWorld) AuthStatus(context.Context) (bool, uint64, error) { return false, 0, nil }
func (w *watchedWorld) GrantedTTL(context.Context, int64) (int64, error) { return 0, nil }
func (w *watchedWorld) Leases(context.Context) (map[int64]int64, error)  { return nil, nil }

func (w *watchedWorld) Usage(context.Context) (etcd.Usage, error) {
	return etcd.Usage{Revision: w.head.Load(), Bytes: 1 << 20}, nil
}

func (w *watchedWorld) Position(context.Context) (uint64, int64, error) {
	if w.noQuorum.Load() {
		return 0, 0, errors.New("no leader")
	}
	return 0xe7, w.head.Load(), nil
}

func (w *watchedWorld) Watch(ctx context.Context, _ uint64, from int64, _ int, _ func(int) error) (etcd.Watch, error) {
	w.watches.Add(1)
	context.AfterFunc(ctx, func() { w.watches.Add(-1) })
	return func(each func(etcd.Event) error) (etcd.Response, error) {
		for from > w.head.Load() {
			select {
			case <-ctx.Done():
				return etcd.Response{}, ctx.Err()
			case <-time.After(time.Second):
			}
		}
		from++
		return etcd.Response{Revision: from - 1}, each(etcd.Event{Key: []byte("k"), ModRevision: from - 1})
	}, nil
}

func (w *watchedWorld) Inspect(ctx context.Context, path string) (snapshot.Inspection, error) {
	found, err := w.world.Inspect(ctx, path)
	found.Digest = "equal"
	return found, err
}

func (w *watchedWorld) InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error) {
	return w.Inspect(ctx, path)
}

func (w *watchedWorld) Rebuild(ctx context.Context, _, _ string, revision int64) (snapshot.Inspection, error) {
	return snapshot.Inspection{Revision: revision, Digest: w.replayed}, pause.For(ctx, w.replayTime)
}

// Shrink implements changes.Rebuilder.
func (*watchedWorld) Shrink(context.Context, string, string) (snapshot.Inspection, error) {
	return snapshot.Inspection{}, errors.ErrUnsupported
}

// EachLease implements changes.Rebuilder.
func (*watchedWorld) EachLease(context.Context, string, func(id, ttl int64)) error { return nil }

// write makes a revision, and lets time pass.
func (w *watchedWorld) write(then time.Duration) {
	w.revision = w.head.Add(1)
	<-time.After(then)
	synctest.Wait()
}

// hours makes two revisions an hour, and reconciles after each.
func (w *watchedWorld) hours(n int) {
	for range 2 * n {
		w.write(30 * time.Minute)
		w.reconcile()
	}
}

// has compares the ranges' revisions, the snapshots' times, and the reasons of Recording and Ready.
func (w *watchedWorld) has(want string) {
	w.t.Helper()
	synctest.Wait()
	s := w.backup().Status
	var got []string
	for _, r := range cmp.Or(s.Continuous, &v1alpha1.ContinuousStatus{}).Ranges {
		got = append(got, fmt.Sprintf("%d-%d", r.FromRevision, r.ToRevision))
	}
	for _, taken := range s.Snapshots {
		got = append(got, taken.Time.UTC().Format("15:04"))
	}
	for _, kind := range []string{v1alpha1.ConditionRecording, v1alpha1.ConditionReady} {
		got = append(got, cmp.Or(meta.FindStatusCondition(s.Conditions, kind), &metav1.Condition{Reason: "-"}).Reason)
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("got %q, want %q\n%+v", got, want, s.Conditions)
	}
}

func (w *watchedWorld) named(prefix string) []string {
	return slices.DeleteFunc(w.files(), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

func (w *watchedWorld) warned(reason string) bool {
	return slices.ContainsFunc(w.took(), func(e string) bool { return strings.HasPrefix(e, "Warning "+reason) })
}

func (w *watchedWorld) recorder() *recorder.Recorder {
	return w.r.backups.find(talosKind, nightly).engine.Recorder()
}

// countingQueue counts the requests for a reconcile, and those without a delay.
type countingQueue struct {
	workqueue.TypedRateLimitingInterface[reconcile.Request]
	requests, immediate atomic.Int64
}

func (q *countingQueue) AddAfter(_ reconcile.Request, after time.Duration) {
	if q.requests.Add(1); after == 0 {
		q.immediate.Add(1)
	}
}
