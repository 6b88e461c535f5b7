package backup

import "testing"

func TestDeletedBackupIsForgotten(t *testing.T) {
	w := newWorld(t)
	countMemories := func() (count int) {
		for range w.r.memories.byName.Range {
			count++
		}
		return count
	}
	w.reconcile()
	b := w.backup()
	w.r.memories.of(b).update(markStoreUnread)
	if !w.r.memories.of(b).get().isStoreUnread || countMemories() != 1 {
		t.Fatalf("%d backups are remembered, want the existing one", countMemories())
	}
	recreated := b.DeepCopy()
	recreated.UID += "-recreated"
	if w.r.memories.of(recreated).get().isStoreUnread {
		t.Error("a recreated backup has the memory of its predecessor")
	}

	w.remove(b)
	w.reconcile()
	w.r.newCycle(b).memory.update(markStoreUnread) // A recording can report once more while it ends.
	if countMemories() != 0 {
		t.Errorf("%d backups are remembered after the deletion, want none", countMemories())
	}
}

func markStoreUnread(r *remembered) { r.isStoreUnread = true }
