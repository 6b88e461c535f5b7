package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// This file has the part of continuous that lists the segments.

// flushTimeout is how long a cycle waits for the recording before it lists the store.
const flushTimeout = 10 * time.Second

var errRemoved = errors.New("the newest recorded changes were removed from the object store")

// surveyChanges uploads what was recorded so far, and lists the store.
func (c *continuous) surveyChanges(ctx context.Context) {
	r := c.recording
	if r == nil {
		return
	}
	running := r.current()
	if running == nil || r.state().isHeld() {
		c.list(ctx, recorder.State{}, false)
		return
	}
	flush, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	before := running.State()
	complete := running.Flush(flush) == nil
	seen := running.State()
	// A gap that the flush has outlasted is followed by a new chain, but a later one may not be yet.
	if complete && seen.Gaps != before.Gaps {
		complete, seen = running.Flush(flush) == nil, running.State()
	}
	x := c.list(ctx, seen, complete)
	if x == nil || !complete {
		c.out.Poll(ProblemRetry) // The follower requests a cycle when uploads resume.
	} else if tail, ok := x.Newest(seen.Source); !ok || tail.Until.Before(seen.SegmentEnd) {
		running.Break(errRemoved)
	}
}

// list reads the names of the segments, and keeps only what follows from them. It returns nil after a failure.
func (c *continuous) list(ctx context.Context, seen recorder.State, complete bool) *changes.Index {
	a, r, now := c.contents.archive(), c.recording, c.env.Clock.Now()
	// A full bucket refuses the closing segment, and must still be listed and pruned.
	c.unclosed = c.closeChain(ctx)
	if c.unclosed != nil {
		a.Recorded = changes.RecordedOf(c.status.Continuous)
	}
	l, err := a.ListSegments(ctx)
	c.listErr, c.retention, c.check, c.timelines = err, changes.Retention{}, nil, nil
	if err != nil {
		c.out.AgainWithin(ProblemRetry)
		c.env.Log.Error(err, "could not list the recorded changes")
		return nil
	}
	c.out.listedSegments = len(l.Segments)
	if c.unclosed != nil {
		c.out.Poll(ProblemRetry)
	}
	if seen.Stored.Revision != 0 {
		a.Recorded = seen.Stored
	}
	x := c.contents.catalog.Index(a.Owner, l, a.Recorded)
	c.timelines, c.end = x.Timelines(), l.End
	s := &survey{at: now, ranges: x.Ranges(), segments: len(l.Segments), seen: seen, complete: complete}
	if c.settings.Continuous == nil {
		s.ranges = c.contents.catalog.WithoutSafetyRanges(s.ranges, l.Segments, c.saved)
	}
	s.ranges = append([]changes.Range(nil), s.ranges[:min(len(s.ranges), 2*maxRanges)]...)
	cluster, _ := c.source.Cluster()
	tail, hasTail := x.Newest(cmp.Or(seen.Source, cluster.Source)) // The recorder has no source before its first upload.
	hasTail = hasTail && !tail.Until.Before(seen.SegmentEnd)
	if running := r.current(); hasTail && running != nil {
		running.SetBases(tail)
	}
	if hasTail && tail.Base != nil && seen.Source != (changes.Source{}) {
		s.base, s.replay, s.replaySegments = new(*tail.Base), tail.Bytes, tail.Segments
		s.isGrowing = len(s.ranges) > 0 && s.ranges[0].ToRevision == tail.Last && !s.ranges[0].To.Before(tail.Until)
		s.returnsAt = c.timelines.ReturnsAt(tail.Timeline())
	}
	c.cutoff = c.contents.catalog.Cutoff(c.settings.Policy, now)
	c.retention = c.contents.catalog.PlanExpiry(x, c.settings.Policy, now)
	if check, ok := x.NextCheck(); ok && len(check.Segments) <= maxVerified {
		c.check = &check
	}
	c.out.EarlierEtcds = c.contents.catalog.EarlierEtcds(c.timelines, c.settings.RestoreCommand)
	r.locked(func() {
		r.survey = s
		r.noteSavedLeases(c.contents.catalog.Past(now), seen.Source)
	})
	rule := c.settings.Lifecycle()
	problems := rule.Unexplained(x.Problems(), now)
	if c.settings.Continuous != nil && !c.contents.mayBeOtherStore() && !r.state().isHeld() {
		problems = append(problems, rule.LostWindowStart(c.saved.Continuous, s.ranges, c.cutoff)...)
	}
	c.warnOfProblems(problems)
	return x
}

// known returns what a new snapshot has to record about the segments.
func (c *continuous) known(source changes.Source) backup.Recording {
	known := backup.Recording{Timelines: c.timelines, End: timeline.Later(c.end, changes.RecordedOf(c.status.Continuous).Until)}
	if c.listErr != nil { // Only the clock is left to place the snapshot.
		known.Stored = c.env.Clock.Now()
	}
	if running := c.engine.Recorder(); running != nil {
		known.End = timeline.Later(known.End, running.End())
		if state := running.State(); state.Source == source {
			known.Stored = state.SegmentEnd
		}
	}
	return known
}

// closeTimeout is enough to list millions of segments.
const closeTimeout = 15 * time.Minute

// closeChain stores the idle period that only the status has, before a listing replaces it. A recorder that was
// killed, or could not reach the store at its end, has not done so.
func (c *continuous) closeChain(ctx context.Context) error {
	r := c.recording
	state := r.state()
	listed := changes.RecordedOf(state.continuousStatus(c.status.Continuous, true))
	if state.isClosed || r.current() != nil || listed.Revision == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if cluster, _ := c.source.Cluster(); cluster.MayWrite != nil {
		switch err := cluster.MayWrite(ctx, c.contents.repository().Store); {
		case errors.Is(err, ErrRestoring): // Nothing is written beside a restore's marker.
			return nil
		case err != nil:
			return err
		}
	}
	if err := c.contents.archive().CloseChain(ctx, listed); err != nil {
		return err
	}
	r.locked(func() { r.isClosed = true })
	return nil
}

// maxRanges is what the API allows. Some more are kept, because those of less than a second are not shown.
const maxRanges = 50

// warnOfProblems reports the newest problem once.
func (c *continuous) warnOfProblems(all []changes.Problem) {
	r := c.recording
	if len(all) == 0 || all[0].Message == r.problem {
		return
	}
	r.problem = all[0].Message
	remedy := "Check the bucket's lifecycle rules and who has write access."
	if len(c.contents.catalog.Untrusted) > 0 {
		remedy = "Some snapshots cannot be verified either, so the backup's key may have been replaced. If so, put the earlier key back."
	}
	c.warnOfDamage("Reconcile", "Some recorded changes cannot be restored: "+r.problem+". "+remedy)
}

func (c *continuous) warnOfDamage(action, text string) {
	c.recording.locked(func() { c.recording.note = text })
	c.listener.ReportGaps(v1alpha1.EventChangesDamaged, action, 1, text)
}
