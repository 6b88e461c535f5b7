package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// flushTimeout is how long a cycle waits for the recording before it lists the store.
const flushTimeout = 10 * time.Second

// continuous is the part of a cycle that starts and stops the recorder, and lists the segments.
type continuous struct {
	env      *Environment
	settings *Settings
	source   Source
	listener Listener
	out      *Outcome
	status   *Status
	saved    *Status
	contents *contents
	engine   *Engine

	// recording is nil if the backup neither records nor has recorded changes.
	recording *recording
	// observed is set once the cluster, the store and the keys are known, and recorded once the step record has run.
	observed, recorded bool
	// isOutdated is set if the recorder runs only to upload what it has received.
	isOutdated bool
	// unclosed is the last error of closeChain.
	unclosed error

	// The fields below are from this cycle's last listing. They are zero if listErr is set.
	listErr   error
	cutoff    time.Time
	retention changes.Retention
	check     *changes.Check
	// timelines is nil without a listing. end is the latest time of any segment.
	timelines *timeline.Set
	end       time.Time
}

func (c *continuous) findRecording() {
	if !c.wantsRecorder() && c.status.Continuous == nil {
		c.engine.endRecording()
		return
	}
	c.ensureRecording()
	if !c.wantsRecorder() {
		c.recording.stop(false)
	}
}

// wantsRecorder reports whether the continuous backup or a safety snapshot needs the changes. They share one recorder.
func (c *continuous) wantsRecorder() bool {
	return c.settings.Continuous != nil || isSaving(c.status)
}

func (c *continuous) ensureRecording() {
	c.recording = c.engine.ensureRecording(c.settings)
}

// inheritSegments makes sure that segments of which the status knows nothing are listed and pruned.
func (c *continuous) inheritSegments(context.Context) error {
	catalog := c.contents.catalog
	if c.contents.mayBeOtherStore() && len(catalog.Taken) > 0 || catalog.MayHaveSegments() {
		c.ensureRecording()
	} else {
		c.out.EarlierEtcds = nil
	}
	return nil
}

// recorderSettings identifies all that a recorder keeps for its whole life, besides its destination.
func (c *continuous) recorderSettings(cluster Cluster) string {
	r := c.contents.repository()
	return fmt.Sprint(r.Key.Fingerprints(), r.Owner.TalosClusterID, c.settings.Interval(), cluster.Identity)
}

// reconfigure stops a recorder whose settings are out of date.
func (c *continuous) reconfigure(ctx context.Context) error {
	c.observed = true
	if c.recording == nil || c.recording.current() == nil {
		return nil
	}
	cluster, exists := c.source.Cluster()
	// The previous cycle may have read the Etcd before the finding, and begun a snapshot after it.
	if cluster.Mismatch.After(c.recording.state().mismatch) {
		c.recording.locked(func() { c.recording.noteMismatch(c.env.Clock.Now()) })
	}
	// The changes that wait for the store may be all that is left of a cluster, so the recorder stays until it has uploaded them.
	running, hasMoved := c.recording.current(), c.settings.Destination != c.recording.destination
	if hasMoved {
		if c.hold(ctx, awaitsUpload) {
			return nil
		}
		c.env.Log.Info("the previous store does not take the last changes, so they go to the current one; " +
			"to restore them, copy them to the snapshots in the previous store")
	}
	running.SetStore(c.contents.repository().Store)
	if hasMoved || exists && c.recorderSettings(cluster) != c.recording.settings {
		c.isOutdated = !c.hold(ctx, awaitsUpload)
	}
	return nil
}

var awaitsUpload = Problem{
	Reason: v1alpha1.ReasonStoreUnusable,
	Text: "The cluster or the settings have changed, and the last changes from before cannot be uploaded yet. " +
		"They wait in scratch space, where a restart would erase them. Nothing else is recorded until then. " + Retrying,
}

// record starts the recorder, and finds out what can be restored. No failure of it keeps a snapshot from being taken.
func (c *continuous) record(ctx context.Context) error {
	c.recorded = true
	r := c.recording
	if r == nil {
		return nil
	}
	cluster, _ := c.source.Cluster()
	r.locked(func() { r.noteMismatch(cluster.Mismatch) })
	switch {
	case !c.wantsRecorder(), c.isOutdated:
	case cluster.IsDisputed:
		c.hold(ctx, Problem{
			Reason: v1alpha1.ReasonRecordingHeld,
			Text:   "Changes are not recorded while the members have different data. The Etcd's status says how to choose the data to keep.",
		})
	default:
		held := c.startRecorder(ctx, cluster)
		r.locked(func() {
			r.held, r.interval, r.quota, r.key = held, c.settings.Interval(), cluster.Quota, c.contents.repository().Key.Fingerprint()
		})
		if held.Reason != "" {
			c.out.Poll(time.Minute)
			return nil
		}
	}
	c.surveyChanges(ctx)
	if c.settings.Continuous != nil {
		c.startReports()
	}
	return nil
}

