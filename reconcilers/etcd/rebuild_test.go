package etcd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// moveBackup gives the EtcdBackup another store, with the same identity.
func (b *bucket) moveBackup() *bucket {
	moved := &bucket{l: b.l, key: b.key, spec: b.spec}
	server := httptest.NewServer(moved)
	b.l.t.Cleanup(server.Close)
	moved.spec.Endpoint = server.URL
	one[*v1alpha1.EtcdBackup](b.l.apiStore, "hourly").Spec.ObjectStore = moved.spec
	return moved
}

// addCurrent stores a snapshot of the running Etcd, as its backup would in an hour.
func (b *bucket) addCurrent(revision int64) v1alpha1.SnapshotName {
	e := b.l.etcd()
	return b.add(-1, func(m *snapshot.Meta) {
		m.EtcdUID, m.EtcdClusterID, m.Revision = "current", string(e.Status.ClusterID), revision
		backup.SetOrigin(m, e)
	})
}

// rebuildFrom returns a new Etcd in another Kubernetes cluster, which has only the bucket and the Secret.
func rebuildFrom(b *bucket) *life {
	l, _ := fromTarget(b.l.t, v1alpha1.RestoreTarget{Latest: true})
	one[*corev1.Secret](l.apiStore, "store").Data = one[*corev1.Secret](b.l.apiStore, "store").Data
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.ObjectStore = b.spec })
	return l
}

func (l *life) wantWaitFor(parts ...string) {
	l.t.Helper()
	l.passUntil("a decision", func() bool { return len(l.etcd().Status.LastErrors)+len(all[*corev1.Pod](l.apiStore)) > 0 })
	l.wantStatus(parts...)
}

func (l *life) wantOutdated(want metav1.ConditionStatus) {
	l.t.Helper()
	l.pass()
	var got metav1.ConditionStatus
	if c := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionDataOutdated); c != nil {
		got = c.Status
	}
	if got != want {
		l.t.Fatalf("DataOutdated is %q, want %q", got, want)
	}
}

func ofSecondEtcd(m *snapshot.Meta) { m.EtcdUID, m.Revision = "second", snapshot.RevisionBump+15 }

func TestRebuildWaitsForNewerDataInItsBackup(t *testing.T) {
	l, first := fromTarget(t, v1alpha1.RestoreTarget{Latest: true})
	second := first.moveBackup()
	newer := string(second.add(1, ofSecondEtcd))
	l.wantWaitFor(newer, "EtcdBackup hourly has data up to revision 1000000015", "with the objectStore and the identityRef")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.ObjectStore = second.spec })
	if job := l.seedJob(); !strings.Contains(job, newer) {
		l.fatal("want the newer snapshot: " + job)
	}
}

func TestRebuildWaitsForChangesInAMovedBackup(t *testing.T) {
	l, first := fromTarget(t, v1alpha1.RestoreTarget{Latest: true})
	second := first.moveBackup()
	recorded.After(t, second.open(), second.key, second.take(3, "main", "first"), "a", "b", "c", "d")
	l.wantWaitFor("EtcdBackup hourly has data up to revision 15")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.AllowOutdated = true })
	if job := l.seedJob(); !strings.Contains(job, `"floor":15`) {
		l.fatal("want a revision above those in the backup: " + job)
	}
}

func TestRebuildRemembersWhatItHasSeen(t *testing.T) {
	l, first := fromTarget(t, v1alpha1.RestoreTarget{Latest: true})
	second := first.moveBackup()
	for hours := range 300 {
		second.add(hours, ofSecondEtcd)
	}
	l.wantWaitFor("EtcdBackup hourly")
	l.reconcileRestore(time.Minute)
	if got := second.requests.Load(); got > 310 {
		t.Errorf("300 snapshots took %d requests", got)
	}
	second.deniesListing.Store(true)
	l.reconcileRestore(restoreTakes)
	l.wantWaitFor("ERR_RESTORE_FROM", "EtcdBackup hourly")
}

