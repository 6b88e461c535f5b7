package backup

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// isCompressed goes by what age -d gives.
func (w *world) isCompressed(b v1alpha1.Backup, name string) bool {
	keys, err := keyring.OfBackup(w.t.Context(), w.api, b)
	must(w.t, err)
	object, _, err := store.ReadSmall(w.t.Context(), w.disk, name)
	must(w.t, err)
	decrypted, err := keys.Key.Decrypt(bytes.NewReader(object))
	must(w.t, err)
	content, err := io.ReadAll(decrypted)
	must(w.t, err)
	return bytes.HasPrefix(content, []byte(snapshot.ZstdMagic))
}

// wantCompressed checks the object and the status of each listed snapshot, newest first.
func (w *world) wantCompressed(b v1alpha1.Backup, want ...bool) {
	w.t.Helper()
	listed := b.BackupStatus().Snapshots
	if len(listed) != len(want) {
		w.t.Fatalf("got %+v, want %d snapshots", listed, len(want))
	}
	for i, s := range listed {
		var size int64
		if want[i] {
			size = int64(len(w.plain("")))
		}
		if got := w.isCompressed(b, s.Name); got != want[i] || s.UncompressedSize != size {
			w.t.Errorf("%s: compressed is %t with the uncompressed size %d, want %t and %d", s.Name, got, s.UncompressedSize, want[i], size)
		}
	}
}

// The restore can bring back an older manager, which must be able to undo it.
func TestTalosBackupCompressesAllButSafetySnapshots(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Compression = v1alpha1.CompressionZstd })
	_, err := w.r.Undo(t.Context(), w.backup(), "rewind")
	must(t, err)
	w.to(12, 0)
	w.reconcile()
	w.wantCompressed(w.backup(), true, false)
}

// An older manager would prune the snapshots that compressed segments need.
func TestEtcdBackupCompressesSnapshotsAndNoSegments(t *testing.T) {
	beforeRestore(t, nil, func(w *safetyWorld) {
		b := w.get()
		b.Spec.Compression, b.Spec.Continuous = v1alpha1.CompressionZstd, everyMinute
		must(t, w.api.Update(t.Context(), b))
		w.run()
		w.write(2 * time.Minute)
		w.run()
		w.wantCompressed(w.get(), true, false)
		if segments := w.named("changes-"); len(segments) == 0 || w.isCompressed(b, segments[len(segments)-1]) {
			t.Errorf("want uncompressed segments, got %q", segments)
		}
	})
}

// Only a real etcd gives this kind a snapshot, so the model's histories cover the step between the policy and the store.
func TestExternalBackupCompresses(t *testing.T) {
	b := &v1alpha1.ExternalEtcdBackup{Spec: v1alpha1.ExternalEtcdBackupSpec{Compression: v1alpha1.CompressionZstd}}
	if !backup.PolicyOf(b).Compresses() {
		t.Error("the policy ignores spec.compression")
	}
	s := newExternalShelf(t)
	listed := s.expectListed(s.keepOf("current", time.Hour, 1)).Snapshots[0]
	if listed.UncompressedSize <= listed.Size {
		t.Errorf("got %+v, want an uncompressed size above the stored one", listed)
	}
}
