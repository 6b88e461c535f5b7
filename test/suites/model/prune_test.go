package model

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// prune takes three snapshots, and shortens the window so that it begins after the second one. The first snapshot and the
// changes before it must then leave the bucket, while the window still needs the second snapshot.
func (h *history) prune() bool {
	if h.settings.window == 0 || !h.ledger.oldestPutBack().IsZero() {
		return false
	}
	usual := h.settings
	if usual.retention < 3 { // The second snapshot has to outlast the third and a scheduled one.
		h.settings.retention = 3
		h.applySettings(usual)
	}
	h.awaitRecording()
	earlier := h.files()
	h.write()
	h.takeSnapshot()
	h.awaitRecording()
	unneeded := []string{h.ledger.snapshots[0].Name}
	for name := range h.files() {
		if isSegment(name) && earlier[name].IsZero() {
			unneeded = append(unneeded, name)
		}
	}
	h.write()
	h.takeSnapshot()
	h.awaitRecording()
	windowBegins := time.Now()
	h.write()
	h.watchListFor(h.settings.interval) // No window is shorter.
	h.write()
	h.takeSnapshot()

	long, before := h.settings, h.files()
	h.settings.retention, h.settings.window = 1, time.Since(windowBegins).Truncate(time.Second)
	h.applySettings(long)
	h.check(unneededGoes, patience, func() error { // A pruning that has met an outage of the store pauses.
		files := h.files()
		unneeded = slices.DeleteFunc(unneeded, func(name string) bool { return files[name].IsZero() })
		return require(len(unneeded) == 0, "the bucket still has %v", unneeded)
	})
	// The end of so short a window would pass a target while a command runs.
	short := h.settings
	h.settings = usual
	h.applySettings(short)
	h.countPruned(before)
	h.checkOldestTime()
	return true
}

func isSegment(name string) bool { return strings.HasPrefix(name, "changes-") }

// lastRevisionOf reads a segment's name, as docs/development/segments.md describes it.
func (h *history) lastRevisionOf(segment string) int64 {
	revision, err := strconv.ParseInt(strings.Split(segment, "-")[7], 10, 64)
	h.must(err)
	return revision
}

// isSpared reports whether an epoch has ended without a safety snapshot, so that its objects stay for a week.
func (h *history) isSpared(e *epoch) bool {
	return e != nil && e != h.timeline.current() && !h.ledger.endsInSafetySnapshot(e)
}

// spare promises that no later snapshot displaces those of an epoch that has just ended without a safety snapshot.
func (h *history) spare(ended *epoch) {
	h.list()
	for i, s := range h.ledger.snapshots {
		if s.epoch == ended && s.isRetained() {
			h.ledger.snapshots[i].pinned = true
		}
	}
}

// showsOverlap reports whether a listed snapshot is the cluster's oldest, which stays beside a copy's history or a spared epoch.
func (h *history) showsOverlap(s snapshot, listed []snapshot) bool {
	isOlder := func(other snapshot) bool { return other.epoch == s.epoch && other.Time.Before(s.Time) }
	isSpared := func(other snapshot) bool { return other.epoch.etcd == s.epoch.etcd && h.isSpared(other.epoch) }
	isNeeded := h.copied.isOpen || slices.ContainsFunc(h.ledger.snapshots, isSpared)
	return isNeeded && s.epoch == h.timeline.current() && !slices.ContainsFunc(listed, isOlder)
}

func (h *history) countPruned(before map[string]time.Time) {
	after := h.files()
	var snapshots, segments int
	for name := range before {
		switch {
		case !after[name].IsZero():
		case isSegment(name):
			segments++
		case hasSnapshot(h.ledger.snapshots, name):
			snapshots++
		}
	}
	h.note("%d snapshots and %d segments are pruned", snapshots, segments)
	h.tally.prunedSnapshots += snapshots
	h.tally.prunedSegments += segments
}

// checkOldestTime reads the state that needs the oldest objects of the window.
func (h *history) checkOldestTime() {
	if spans := h.ledger.promised(0); len(spans) > 0 {
		h.readAndCompare(exactKeys, timeTarget(spans[0].epoch, spans[0].From))
	}
}
