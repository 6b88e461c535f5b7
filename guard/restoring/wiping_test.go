package restoring

import (
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A node that has left etcd joins no cluster until it reboots. The restore must remember the
// boot in which the controller's node left, or it never reboots that node.
func TestOwnNodeThatLeftIsRecordedOnce(t *testing.T) {
	for _, tt := range []struct {
		name     string
		leftAt   *time.Time
		wantAt   time.Time
		wantBoot string
	}{
		{"seen for the first time", nil, noon, "2"},
		{"recorded earlier", before(time.Minute), *before(time.Minute), "1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := started(v1alpha1.StepWiping)
			s.Own = "cp-c"
			for i := range s.Nodes {
				s.Nodes[i].ResetAt, s.Nodes[i].Answered = nil, false
			}
			s.Nodes[2].LeftAt = tt.leftAt
			seen := map[string]Seen{"cp-a": {BootID: "1", Data: true}, "cp-b": {BootID: "1", Data: true}, "cp-c": {BootID: "2"}}

			own := Next(s, Observation{Nodes: seen}, noon, Limits{}).State.Nodes[2]
			if own.LeftAt == nil || !own.LeftAt.Equal(tt.wantAt) || own.BootID != tt.wantBoot {
				t.Errorf("cp-c left at %v in boot %s, want %s in boot %s", own.LeftAt, own.BootID, tt.wantAt, tt.wantBoot)
			}
		})
	}
}
