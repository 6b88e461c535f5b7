package etcd

import (
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/edits"
)

const restoreTakes = 5 * time.Minute

func TestRestoreIsRefusedWhileTheTemplateDoesNotStart(t *testing.T) {
	l := settledLife(t, 3)
	name := l.withBackup().add(1, nil)
	l.mustChange(newGate(t), edits.Image(edits.MissingImage))
	l.passFor(3 * time.Minute)
	check := l.unchanged(0, 1, 2)
	op := l.restore(name)
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "does not start with the current spec")
	check()
}

func TestImageIsCorrectedDuringARestore(t *testing.T) {
	l := settledLife(t, 1)
	name := l.withBackup().add(1, nil)
	l.mustChange(newGate(t), edits.Image(edits.MissingImage))
	l.reconcileRestore(time.Minute)
	op := l.restore(name)
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseRunning, "ImagePullBackOff")
	l.mustChange(newGate(t), edits.Image(""))
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
}

// etcd's way back from a minor version that crashes everywhere is the old one on an old snapshot.
func TestRestoreGoesBackToAnOlderMinor(t *testing.T) {
	l := settledLife(t, 3)
	name := l.withBackup().add(1, nil)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.7.3" })
	l.passFor(5 * time.Minute)
	for i := range 3 {
		l.diskOf(i).stale = true
	}
	l.mustChange(newGate(t), edits.Version("3.6.16"))
	l.reconcileRestore(3 * time.Minute)
	l.wantStatus("restore a snapshot of etcd 3.6")
	op := l.restore(name)
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
	if status := l.etcd().Status; !l.isReady() || status.ClusterVersion != "3.6.0" || l.pod(0).Spec.Containers[0].Image != "etcd:3.6.16" {
		l.fatal("the cluster version is " + string(status.ClusterVersion))
	}
}

func TestDowngradeIsCanceledWithoutAQuorum(t *testing.T) {
	l := settledLife(t, 1)
	l.diskOf(0).stale = true // It stands for a 3.6 that does not start.
	l.etcd().Status.Downgrade = "3.6.0"
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.7.3" })
	l.reconcileRestore(5 * time.Minute)
	if image := l.pod(0).Spec.Containers[0].Image; image != "etcd:3.7.3" {
		l.fatal("the pod has " + image)
	}
}

func TestRestoreChecksBeforeItStopsMembers(t *testing.T) {
	for name, c := range map[string]struct {
		harm    func(*life)
		message string
	}{
		"no room": {func(l *life) {
			for i := range 3 {
				l.diskOf(i).free = 250 << 20
			}
		}, "has 250 MiB free, and the restore needs 260 MiB; increase spec.storage.size"},
		"only the manager reaches the store": {func(l *life) { l.helperFailure = "quorate: download the snapshot: unreachable" }, "download the snapshot: unreachable"},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			snapshot, check := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
			c.harm(l)
			op := l.restore(snapshot)
			l.reconcileRestore(12 * time.Minute)
			l.wantPhase(op, v1alpha1.PhasePaused, c.message)
			if check(); len(all[*corev1.Pod](l.apiStore)) != 3 {
				l.fatal("a pod of the operation is left over")
			}
		})
	}
}

func TestRestoreOutlastsAnOutageOfTheStore(t *testing.T) {
	for _, phase := range []v1alpha1.OperationPhase{v1alpha1.PhasePending, v1alpha1.PhaseRunning} {
		t.Run(string(phase), func(t *testing.T) {
			t.Parallel() // The store's client pauses between its attempts.
			l := settledLife(t, 1)
			b := l.withBackup()
			op := l.restore(b.add(1, nil))
			l.stagers.cannotStart = phase == v1alpha1.PhaseRunning // With staged data, the running restore needs no store.
			for i := 0; i < 2*waits && phase == v1alpha1.PhaseRunning && l.etcd().Status.Recovery == nil; i++ {
				l.pass()
			}
			b.down.Store(true)
			for i := 0; i < 4 && !op.Ended() && !strings.Contains(op.Status.Message, "object store"); i++ {
				l.pass()
			}
			l.wantPhase(op, phase, "Waiting for the object store")
			b.down.Store(false)
			l.reconcileRestore(restoreTakes)
			l.wantPhase(op, v1alpha1.PhaseCompleted, "")
		})
	}
}

func TestRestoreWaitsForASafetySnapshotInProgress(t *testing.T) {
	l := settledLife(t, 1)
	op := l.restore(l.withBackup().add(1, nil))
	op.Spec.Restore.WithoutUndo = false
	backup := one[*v1alpha1.EtcdBackup](l.apiStore, "hourly")
	backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReconciling, Reason: v1alpha1.ReasonTakingSnapshot}}
	l.passFor(12 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "Taking a safety snapshot")
	backup.Status.Conditions = nil
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "the safety snapshot of the current data failed")
}

// fromSnapshot returns a new Etcd whose restoreFrom names a snapshot that is ten hours old.
func fromSnapshot(t *testing.T) (*life, *bucket) {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
	b := l.withBackup()
	l.apiStore.listsBackups = true
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.RestoreFrom = &v1alpha1.RestoreFrom{ObjectStore: b.spec, IdentityRef: b.spec.CredentialsRef, Snapshot: b.add(10, nil)}
	})
	return l, b
}

