package backup

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// A backup stays Ready only while its Etcd is stopped on purpose.
func TestWhyAnEtcdGivesNoSnapshot(t *testing.T) {
	notReady := func(reason string) []metav1.Condition {
		return []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason}}
	}
	members := []v1alpha1.EtcdMember{{Name: "main-0"}}
	for name, c := range map[string]struct {
		status v1alpha1.EtcdStatus
		want   string
	}{
		"running":               {v1alpha1.EtcdStatus{ClusterID: "c1", Replicas: 1, Members: members}, ""},
		"hibernated":            {v1alpha1.EtcdStatus{ClusterID: "c1", Members: members, Conditions: notReady(v1alpha1.ReasonHibernated)}, v1alpha1.ReasonHibernated},
		"without a status":      {v1alpha1.EtcdStatus{}, v1alpha1.ReasonEtcdNotRunning},
		"a foreign StatefulSet": {v1alpha1.EtcdStatus{ClusterID: "c1", Members: members, Conditions: notReady(v1alpha1.ReasonBlocked)}, v1alpha1.ReasonEtcdNotRunning},
	} {
		if got := unavailable(&v1alpha1.Etcd{Status: c.status}).Reason; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

type noMembers struct{ Etcds }

func (noMembers) Members(context.Context, *v1alpha1.Etcd) ([]stored.Source, error) { return nil, nil }

func TestSnapshotsDuringADispute(t *testing.T) {
	for _, disputed := range []bool{true, false} {
		w, b := newWorld(t), &v1alpha1.EtcdBackup{}
		w.r.Etcds = noMembers{}
		c := w.r.newHost(b, &backupState{}).subject.(*etcdSubject)
		c.etcd = &v1alpha1.Etcd{Status: v1alpha1.EtcdStatus{Repair: v1alpha1.RepairStatus{DataDisputed: disputed}}}
		taken := snapshot.Meta{Name: "new"}
		if _, err := c.Members(t.Context(), &taken); err != nil {
			t.Fatal(err)
		}
		catalog := &backup.Catalog{Taken: []backup.Entry{{Meta: taken}, {Meta: snapshot.Meta{Name: "old"}}}}
		pinned, err := c.Pinned(t.Context(), catalog)
		if listed := catalog.StatusSnapshots(); err != nil || pinned["old"] != disputed || listed[0].DataDisputed != disputed ||
			listed[1].DataDisputed {
			t.Errorf("disputed: %t: pinned %v, listed %+v: %v", disputed, pinned, listed, err)
		}
	}
}

// A restore that has failed is Paused, and the user needs its snapshot for another attempt.
func TestRestorePinsItsSnapshotUntilItIsCompleted(t *testing.T) {
	w, hourly := newWorld(t), v1alpha1.LocalRef{Name: "hourly"}
	all := map[string]bool{"named": true, "base": true, "derived": true}
	for phase, want := range map[v1alpha1.OperationPhase]map[string]bool{
		"":                      all,
		v1alpha1.PhasePending:   all,
		v1alpha1.PhaseRunning:   all,
		v1alpha1.PhaseHeld:      all,
		v1alpha1.PhasePaused:    all,
		v1alpha1.PhaseCompleted: {},
	} {
		op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Name: "rewind"}}
		op.Spec.Restore = &v1alpha1.SnapshotChoice{BackupRef: hourly, Snapshot: "named"}
		op.Status.Phase, op.Status.ResolvedTarget = phase, &v1alpha1.ResolvedTarget{BaseSnapshot: "base", Snapshot: "derived"}
		another := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Name: "another"}}
		another.Spec.Restore = &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "daily"}, Snapshot: "another"}
		w.r.Live = fake.NewClientBuilder().WithScheme(w.r.Client.Scheme()).WithObjects(op, another).Build()
		c := w.r.newHost(&v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Name: hourly.Name}}, &backupState{}).subject.(*etcdSubject)
		c.etcd = &v1alpha1.Etcd{}
		if pinned, err := c.Pinned(t.Context(), &backup.Catalog{}); err != nil || !maps.Equal(pinned, want) {
			t.Errorf("phase %q: pinned %v (%v), want %v", phase, pinned, err, want)
		}
	}
}

// The restore of Kubernetes has also reverted the backup's retention and window.
func TestNothingIsPrunedWhileTheEtcdIsHeld(t *testing.T) {
	beforeRestore(t, everyMinute, func(w *safetyWorld) {
		t, before := w.t, w.files()
		isGone := func(name string) bool { return !slices.Contains(w.files(), name) }
		gate.Hold(w.etcd, "unknown")
		must(t, w.api.Update(t.Context(), w.etcd))
		for _, request := range []string{"2", "3"} {
			b := w.get()
			b.Annotations[v1alpha1.AnnotationBackupRequested] = request
			must(t, w.api.Update(t.Context(), b))
			w.run()
			w.write(2 * time.Hour)
		}
		if w.run(); slices.ContainsFunc(before, isGone) {
			t.Fatalf("of %v, only %v are left", before, w.files())
		}
		w.lists("102 101 100")
		gate.Release(w.etcd)
		must(t, w.api.Update(t.Context(), w.etcd))
		w.run()
		w.lists("102")
	})
}
