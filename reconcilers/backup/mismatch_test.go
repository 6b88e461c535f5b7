package backup

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// findCorruptMember writes the finding of a comparison into the Etcd's status.
func (w *safetyWorld) findCorruptMember(ago time.Duration) {
	w.etcd.Status.Repair = v1alpha1.RepairStatus{CorruptMembers: []v1alpha1.HexID{"a1"}, LastMismatch: metav1.NewTime(time.Now().Add(-ago)).Rfc3339Copy()}
	must(w.t, w.api.Update(w.t.Context(), w.etcd))
}

func TestRecordingGetsANewBaseAfterAMismatch(t *testing.T) {
	for name, find := range map[string]func(*safetyWorld){
		"while it records":                  func(w *safetyWorld) { w.findCorruptMember(0) },
		"while the manager is down":         func(w *safetyWorld) { w.newManager(); w.findCorruptMember(time.Minute) },
		"before the snapshot, but not seen": func(w *safetyWorld) { w.findCorruptMember(11 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, everyMinute, func(w *safetyWorld) {
				find(w)
				w.run()
				<-time.After(2 * time.Second)
				w.run()
				w.lists("101 100")
				w.asked = nil
				w.write(time.Minute)
				if w.run(); len(w.asked) > 0 {
					t.Error("one mismatch has caused a second snapshot")
				}
			})
		})
	}
}

func TestFirstPartFromBeforeAMismatchIsNotUsed(t *testing.T) {
	for name, notice := range map[string]func(*safetyWorld){
		"the backup's reconcile": (*safetyWorld).run,
		"a new manager":          func(w *safetyWorld) { w.newManager(); w.run() },
		"the second part":        func(w *safetyWorld) { w.stopWrites(); w.saveSecondPart() },
	} {
		t.Run(name, func(t *testing.T) {
			beforeRestore(t, nil, func(w *safetyWorld) {
				w.begin(nightly.Name)
				w.findCorruptMember(0)
				notice(w)
				if got := guard.SafetyProgress(w.etcd.Status.SnapshotRequest, w.get()).Failure; !strings.Contains(got, "the first part may be of a member with wrong data") {
					t.Errorf("got the failure %q", got)
				}
				w.lists("100")
			})
		})
	}
}
