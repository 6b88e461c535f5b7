package room

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// fixture is a healthy cluster with roomy volumes, whose restore has its safety snapshot.
type fixture struct {
	*state.Observed
	reports []agent.DiskReport
	plan    guard.RecoveryPlan
	size    int64
	op      v1alpha1.EtcdOperation
	backup  v1alpha1.EtcdBackup
}

func newFixture(change func(*fixture)) *fixture {
	now := time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "m"}}
	e.Spec.Replicas, e.Spec.Etcd = new(int32(3)), &v1alpha1.EtcdConfig{Quota: new(resource.MustParse("256Mi"))}
	e.Status = v1alpha1.EtcdStatus{
		ClusterID: "c", SnapshotRequest: &v1alpha1.SnapshotRequest{UndoOf: "op"},
		Lineage: &v1alpha1.Lineage{OldData: []v1alpha1.OldData{{Name: "b-c", SafetySnapshot: &v1alpha1.SnapshotRef{}, Expires: metav1.NewTime(now.Add(time.Hour))}}},
	}
	f := &fixture{size: 100 << 20, Observed: &state.Observed{
		Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakePassiveClock(now), View: &etcdclient.View{Frozen: true},
	}}
	for i := range 3 {
		name := f.Names.Pod(i)
		f.View.Members = append(f.View.Members, guard.Member{Name: name, PeerURLs: []string{f.Names.PeerURL(name)}, Healthy: true})
		f.reports = append(f.reports, agent.DiskReport{Name: name, ClusterID: 0xc, Free: 1 << 30, OldData: []agent.OldData{}})
		f.plan.Members = append(f.plan.Members, v1alpha1.MemberDisk{Name: name})
	}
	f.plan.Founder = f.plan.Members[0]
	f.op.Name, f.op.Spec.Restore = "op", &v1alpha1.SnapshotChoice{}
	f.backup.Status.Snapshots = []v1alpha1.Snapshot{{Name: "safety", UndoOf: "op", Time: f.Now()}}
	change(f)
	return f
}

func TestCheck(t *testing.T) {
	const (
		expand  = `increase spec.storage.size (kubectl patch -n shop etcd/m --type=merge -p '{"spec":{"storage":{"size":"9Gi"}}}')`
		command = " (kubectl annotate --overwrite -n shop etcd/m quorate.dev/delete-old-data="
		unknown = "(kubectl describe -n shop pod/m-1)"
	)
	old := []agent.OldData{{Name: "a-b", Size: 100 << 20}, {Name: "b-c", Size: 100 << 20}}
	for name, c := range map[string]struct {
		change func(*fixture)
		suffix string
	}{
		"just enough":                  {func(f *fixture) { f.reports[2].Free = 260 << 20 }, ""},
		"a member that joins":          {func(f *fixture) { f.reports[2].Free = 259 << 20 }, "m-2 has 259 MiB free, and the restore needs 260 MiB; " + expand},
		"an abandoned member":          {func(f *fixture) { f.reports[2].Free, f.plan.Abandoned = 1, []string{"m-2"} }, ""},
		"unused staged data":           {func(f *fixture) { f.reports[2].Free, f.reports[2].Reclaimable = 1, 1<<30 }, ""},
		"an older agent's old data":    {func(f *fixture) { f.reports[2] = agent.DiskReport{Name: "m-2", Free: 1, Reclaimable: 1 << 30} }, "pod/m-2)"},
		"saved old data is enough":     {func(f *fixture) { f.reports[2].Free, f.reports[2].OldData = 160<<20, old }, "a safety snapshot also has" + command + "b-c)"},
		"all old data is enough":       {func(f *fixture) { f.reports[2].Free, f.reports[2].OldData = 60<<20, old }, "may be the only copy" + command + "a-b,b-c)"},
		"old data is not enough":       {func(f *fixture) { f.reports[2].Free, f.reports[2].OldData = 59<<20, old }, expand},
		"a silent healthy member":      {func(f *fixture) { f.reports[1].Free = 0 }, unknown},
		"a silent unhealthy member":    {func(f *fixture) { f.reports[1].Free, f.View.Members[1].Healthy = 0, false }, ""},
		"one silent and one full":      {func(f *fixture) { f.reports[1].Free, f.reports[2].Free = 0, 1 }, expand},
		"no quorum, a silent founder":  {func(f *fixture) { f.View, f.reports[0].Free = nil, 0 }, ""},
		"no quorum, another is full":   {func(f *fixture) { f.View, f.reports[1].Free = nil, 1 }, ""},
		"a recovery copies a database": {func(f *fixture) { f.View, f.size, f.reports[0].Database = nil, 0, 900<<20 }, "the recovery needs 1060 MiB; " + expand},
	} {
		f := newFixture(c.change)
		isServing := f.View != nil
		err := checkReports(f.Observed, membersToCheck(f.plan, isServing), f.reports, f.size, isServing)
		if (err == nil) != (c.suffix == "") || !strings.HasSuffix(fmt.Sprint(err), c.suffix) || errors.Is(err, ErrUnknown) != (c.suffix == unknown) {
			t.Errorf("%s: got %v, want the suffix %q", name, err, c.suffix)
		}
	}
}

