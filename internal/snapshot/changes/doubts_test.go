package changes

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestMayOpen(t *testing.T) {
	open, closed, reopened := snapshot.Access{Revision: 4}, snapshot.Access{Revision: 4, Enabled: true}, snapshot.Access{Revision: 5}
	for name, c := range map[string]struct {
		first, second snapshot.Access
		// noted is the revision after which the access changed, or 0 without a note.
		noted  int64
		target v1alpha1.RestoreTarget
		want   bool
	}{
		"before a noted change":        {open, closed, 25, toTime(20), false},
		"after a noted change":         {open, closed, 25, toTime(27), true},
		"a change without a note":      {open, closed, 0, toTime(20), true},
		"the last closed revision":     {closed, reopened, 30, toRevision(30), true},
		"a revision after the opening": {closed, reopened, 25, toRevision(30), false},
	} {
		w := newWorld(t)
		for minute, access := range map[int64]snapshot.Access{10: c.first, 30: c.second} {
			w.describe(minute, func(m *snapshot.Meta) { m.AuthRevision, m.AuthEnabled = access.Revision, access.Enabled })
		}
		w.begin(10)
		w.record(30)
		if c.noted != 0 {
			must(t, w.NoteAccess(t.Context(), w.source, AccessNote{Access: c.second, After: at(c.noted), Revision: c.noted}))
		}
		if p, err := w.Resolve(t.Context(), c.target); err != nil || p.MayOpen() != c.want {
			t.Errorf("%s: %v, %v", name, p.Warnings(), err)
		}
	}
}

func TestLatestHasTheNewerUsersAfterTheClockWasSetBack(t *testing.T) {
	w := newWorld(t)
	w.describe(50, func(m *snapshot.Meta) { m.Revision, m.OldestRevision = 10, 10 })
	w.describe(10, func(m *snapshot.Meta) { m.AuthEnabled = true })
	if got := w.resolve(toLatest); got != "r10=10+0" {
		t.Errorf("got %s", got)
	}
}

func TestFirstNoteDoesNotShowWhenAuthenticationWasEnabled(t *testing.T) {
	for _, isFirst := range []bool{false, true} {
		w := newWorld(t)
		w.describe(10, func(m *snapshot.Meta) { m.AuthRevision = 3 })
		w.describe(30, func(m *snapshot.Meta) { m.AuthRevision, m.AuthEnabled = 3, true })
		w.begin(10)
		w.record(30)
		must(t, w.NoteAccess(t.Context(), w.source, AccessNote{Access: snapshot.Access{Revision: 3, Enabled: true}, After: at(29), Revision: 29, MayBeEarlier: isFirst}))
		if p, err := w.Resolve(t.Context(), toRevision(20)); err != nil || p.MayOpen() != isFirst {
			t.Errorf("first note: %t, warnings: %v, %v", isFirst, p.Warnings(), err)
		}
	}
}

func TestFirstNoteIsDoubtedWithoutASnapshotOfItsAccess(t *testing.T) {
	enabled, withRole := snapshot.Access{Revision: 3, Enabled: true}, snapshot.Access{Revision: 4, Enabled: true}
	note := func(w *world, access snapshot.Access, revision int64) {
		must(t, w.NoteAccess(t.Context(), w.source, AccessNote{Access: access, After: at(revision), Revision: revision}))
	}
	for name, c := range map[string]struct {
		more    func(*world)
		mayOpen bool
	}{
		"no later snapshot": {func(*world) {}, true},
		"another change before the next snapshot": {func(w *world) {
			note(w, withRole, 29)
			w.describe(30, func(m *snapshot.Meta) { m.AuthRevision, m.AuthEnabled = 4, true })
		}, true},
		"an earlier recorder saw the change": {func(w *world) { note(w, enabled, 25) }, false},
		"a snapshot after the target is open": {func(w *world) {
			w.describe(25, func(m *snapshot.Meta) { m.AuthRevision = 3 })
		}, false},
	} {
		w := newWorld(t)
		w.describe(10, func(m *snapshot.Meta) { m.AuthRevision = 3 })
		w.begin(10)
		w.record(30)
		must(t, w.NoteAccess(t.Context(), w.source, AccessNote{Access: enabled, After: at(29), Revision: 29, MayBeEarlier: true}))
		c.more(w)
		if p, err := w.Resolve(t.Context(), toRevision(20)); err != nil || p.MayOpen() != c.mayOpen {
			t.Errorf("%s: warnings %v, error %v", name, p.Warnings(), err)
		}
	}
}

func TestSnapshotFromTheTargetsSecondGivesNoLaterUsers(t *testing.T) {
	w := newWorld(t)
	w.describe(10, func(m *snapshot.Meta) { m.AuthRevision = 3 })
	w.begin(10)
	w.record(30)
	w.describe(20, func(m *snapshot.Meta) { m.AuthRevision, m.Time = 4, at(20) })
	for target, isDoubtful := range map[int64]bool{20: true, 21: false} {
		p, err := w.Resolve(t.Context(), toTime(target))
		if err != nil || (p.Base.AuthRevision == 3) != isDoubtful || (p.OtherAccess != nil) != isDoubtful {
			t.Errorf("minute %d: got the users of revision %d, the warnings %v and the error %v", target, p.Base.AuthRevision, p.Warnings(), err)
		}
	}
}
