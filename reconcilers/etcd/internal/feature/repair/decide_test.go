package repair

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestDecide(t *testing.T) {
	const late = 10 * time.Minute
	replace, restart := decision{action: v1alpha1.RepairReplace}, decision{action: v1alpha1.RepairRestart}
	discard := decision{action: v1alpha1.RepairReplace, isDisposable: true}
	waits, needsPerson := decision{waits: true}, decision{needsPerson: true}
	for _, tt := range []struct {
		name  string
		facts facts
		want  decision
	}{
		{"wrong data", facts{symptom: corrupt, enabled: true}, replace},
		{"wrong data without autoRepair", facts{symptom: corrupt}, needsPerson},
		{"replaced too often", facts{symptom: corrupt, enabled: true, repeats: map[v1alpha1.RepairAction]int{v1alpha1.RepairReplace: 3}}, needsPerson},
		{"only the manager cannot reach it", facts{symptom: unreachable, enabled: true, unhealthyFor: late}, waits},
		{"its node has just failed", facts{symptom: nodeOff, enabled: true}, waits},
		{"its node stays off", facts{symptom: nodeOff, enabled: true, unhealthyFor: late}, needsPerson},
		{"damaged", facts{symptom: crashing, enabled: true, unhealthyFor: late, damage: "a bad page"}, replace},
		{"damaged, before the deadline", facts{symptom: crashing, enabled: true, damage: "a bad page"}, waits},
		{"crashing without damage", facts{symptom: crashing, enabled: true, unhealthyFor: late}, decision{}},
		{"hanging", facts{symptom: hanging, enabled: true, unhealthyFor: late}, restart},
		{"hanging after a restart", facts{symptom: hanging, enabled: true, unhealthyFor: late, restarted: true}, needsPerson},
		{"a learner in a dispute, before the deadline", facts{symptom: hanging, enabled: true, needsThisLeader: true, restarted: true}, waits},
		{"a learner with only a copy", facts{symptom: hanging, enabled: true, unhealthyFor: late, needsThisLeader: true, hasNoOldData: true}, discard},
		{"a learner that may have old data", facts{symptom: hanging, enabled: true, unhealthyFor: late, needsThisLeader: true}, restart},
		{"that learner after a restart", facts{symptom: hanging, enabled: true, unhealthyFor: late, needsThisLeader: true, restarted: true}, replace},
		{"its Node exists", facts{symptom: unschedulable, enabled: true, unhealthyFor: late, nodeAbsentFor: -1, hasFreeNode: true}, needsPerson},
		{"it has yet to join, and its Node exists", facts{symptom: unschedulable, unlisted: true, enabled: true, unhealthyFor: late, nodeAbsentFor: -1}, decision{}},
		{"its Node has just gone", facts{symptom: unschedulable, enabled: true, unhealthyFor: late, hasFreeNode: true}, waits},
		{"its Node is gone", facts{symptom: unschedulable, enabled: true, unhealthyFor: late, nodeAbsentFor: late, hasFreeNode: true}, replace},
		{"its Node is gone, after another repair", facts{symptom: unschedulable, enabled: true, nodeAbsentFor: late, hasFreeNode: true}, waits},
		{"no other node is free", facts{symptom: unschedulable, enabled: true, unhealthyFor: late, nodeAbsentFor: late}, needsPerson},
	} {
		tt.facts.deadline = late
		got := decide(tt.facts)
		got.text, got.steps = "", nil
		if !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.want)
		}
	}
}
