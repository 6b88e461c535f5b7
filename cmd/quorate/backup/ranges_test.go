package backup

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestListRanges(t *testing.T) {
	w := newBackupWorld(t)
	w.gives(0, "", "No continuous backup found. To record every change, set spec.continuous of a backup.\n", "list", "--ranges")
	w.gives(0, "[]\n", "", "list", "--ranges", "-o", "json")

	b := &v1alpha1.TalosEtcdBackup{}
	check(t, w.api.Get(t.Context(), client.ObjectKey{Namespace: "factory", Name: "hourly"}, b))
	ago := func(minutes time.Duration) metav1.Time { return metav1.NewTime(backupNow.Add(-minutes * time.Minute)) }
	b.Spec.Continuous = &v1alpha1.ContinuousBackup{}
	b.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionRecording, Status: metav1.ConditionFalse, Message: "No member sends its changes."}}
	b.Status.Continuous = &v1alpha1.ContinuousStatus{RecordedUntil: new(ago(5)), Ranges: []v1alpha1.RestorableRange{
		{From: ago(30), To: ago(5), FromRevision: 70, ToRevision: 75}, {From: ago(90), To: ago(40), FromRevision: 60, ToRevision: 64},
	}}
	check(t, w.api.Update(t.Context(), b))
	const ranges = `BACKUP          RESTORABLE FROM       TO                    REVISIONS  LAG
factory/hourly  2030-01-02T15:00:00Z  2030-01-02T15:25:00Z  70-75      5m
factory/hourly  2030-01-02T14:00:00Z  2030-01-02T14:50:00Z  60-64      -
`
	const note = "factory/hourly: No member sends its changes.\n"
	w.gives(0, snapshotTable+secondRow, "\n"+ranges+note, "list")
	w.gives(0, ranges, note, "list", "--ranges")
	w.gives(0, `- backup: hourly
  cluster: mill
  lagSeconds: 300
  message: No member sends its changes.
  namespace: factory
  ranges:
  - from: "2030-01-02T15:00:00Z"
    fromRevision: 70
    to: "2030-01-02T15:25:00Z"
    toRevision: 75
  - from: "2030-01-02T14:00:00Z"
    fromRevision: 60
    to: "2030-01-02T14:50:00Z"
    toRevision: 64
  recordedUntil: "2030-01-02T15:25:00Z"
  recording: false
`, "", "list", "--ranges", "-o", "yaml")
}
