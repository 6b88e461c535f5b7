package backup

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
)

// Writer returns what a command with this policy signs into its snapshots.
func (p Policy) Writer(id string) *snapshot.Writer {
	w := &snapshot.Writer{ID: id}
	w.Policy = fmt.Sprintf("--schedule='%s' --retention=%d --keep-daily=%d --keep-weekly=%d --keep-monthly=%d",
		p.Schedule, p.Retention, p.Keep.Daily, p.Keep.Weekly, p.Keep.Monthly)
	if p.Continuous != nil {
		w.WindowSeconds = int64(p.window().Seconds())
	}
	return w
}

// IsWrittenBy reports whether a command with a writer's ID has taken the snapshot.
func (e Entry) IsWrittenBy(id string) bool { return e.Writer != nil && e.Writer.ID == id }

// NoteOtherCommands sets IsOfOtherCommand in the snapshots with another writer or, unless overridesRetention is set, another
// policy. Using the wider of two policies would not be enough, because hourly snapshots would still push out daily ones.
func (c *Catalog) NoteOtherCommands(own snapshot.Writer, overridesRetention bool) {
	for i, e := range c.Taken {
		c.Taken[i].IsOfOtherCommand = !e.IsWrittenBy(own.ID) || *e.Writer != own && !overridesRetention
	}
}

// withOtherWindows moves a cutoff back for the other commands that record the current history, because segments name no writer.
func (c Catalog) withOtherWindows(cutoff, now time.Time) time.Time {
	for _, e := range c.Taken {
		if !e.IsOfOtherCommand || e.Writer == nil || c.isOfEarlierEtcd(e) {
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
