package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
)

// memberConn is a connection to the member at 192.0.2.N.
type memberConn struct {
	*world
	n int
}

func (w *world) maintain(_ context.Context, o etcd.Options) (Maintainer, error) {
	conn := memberConn{world: w}
	_, err := fmt.Sscanf(o.Endpoints[0], "https://192.0.2.%d:2379", &conn.n)
	return conn, err
}

func (c memberConn) Close() error { return nil }

func (c memberConn) Compact(ctx context.Context) (int64, error) {
	return 7, c.bounded(ctx, fmt.Sprint("etcd: compact ", c.n), func() error { return nil })
}

func (c memberConn) Defragment(ctx context.Context) error {
	return c.bounded(ctx, fmt.Sprint("etcd: defragment ", c.n), func() error {
		if c.members[c.n-1].Leader || c.cluster().Status.Defragmentation.Members == nil {
			c.t.Errorf("member %d is defragmented as the leader, or without a record", c.n)
		}
		return nil
	})
}

func (c memberConn) Disarm(ctx context.Context, member uint64, _ etcdserverpb.AlarmType) error {
	return c.bounded(ctx, "etcd: disarm", func() error { delete(c.alarms, member); return nil })
}

func (c memberConn) MoveLeader(ctx context.Context, to uint64) error {
	return c.bounded(ctx, "etcd: move leader", func() error {
		c.members[c.n-1].Leader, c.members[to-1].Leader = false, true
		return nil
	})
}

func (w *world) configure(schedule, request string) {
	w.t.Helper()
	c := w.cluster()
	c.Spec.Defragmentation.Schedule, c.Annotations = schedule, map[string]string{v1alpha1.AnnotationDefragmentRequested: request}
	if err := w.api.Update(w.t.Context(), c); err != nil {
		w.t.Fatal(err)
	}
}

