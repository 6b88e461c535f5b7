package machine

import (
	"slices"
	"testing"

	"k8s.io/client-go/tools/events"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Two texts of one reason are one event, since the recorder would drop the second.
func TestEventsOfOneCycle(t *testing.T) {
	recorder := events.NewFakeRecorder(8)
	c := (&Reconciler{Events: recorder}).newParts(&v1alpha1.TalosMachine{}).out
	c.Inform(v1alpha1.EventMemberRemoved, "Removed etcd member cp-4.")
	c.Inform(v1alpha1.EventNodeDrained, "Node cp-4 is drained.")
	c.Inform(v1alpha1.EventMemberRemoved, "Removed etcd member cp-5.")
	c.SendEvents()
	close(recorder.Events)
	var got []string
	for e := range recorder.Events {
		got = append(got, e)
	}
	want := []string{
		"Normal MemberRemoved Removed etcd member cp-4. Removed etcd member cp-5.",
		"Normal NodeDrained Node cp-4 is drained.",
	}
	if !slices.Equal(got, want) {
		t.Errorf("events\ngot  %q\nwant %q", got, want)
	}
}