func TestRestoreFromFollowsCorrectedStorage(t *testing.T) {
	for name, c := range map[string]struct {
		wrong, correct func(*life, *v1alpha1.StorageSpec)
	}{
		"class": {
			func(_ *life, s *v1alpha1.StorageSpec) { s.Class = new(edits.MissingClass) },
			func(_ *life, s *v1alpha1.StorageSpec) { s.Class = nil },
		},
		"size": {
			func(l *life, _ *v1alpha1.StorageSpec) { l.helperFailure, l.apiStore.noExpansion = "no room", true },
			func(l *life, s *v1alpha1.StorageSpec) { l.helperFailure, s.Size = "", new(resource.MustParse("2Gi")) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := fromSnapshot(t)
			l.edit(func(s *v1alpha1.EtcdSpec) { c.wrong(l, &s.Storage) })
			l.reconcileRestore(2 * time.Minute)
			l.edit(func(s *v1alpha1.EtcdSpec) { c.correct(l, &s.Storage) })
			l.reconcileRestore(restoreTakes)
			if l.wantReady(); len(l.lacking()) > 0 {
				l.fatal(l.lacking()[0].what)
			}
		})
	}
}

func TestRestoreFromChecksTheSourceEtcd(t *testing.T) {
	l, _ := fromSnapshot(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.SourceEtcd = "shop/other" })
	l.reconcileRestore(2 * time.Minute)
	l.wantStatus("ERR_RESTORE_FROM", "sourceEtcd")
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.RestoreFrom.SourceEtcd = one[*v1alpha1.Etcd](l.apiStore, "main").Namespace + "/main"
	})
	l.reconcileRestore(restoreTakes)
	l.wantReady()
}

func TestRestoreFromBesideUnreadableMetadata(t *testing.T) {
	l, b := fromSnapshot(t)
	older, newer := b.add(20, nil), b.add(1, func(m *snapshot.Meta) { m.EtcdUID = "second" })
	b.objects.Store(snapshot.MetaName(string(older)), archived)
	b.objects.Store(snapshot.MetaName(string(newer)), archived)
	l.reconcileRestore(2 * time.Minute)
	l.wantStatus("ERR_RESTORE_FROM", string(newer), "allowOutdated")

	b.objects.Delete(snapshot.MetaName(string(newer)))
	l.reconcileRestore(restoreTakes)
	l.wantReady()
}

func TestRestoreFromWarnsIfItCannotListTheStore(t *testing.T) {
	l, b := fromSnapshot(t)
	b.deniesListing.Store(true)
	l.reconcileRestore(restoreTakes)
	l.wantReady()
	if l.events("cannot list the bucket") == 0 {
		l.fatal("want a warning that newer snapshots were not looked for")
	}
}

func TestStaleRestoreFrom(t *testing.T) {
	l, b := fromSnapshot(t)
	newest := b.add(1, func(m *snapshot.Meta) { m.EtcdUID, m.Revision = "second", 4242 })
	b.add(0, func(m *snapshot.Meta) { m.Cluster, m.EtcdUID, m.Revision = "another", "another", 9999 })
	l.reconcileRestore(2 * time.Minute)
	l.wantStatus("ERR_RESTORE_FROM", string(newest), "allowOutdated")

	l.helperFailure = "the test reads this pod's job"
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.AllowOutdated = true })
	l.reconcileRestore(time.Minute)
	if job := one[*corev1.Pod](l.apiStore, "main-seed").Spec.Containers[0].Env[0].Value; !strings.Contains(job, `"floor":4242`) || l.events("The store has a newer snapshot") == 0 {
		l.fatal("want a warning, and a revision above that of the newest snapshot: " + job)
	}
}

func TestImportsDoNotMakeRestoreFromStale(t *testing.T) {
	l, b := fromSnapshot(t)
	b.add(1, func(m *snapshot.Meta) { m.Revision = 4242 })
	for i := range 12 {
		b.add(-i, func(m *snapshot.Meta) { m.EtcdUID, m.Revision = "", 9999 })
	}
	l.helperFailure = "the test reads this pod's job"
	l.reconcileRestore(time.Minute)
	if job := one[*corev1.Pod](l.apiStore, "main-seed").Spec.Containers[0].Env[0].Value; !strings.Contains(job, `"floor":4242`) {
		l.fatal("want a revision above that of the newest snapshot that was taken: " + job)
	}
}

// etcd does not list its members to a client without a user, so the first member stays alone.
func TestRestoredAuthenticationIsDiagnosed(t *testing.T) {
	l := settledLife(t, 1)
	l.failCalls(rpctypes.ErrUserEmpty)
	l.reconcileOnly(1)
	l.wantStatus("etcd's authentication is enabled", "spec.etcd.clientTLS")
	before := l.pod(0).UID
	l.issueCertificates("ca", destroyedAt.AddDate(1, 0, 0))
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.ClientTLS = &v1alpha1.ClientTLS{ServerSecretRef: v1alpha1.LocalRef{Name: "server"}, ClientSecretRef: v1alpha1.LocalRef{Name: "client"}}
	})
	if l.reconcileRestore(time.Minute); l.pod(0).UID == before {
		l.fatal("the member was not restarted with TLS")
	}
}
