package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/client-go/tools/events"

	"github.com/quorate/quorate/api/v1alpha1"
)

// TestEventsOfOneCycle: what a cycle tells of two members reaches the API server for
// both, through the recorder that the manager has.
func TestEventsOfOneCycle(t *testing.T) {
	strangers := func(w *world) {
		w.join(0xe5, 5)
		w.join(0xe6, 6)
		w.reconcile()
		w.after(DefaultGrace)
	}
	for _, test := range []struct {
		reason  string
		prepare func(*world)
		want    []string
	}{
		{v1alpha1.EventUnknownEtcdMember, strangers, []string{"cp-5 at https://192.0.2.5:2380", "cp-6 at https://192.0.2.6:2380"}},
		{v1alpha1.EventMemberRejoined, func(w *world) {
			w.removed(5)
			w.removed(6)
			strangers(w)
		}, []string{"cp-5 at https://192.0.2.5:2380 rejoined after it was removed", "cp-6 at https://192.0.2.6:2380 rejoined after it was removed"}},
		{v1alpha1.EventMemberRemoved, func(w *world) {
			w.removed(5)
			w.removed(6)
			w.edit(func(c *v1alpha1.TalosCluster) {
				for i := range c.Status.RemovedMembers {
					c.Status.RemovedMembers[i].State = v1alpha1.RemovalIntended
				}
			})
		}, []string{"Removed etcd member cp-5", "Removed etcd member cp-6"}},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t)
			test.prepare(w)
			written := w.record()
			w.reconcile()
			written.await(t, test.reason, test.want)
		})
	}
}

// sink is where the recorder writes: the API server's events.
type sink chan *eventsv1.Event

// record gives the reconciler the recorder of client-go.
func (w *world) record() sink {
	w.t.Helper()
	scheme, err := kinds()
	if err != nil {
		w.t.Fatal(err)
	}
	written := make(sink, 64)
	broadcaster := events.NewBroadcaster(written)
	w.t.Cleanup(broadcaster.Shutdown)
	if err := broadcaster.StartRecordingToSinkWithContext(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	w.r.Events = broadcaster.NewRecorder(scheme, "quorate")
	return written
}

// await reads until the events of a reason have said all of it.
func (s sink) await(t *testing.T, reason string, want []string) {
	t.Helper()
	deadline := time.After(10 * time.Second)
	var said []string
	for len(want) > 0 {
		select {
		case e := <-s:
			if e.Reason == reason {
				said = append(said, e.Note)
				want = slices.DeleteFunc(slices.Clone(want), func(text string) bool { return strings.Contains(e.Note, text) })
			}
		case <-deadline:
			t.Fatalf("no event says %q; the API server was told %q", want, said)
		}
	}
}

func (s sink) Create(_ context.Context, e *eventsv1.Event) (*eventsv1.Event, error) {
	s <- e
	return e, nil
}

func (s sink) Update(ctx context.Context, e *eventsv1.Event) (*eventsv1.Event, error) {
	return s.Create(ctx, e)
}

func (s sink) Patch(ctx context.Context, e *eventsv1.Event, _ []byte) (*eventsv1.Event, error) {
	return s.Create(ctx, e)
}
