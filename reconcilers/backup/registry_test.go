package backup

import (
	"testing"
)

func TestDeletedBackupIsForgotten(t *testing.T) {
	w := newWorld(t)
	w.reconcile()
	b, state := w.backup(), w.r.backups.find(talosKind, nightly)
	if w.r.backups.ensure(b) != state {
		t.Fatal("the state of an existing backup is not kept")
	}
	recreated := b.DeepCopy()
	recreated.UID += "-recreated"
	if w.r.backups.ensure(recreated) == state {
		t.Error("a recreated backup has the state of its predecessor")
	}
	w.remove(b)
	w.reconcile()
	if len(w.r.backups.states) != 0 {
		t.Errorf("%d backups are remembered after the deletion, want none", len(w.r.backups.states))
	}
}
