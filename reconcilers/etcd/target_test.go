package etcd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

func (b *bucket) open() store.Store {
	at, err := b.l.r.Store(b.l.t.Context(), one[*v1alpha1.EtcdBackup](b.l.apiStore, "hourly"))
	noError(b.l.t, err)
	return at
}

// take stores a real snapshot at revision 11 that is so many hours old.
func (b *bucket) take(hours int, etcd, uid string) snapshot.Meta {
	at := destroyedAt.Add(-time.Duration(hours) * time.Hour)
	m := snapshot.Meta{
		Protocols: &snapshot.Protocols{},
		Name:      snapshot.SnapshotName(at), Time: at, Namespace: "plant", Cluster: etcd, EtcdUID: uid, EtcdClusterID: "c1",
		Revision: sample.Revision, OldestRevision: 1, Quorum: &snapshot.Quorum{Answered: true},
	}
	sample.Put(b.l.t, b.open(), b.key, m)
	return m
}

// recording returns an Etcd whose backup has a snapshot of 14:04:05, and revisions 12 to 14 in the three minutes after it.
func recording(t *testing.T) (l *life, b *bucket, base snapshot.Meta, segment string) {
	l = settledLife(t, 3)
	b = l.withBackup()
	base = b.take(1, "main", string(l.etcd().UID))
	return l, b, base, recorded.After(t, b.open(), b.key, base, "a", "b", "c")
}

func (l *life) restoreTo(target v1alpha1.RestoreTarget) *v1alpha1.EtcdOperation {
	op := l.restore("")
	op.Spec.Restore.Target = &target
	return op
}

// passUntil reconciles while a build runs, which takes real time.
func (l *life) passUntil(what string, done func() bool) {
	l.t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); l.pass() {
		l.story = l.story[max(0, len(l.story)-50):]
		if time.Now().After(deadline) {
			l.fatal("timed out waiting for " + what)
		}
	}
	l.broken = ""
}

func (l *life) passUntilStatus(part string) {
	l.t.Helper()
	l.passUntil(part, func() bool { return strings.Contains(edits.Says(l.etcd().Status), part) })
}

// seedJob returns the job of the next seed pod or staging pod.
func (l *life) seedJob() string {
	l.t.Helper()
	pod := func() *corev1.Pod { return cmp.Or(one[*corev1.Pod](l.apiStore, "main-seed"), l.stagingPod(0)) }
	l.passUntil("the seed pod", func() bool { return pod() != nil })
	return pod().Spec.Containers[0].Env[0].Value
}

// derived returns the snapshots that restores have built.
func (b *bucket) derived() (all []snapshot.Meta) {
	for _, content := range b.objects.Range {
		if m, err := snapshot.DecodeMeta(content.([]byte)); err == nil && m.Derived != nil {
			all = append(all, m)
		}
	}
	return all
}

func (l *life) restartManager() {
	l.r.memoryOf(l.etcd()).recovery.StopBuild()
	l.r.memories.Clear()
}

func TestRestoreToATarget(t *testing.T) {
	for name, c := range map[string]struct {
		target   v1alpha1.RestoreTarget
		result   string
		keys     int64 // in the derived snapshot, if there is one
		recorded int64
	}{
		"a time":     {v1alpha1.RestoreTarget{Time: &metav1.Time{Time: destroyedAt.Add(-time.Hour + 150*time.Second)}}, "revision 13 (2030-01-02T14:06:35Z)", 12, 14},
		"the latest": {v1alpha1.RestoreTarget{Latest: true}, "revision 14 (2030-01-02T14:07:05Z)", 13, 14},
		"a rewind":   {v1alpha1.RestoreTarget{Revision: 5}, "revision 5.", 4, 0},
		"a snapshot": {v1alpha1.RestoreTarget{Revision: 11}, "revision 11 (2030-01-02T14:04:05Z)", 0, 14},
	} {
		t.Run(name, func(t *testing.T) {
			l, b, base, _ := recording(t)
			if c.recorded > 0 {
				one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{ToRevision: c.recorded}}}
			}
			op := l.restoreTo(c.target)
			job, want := l.seedJob(), base.Name
			if built := b.derived(); c.keys > 0 && len(built) == 1 && built[0].Keys == c.keys {
				want = built[0].Name
			} else if c.keys > 0 || len(built) > 0 {
				t.Fatalf("built %+v, want %d keys", built, c.keys)
			}
			l.untilStep(v1alpha1.RecoveryStopping)
			if floor := fmt.Sprintf(`"floor":%d`, max(c.recorded, base.Revision)); !strings.Contains(job, want) || !strings.Contains(job, floor) || string(l.etcd().Status.Recovery.Snapshot) != want {
				l.fatal(fmt.Sprintf("want %s with %s, got %s", want, floor, job))
			}
			l.reconcileRestore(restoreTakes)
			l.wantPhase(op, v1alpha1.PhaseCompleted, "Restored the data of "+c.result)
		})
	}
}

func TestUnrestorableTargetStopsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		target  v1alpha1.RestoreTarget
		alter   bool
		message string
	}{
		"a later time":       {v1alpha1.RestoreTarget{Time: &metav1.Time{Time: destroyedAt}}, false, "recorded changes cover 2030-01-02T14:04:05Z to 2030-01-02T14:07:05Z (revisions 11 to 14)"},
		"a later revision":   {v1alpha1.RestoreTarget{Revision: 15}, false, "snapshots hold revisions 1 to 11"},
		"an altered segment": {v1alpha1.RestoreTarget{Latest: true}, true, "does not have the content that was signed"},
	} {
		t.Run(name, func(t *testing.T) {
			l, b, _, segment := recording(t)
			if content, _ := b.objects.Load(segment); c.alter {
				altered := bytes.Clone(content.([]byte))
				altered[len(altered)-1]++
				b.objects.Store(segment, altered)
			}
			check, op := l.unchanged(0, 1, 2), l.restoreTo(c.target)
			op.Spec.Restore.WithoutUndo = false
			l.passUntil("the refusal", op.Ended)
			l.wantPhase(op, v1alpha1.PhasePaused, c.message)
			if check(); l.etcd().Status.SnapshotRequest != nil {
				l.fatal("a safety snapshot was requested")
			}
		})
	}
}

func TestBuildEndsWithItsOperation(t *testing.T) {
	l, b, _, _ := recording(t)
	b.stalls.Store(true)
	check, op := l.unchanged(0, 1, 2), l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	l.passUntil("the upload", func() bool { return b.stalled.Load() == 1 })
	l.reconcileRestore(time.Hour)
	l.wantPhase(op, v1alpha1.PhasePending, "Building a snapshot of revision 14")
	delete(l.apiStore.objects, keyOf(op, op.Name))
	l.passUntil("the end of the upload", func() bool { return b.stalled.Load() == 0 })
	l.reconcileRestore(time.Minute)
	l.wantReady()
	check()
}

func TestBuildWaitsForScratchSpace(t *testing.T) {
	const share = 16 << 20
	snapshot.LimitScratch(snapshot.Scratch{Size: 7 * share})
	defer snapshot.LimitScratch(snapshot.Scratch{})
	backup, done := snapshot.WithShare(t.Context(), snapshot.Etcds, "plant")
	defer done()
	_, erase, err := snapshot.Spill(backup, t.TempDir(), share, func(io.Writer) error { return nil })
	noError(t, err)

	l, _, _, _ := recording(t)
	waiting := func() *v1alpha1.EtcdOperation {
		op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
		l.passUntil("the first attempt", func() bool { return strings.Contains(op.Status.Message, "scratch space") })
		l.wantPhase(op, v1alpha1.PhasePending, "Waiting for room")
		return op
	}
	check, op := l.unchanged(0, 1, 2), waiting()
	l.passUntil("the deadline", op.Ended)
	l.wantPhase(op, v1alpha1.PhasePaused, "scratch space")

	op = waiting() // Its wait does not count for the next operation.
	delete(l.apiStore.objects, keyOf(op, op.Name))
	l.reconcileRestore(time.Hour)
	op = waiting()
	check()
	noError(t, erase())
	l.passUntil("the restore", op.Ended)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "Restored the data of revision 14")
}

// The errors of system calls implement net.Error.
func TestDiskErrorOfABuildIsNoOutage(t *testing.T) {
	l, _, _, _ := recording(t)
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	l.passUntil("the failure", func() bool { return op.Ended() || strings.Contains(op.Status.Message, "unreachable") })
	l.wantPhase(op, v1alpha1.PhasePaused, "temporary file")
}

