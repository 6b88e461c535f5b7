package observe

import (
	"context"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

type eventLister struct {
	client.Reader
	events []eventsv1.Event
}

func (l eventLister) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	into.(*eventsv1.EventList).Items = l.events
	return nil
}

func TestPodCreationFailure(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	event := func(reason string, uid types.UID, note string, change func(*eventsv1.Event)) eventsv1.Event {
		e := eventsv1.Event{Reason: reason, Note: note, Regarding: corev1.ObjectReference{UID: uid}}
		change(&e)
		return e
	}
	at := func(minutes int) metav1.Time { return metav1.NewTime(noon.Add(time.Duration(minutes) * time.Minute)) }
	told := func(minutes int) func(*eventsv1.Event) {
		return func(e *eventsv1.Event) { e.DeprecatedLastTimestamp = at(minutes) }
	}
	series := func(minutes int) func(*eventsv1.Event) {
		return func(e *eventsv1.Event) {
			e.EventTime = metav1.NewMicroTime(noon.Add(-time.Hour))
			e.Series = &eventsv1.EventSeries{LastObservedTime: metav1.NewMicroTime(at(minutes).Time)}
		}
	}
	const warning, normal = "FailedCreate", "SuccessfulCreate"
	for _, c := range []struct {
		name   string
		events []eventsv1.Event
		want   string
	}{
		{"none", nil, ""},
		{"one", []eventsv1.Event{event(warning, "a", "exceeded quota", told(1))}, "exceeded quota"},
		{"a series", []eventsv1.Event{event(warning, "a", "exceeded quota", series(1))}, "exceeded quota"},
		{"too old", []eventsv1.Event{event(warning, "a", "exceeded quota", told(-1))}, ""},
		{"of another set", []eventsv1.Event{event(warning, "b", "exceeded quota", told(1))}, ""},
		{"no complaint", []eventsv1.Event{event(normal, "a", "made", told(1))}, ""},
		{"the newest", []eventsv1.Event{event(warning, "a", "first", told(1)), event(warning, "a", "last", series(3)), event(warning, "a", "second", told(2))}, "last"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := &v1alpha1.Etcd{}
			s := &state.Observed{
				Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakePassiveClock(noon.Add(eventMaxAge)),
				Set: &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{UID: "a"}, Spec: appsv1.StatefulSetSpec{Replicas: new(int32(1))}},
			}
			(&Observer{State: s, Live: eventLister{events: c.events}}).readPodCreationFailure(t.Context())
			if got := s.PodCreationFailure; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
