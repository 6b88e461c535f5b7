package backup

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/fakeapi"
	"github.com/quorate/quorate/internal/testing/sample"
)

// neverDue is the creation time of a backup whose first snapshot is not due during a test.
var neverDue = metav1.NewTime(start.AddDate(1, 0, 0))

// shelf is an EtcdBackup with a retention of 1 and no snapshot due, whose store the test fills.
type shelf struct {
	*world
	noMembers
	key *snapshot.Key
}

func (s *shelf) Store(context.Context, *v1alpha1.EtcdBackup) (store.Store, error) { return s.disk, nil }

func newShelf(t *testing.T) *shelf {
	s := &shelf{world: newWorld(t)}
	identity, err := age.GenerateX25519Identity()
	if err == nil {
		s.key, err = snapshot.ParseKey([]byte(identity.String()))
	}
	if err != nil {
		t.Fatal(err)
	}
	b := &v1alpha1.EtcdBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly", UID: "b-1", CreationTimestamp: neverDue},
		Spec:       v1alpha1.EtcdBackupSpec{EtcdRef: v1alpha1.LocalRef{Name: "quay"}, IdentityRef: v1alpha1.LocalRef{Name: "identity"}, Schedule: "0 0 1 1 *", Retention: 1},
	}
	b.Spec.Keep = &v1alpha1.KeepPolicy{}
	s.api = fakeapi.NewBuilder(s.api.Scheme()).WithStatusSubresource(b).WithObjects(b,
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "identity"}, Data: map[string][]byte{v1alpha1.KeyIdentity: []byte(identity.String())}},
		&v1alpha1.Etcd{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "quay", UID: "e-1"},
			Status:     v1alpha1.EtcdStatus{ClusterID: "c1", Replicas: 1, Members: []v1alpha1.EtcdMember{{Name: "quay-0"}}},
		}).Build()
	s.restart()
	s.r.Etcds = s
	return s
}

// keep stores a snapshot of some age. With empty metadata, it is an import.
func (s *shelf) keep(age time.Duration, m snapshot.Meta) string {
	m.Time, m.Namespace, m.Cluster = start.Add(-age), "default", "quay"
	m.Name = snapshot.SnapshotName(m.Time)
	sample.Put(s.t, s.disk, s.key, m)
	return m.Name
}

// expect reconciles, and checks the names in the status.
func (s *shelf) expect(want ...string) v1alpha1.TalosEtcdBackupStatus {
	s.t.Helper()
	b := &v1alpha1.EtcdBackup{}
	if _, err := s.r.reconcile(s.t.Context(), reconcile.Request{NamespacedName: nightly}, b); err != nil {
		s.t.Fatal(err)
	}
	if err := s.api.Get(s.t.Context(), nightly, b); err != nil {
		s.t.Fatal(err)
	}
	if slices.ContainsFunc(b.Status.Snapshots, func(s v1alpha1.Snapshot) bool { return !s.IsTaken() }) {
		s.t.Fatalf("older releases and users' rules would count all of status.snapshots as backups: %+v", b.Status.Snapshots)
	}
	var got []string
	for _, listed := range b.Status.AllSnapshots() {
		got = append(got, listed.Name)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("listed are %q, want %q", got, want)
	}
	return b.Status
}

func TestImportsAreListedLastAndCountForNothing(t *testing.T) {
	s := newShelf(t)
	old, recent := s.keep(900*time.Hour, snapshot.Meta{}), s.keep(time.Minute, snapshot.Meta{})
	status := s.expect(recent, old)
	if ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); ready.Reason != v1alpha1.ReasonNoSnapshot || !status.OtherSnapshots[0].Imported {
		t.Errorf("with imports alone, the status is %+v", status)
	}
	if guard.Answered(&v1alpha1.SnapshotRequest{Since: metav1.NewTime(start.Add(-time.Hour))}, status.Snapshots, start) {
		t.Error("an import answers a request for a snapshot")
	}

	s.keep(3*time.Hour, snapshot.Meta{EtcdUID: "e-1"})
	taken := s.keep(2*time.Hour, snapshot.Meta{EtcdUID: "e-1"})
	_, err := s.r.reconcile(t.Context(), reconcile.Request{NamespacedName: nightly}, &v1alpha1.EtcdBackup{})
	must(t, err)
	s.clock.SetTime(start.Add(7 * day)) // Until then, both stay as snapshots that were put back.
	if status = s.expect(taken, recent, old); len(status.Snapshots) != 1 {
		t.Errorf("with a snapshot that was taken, the status is %+v", status)
	}

	s.unstore(recent) // Only their owner deletes imports.
	if status = s.expect(taken, old); meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionSnapshotsVanished) != nil {
		t.Errorf("a deleted import is reported: %+v", status.Conditions)
	}
}

func TestOthersSnapshotsAreNoImports(t *testing.T) {
	s := newShelf(t)
	s.keep(time.Hour, snapshot.Meta{TalosClusterID: "t-1"})
	s.keep(2*time.Hour, snapshot.Meta{Authorities: snapshot.Fingerprints{Etcd: "sha256:00"}})
	s.key = sample.Key("another")
	s.keep(3*time.Hour, snapshot.Meta{})
	if status := s.expect(); meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionSnapshotsUnproved) != nil {
		t.Errorf("they are reported: %+v", status.Conditions)
	}
}

func TestDerivedSnapshotsStayForAWeek(t *testing.T) {
	const day = 24 * time.Hour
	s := newShelf(t)
	taken := s.keep(30*day, snapshot.Meta{EtcdUID: "e-1", OldestRevision: 4})
	derived := snapshot.Meta{EtcdUID: "e-1", Derived: &snapshot.Derived{From: taken}}
	recent, ofImport := s.keep(6*day, derived), s.keep(time.Hour, snapshot.Meta{Derived: derived.Derived})
	s.keep(8*day, derived)
	s.keep(9*day, snapshot.Meta{Derived: derived.Derived})
	ordered, source := s.keep(10*day, derived), s.keep(11*day, derived)

	op, e := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "again"}}, &v1alpha1.Etcd{}
	op.Spec.Restore = &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "nightly"}, Snapshot: v1alpha1.SnapshotName(ordered)}
	err := s.api.Get(t.Context(), types.NamespacedName{Namespace: "default", Name: "quay"}, e)
	e.Spec.Etcd = &v1alpha1.EtcdConfig{RestoreFrom: &v1alpha1.RestoreFrom{Snapshot: v1alpha1.SnapshotName(source)}}
	if err := errors.Join(err, s.api.Create(t.Context(), op), s.api.Update(t.Context(), e)); err != nil {
		t.Fatal(err)
	}
	status := s.expect(taken, ofImport, recent, ordered, source)
	listed := status.AllSnapshots()
	if listed[0].OldestRevision != 4 || listed[1].Imported || listed[1].DerivedFrom != taken || listed[2].DerivedFrom != taken || len(s.files()) != 2*len(listed) {
		t.Errorf("listed are %+v, and stored %q", listed, s.files())
	}
}