func TestDerivedSnapshotsDoNotHideALaterEtcd(t *testing.T) {
	l, b := fromSnapshot(t)
	later := b.add(0, func(m *snapshot.Meta) { m.EtcdUID = "second" })
	for i := range 10 {
		b.add(-1-i, func(m *snapshot.Meta) { m.Derived = &snapshot.Derived{From: string(later), Token: fmt.Sprint(i)} })
	}
	l.reconcileRestore(restoreTakes)
	l.wantStatus("has taken the newer snapshot "+string(later), "use target: {latest: true} and sourceEtcd: plant/main", "allowOutdated")
}

func TestTargetIsResolvedOnce(t *testing.T) {
	l, b, _, _ := recording(t)
	b.stalls.Store(true)
	op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	l.passUntil("the upload", func() bool { return b.stalled.Load() == 1 && op.Status.ResolvedTarget != nil })
	l.restartManager()
	b.stalls.Store(false)
	b.add(0, func(m *snapshot.Meta) {
		m.EtcdUID, m.EtcdClusterID, m.Revision, m.Quorum = string(l.etcd().UID), "c1", 99, &snapshot.Quorum{Answered: true}
	})
	l.passUntil("the build", func() bool { return op.Status.ResolvedTarget.Snapshot != "" })

	op.Status.ResolvedTarget.Snapshot = "" // The next manager dies before it records the snapshot.
	l.restartManager()
	l.passUntil("the restore", op.Ended)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "Restored the data of revision 14")
	if built := b.derived(); len(built) != 1 {
		t.Errorf("built %+v", built)
	}
}

// A restore that pauses leaves its safety snapshot as the latest state, and so does one that completes.
func TestLatestIsRefusedOnlyAfterARestore(t *testing.T) {
	for _, isRestored := range []bool{false, true} {
		l := settledLife(t, 3)
		b := l.withBackup()
		safety := b.take(1, "main", string(l.etcd().UID))
		safety.UndoOf = "rewind"
		sample.Put(t, b.open(), b.key, safety)
		phase, message := v1alpha1.PhaseCompleted, "Restored the data of revision 11"
		if isRestored {
			l.etcd().Status.Lineage = &v1alpha1.Lineage{Revision: safety.Revision + snapshot.RevisionBump}
			phase, message = v1alpha1.PhasePaused, "from before restore rewind"
		}
		op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
		l.passUntil("the end", op.Ended)
		l.wantPhase(op, phase, message)
	}
}

// A manager that does not know targets sees this operation and this Etcd.
func TestEmptySnapshotNameRestoresNothing(t *testing.T) {
	l, _, _, _ := recording(t)
	check, op := l.unchanged(0, 1, 2), l.restore("")
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "The operation cannot start")
	check()

	l, _ = fromSnapshot(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Snapshot = "" })
	l.reconcileRestore(restoreTakes)
	if l.wantStatus("ERR_RESTORE_FROM"); len(all[*corev1.Pod](l.apiStore)) > 0 {
		l.fatal("a pod has started")
	}
}

func fromTarget(t *testing.T, target v1alpha1.RestoreTarget) (*life, *bucket) {
	l, b := fromSnapshot(t)
	b.objects.Clear()
	recorded.After(t, b.open(), b.key, b.take(3, "main", "first"), "a", "b", "c")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Snapshot, s.Etcd.RestoreFrom.Target = "", &target })
	return l, b
}

func TestRestoreFromATarget(t *testing.T) {
	l, b := fromTarget(t, v1alpha1.RestoreTarget{Revision: 12})
	b.take(2, "other", "other")
	b.readOnly.Store(true)
	l.passUntilStatus("snapshots of several Etcds (plant/main, plant/other)")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.SourceEtcd = "plant/main" })
	l.passUntilStatus("With read-only credentials, name a snapshot instead")
	b.readOnly.Store(false)
	l.helperFailure = "the test corrects the target first"
	if job := l.seedJob(); !strings.Contains(job, b.derived()[0].Name) || !strings.Contains(job, `"floor":14`) {
		l.fatal("want the built snapshot, and a revision above the recorded ones: " + job)
	}

	l.helperFailure = ""
	delete(l.apiStore.objects, keyOf(&corev1.Pod{}, "main-seed"))
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Target = &v1alpha1.RestoreTarget{Latest: true} })
	l.passUntil("the cluster", func() bool { return l.etcd().Status.ClusterID != "" })
	l.reconcileRestore(restoreTakes)
	if l.wantReady(); len(b.derived()) != 2 || l.events("Restoring revision 14 (2030-01-02T12:07:05Z)") != 1 {
		l.fatal("the corrected target was not restored")
	}
}