func TestGrowth(t *testing.T) {
	for name, c := range map[string]struct{ free, database, wal, missing int64 }{
		"a new member on 1Gi":   {840, 1, 122, 0},
		"a full member on 1Gi":  {340, 256, 366, 0},
		"beside full old data":  {220, 1, 122, 297},
		"no room for a segment": {60, 300, 900, 4},
		"an older agent":        {320, 0, 0, 0},
		"no answer":             {0, 0, 0, 0},
	} {
		f := newFixture(func(f *fixture) {
			f.reports[1] = agent.DiskReport{Free: c.free << 20, Database: c.database << 20, WAL: c.wal << 20}
		})
		if got := worstGrowth(f.Observed, f.reports).missing() >> 20; got != c.missing {
			t.Errorf("%s: %d MiB are missing, want %d", name, got, c.missing)
		}
	}
}

func TestOnlyCompletelySavedDataExpires(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"saved":                        func(*fixture) {},
		"without undo":                 func(f *fixture) { f.op.Spec.Restore.WithoutUndo = true },
		"a quorum recovery":            func(f *fixture) { f.op.Spec.Restore = nil },
		"another operation's snapshot": func(f *fixture) { f.op.Name = "later" },
		"no member list":               func(f *fixture) { f.View = nil },
		"writes continue":              func(f *fixture) { f.View.Frozen = false },
		"a snapshot without a quorum":  func(f *fixture) { f.backup.Status.Snapshots[0].WithoutQuorum = true },
		"a disputed snapshot":          func(f *fixture) { f.backup.Status.Snapshots[0].DataDisputed = true },
		"a dispute since":              func(f *fixture) { f.Etcd.Status.Repair.DataDisputed = true },
		"a corrupt member":             func(f *fixture) { f.Etcd.Status.Repair.CorruptMembers = []v1alpha1.HexID{"1"} },
	} {
		f := newFixture(change)
		status := &f.Etcd.Status
		status.Recovery = &v1alpha1.Recovery{SafetySnapshot: SafetySnapshot(f.Observed, &f.op, &f.backup)}
		RecordCommit(f.Observed, &state.Outcome{Status: status}, 0xd)
		if listed := oldDataOf(status); (find(listed, "c-d") != nil) != (name == "saved") || !listed[0].Expires.Equal(new(f.Now())) {
			t.Errorf("%s: got %+v", name, listed)
		}
	}
}

func TestMergeOldData(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"gone from all volumes":     {func(*fixture) {}, ""},
		"a silent agent":            {func(f *fixture) { f.reports[1] = agent.DiskReport{} }, "b-c"},
		"not set aside yet":         {func(f *fixture) { f.reports[1].ClusterID = 0xb }, "b-c"},
		"data that is not recorded": {func(f *fixture) { f.reports[1].OldData = []agent.OldData{{Name: "unknown-b"}, {Name: "b-c"}} }, "b-c unknown-b"},
		"an invalid name":           {func(f *fixture) { f.reports[1].OldData = []agent.OldData{{Name: "a-b,b-c"}} }, ""},
	} {
		f := newFixture(c.change)
		var names []string
		for _, data := range mergeOldData(f.Observed, f.reports) {
			names = append(names, data.Name)
			if data.Expires.IsZero() == (data.Name == "b-c") {
				t.Errorf("%s: the expiry of %s is %v", name, data.Name, data.Expires)
			}
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
