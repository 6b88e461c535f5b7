package operate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestPlanOfATarget(t *testing.T) {
	at := func(hour int) *metav1.Time { return &metav1.Time{Time: time.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC)} }
	daily := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
	daily.Spec.EtcdRef.Name = "main"
	daily.Status.Snapshots = []v1alpha1.Snapshot{{Name: "etcd-20300102T020000Z.snapshot.age", Time: *at(2), OldestRevision: 10, Revision: 20}}
	recording := daily.DeepCopy()
	recording.Name = "recording"
	recording.Status.Snapshots = []v1alpha1.Snapshot{{Name: "etcd-20300102T120000Z.snapshot.age", Time: *at(12), OldestRevision: 90, Revision: 100}}
	const current, ofEarlierEtcd = "etcd-20300102T120000Z.snapshot.age", "etcd-20300102T050000Z.snapshot.age"
	recording.Status.Snapshots = append(recording.Status.Snapshots, v1alpha1.Snapshot{Name: ofEarlierEtcd, Time: *at(5), OldestRevision: 70, Revision: 80})
	recording.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: *at(12), To: *at(15), FromRevision: 100, ToRevision: 400}}}
	kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(daily, recording).Build()
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
	e.Spec.Replicas, e.Status.ClusterID, e.Status.Replicas = new(int32(1)), "c1", 1

	for _, c := range []struct {
		target *v1alpha1.RestoreTarget
		want   string
	}{
		{&v1alpha1.RestoreTarget{Time: at(13)}, "recording: All writes after 2030-01-02T13:00:00Z are lost. etcd users and roles revert to those of the base snapshot, except"},
		{&v1alpha1.RestoreTarget{Revision: 15}, "daily: All writes after revision 15 are lost."},
		{&v1alpha1.RestoreTarget{Latest: true}, "recording: All writes that have not reached the object store are lost. It has those up to 2030-01-02T15:00:00Z (revision 400)."},
		{&v1alpha1.RestoreTarget{Revision: 50}, "No backup can restore revision 50. EtcdBackup daily has the snapshot of 2030-01-02T02:00:00Z (revisions 10 to 20). " +
			"EtcdBackup recording has 2030-01-02T12:00:00Z to 2030-01-02T15:00:00Z (revisions 100 to 400), the snapshot of"},
		{&v1alpha1.RestoreTarget{Time: at(16)}, "No backup can restore the state at 2030-01-02T16:00:00Z."},
		{&v1alpha1.RestoreTarget{Time: at(2)}, "No backup can restore the state at 2030-01-02T02:00:00Z."},
		{&v1alpha1.RestoreTarget{Time: at(6), BaseSnapshot: ofEarlierEtcd}, "recording: All writes after 2030-01-02T06:00:00Z are lost. If snapshot " + ofEarlierEtcd},
		{&v1alpha1.RestoreTarget{Revision: 900, BaseSnapshot: ofEarlierEtcd}, "is of an earlier or another cluster, all data of the current one is replaced."},
		{&v1alpha1.RestoreTarget{Latest: true, BaseSnapshot: ofEarlierEtcd}, "recording: All writes that have not reached the object store are lost. If snapshot"},
		{&v1alpha1.RestoreTarget{Time: at(4), BaseSnapshot: ofEarlierEtcd}, "No backup can restore"},
		{&v1alpha1.RestoreTarget{Time: at(16), BaseSnapshot: current}, "No backup can restore"},
		{nil, "choose the state to restore: --latest for all of them, up to revision 400; --time 2030-01-02T15:00:00Z or an earlier time, " +
			"back to 2030-01-02T12:00:00Z, for the state before a mistake; or --snapshot " + current + " for none of them."},
	} {
		p, err := PlanEtcd(t.Context(), kube, e, EtcdRequest{Target: c.target})
		if err != nil {
			t.Fatal(err)
		}
		got := p.Blocked
		if r := p.Order.Restore; r != nil {
			got = fmt.Sprintf("%s: %s", r.BackupRef.Name, strings.Join(p.Lost, " "))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%v: got %s\nwant %s", c.target, got, c.want)
		}
	}
}