func TestRestoreFromATargetAfterALaterEtcd(t *testing.T) {
	l, b := fromTarget(t, v1alpha1.RestoreTarget{Revision: 12})
	later := b.add(1, func(m *snapshot.Meta) {
		m.EtcdUID, m.Revision, m.OldestRevision, m.Quorum = "second", 3, 1, &snapshot.Quorum{Answered: true}
	})
	l.passUntilStatus("has taken the newer snapshot " + string(later))
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Target = &v1alpha1.RestoreTarget{Latest: true} })
	if l.passUntilStatus("was not shown to start with the data of its predecessor"); len(b.derived()) > 0 {
		l.fatal("a refused target was built")
	}
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.RestoreFrom.Target.BaseSnapshot, s.Etcd.RestoreFrom.AllowOutdated = "etcd-20300102T120405Z.snapshot.age", true
	})
	if l.seedJob(); b.derived()[0].Revision != 14 {
		t.Errorf("built %+v", b.derived())
	}
}

func TestLastMismatchOutlastsARestore(t *testing.T) {
	l, _, _, _ := recording(t)
	at := metav1.NewTime(destroyedAt.Add(-time.Minute))
	l.etcd().Status.Repair.LastMismatch = at
	op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	l.passUntil("the restore", op.Ended)
	if l.wantPhase(op, v1alpha1.PhaseCompleted, "Restored the data"); !l.etcd().Status.Repair.LastMismatch.Equal(&at) {
		l.fatal("plans no longer warn of the earlier snapshots")
	}
}

func TestLatestStateOfAnEmptySuccessorIsRefused(t *testing.T) {
	l := settledLife(t, 3)
	b := l.withBackup()
	earlier := b.take(3, "main", "first")
	recorded.After(t, b.open(), b.key, earlier, "a", "b", "c")
	b.add(1, func(m *snapshot.Meta) { // Its clients have written a few keys.
		m.EtcdUID, m.EtcdClusterID, m.Revision, m.Quorum = string(l.etcd().UID), "c2", 20, &snapshot.Quorum{Answered: true}
	})
	op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	l.passUntil("the refusal", op.Ended)
	l.wantPhase(op, v1alpha1.PhasePaused, "; --snapshot etcd-20300102T120405Z.snapshot.age --revision 14 ")
	l.wantPhase(op, v1alpha1.PhasePaused, "--backup hourly --snapshot "+earlier.Name+" --latest")

	op = l.restoreTo(v1alpha1.RestoreTarget{Latest: true, BaseSnapshot: v1alpha1.SnapshotName(earlier.Name)})
	l.passUntil("the restore", op.Ended)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "Restored the data of revision 14")
}

func TestRestoreFromWaitsForARecentTime(t *testing.T) {
	l, _ := fromTarget(t, v1alpha1.RestoreTarget{Time: &metav1.Time{Time: destroyedAt}})
	l.passUntilStatus("Waiting for the recording to reach 2030-01-02T15:04:05Z")
	l.passUntilStatus("no recorded changes cover")
}

func TestUnknownLeasesAreReported(t *testing.T) {
	l, b, base, _ := recording(t)
	op := l.restoreTo(v1alpha1.RestoreTarget{Latest: true})
	b.add(0, func(m *snapshot.Meta) {
		m.Derived = &snapshot.Derived{From: base.Name, Token: string(op.UID), UnknownLeases: 7, UnknownLeaseTTL: 7200}
	})
	l.passUntil("the build", func() bool { return op.Status.ResolvedTarget != nil })
	const report = "7 leases whose lifetime was not recorded"
	if op.Status.ResolvedTarget.UnknownLeases != 7 || l.events(report+". Such a lease gets 7200 seconds") != 1 {
		l.fatal("want the count in the status and in an event")
	}
	l.passUntil("the restore", op.Ended)
	l.wantPhase(op, v1alpha1.PhaseCompleted, report)
}