func TestRebuildReadsASlowStoreAcrossReconciles(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	l, first := fromTarget(t, v1alpha1.RestoreTarget{Latest: true})
	second, answers := first.moveBackup(), make(chan struct{})
	newer := second.add(1, ofSecondEtcd)
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-answers:
			second.ServeHTTP(w, r)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(slow.Close)
	one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Spec.ObjectStore.Endpoint = slow.URL
	l.reconcileRestore(restoreTakes)
	l.wantStatus("Looking for newer data")
	close(answers)
	l.wantWaitFor(string(newer))
}

// outdatedLife returns an Etcd that was rebuilt while its backup's store, which has a newer snapshot, could not be read.
func outdatedLife(t *testing.T) (*life, *bucket, v1alpha1.SnapshotName) {
	l, first := fromSnapshot(t)
	second := first.moveBackup()
	newer := second.add(1, ofSecondEtcd)
	second.deniesListing.Store(true)
	status := &one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status
	status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonStoreUnusable}}
	l.reconcileRestore(restoreTakes)
	l.wantOutdated(metav1.ConditionUnknown)

	second.deniesListing.Store(false)
	status.Conditions, status.EarlierEtcds = nil, []v1alpha1.EarlierEtcd{
		{Snapshot: newer, Time: metav1.NewTime(destroyedAt.Add(-time.Hour)), Revision: snapshot.RevisionBump + 15},
	}
	l.restartManager()
	l.wantOutdated(metav1.ConditionTrue)
	l.wantReady()
	return l, second, newer
}

func TestRebuildOfAnOutdatedEtcdNamesBothHistories(t *testing.T) {
	l, b, newer := outdatedLife(t)
	own := string(b.addCurrent(snapshot.RevisionBump + 50_000))
	rebuildFrom(b).wantWaitFor("listed newest first: --snapshot "+own, "; --snapshot "+string(newer))

	advised := regexp.MustCompile(`etcd/main (\S+)=(\d+)`).FindStringSubmatch(edits.Says(l.etcd().Status))
	l.etcd().Annotations = map[string]string{advised[1]: "1"}
	l.wantOutdated(metav1.ConditionTrue)
	l.etcd().Annotations[advised[1]] = advised[2]
	l.wantOutdated("")
	b.addCurrent(snapshot.RevisionBump + 50_000)
	if job := rebuildFrom(b).seedJob(); !strings.Contains(job, own) {
		l.fatal("want the acknowledged data: " + job)
	}
}

func TestRebuildStaysOutdatedUntilTheOtherDataIsRestored(t *testing.T) {
	for _, want := range []metav1.ConditionStatus{"", metav1.ConditionTrue} {
		l, b, name := outdatedLife(t)
		if want == metav1.ConditionTrue {
			name = b.addCurrent(snapshot.RevisionBump + 20)
		}
		op := l.restore(name)
		l.reconcileRestore(restoreTakes)
		l.wantPhase(op, v1alpha1.PhaseCompleted, "")
		l.wantOutdated(want)
	}
}

func TestRebuildAfterTheRecoveryOfAnEmptyEtcd(t *testing.T) {
	r := failingRecovery(t, &failingCalls{})
	r.reconcileRestore(restoreTakes)
	r.wantPhase(r.op, v1alpha1.PhaseCompleted, "")
	earlier := r.bucket.add(3, nil)
	r.bucket.addCurrent(snapshot.RevisionBump + 1)
	rebuildFrom(r.bucket).wantWaitFor("; --snapshot " + string(earlier) + " --revision 10")
}

func TestRebuildFromANamedSnapshotSaysWhatItLeavesOut(t *testing.T) {
	l, b := fromSnapshot(t)
	base := b.take(3, "main", "first")
	recorded.After(t, b.open(), b.key, base, "a", "b", "c")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Snapshot = v1alpha1.SnapshotName(base.Name) })
	l.reconcileRestore(restoreTakes)
	l.wantReady()
	if l.events("leaves out all changes after revision 11, although the store has data up to revision 14 (2030-01-02T12:07:05Z)") != 1 {
		l.fatal("want one warning")
	}
}

