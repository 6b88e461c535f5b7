package running

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/restore"
)

// A node that loses its power after the recovered etcd has listed it as a learner, and before
// that started, keeps nobody from joining: the learner is removed, and no node is wiped for it.
//
// covers: C-18
func TestLearnerThatNeverStarted(t *testing.T) {
	for _, own := range []string{"", "cp-b"} {
		p := newPlay()
		p.own = own
		p.prepare = func(w *world, _ *restore.Marker) { w.node("cp-b").falters, w.node("cp-c").falters = 2, 1 }
		p.run(t)
		p.check(t)
		if m := p.result.Marker; m.ExtraWipes != 0 || p.w.wipes != 3 || len(p.w.lineages) != 2 {
			t.Errorf("own %q: %d extra wipes, %d wipes, %d etcds; want none, 3 and 2", own, m.ExtraWipes, p.w.wipes, len(p.w.lineages))
		}
	}
}

// Where the learner cannot be removed, the note has the command for a person.
func TestLearnerThatCannotBeRemoved(t *testing.T) {
	p := newPlay()
	p.fault = fault{"cp-a/RemoveUnstarted#1", "lost"}
	p.prepare = func(w *world, _ *restore.Marker) { w.node("cp-b").falters = 1 }
	p.run(t)
	p.check(t)
	const want = "remove-learner on cp-a failed: remove: context deadline exceeded; to remove it manually, run talosctl -n 192.0.2.1 etcd remove-member "
	if notes := strings.Join(p.notes, "\n"); !strings.Contains(notes, want) {
		t.Errorf("no note says %q:\n%s", want, notes)
	}
}
