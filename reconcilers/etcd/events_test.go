package etcd

import (
	"strings"
	"testing"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/events"

	"github.com/quorate/quorate/api/v1alpha1"
)

// What one cycle tells under one reason arrives whole at the API server, through the
// recorder that managers use.
func TestEventsOfOneReason(t *testing.T) {
	scheme, err := Scheme()
	if err != nil {
		t.Fatal(err)
	}
	api := fake.NewClientset()
	broadcaster := events.NewBroadcaster(&events.EventSinkImpl{Interface: api.EventsV1()})
	defer broadcaster.Shutdown()
	if err := broadcaster.StartRecordingToSinkWithContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	watch, err := api.EventsV1().Events("plant").Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Stop()
	f := (&Reconciler{Events: broadcaster.NewRecorder(scheme, "quorate")}).newFeatures(newDestroyedObjects().etcd)
	f.out.Inform(v1alpha1.EventPodRestarted, "Pod main-0 is restarted.")
	f.out.Inform(v1alpha1.EventPodRestarted, "Pod main-1 is restarted.")
	f.out.Inform(v1alpha1.EventMemberRemoved, "Removed member main-2.")
	f.out.SendEvents()
	var notes []string
	for len(notes) < 2 {
		select {
		case e := <-watch.ResultChan():
			notes = append(notes, e.Object.(*eventsv1.Event).Note)
		case <-time.After(time.Minute):
			t.Fatalf("only %q arrived", notes)
		}
	}
	if all := strings.Join(notes, "\n"); !strings.Contains(all, "Pod main-0 is restarted. Pod main-1 is restarted.") || !strings.Contains(all, "main-2") {
		t.Errorf("got %q", notes)
	}
}
