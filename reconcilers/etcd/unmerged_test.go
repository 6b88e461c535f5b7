package etcd

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/testing/recorded"
)

// wantMerged checks that the seed pod gets an ordinary snapshot with all three changes.
func (l *life) wantMerged(b *bucket, parts snapshot.Meta) {
	l.t.Helper()
	job := l.seedJob()
	p, err := changes.Archive{Store: b.open(), Key: b.key}.Named(l.t.Context(), parts.Name)
	if noError(l.t, err); !p.IsSnapshot() || p.Base.Keys != 13 || !strings.Contains(job, parts.Name) || !strings.Contains(job, p.Base.PlainSum) {
		l.fatal("want the merged snapshot: " + job)
	}
}

func TestRestoreOfASnapshotInParts(t *testing.T) {
	l := settledLife(t, 3)
	b := l.withBackup()
	parts := recorded.InParts(t, b.open(), b.key, b.take(1, "main", string(l.etcd().UID)), "a", "b", "c")
	op := l.restore(v1alpha1.SnapshotName(parts.Name))
	l.wantMerged(b, parts)
	l.reconcileRestore(restoreTakes)
	l.wantPhase(op, v1alpha1.PhaseCompleted, "")
}

func TestRestoreOfDamagedPartsStopsNothing(t *testing.T) {
	l := settledLife(t, 3)
	b := l.withBackup()
	base := b.take(1, "main", string(l.etcd().UID))
	parts := recorded.InParts(t, b.open(), b.key, base, "a")
	_, err := b.open().Put(t.Context(), base.Name, strings.NewReader("damaged"))
	noError(t, err)
	op := l.restore(v1alpha1.SnapshotName(parts.Name))
	l.passUntil("the end", func() bool {
		if l.etcd().Status.Recovery != nil {
			l.fatal("the members are being stopped")
		}
		return one[*v1alpha1.EtcdOperation](l.apiStore, op.Name).Ended()
	})
	l.wantPhase(op, v1alpha1.PhasePaused, "merge the parts of snapshot "+parts.Name)
}

func TestRestoreFromASnapshotInParts(t *testing.T) {
	l, b := fromSnapshot(t)
	b.objects.Clear()
	parts := recorded.InParts(t, b.open(), b.key, b.take(3, "main", "first"), "a", "b", "c")
	b.readOnly.Store(true)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Snapshot = v1alpha1.SnapshotName(parts.Name) })
	l.passUntilStatus("wait until its EtcdBackup has merged them")
	b.readOnly.Store(false)
	l.wantMerged(b, parts)
}

func TestRestoreFromSeesNewerParts(t *testing.T) {
	l, b := fromSnapshot(t)
	b.objects.Clear()
	old := b.take(3, "main", "first")
	parts := recorded.InParts(t, b.open(), b.key, b.take(1, "main", "second"), "a")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom.Snapshot = v1alpha1.SnapshotName(old.Name) })
	l.passUntilStatus("has taken the newer snapshot " + parts.Name)
}