func TestPlanOfTheLatestStateAfterARestore(t *testing.T) {
	const safety = "etcd-20300102T120000Z.snapshot.age"
	noon := metav1.NewTime(time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC))
	latest, restored := &v1alpha1.RestoreTarget{Latest: true}, &v1alpha1.Lineage{Revision: 100 + snapshot.RevisionBump}
	for name, c := range map[string]struct {
		request   EtcdRequest
		recorded  int64
		lineage   *v1alpha1.Lineage
		isBlocked bool
	}{
		"nothing is recorded":          {EtcdRequest{Target: latest}, 0, restored, true},
		"the recording ends with it":   {EtcdRequest{Target: latest}, 100, restored, true},
		"later changes are recorded":   {EtcdRequest{Target: latest}, 101, restored, false},
		"it is named as the base":      {EtcdRequest{Target: latest, Snapshot: safety}, 0, restored, false},
		"it is named instead":          {EtcdRequest{Snapshot: safety}, 0, restored, false},
		"the first restore has paused": {EtcdRequest{Target: latest}, 0, nil, false},
		"a later restore has paused":   {EtcdRequest{Target: latest}, 0, &v1alpha1.Lineage{Revision: 100}, false},
	} {
		b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
		b.Spec.EtcdRef.Name = "main"
		b.Status.Snapshots = []v1alpha1.Snapshot{{Name: safety, Time: noon, Revision: 100, UndoOf: "rewind"}}
		if c.recorded > 0 {
			b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: noon, To: noon, FromRevision: 90, ToRevision: c.recorded}}}
		}
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
		e.Spec.Replicas, e.Status.ClusterID, e.Status.Replicas, e.Status.Lineage = new(int32(1)), "c1", 1, c.lineage
		p, err := PlanEtcd(t.Context(), fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build(), e, c.request)
		if err != nil {
			t.Fatal(err)
		}
		if (p.Order.Restore == nil) != c.isBlocked || strings.Contains(p.Blocked, "replace --latest with --snapshot "+safety) != c.isBlocked {
			t.Errorf("%s: got %+v", name, p)
		}
	}
}

func TestPlanOfALatestStateThatIsAFirstPart(t *testing.T) {
	safety, part := listedAt(10, 100), listedAt(12, 200+snapshot.RevisionBump)
	safety.UndoOf, part.FirstPart = "rewind", true
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}}
	b.Spec.EtcdRef.Name = "main"
	b.Status.Snapshots, b.Status.OtherSnapshots = []v1alpha1.Snapshot{safety}, []v1alpha1.Snapshot{part}
	kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build()
	for name, c := range map[string]struct {
		replacedAt int64
		isBlocked  bool
	}{
		"the part's restore has paused":          {safety.Revision, false},
		"that restore was repeated without undo": {part.Revision, true},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
		e.Spec.Replicas, e.Status.ClusterID, e.Status.Replicas = new(int32(1)), "c1", 1
		e.Status.Lineage = &v1alpha1.Lineage{Revision: c.replacedAt + snapshot.RevisionBump}
		p, err := PlanEtcd(t.Context(), kube, e, EtcdRequest{Target: &v1alpha1.RestoreTarget{Latest: true}})
		if err != nil {
			t.Fatal(err)
		}
		if (p.Order.Restore == nil) != c.isBlocked || strings.Contains(p.Blocked, "--snapshot "+part.Name) != c.isBlocked {
			t.Errorf("%s: the blocker is %q", name, p.Blocked)
		}
	}
}

func listedAt(hour int, revision int64) v1alpha1.Snapshot {
	at := time.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC)
	return v1alpha1.Snapshot{Name: snapshot.SnapshotName(at), Time: metav1.NewTime(at), OldestRevision: 1, Revision: revision}
}

// planOf returns the plan for an Etcd with one backup, and its text on one line.
func planOf(t *testing.T, status v1alpha1.TalosEtcdBackupStatus, r EtcdRequest) (*EtcdPlan, string) {
	t.Helper()
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "daily"}, Status: status}
	b.Spec.EtcdRef.Name = "main"
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
	e.Spec.Replicas, e.Status.ClusterID, e.Status.Replicas = new(int32(1)), "c1", 1
	var text strings.Builder
	p, err := PlanEtcd(t.Context(), fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build(), e, r)
	if err == nil {
		err = p.WriteText(&text)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p, strings.Join(strings.Fields(text.String()), " ")
}

