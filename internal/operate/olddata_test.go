package operate

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestPlanSaysWhatHappensToOldData(t *testing.T) {
	for name, c := range map[string]struct {
		quorate     metav1.ConditionStatus
		withoutUndo bool
		period      string
	}{
		"with undo":        {metav1.ConditionTrue, false, "for 24 hours"},
		"without undo":     {metav1.ConditionTrue, true, "until you delete it"},
		"without a quorum": {metav1.ConditionFalse, false, "until you delete it"},
	} {
		status := v1alpha1.EtcdStatus{
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: c.quorate}},
			Lineage: &v1alpha1.Lineage{OldData: []v1alpha1.OldData{
				{Name: "unknown-a", Size: new(resource.MustParse("200Mi"))},
				{Name: "a-b", SafetySnapshot: &v1alpha1.SnapshotRef{Backup: "daily", Name: ofTwoOClock}},
			}},
		}
		var printed strings.Builder
		if err := planWithRecording(t, status, EtcdRequest{Snapshot: ofSixOClock, WithoutUndo: c.withoutUndo}).WriteText(&printed); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"The replaced data stays on the volumes " + c.period, "unknown-a (200 MiB) stays", "a-b is deleted after this operation"} {
			if !strings.Contains(strings.Join(strings.Fields(printed.String()), " "), want) {
				t.Errorf("%s: the plan lacks %q:\n%s", name, want, &printed)
			}
		}
	}
}
