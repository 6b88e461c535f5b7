// Package engine runs the cycle of one backup: it records the changes, takes the snapshot that is due, prunes, and
// verifies. It needs no Kubernetes. Its caller supplies the settings, the cluster and the last status in an [Input],
// and gets the new status and an [Outcome]. [Engine.Run] lists the steps.
package engine

import (
	"cmp"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

// Engine has what one backup keeps between its cycles. The zero value is ready, and a new engine continues safely
// where another one has died. The other methods may be called during a Run.
type Engine struct {
	// memory belongs to the running cycle.
	memory memory

	mu        sync.Mutex
	recording *recording
	// promised is the last cycle's promise, which nextCheck checks. Both may be nil.
	promised  *promise
	nextCheck *time.Timer
	isClosed  bool
}

// memory is what one cycle passes on to the next.
type memory struct {
	snapshots, merges      Backoff
	pruning, partDeletions failedDeletions
	retries                requestedRetries
	// unlisted are the snapshots for which the status has no room.
	unlisted []v1alpha1.Snapshot
	// ofSibling names the listed snapshots that another resource prunes.
	ofSibling map[string]bool
	// seen is nil until the store was listed.
	seen *backup.Seen
	// isStoreUnread is set if the store could not be read since the settings changed.
	isStoreUnread bool
	// history is that of the last cycle's cluster, and lastTaken the last snapshot that this engine has taken of it, or nil.
	history   string
	lastTaken *snapshot.Meta
}

// Close uploads the changes that were received, and ends the recording for good.
func (e *Engine) Close() {
	e.mu.Lock()
	e.isClosed = true
	r := e.recording
	e.mu.Unlock()
	e.watch(nil)
	if r != nil {
		r.stop(true)
	}
}

// Recorder returns the running recorder, or nil.
func (e *Engine) Recorder() *recorder.Recorder {
	return cmp.Or(e.currentRecording(), &recording{}).current()
}

// LacksBase reports whether the last listing has shown that the changes being recorded follow no snapshot.
func (e *Engine) LacksBase() bool {
	return cmp.Or(e.currentRecording(), &recording{}).state().needsSnapshot() == baseMissing
}

// SecondPart returns what a cycle has prepared for a safety snapshot, or nil.
func (e *Engine) SecondPart() *SecondPart {
	return cmp.Or(e.currentRecording(), &recording{}).secondPart()
}

// DescribeRecording brings status.Continuous up to date, and returns the recording's health, whose reason is
// ReasonRecording if all is well. It returns false unless the backup is continuous.
func (e *Engine) DescribeRecording(status *Status, policy backup.Policy, now time.Time) (Problem, bool) {
	r := e.currentRecording()
	if r == nil {
		return Problem{}, false
	}
	state, isContinuous := r.state(), policy.Continuous != nil
	status.Continuous = state.continuousStatus(status.Continuous, isContinuous)
	return state.verdict(now), isContinuous
}

func (e *Engine) currentRecording() *recording {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.recording
}

func (e *Engine) ensureRecording(s *Settings) *recording {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.recording == nil {
		e.recording = &recording{ended: e.isClosed, recordingState: recordingState{snapshotCommand: s.SnapshotCommand, names: s.Names}}
	}
	return e.recording
}

// endRecording, unlike Close, lets a later cycle begin another recording.
func (e *Engine) endRecording() {
	if r := e.currentRecording(); r != nil {
		r.stop(true)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.recording = nil
}
