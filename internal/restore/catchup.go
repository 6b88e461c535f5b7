package restore

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

const (
	// segmentInterval is long, because only the explicit flushes matter.
	segmentInterval = 30 * time.Second
	// A step of the recording is tried maxTries times, so that an election does not cost a whole snapshot.
	maxTries   = 3
	retryPause = time.Second
	// recordingPatience bounds the time without progress in one such step.
	recordingPatience = time.Minute
)

// CatchUp stores etcd's changes since an earlier safety snapshot while writes continue, and keeps recording for
// Finalize. If etcd has compacted those changes, or they cannot be used for another reason, it takes a new snapshot.
// It returns the name of the newest snapshot, even with an error. The caller must call Close.
func (s *SafetySnapshots) CatchUp(ctx context.Context, earlier string, nodes []Node) (string, error) {
	if len(nodes) == 0 {
		return earlier, errNoQuorum
	}
	was, err := s.find(ctx, earlier)
	if err != nil {
		return earlier, err
	}
	from := recorder.Config{Base: &was.Base}
	if n := len(was.Segments); n > 0 { // An earlier process got this far.
		from.Tail = &was.Segments[n-1]
	}
	if err := s.record(from, was.Base, nodes); err != nil {
		return earlier, err
	}
	if err := retry(ctx, s.saving.CatchUp); !errors.Is(err, recorder.ErrNeedsSnapshot) {
		return earlier, err
	}
	// The recording begins before the new snapshot, so that no compaction can come between the two.
	if err := s.record(recorder.Config{}, was.Base, nodes); err != nil {
		return earlier, err
	}
	if err = retry(ctx, s.saving.Recorder.Flush); err == nil {
		s.saving.Base, err = s.retake(ctx, was.Meta(), nodes)
	}
	if err != nil {
		s.Close()
		return earlier, err
	}
	return s.saving.Base.Name, retry(ctx, s.saving.CatchUp)
}

// record starts a recorder in place of the running one. from says where it begins.
func (s *SafetySnapshots) record(from recorder.Config, base snapshot.Meta, nodes []Node) error {
	s.Close()
	var sources []recorder.Source
	for _, n := range nodes {
		sources = append(sources, s.Members.Watchable(n))
	}
	from.Archive, from.Interval = s.archive(base), segmentInterval
	from.Sources = func(context.Context) ([]recorder.Source, error) { return sources, nil }
	started, err := recorder.Start(from)
	if err == nil {
		s.saving = &recorder.Saving{Recorder: started, Base: base}
	}
	return err
}

// saveChanges completes the earlier snapshot up to the revision at which the writes were stopped, and returns the
// result's name. It returns false if a whole snapshot is needed.
func (s *SafetySnapshots) saveChanges(ctx context.Context, earlier snapshot.Meta, revision int64) (name string, ok bool) {
	if s.saving == nil {
		return "", false
	}
	if revision == earlier.Revision { // No key has changed, but the users may have.
		return earlier.Name, retry(ctx, s.saving.CatchUp) == nil
	}
	err := retry(ctx, func(ctx context.Context) error {
		parts, err := s.saving.Finish(ctx, recorder.Stop{Revision: revision, UndoOf: earlier.UndoOf, Version: earlier.Quorate, Time: s.Now()})
		name = parts.Name
		return err
	})
	return name, err == nil
}

// Close ends the recording, if there is one.
func (s *SafetySnapshots) Close() {
	if s.saving != nil {
		s.saving.Recorder.Close()
		s.saving = nil
	}
}

// retry repeats a step of the recording after an error that may pass.
func retry(ctx context.Context, step func(context.Context) error) error {
	ctx, stop := progress.WithTimeout(ctx, recordingPatience)
	defer stop()
	for try := 1; ; try++ {
		err := step(ctx)
		if err == nil || errors.Is(err, recorder.ErrNeedsSnapshot) || try == maxTries || pause.For(ctx, retryPause) != nil {
			return progress.Explain(ctx, err)
		}
	}
}
