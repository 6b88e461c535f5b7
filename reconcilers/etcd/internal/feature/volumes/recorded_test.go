package volumes

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestHasRecordedChanges(t *testing.T) {
	hour := func(h int) metav1.Time { return metav1.NewTime(time.Date(2030, 1, 2, h, 0, 0, 0, time.UTC)) }
	for name, c := range map[string]struct {
		ranges []v1alpha1.RestorableRange
		want   bool
	}{
		"no recording":                {},
		"later writes":                {[]v1alpha1.RestorableRange{{To: hour(7), ToRevision: 700}}, true},
		"no write since the snapshot": {[]v1alpha1.RestorableRange{{To: hour(7), ToRevision: 600}}, false},
		"an earlier recording":        {[]v1alpha1.RestorableRange{{To: hour(5), ToRevision: 700}}, false},
	} {
		backups := make([]v1alpha1.EtcdBackup, 2)
		backups[0].Status.Snapshots = []v1alpha1.Snapshot{{Time: hour(6), Revision: 600}, {Time: hour(2), Revision: 200}}
		backups[1].Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: c.ranges}
		if got := hasRecordedChanges(backups); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