func TestPlanAfterARecreation(t *testing.T) {
	const refusal = "was not shown to start with the data of its predecessor"
	earlier, latest, end := listedAt(1, 0), &v1alpha1.RestoreTarget{Latest: true}, listedAt(2, 0).Time
	earlier.OfEarlierEtcd = true
	for name, c := range map[string]struct {
		revision int64
		request  EtcdRequest
		blocked  string
	}{
		"the default snapshot":       {0, EtcdRequest{}, refusal},
		"the latest state":           {0, EtcdRequest{Target: latest}, refusal},
		"a few writes":               {200, EtcdRequest{Target: latest}, refusal},
		"many writes":                {1101, EtcdRequest{Target: latest}, ""},
		"a named snapshot":           {0, EtcdRequest{Snapshot: listedAt(3, 0).Name}, ""},
		"an earlier time":            {0, EtcdRequest{Target: &v1alpha1.RestoreTarget{Time: &end}}, "add --snapshot " + earlier.Name},
		"an earlier revision":        {0, EtcdRequest{Target: &v1alpha1.RestoreTarget{Revision: 50}}, "add --snapshot " + earlier.Name},
		"an earlier time and a base": {0, EtcdRequest{Snapshot: earlier.Name, Target: &v1alpha1.RestoreTarget{Time: &end}}, ""},
	} {
		p, text := planOf(t, v1alpha1.TalosEtcdBackupStatus{
			Snapshots:    []v1alpha1.Snapshot{listedAt(3, c.revision), earlier},
			EarlierEtcds: []v1alpha1.EarlierEtcd{{Snapshot: v1alpha1.SnapshotName(earlier.Name), Time: end, Revision: 101, RestoreCommand: "COMMAND"}},
		}, c.request)
		lacksCommand := c.request.Snapshot == "" && !strings.Contains(text, "run: COMMAND")
		if (p.Blocked == "") != (c.blocked == "") || !strings.Contains(p.Blocked, c.blocked) || lacksCommand {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func TestNewestSnapshotIsADefaultOnlyWithoutLaterChanges(t *testing.T) {
	for _, c := range []struct {
		snapshot, recorded int64
		isBlocked          bool
	}{{10, 11, true}, {10, 10, false}, {0, 1, false}} {
		s := listedAt(1, c.snapshot)
		status := v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{s}, Continuous: &v1alpha1.ContinuousStatus{
			Ranges: []v1alpha1.RestorableRange{{From: s.Time, To: listedAt(2, 0).Time, FromRevision: c.snapshot, ToRevision: c.recorded}},
		}}
		if p, text := planOf(t, status, EtcdRequest{}); (p.Blocked != "") != c.isBlocked {
			t.Errorf("%+v: got %s", c, text)
		}
		if p, text := planOf(t, status, EtcdRequest{Snapshot: s.Name}); p.Blocked != "" || strings.Contains(text,
			"newer changes") != c.isBlocked {
			t.Errorf("%+v, with the snapshot's name: got %s", c, text)
		}
	}
}

func TestChangesOfAnEarlierEtcdAreNotLeftOutSilently(t *testing.T) {
	s := listedAt(1, 10)
	s.OfEarlierEtcd = true
	earlier := v1alpha1.EarlierEtcd{Snapshot: v1alpha1.SnapshotName(s.Name), Revision: 12}
	status := v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{s}, EarlierEtcds: []v1alpha1.EarlierEtcd{earlier}}
	if p, text := planOf(t, status, EtcdRequest{}); !strings.Contains(p.Blocked, "--snapshot "+s.Name+" --revision 12 for all of them") {
		t.Errorf("got %s", text)
	}
}

func TestPlanSaysThatAuthenticationIsDisabled(t *testing.T) {
	open, closed := listedAt(1, 10), listedAt(3, 30)
	closed.AuthenticationEnabled = true
	status := v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{closed, open}, Continuous: &v1alpha1.ContinuousStatus{
		Ranges: []v1alpha1.RestorableRange{{From: open.Time, To: listedAt(2, 0).Time, FromRevision: 10, ToRevision: 20}},
	}}
	for name, c := range map[string]struct {
		request  EtcdRequest
		disables bool
	}{
		"the newest snapshot": {EtcdRequest{}, false},
		"an open snapshot":    {EtcdRequest{Snapshot: open.Name}, true},
		"the latest state":    {EtcdRequest{Target: &v1alpha1.RestoreTarget{Latest: true}}, false},
		"a replayed revision": {EtcdRequest{Target: &v1alpha1.RestoreTarget{Revision: 15}}, true},
		"a rewound revision":  {EtcdRequest{Target: &v1alpha1.RestoreTarget{Revision: 25}}, false},
	} {
		if p, text := planOf(t, status, c.request); strings.Contains(p.Blocked, "--allow-disabling-authentication") != c.disables {
			t.Errorf("%s, without consent: got %s", name, text)
		}
		c.request.AllowDisablingAuthentication = true
		p, text := planOf(t, status, c.request)
		if !p.Order.Restore.AllowDisablingAuthentication || strings.Contains(text, "Authentication may be disabled") != c.disables {
			t.Errorf("%s: got %+v and %s", name, p.Order.Restore, text)
		}
	}
}