// startRecorder makes sure that a recorder runs, or returns why none can.
func (c *continuous) startRecorder(ctx context.Context, cluster Cluster) Problem {
	r := c.recording
	if running := r.current(); running != nil {
		running.Hold(false)
		return Problem{}
	}
	config := recorder.Config{
		Sources: cluster.Members, Archive: c.contents.archive(), Interval: c.settings.Interval(), MaxResponse: cluster.MaxResponse,
		MayWrite: cluster.MayWrite, OnReplaced: cluster.OnReplaced, Budget: c.env.Budget, ClockOffset: c.env.ClockOffset,
		HasUniqueID: cluster.Source.EtcdUID != "" && !cluster.IsExternal,
		// Only the command compresses its segments. A restore can bring back a manager of release 0.5, which would not see a
		// resource's compressed segments, and would prune the snapshots that they need. No manager prunes the command's backups.
		Compress: c.settings.Compresses() && c.settings.Writer != nil,
	}
	x := c.list(ctx, recorder.State{}, false)
	if x == nil {
		return Problem{
			Reason: v1alpha1.ReasonStoreUnusable,
			Text:   "Cannot list the recorded changes: " + conditions.Sentence(c.listErr) + " " + Retrying,
		}
	}
	if c.unclosed != nil {
		return Problem{
			Reason: v1alpha1.ReasonStoreUnusable,
			Text:   "Cannot store the end of the previous recording: " + conditions.Sentence(c.unclosed) + " " + Retrying,
		}
	}
	config.NotBefore = x.End()
	// A chain that ended in a dispute may have come from a member with wrong data.
	was := meta.FindStatusCondition(c.status.Conditions, v1alpha1.ConditionRecording)
	// A safety snapshot needs no change from before its first part, and etcd is slow while it sends old ones.
	continues := c.settings.Continuous != nil || c.status.Safety.Base != ""
	tail, hasTail := x.Newest(cluster.Source)
	if hasTail && continues && (was == nil || was.Reason != v1alpha1.ReasonRecordingHeld) {
		config.Tail, config.TailBases = &tail.Segment, tail.Bases
	}
	r.running.Lock()
	defer r.running.Unlock()
	if r.ended {
		return Problem{Reason: v1alpha1.ReasonInProgress, Text: "The " + c.settings.Names.Process + " is shutting down."}
	}
	started, err := recorder.Start(config)
	if err != nil {
		return Problem{Reason: v1alpha1.ReasonRecordingLimit, Text: "Changes are not recorded: " + conditions.Sentence(err) +
			" Raise the manager's memory limit and GOMEMLIMIT, or remove spec.continuous from another backup. " + Retrying}
	}
	r.settings, r.destination = c.recorderSettings(cluster), c.settings.Destination
	r.locked(func() {
		r.recorder, r.isClosed, r.isFinal = started, false, false
		r.startingUntil = c.env.Clock.Now().Add(timeToStart(was, config.Interval))
	})
	// The manager that found the gap may have stopped before its event and its metric reached anybody.
	if tail.FollowsGap && tail.Base == nil && c.settings.Continuous != nil {
		c.listener.ReportGaps(v1alpha1.EventRecordingGap, "Record", 1,
			"The recording has a gap from before its restart. Quorate records from a new snapshot.")
	}
	return Problem{}
}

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
	tail, hasTail := x.Newest(seen.Source)
	hasTail = hasTail && !tail.Until.Before(seen.SegmentEnd)
	if running := r.current(); hasTail && running != nil {
		running.SetBases(tail)
	}
	if hasTail && tail.Base != nil {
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
	c.warnOfDamage("Reconcile", "Some recorded changes cannot be restored: "+r.problem+". Check the bucket's lifecycle rules and who has write access.")
}

func (c *continuous) warnOfDamage(action, text string) {
	c.recording.locked(func() { c.recording.note = text })
	c.listener.ReportGaps(v1alpha1.EventChangesDamaged, action, 1, text)
}

// holdRecording stops the watch if the cycle ended before the step record. An outage of the store or of an
// external cluster stops nothing.
func (c *continuous) holdRecording(ctx context.Context) error {
	r := c.recording
	if r == nil || c.recorded || c.out.Problem == nil {
		return nil
	}
	_, exists := c.source.Cluster()
	isOutage := slices.Contains([]string{v1alpha1.ReasonStoreUnreachable, v1alpha1.ReasonStoreUnusable,
		v1alpha1.ReasonClusterUnavailable}, c.out.Problem.Reason)
	if c.observed && exists && isOutage && r.current() != nil {
		return nil
	}
	// Listing again gives the status the last upload. Nothing changes after that.
	needsListing := r.current() != nil || !r.state().isFinal || c.contents.mayBeOtherStore()
	if hasEnded := c.hold(ctx, *c.out.Problem); !hasEnded || c.contents.catalog == nil || !needsListing {
		return nil
	}
	if !exists {
		if err := c.closeChain(ctx); err != nil {
			c.env.Log.Error(err, "could not store the end of the recording")
		}
		return nil
	}
	isListed := c.list(ctx, recorder.State{}, false) != nil
	r.locked(func() { r.isFinal = isListed && c.unclosed == nil })
	return nil
}

// hold stops the watch, and reports whether the recorder has ended. One that cannot upload all that it has received keeps trying.
func (c *continuous) hold(ctx context.Context, why Problem) bool {
	r := c.recording
	r.locked(func() { r.held = why })
	running := r.current()
	if running == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := running.Drain(ctx); err != nil {
		if why.Reason == v1alpha1.ReasonRecordingHeld {
			running.Break(nil)
		}
		c.out.AgainWithin(ProblemRetry)
		return false
	}
	r.stop(false)
	return true
}
