package backup

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/conditions"
)

func TestImportsAndEarlierEtcdsAreReportedBeforeTheyExpire(t *testing.T) {
	at := metav1.NewTime(start)
	status := &v1alpha1.TalosEtcdBackupStatus{
		Snapshots:      []v1alpha1.Snapshot{{Name: "replaced in time", Time: at, Verified: &at}, {Name: "earlier", Time: at}, {Name: "older", Time: at}},
		OtherSnapshots: []v1alpha1.Snapshot{{Name: "import", Time: at, Imported: true}, {Name: "derived", Time: at, DerivedFrom: "older"}},
		EarlierEtcds:   []v1alpha1.EarlierEtcd{{Snapshot: "earlier"}},
	}
	got := Lifecycle(10*day).Expiring(status, start.Add(7*day), start.Add(6*day))
	if len(got) != 2 || got[0].Name != "earlier" || got[1].Name != "import" {
		t.Errorf("got %+v", got)
	}
	lost := Catalog{}.Vanished(status.OtherSnapshots, Policy{LifecycleExpirationDays: 10}, start.Add(6*day))
	if !slices.Equal(lost, []string{"import"}) {
		t.Errorf("lost are %v", lost)
	}
}

func TestLifecycleConflicts(t *testing.T) {
	for _, c := range []struct {
		schedule        string
		days, retention int32
		stored          int
		want            string
	}{
		{"@hourly", 2, 48, 0, ""},
		{"@hourly", 366, 48, 9000, ""},
		{"@hourly", 500, 48, 0, "accumulate"},
		{"@hourly", 30, 48, 10_001, "Check that the rule works"},
		{"0 */6 * * *", 7, 48, 0, "leaves 28 of the 48"},
		{"0 3 * * 1-5", 3, 1, 0, "up to 72h"},
	} {
		spec := Policy{Schedule: c.schedule, Retention: c.retention, LifecycleExpirationDays: c.days, Continuous: &v1alpha1.ContinuousBackup{}}
		got := conditions.Describe(spec.Lifecycle().Conflict(spec, start, c.stored, setting.Spec))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
