package listed

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func at(minute int) metav1.Time { return metav1.Date(2030, 1, 2, 0, minute, 0, 0, time.UTC) }

func TestEarlierBaseIsTheLastSnapshotBeforeATime(t *testing.T) {
	view := View{&v1alpha1.TalosEtcdBackupStatus{
		Snapshots: []v1alpha1.Snapshot{
			{Name: "current", Time: at(50)},
			{Name: "safety", Time: at(30), OfEarlierEtcd: true, UndoOf: "rewind"},
			{Name: "scheduled", Time: at(10), OfEarlierEtcd: true},
		},
		OtherSnapshots: []v1alpha1.Snapshot{
			{Name: "import", Time: at(22), Imported: true},
			{Name: "first part", Time: at(20), OfEarlierEtcd: true, FirstPart: true},
		},
	}}
	for minute, want := range map[int]string{5: "", 15: "scheduled", 25: "first part", 35: "safety", 55: ""} {
		if got, _ := view.EarlierBase(&v1alpha1.RestoreTarget{Time: new(at(minute))}); got.Name != want {
			t.Errorf("minute %d: got %q, want %q", minute, got.Name, want)
		}
	}
}

func TestFirstPartMayLeadToRangesThatAreNoLongerListed(t *testing.T) {
	view := View{&v1alpha1.TalosEtcdBackupStatus{
		OtherSnapshots: []v1alpha1.Snapshot{{Name: "import", Time: at(22), Imported: true}, {Name: "first part", Time: at(20), FirstPart: true}},
		Continuous:     &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: at(40), To: at(50)}}},
	}}
	target := &v1alpha1.RestoreTarget{Time: new(at(25))}
	for base, want := range map[string]bool{"first part": true, "import": false} {
		if got := slices.ContainsFunc(view.Spans(base), func(s Span) bool { return s.Has(target) }); got != want {
			t.Errorf("%s: got %t, want %t", base, got, want)
		}
	}
}

// A plan asks for consent to disable authentication if the base has none.
func TestBaseMayBeAFirstPart(t *testing.T) {
	view := View{&v1alpha1.TalosEtcdBackupStatus{
		Snapshots:      []v1alpha1.Snapshot{{Name: "safety", Time: at(30), UndoOf: "rewind"}, {Name: "scheduled", Time: at(10)}},
		OtherSnapshots: []v1alpha1.Snapshot{{Name: "import", Time: at(22), Imported: true}, {Name: "first part", Time: at(20), FirstPart: true}},
	}}
	for minute, want := range map[int]string{15: "scheduled", 25: "first part", 35: "safety"} {
		if got := view.Base(&v1alpha1.RestoreTarget{Time: new(at(minute))}); got.Name != want {
			t.Errorf("minute %d: got %q, want %q", minute, got.Name, want)
		}
	}
}

// The controller finds these revisions in the store, so a plan must not refuse them.
func TestHistoryOfAFirstPartNeedsNoNamedBase(t *testing.T) {
	view := View{&v1alpha1.TalosEtcdBackupStatus{OtherSnapshots: []v1alpha1.Snapshot{
		{Name: "import", OldestRevision: 50, Revision: 60, Imported: true},
		{Name: "first part", OldestRevision: 30, Revision: 40, FirstPart: true},
		{Name: "earlier first part", OldestRevision: 10, Revision: 20, FirstPart: true, OfEarlierEtcd: true},
	}}}
	for revision, want := range map[int64]bool{15: false, 35: true, 55: false} {
		target := &v1alpha1.RestoreTarget{Revision: revision}
		if got := slices.ContainsFunc(view.Spans(""), func(s Span) bool { return s.Has(target) }); got != want {
			t.Errorf("revision %d: got %t, want %t", revision, got, want)
		}
	}
}

func TestFirstPartShowsThatAuthenticationWasEnabled(t *testing.T) {
	for minute, want := range map[int]bool{5: false, 20: true} {
		view := View{&v1alpha1.TalosEtcdBackupStatus{
			Snapshots: []v1alpha1.Snapshot{{Time: at(10)}},
			OtherSnapshots: []v1alpha1.Snapshot{
				{Time: at(30), Imported: true, AuthenticationEnabled: !want},
				{Time: at(minute), FirstPart: true, AuthenticationEnabled: true},
			},
		}}
		if got := view.WasAuthenticating(); got != want {
			t.Errorf("with a first part of minute %d: got %t, want %t", minute, got, want)
		}
	}
}

func TestFirstPartShowsThatTheClusterStartedEmpty(t *testing.T) {
	for revision, isRefused := range map[int64]bool{3000: true, 50000: false} {
		newest := v1alpha1.Snapshot{Name: "40", Time: at(40), Revision: revision}
		view := View{&v1alpha1.TalosEtcdBackupStatus{
			Snapshots: []v1alpha1.Snapshot{newest, {Name: "10", Time: at(10), Revision: 2000}},
			OtherSnapshots: []v1alpha1.Snapshot{
				{Name: "30", Time: at(30), Revision: 90000, Imported: true},
				{Name: "20", Time: at(20), Revision: 50000, FirstPart: true},
			},
		}}
		if err := view.CheckSuccessor(newest, revision); (err != nil) != isRefused {
			t.Errorf("revision %d: got %v", revision, err)
		}
	}
}

func TestOriginShowsWhatARaisedRevisionHides(t *testing.T) {
	rebuilt := func(data, minute int, revision int64) *v1alpha1.DataOrigin {
		return &v1alpha1.DataOrigin{Rebuilds: []v1alpha1.Rebuild{{DataTime: at(data), Time: at(minute), Revision: revision}}}
	}
	view := View{&v1alpha1.TalosEtcdBackupStatus{EarlierEtcds: []v1alpha1.EarlierEtcd{{Snapshot: "10", Time: at(20), Revision: 90}}}}
	for name, c := range map[string]struct {
		origin    *v1alpha1.DataOrigin
		isRefused bool
	}{
		"restored on purpose":         {nil, false},
		"empty and recovered":         {&v1alpha1.DataOrigin{Empty: true}, true},
		"older data":                  {rebuilt(5, 30, 50), true},
		"older within the second":     {rebuilt(20, 30, 89), true},
		"an idle predecessor":         {rebuilt(5, 30, 90), false},
		"later data":                  {rebuilt(25, 30, 50), false},
		"the predecessor was rebuilt": {rebuilt(5, 8, 50), false},
	} {
		err := view.CheckSuccessor(v1alpha1.Snapshot{Name: "40", Origin: c.origin}, snapshot.RevisionBump+1)
		if (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestConcurrentSnapshotCountsOnlyIfNamed(t *testing.T) {
	own := v1alpha1.Snapshot{Name: "20", Time: at(20), Revision: 20}
	view := View{&v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{own}, OtherSnapshots: []v1alpha1.Snapshot{
		{Name: "30", Time: at(30), Revision: 90, Concurrent: true}, {Name: "10", Time: at(10), Revision: 80, Concurrent: true},
	}}}
	for named, want := range map[v1alpha1.SnapshotName]string{"": "20", "30": "30"} {
		base, spans := view.Base(&v1alpha1.RestoreTarget{Latest: true, BaseSnapshot: named}), view.Spans(string(named))
		if base.Name != want || len(spans) != 1 {
			t.Errorf("with the name %q: got base %s and spans %v", named, base.Name, spans)
		}
	}
	if err := view.CheckSuccessor(own, own.Revision); err != nil {
		t.Error(err)
	}
}
