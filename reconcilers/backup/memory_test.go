package backup

import "testing"

func TestDeletedBackupIsForgotten(t *testing.T) {
	w := newWorld(t)
	w.reconcile()
	b := w.backup()
	w.r.memories.of(b).update(markStoreUnread)
	if !w.r.memories.of(b).get().isStoreUnread || len(w.r.memories.byName) != 1 {
		t.Fatalf("%d backups are remembered, want the existing one", len(w.r.memories.byName))
	}
	recreated := b.DeepCopy()
	recreated.UID += "-recreated"
	if w.r.memories.of(recreated).get().isStoreUnread {
		t.Error("a recreated backup has the memory of its predecessor")
	}

	w.remove(b)
	w.reconcile()
	w.r.newCycle(b).memory.update(markStoreUnread) // A recording can report once more while it ends.
	if len(w.r.memories.byName) != 0 {
		t.Errorf("%d backups are remembered after the deletion, want none", len(w.r.memories.byName))
	}
}

func markStoreUnread(r *remembered) { r.isStoreUnread = true }