func TestEmptySnapshotOfAnEarlierEtcdIsNoDefault(t *testing.T) {
	empty := listedAt(1, 0)
	empty.OfEarlierEtcd = true
	p, text := planOf(t, v1alpha1.TalosEtcdBackupStatus{
		Snapshots:    []v1alpha1.Snapshot{empty},
		EarlierEtcds: []v1alpha1.EarlierEtcd{{Snapshot: v1alpha1.SnapshotName(empty.Name), Time: empty.Time, Revision: 101, RestoreCommand: "COMMAND"}},
	}, EtcdRequest{})
	if !strings.Contains(p.Blocked, "recorded after the empty snapshot") || !strings.Contains(text, "run: COMMAND") {
		t.Errorf("got %s", text)
	}
}

func TestFirstPartAfterAMismatchIsASoundBase(t *testing.T) {
	mismatch := metav1.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	e, b := &v1alpha1.Etcd{}, &v1alpha1.EtcdBackup{}
	e.Status.Repair.LastMismatch = mismatch
	for offset, wantWarning := range map[time.Duration]bool{-time.Minute: true, time.Minute: false} {
		b.Status.OtherSnapshots = []v1alpha1.Snapshot{{Name: "first part", Time: metav1.NewTime(mismatch.Add(offset)), FirstPart: true}}
		var p EtcdPlan
		p.Order.Restore = &v1alpha1.SnapshotChoice{Target: &v1alpha1.RestoreTarget{Latest: true}}
		if p.warnOfMismatch(e, b); (len(p.Lost) > 0) != wantWarning {
			t.Errorf("taken %s after the mismatch: the plan says %q", offset, p.Lost)
		}
	}
}

func TestPlanBeyondTheListedSnapshots(t *testing.T) {
	unlisted, own, drill := listedAt(1, 10).Name, listedAt(10, 100), listedAt(9, 90)
	drill.Concurrent = true
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
	e.Spec.Replicas, e.Status.ClusterID, e.Status.Replicas = new(int32(1)), "c1", 1
	for want, c := range map[string]struct {
		listed  int
		request EtcdRequest
	}{
		"has no room for this snapshot": {backup.MaxListed, EtcdRequest{Snapshot: unlisted}},
		"after revision 7 are lost":     {backup.MaxListed, EtcdRequest{Snapshot: unlisted, Target: &v1alpha1.RestoreTarget{Revision: 7}}},
		"main lists typo":               {backup.MaxListed, EtcdRequest{Snapshot: "typo"}},
		"main lists " + unlisted:        {1, EtcdRequest{Snapshot: unlisted}},
		"also has data of another":      {1, EtcdRequest{}},
		"is of another cluster":         {1, EtcdRequest{Snapshot: drill.Name}},
	} {
		b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
		b.Spec.EtcdRef.Name = "main"
		b.Status.Snapshots, b.Status.OtherSnapshots = slices.Repeat([]v1alpha1.Snapshot{own}, c.listed), []v1alpha1.Snapshot{drill}
		got := fmt.Sprint(PlanEtcd(t.Context(), fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build(), e, c.request))
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestPlanWarnsOfADefaultFromBeforeTheLastRestore(t *testing.T) {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}}
	e.Spec.Replicas, e.Status.ClusterID, e.Status.Replicas = new(int32(1)), "c1", 1
	e.Status.Lineage = &v1alpha1.Lineage{Revision: snapshot.RevisionBump + 100}
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
	b.Spec.EtcdRef.Name, b.Status.Snapshots = "main", []v1alpha1.Snapshot{listedAt(10, 100)}
	kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(b).Build()
	for named, want := range map[string]bool{"": true, b.Status.Snapshots[0].Name: false} {
		got := fmt.Sprint(PlanEtcd(t.Context(), kube, e, EtcdRequest{Snapshot: named}))
		if strings.Contains(got, "from before the last restore") != want {
			t.Errorf("snapshot %q: got %s", named, got)
		}
	}
}
