package backup

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// Writer returns what a backup with this policy signs into its snapshots.
func (p Policy) Writer(id string) *snapshot.Writer {
	w := &snapshot.Writer{ID: id, Policy: fmt.Sprintf("--schedule='%s' --retention=%d", p.Schedule, p.Retention)}
	if !p.hasDefaultKeep {
		w.Policy += fmt.Sprintf(" --keep-daily=%d --keep-weekly=%d --keep-monthly=%d", p.Keep.Daily, p.Keep.Weekly, p.Keep.Monthly)
	}
	if p.Continuous != nil {
		w.WindowSeconds = int64(p.window().Seconds())
	}
	return w
}

// IsWrittenBy reports whether a backup with a writer's ID has taken the snapshot.
func (e Entry) IsWrittenBy(id string) bool { return e.Writer != nil && e.Writer.ID == id }

// NoteOtherCommands sets IsOfOtherWriter in the snapshots with another writer or, unless overridesRetention is set, another
// policy. Using the wider of two policies would not be enough, because hourly snapshots would still push out daily ones.
func (c *Catalog) NoteOtherCommands(id string, p Policy, overridesRetention bool) {
	own := *p.Writer(id)
	if p.hasDefaultKeep { // Up to release 0.7, a command without --keep flags signed zeros.
		p.Keep, p.hasDefaultKeep = v1alpha1.KeepPolicy{}, false
	}
	ownEarlier := *p.Writer(id)
	for i, e := range c.Taken {
		c.Taken[i].IsOfOtherWriter = !e.IsWrittenBy(id) || *e.Writer != own && *e.Writer != ownEarlier && !overridesRetention
	}
}

// NoteOtherResources is NoteOtherCommands for a backup resource, which names itself as the writer only while it has a sibling: another
// backup of its cluster in the same place. A snapshot without a writer may then be of either.
func (c *Catalog) NoteOtherResources(name string, hasSibling bool) {
	for i, e := range c.Taken {
		c.Taken[i].IsOfOtherWriter = !e.IsWrittenBy(name) && (e.Writer != nil || hasSibling)
	}
}

// withOtherWindows moves a cutoff back for the other writers that record the current history, because segments name no writer.
func (c Catalog) withOtherWindows(cutoff, now time.Time) time.Time {
	for _, e := range c.Taken {
		if !e.IsOfOtherWriter || e.Writer == nil || c.isOfEarlierEtcd(e) {
			continue
		}
		if start := now.Add(-time.Duration(e.Writer.WindowSeconds) * time.Second); start.Before(cutoff) {
			cutoff = start
		}
	}
	return cutoff
}

// HasChangingWriter reports whether the three newest snapshots are of three writers, and this writer has no other snapshot.
func (c Catalog) HasChangingWriter(id string) bool {
	const newest = 3
	writers := map[string]bool{}
	for i, e := range c.Taken {
		switch {
		case i < newest && e.Writer != nil:
			writers[e.Writer.ID] = true
		case e.IsWrittenBy(id):
			return false
		}
	}
	return len(writers) == newest
}