func TestRestoreFromHasNoEffectOnAFormedEtcd(t *testing.T) {
	l := settledLife(t, 3)
	b := l.withBackup()
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.RestoreFrom = &v1alpha1.RestoreFrom{ObjectStore: b.spec, IdentityRef: b.spec.CredentialsRef, Snapshot: b.add(1, nil)}
	})
	l.reconcileRestore(restoreTakes)
	l.wantReady()
	check()
}

func TestRebuildFollowsAChangedBackupAtOnce(t *testing.T) {
	l, first := fromTarget(t, v1alpha1.RestoreTarget{Latest: true})
	first.moveBackup().add(1, ofSecondEtcd)
	l.wantWaitFor("EtcdBackup hourly")
	third := first.moveBackup()
	l.pass()
	if third.requests.Load() == 0 {
		t.Error("the backup's new store was not read")
	}
}

func TestRebuildBesideAnUncheckedBackup(t *testing.T) {
	for _, c := range []metav1.Condition{
		{Type: v1alpha1.ConditionReady, Reason: v1alpha1.ReasonStoreUnreachable},
		{Type: v1alpha1.ConditionSnapshotsUnproved, Status: metav1.ConditionTrue},
	} {
		t.Run(c.Type, func(t *testing.T) {
			l, _ := fromSnapshot(t)
			status := &one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status
			status.Conditions = []metav1.Condition{c}
			status.Snapshots = []v1alpha1.Snapshot{{Time: metav1.NewTime(destroyedAt.Add(-time.Hour))}}
			l.reconcileRestore(restoreTakes)
			l.wantOutdated(metav1.ConditionUnknown)
		})
	}
}

func TestRebuildStaysOutdatedWithoutItsBackup(t *testing.T) {
	l, _, _ := outdatedLife(t)
	delete(l.apiStore.objects, keyOf(&v1alpha1.EtcdBackup{}, "hourly"))
	l.wantOutdated(metav1.ConditionTrue)
}

func TestRebuildSparesAVolumeThatReturnsWhileItWaits(t *testing.T) {
	for name, c := range map[string]struct {
		ordinal     int
		lacksLabels bool
	}{"the first": {0, false}, "another": {1, false}, "without labels": {0, true}} {
		t.Run(name, func(t *testing.T) {
			l, b := fromSnapshot(t)
			l.wantWaitFor(string(b.add(1, ofSecondEtcd)))
			pvc := render.PVC(l.names, c.ordinal)
			if c.lacksLabels {
				pvc.Labels = nil
			}
			l.provision(pvc)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.AllowOutdated = true })
			l.reconcileRestore(time.Minute)
			if len(all[*corev1.Pod](l.apiStore)) > 0 {
				t.Fatal("a pod has started")
			}
			l.wantStatus(pvc.Name + " belongs to an earlier Etcd")
		})
	}
}

func TestRebuildOfAnEarlierReleaseFinishes(t *testing.T) {
	l, _ := fromSnapshot(t)
	l.isSeedSlow = true
	l.seedJob()
	l.claim(0).Annotations, l.etcd().Status.Recovery.Founder.State, l.isSeedSlow = nil, v1alpha1.DiskEmpty, false
	delete(l.apiStore.objects, keyOf(&corev1.Pod{}, "main-seed"))
	l.restartManager()
	l.reconcileRestore(restoreTakes)
	l.wantReady()
}

func TestHealthyRebuildReportsNoLostVolumes(t *testing.T) {
	l, _ := fromSnapshot(t)
	dial := l.r.Dial
	l.failDials(context.DeadlineExceeded) // The first member takes some time to start.
	l.passUntil("a member's pod", func() bool { return l.pod(0) != nil })
	for range 4 {
		if l.pass(); strings.Contains(edits.Says(l.etcd().Status), "ERR_VOLUMES_LOST") || l.etcd().Status.RecoveryCommand != "" {
			l.fatal("a recovery is advised")
		}
	}
	l.r.Dial = dial
	l.reconcileRestore(restoreTakes)
	l.wantReady()
}
