package model

import (
	"slices"
	"strings"
	"time"
)

// prune takes three snapshots, and shortens the window so that it begins after the second one. The first snapshot and the
// changes before it must then leave the bucket, while the window still needs the second snapshot.
func (h *history) prune() bool {
	if h.settings.window == 0 {
		return false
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

	usual, before := h.settings, h.files()
	h.settings.retention, h.settings.window = 1, time.Since(windowBegins).Truncate(time.Second)
	h.applySettings(usual)
	h.check(unneededGoes, settling, func() error {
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
