package volumes

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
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

func TestSelectNewest(t *testing.T) {
	taken := func(name string, hour int, undoOf string) v1alpha1.Snapshot {
		return v1alpha1.Snapshot{Name: name, Time: metav1.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC), Revision: 5, UndoOf: undoOf}
	}
	older, newer, safety := taken("a", 1, ""), taken("b", 2, ""), taken("b", 2, "rewind")
	predecessor := []v1alpha1.EarlierEtcd{{Snapshot: "a", Revision: 90}}
	for name, c := range map[string]struct {
		snapshots       []v1alpha1.Snapshot
		earlier         []v1alpha1.EarlierEtcd
		startRevision   int64
		flags, obstacle string
	}{
		"a snapshot":             {[]v1alpha1.Snapshot{older}, nil, 1, "", ""},
		"a paused restore":       {[]v1alpha1.Snapshot{safety, older}, nil, 1, "--latest", ""},
		"only the replaced data": {[]v1alpha1.Snapshot{safety}, nil, snapshot.RevisionBump, "", "No EtcdBackup"},
		"an empty successor":     {[]v1alpha1.Snapshot{newer, older}, predecessor, 1, "--latest", "; --snapshot a --revision 90"},
		"only a predecessor":     {[]v1alpha1.Snapshot{older}, predecessor, 1, "--snapshot a --revision 90", ""},
	} {
		backups := make([]v1alpha1.EtcdBackup, 1)
		backups[0].Status.Snapshots, backups[0].Status.EarlierEtcds = c.snapshots, c.earlier
		flags, obstacle := selectNewest(backups, c.startRevision)
		if strings.Join(flags, " ") != c.flags || !strings.Contains(obstacle, c.obstacle) || (obstacle == "") != (c.obstacle == "") {
			t.Errorf("%s: got %q and %q", name, flags, obstacle)
		}
	}
}