// maintains reconciles more often than a defragmentation needs, and checks the calls to etcd.
func (w *world) maintains(want ...string) {
	w.t.Helper()
	w.calls = nil
	for range 7 {
		w.reconcile()
	}
	var got []string
	for _, call := range w.calls {
		if name, found := strings.CutPrefix(call, "etcd: "); found {
			got = append(got, name)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("got the calls %q, want %q", got, want)
	}
}

func (w *world) readyReason() string {
	return meta.FindStatusCondition(w.cluster().Status.Conditions, v1alpha1.ConditionReady).Reason
}

func TestDefragmentationOnRequest(t *testing.T) {
	w := newWorld(t)
	w.maintains()
	w.configure("", "1")
	w.members[2].Healthy = false
	w.maintains()
	if got := w.cluster().Status.Defragmentation.Waiting; got != "Waiting until every etcd member is a healthy voter." {
		t.Errorf("waiting: %q", got)
	}
	w.members[2].Healthy = true
	held := w.other("remove talosmachine cp-3")
	w.maintains()
	if err := held.Release(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.maintains("defragment 2", "defragment 3", "move leader", "defragment 1")
	if got := w.cluster().Status.Defragmentation; got.ObservedRequest != "1" || got.EndedAt.IsZero() || got.Waiting != "" || got.Failure != "" {
		t.Errorf("the status is %+v", got)
	}
}

func TestDefragmentationOnSchedule(t *testing.T) {
	w := newWorld(t)
	w.after(24 * time.Hour)
	w.configure("30 12 * * *", "")
	w.maintains()
	w.after(30 * time.Minute)
	w.maintains("defragment 2", "defragment 3", "move leader", "defragment 1")
	if got := w.cluster().Status.Defragmentation.NextAt; !got.Time.Equal(w.clock.Now().Add(24 * time.Hour)) {
		t.Errorf("the next one is at %s", got)
	}
	w.configure("0 0 30 2 *", "")
	w.after(48 * time.Hour)
	if w.maintains(); w.readyReason() != v1alpha1.ReasonScheduleUnusable {
		t.Errorf("with an impossible date, the reason is %s", w.readyReason())
	}
}

func TestFullDatabase(t *testing.T) {
	w := newWorld(t)
	w.members[1].DatabaseSize, w.members[1].DatabaseInUse = 2<<30, 100<<20
	w.alarms = map[uint64][]string{2: {"NOSPACE"}}
	w.maintains()
	if s := w.cluster().Status; w.readyReason() != v1alpha1.ReasonAlarmRaised || fmt.Sprint(s.Alarms, s.Space.Size, s.Space.InUse) != "[NOSPACE] 2Gi 100Mi" {
		t.Errorf("the status is %+v", s)
	}
	w.configure("@weekly", "")
	w.maintains("compact 2", "defragment 2", "compact 3", "defragment 3", "compact 1", "move leader", "defragment 1", "disarm")
	if w.readyReason() != v1alpha1.ReasonAsAsked {
		t.Errorf("after the alarm, the reason is %s", w.readyReason())
	}
	w.alarms[2] = []string{"NOSPACE"}
	w.maintains()
	w.after(fullBackoff)
	w.maintains("compact 1", "defragment 1", "compact 3", "defragment 3", "compact 2", "move leader", "defragment 2", "disarm")
}

func TestDefragmentationStopsAtAFailure(t *testing.T) {
	w := newWorld(t)
	w.broken["etcd: defragment 2"] = errors.New("no space left on device")
	w.configure("", "1")
	w.maintains("defragment 2")
	if got := w.cluster().Status.Defragmentation.Failure; got != "Defragmentation stopped: member cp-2: no space left on device." {
		t.Errorf("the failure is %q", got)
	}
}

// A restore that starts at any check of the interlock only delays the defragmentation.
func TestDefragmentationOutlastsARefusal(t *testing.T) {
	for check := range 16 {
		w := newWorld(t)
		w.r.Gate = &gates{w: w, why: append(make([]string, check), restoreText, "")}
		w.configure("", "1")
		for range 8 {
			_, _ = w.try()
		}
		done := slices.DeleteFunc(w.calls, func(c string) bool { return !strings.HasPrefix(c, "etcd: defragment") })
		if failure := w.cluster().Status.Defragmentation.Failure; failure != "" || len(done) != 3 {
			t.Errorf("refused at check %d: %q, and the failure is %q", check, done, failure)
		}
	}
}

// A manager that dies at any call defragments no member twice, and the next one finishes.
func TestDefragmentationSurvivesRestarts(t *testing.T) {
	for call, died := 1, true; died; call++ {
		w := newWorld(t)
		w.configure("", "1")
		w.killAt, w.killAfter = call, true
		for range 4 {
			_, _ = w.try()
		}
		calls := w.calls
		died = w.dead
		w.restart()
		for range 5 {
			w.reconcile()
		}
		calls = slices.DeleteFunc(append(calls, w.calls...), func(c string) bool { return !strings.HasPrefix(c, "etcd: defragment") })
		if distinct := slices.Compact(slices.Sorted(slices.Values(calls))); len(distinct) != len(calls) || w.cluster().Status.Defragmentation.EndedAt.IsZero() {
			t.Fatalf("killed at call %d: %q, and the status is %+v", call, calls, w.cluster().Status.Defragmentation)
		}
	}
}

// With an older CRD nothing is recorded, and the same member would be defragmented for ever.
func TestNoDefragmentationWithoutARecord(t *testing.T) {
	w := newWorld(t)
	w.api = interceptor.NewClient(w.api, interceptor.Funcs{
		SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			o.(*v1alpha1.TalosCluster).Status.Defragmentation = v1alpha1.DefragmentationStatus{}
			return c.SubResource(sub).Patch(ctx, o, p, opts...)
		},
	})
	w.restart()
	w.configure("", "1")
	if _, err := w.try(); err == nil || slices.Contains(w.calls, "etcd: defragment 2") {
		t.Errorf("got %v after the calls %q", err, w.calls)
	}
}
