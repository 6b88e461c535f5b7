package model

import (
	"fmt"
	"slices"
	"time"
)

// settings are the fields of the backup that a history edits. A window of 0 turns the recording off.
type settings struct {
	interval, window time.Duration
	retention        int
	schedule         string
	// areDefaults is set if only the required fields or flags are given.
	areDefaults bool
}

// span is a range that the backup has listed.
type span struct {
	From, To                 time.Time
	FromRevision, ToRevision int64

	epoch *epoch
}

func (s span) hasTime(at time.Time) bool { return !at.Before(s.From) && !at.After(s.To) }

func (s span) hasRevision(revision int64) bool {
	return s.FromRevision <= revision && revision <= s.ToRevision
}

func (s span) String() string {
	return fmt.Sprintf("%s to %s (revisions %d to %d)", clock(s.From), clock(s.To), s.FromRevision, s.ToRevision)
}

func clock(at time.Time) string { return at.UTC().Format(time.TimeOnly) }

// snapshot is a snapshot that the backup has listed.
type snapshot struct {
	Name          string
	Time          time.Time
	Revision      int64
	UndoOf        string
	InParts       bool
	FirstPart     bool
	Additional    bool
	OfEarlierEtcd bool
	Concurrent    bool
	KeptUntil     time.Time

	Size, UncompressedSize int64

	epoch *epoch
	// displaced is set once the retention no longer keeps the snapshot.
	displaced bool
	// pinned is set if the snapshot was listed after its external cluster had been replaced, or if it was retained when
	// its Etcd was recovered, or restored without a safety snapshot.
	pinned bool
	// isPutBack is set while the backup exists that has seen the snapshot return.
	isPutBack bool
}

func (s snapshot) isOrdinary() bool { return s.UndoOf == "" && !s.Additional }

// isRetained reports whether the snapshot must exist whatever the window needs. No history outlasts a safety snapshot's week.
func (s snapshot) isRetained() bool { return s.pinned || s.isPutBack || !s.Additional && !s.displaced }

func (s snapshot) moment() moment {
	return moment{s.epoch, s.Revision, period{s.Time, s.Time.Add(arrival)}}
}

func (s snapshot) target() *target {
	return &target{snapshot: s.Name, moments: []moment{s.moment()}}
}

// ledger has everything that was ever listed as restorable.
type ledger struct {
	spans []span
	// snapshots are sorted newest first.
	snapshots []snapshot
	// cutoff is the time up to which the window or the retention has ended the spans. It never goes back.
	cutoff time.Time
}

func (l *ledger) addSpan(s span) {
	for i, old := range l.spans {
		if old.epoch == s.epoch && old.hasTime(s.From) && old.hasRevision(s.FromRevision) {
			if !s.To.Before(old.To) {
				l.spans[i].To, l.spans[i].ToRevision = s.To, max(old.ToRevision, s.ToRevision)
			}
			return
		}
	}
	l.spans = append(l.spans, s)
}

func (l *ledger) addSnapshot(s snapshot) {
	if !hasSnapshot(l.snapshots, s.Name) {
		l.snapshots = append(l.snapshots, s)
		slices.SortFunc(l.snapshots, func(a, b snapshot) int { return b.Time.Compare(a.Time) })
	}
}

func hasSnapshot(all []snapshot, name string) bool {
	return slices.ContainsFunc(all, func(s snapshot) bool { return s.Name == name })
}

// newestOrdinary needs such a snapshot to exist.
func (l *ledger) newestOrdinary() snapshot {
	return l.snapshots[slices.IndexFunc(l.snapshots, snapshot.isOrdinary)]
}

// oldestPutBack returns the time since which all recorded changes stay, or zero.
func (l *ledger) oldestPutBack() (at time.Time) {
	for _, s := range l.snapshots {
		if s.isPutBack {
			at = s.Time
		}
	}
	return at
}

func (l *ledger) endsInSafetySnapshot(e *epoch) bool {
	i := slices.IndexFunc(l.snapshots, func(s snapshot) bool { return s.epoch == e })
	return i >= 0 && l.snapshots[i].UndoOf != ""
}

// expire ends the promises that the settings no longer keep. The snapshots of an Etcd never displace those of its predecessor.
func (l *ledger) expire(with settings, etcd int, now time.Time) {
	var cutoff time.Time
	ordinary := 0
	for i, s := range l.snapshots {
		if s.epoch.etcd != etcd || !s.isOrdinary() {
			continue
		}
		ordinary++
		if ordinary == with.retention {
			cutoff = s.Time.Add(arrival)
		} else if ordinary > with.retention {
			l.snapshots[i].displaced = true
		}
	}
	if with.window > 0 {
		cutoff = now.Add(-with.window)
	}
	if cutoff.After(l.cutoff) {
		l.cutoff = cutoff
	}
}

// promised returns the parts of the spans that stay restorable for at least another while.
func (l *ledger) promised(while time.Duration) (spans []span) {
	from := l.cutoff.Add(while + time.Second).Truncate(time.Second)
	for _, s := range l.spans {
		if s.To.Before(from) {
			continue
		}
		if s.From.Before(from) {
			then := s.epoch.during(period{from, from})
			s.From, s.FromRevision = from, min(max(s.FromRevision, then[len(then)-1].revision), s.ToRevision)
		}
		spans = append(spans, s)
	}
	return spans
}

// covers returns an error for the first second or revision of a span that is not listed.
func covers(listed []span, s span) error {
	for at := s.From; !at.After(s.To); at = at.Add(time.Second) {
		if !slices.ContainsFunc(listed, func(l span) bool { return l.hasTime(at) }) {
			return fmt.Errorf("%s was listed in %v, and is not in %v", clock(at), s, listed)
		}
	}
	for revision := s.FromRevision; revision <= s.ToRevision; revision++ {
		if !slices.ContainsFunc(listed, func(l span) bool { return l.hasRevision(revision) }) {
			return fmt.Errorf("revision %d was listed in %v, and is not in %v", revision, s, listed)
		}
	}
	return nil
}

// forgetIdleTime takes back the recent idle periods at the ends of the spans, which the store may still lack.
func (l *ledger) forgetIdleTime(since time.Time) {
	for i, s := range l.spans {
		if lastWrite := s.epoch.at(s.ToRevision).from; s.To.After(since) && lastWrite.Before(s.To) {
			l.spans[i].To = lastWrite.Truncate(time.Second)
		}
	}
	l.spans = slices.DeleteFunc(l.spans, func(s span) bool { return s.To.Before(s.From) })
}

// excuse is a true cause for an alarm. It lasts until shortly after the backup is seen to be healthy again.
type excuse struct {
	isOpen bool
	until  time.Time
}

func (e *excuse) begin() { e.isOpen = true }

func (e *excuse) end() {
	if e.isOpen {
		*e = excuse{until: time.Now().Add(settling)}
	}
}

func (e *excuse) covers(at time.Time) bool { return e.isOpen || at.Before(e.until) }
