package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

// flushTimeout is how long a reconcile waits for the recording before it lists the store.
const flushTimeout = 10 * time.Second

// recordingCycle is the part of a reconcile that concerns the continuous backup.
type recordingCycle struct {
	*backupCycle
	// observed is set once the cluster, the store and the keys are known, and recorded once the step record has run.
	observed, recorded bool
	// unclosed is the last error of closeChain.
	unclosed error

	// The fields below are from this reconcile's last listing. They are zero if unlisted is set.
	unlisted  error
	cutoff    time.Time
	retention changes.Retention
	check     *changes.Check
}

func (c *recordingCycle) findRecording() {
	if !c.wantsRecorder() && c.backup.BackupStatus().Continuous == nil {
		c.recordings.end(kindOf(c.backup), client.ObjectKeyFromObject(c.backup))
		return
	}
	c.ensureRecording()
	if !c.wantsRecorder() {
		c.recording.stop(false)
	}
}

// wantsRecorder reports whether the continuous backup or a safety snapshot needs the changes. They share one recorder.
func (c *recordingCycle) wantsRecorder() bool {
	return c.backup.BackupSpec().Continuous != nil || c.isSaving()
}

// settings identifies all that a recorder keeps for its whole life.
func (c *recordingCycle) settings(w watched) string {
	at := c.backup.BackupSpec().ObjectStore
	at.CredentialsRef = v1alpha1.LocalRef{}
	var recipients []string
	if b, ok := c.backup.(v1alpha1.BackupWithIdentity); ok {
		_, recipients = b.Identity()
	}
	return fmt.Sprint(at, c.keys.Key.Fingerprints(), recipients, c.keys.ClusterID, backup.PolicyOf(c.backup).Interval(), w.identity)
}

// reconfigure stops a recorder whose settings are out of date.
func (c *recordingCycle) reconfigure(context.Context) error {
	c.observed = true
	if c.recording == nil || c.recording.current() == nil {
		return nil
	}
	w, exists := c.subject.watched()
	// The previous reconcile may have read the Etcd before the finding, and begun a snapshot after it.
	if w.mismatch.After(c.recording.state().mismatch) {
		c.recording.locked(func() { c.recording.noteMismatch(c.Clock.Now()) })
	}
	if exists && c.settings(w) != c.recording.settings {
		c.recording.stop(false)
	} else if running := c.recording.current(); running != nil {
		running.SetStore(c.store)
	}
	return nil
}

// record starts the recorder, and finds out what can be restored. No failure of it keeps a snapshot from being taken.
func (c *recordingCycle) record(ctx context.Context) error {
	c.recorded = true
	r := c.recording
	if r == nil {
		return nil
	}
	w, _ := c.subject.watched()
	r.locked(func() { r.noteMismatch(w.mismatch) })
	switch {
	case !c.wantsRecorder():
	case w.disputed:
		c.hold(ctx, trouble{reason: v1alpha1.ReasonRecordingHeld, text: "Changes are not recorded while the members have different data. The Etcd's status says how to choose the data to keep."})
	default:
		held := c.startRecorder(ctx, w)
		r.locked(func() {
			r.held, r.interval, r.quota, r.key = held, backup.PolicyOf(c.backup).Interval(), w.quota, c.keys.Key.Fingerprint()
		})
		if held.reason != "" {
			c.poll(time.Minute)
			return nil
		}
	}
	c.surveyChanges(ctx)
	if c.backup.BackupSpec().Continuous != nil {
		c.startReports()
	}
	return nil
}

// startRecorder makes sure that a recorder runs, or returns why none can.
func (c *recordingCycle) startRecorder(ctx context.Context, w watched) trouble {
	r := c.recording
	if running := r.current(); running != nil {
		running.Hold(false)
		return trouble{}
	}
	config := recorder.Config{
		Sources: w.sources, Archive: c.archive(), Interval: backup.PolicyOf(c.backup).Interval(), MaxResponse: w.maxResponse,
		MayWrite: w.mayWrite, OnReplaced: w.onReplaced, Budget: budgets[kindOf(c.backup)],
	}
	x := c.list(ctx, recorder.State{}, false)
	if x == nil {
		return trouble{reason: v1alpha1.ReasonStoreUnusable, text: "Cannot list the recorded changes: " + conditions.Sentence(c.unlisted) + " " + retrying}
	}
	if c.unclosed != nil {
		return trouble{reason: v1alpha1.ReasonStoreUnusable, text: "Cannot store the end of the previous recording: " + conditions.Sentence(c.unclosed) + " " + retrying}
	}
	config.NotBefore = x.End()
	// A chain that ended in a dispute may have come from a member with wrong data.
	was := c.Condition(v1alpha1.ConditionRecording)
	// A safety snapshot needs no change from before its first part, and etcd is slow while it sends old ones.
	continues := c.backup.BackupSpec().Continuous != nil || c.backup.BackupStatus().Safety.Base != ""
	tail, hasTail := x.Newest(w.source)
	if hasTail && continues && (was == nil || was.Reason != v1alpha1.ReasonRecordingHeld) {
		config.Tail = &tail.Segment
	}
	r.running.Lock()
	defer r.running.Unlock()
	if r.ended {
		return trouble{reason: v1alpha1.ReasonInProgress, text: "The manager is shutting down."}
	}
	started, err := recorder.Start(config)
	if err != nil {
		return trouble{reason: v1alpha1.ReasonRecordingLimit, text: "Changes are not recorded: " + conditions.Sentence(err) +
			" Raise the manager's memory limit and GOMEMLIMIT, or remove spec.continuous from another backup. " + retrying}
	}
	r.settings = c.settings(w)
	r.locked(func() {
		r.recorder, r.isClosed, r.isFinal = started, false, false
		r.startingUntil = c.Clock.Now().Add(timeToStart(was, config.Interval))
	})
	// The manager that found the gap may have stopped before its event and its metric reached anybody.
	if tail.FollowsGap && tail.Base == nil && c.backup.BackupSpec().Continuous != nil {
		c.reportGaps(c.backup, v1alpha1.EventRecordingGap, "Record", 1, "The recording has a gap from before its restart. Quorate records from a new snapshot.")
	}
	return trouble{}
}

var errRemoved = errors.New("the newest recorded changes were removed from the object store")

// surveyChanges uploads what was recorded so far, and lists the store.
func (c *recordingCycle) surveyChanges(ctx context.Context) {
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
		c.poll(unwell) // The reporter requests a reconcile when uploads resume.
	} else if tail, ok := x.Newest(seen.Source); !ok || tail.Until.Before(seen.SegmentEnd) {
		running.Break(errRemoved)
	}
}

// list reads the names of the segments, and keeps only what follows from them. It returns nil after a failure.
func (c *recordingCycle) list(ctx context.Context, seen recorder.State, complete bool) *changes.Index {
	a, r, now := c.archive(), c.recording, c.Clock.Now()
	// A full bucket refuses the closing segment, and must still be listed and pruned.
	c.unclosed = c.closeChain(ctx)
	if c.unclosed != nil {
		a.Recorded = changes.RecordedOf(c.backup.BackupStatus().Continuous)
	}
	l, err := a.ListSegments(ctx)
	c.unlisted, c.retention, c.check = err, changes.Retention{}, nil
	if err != nil {
		c.AgainWithin(unwell)
		c.log.Error(err, "could not list the recorded changes")
		return nil
	}
	c.listedSegments = len(l.Segments)
	if c.unclosed != nil {
		c.poll(unwell)
	}
	for _, e := range c.seen.Taken {
		if !e.InParts {
			l.Snapshots = append(l.Snapshots, e.Meta)
		}
	}
	if seen.Stored.Revision != 0 {
		a.Recorded = seen.Stored
	}
	x := changes.NewIndex(a.Owner, l, a.Recorded)
	s := &survey{at: now, ranges: x.Ranges(), segments: len(l.Segments), seen: seen, complete: complete}
	if c.backup.BackupSpec().Continuous == nil {
		s.ranges = c.seen.WithoutSafetyRanges(s.ranges, l.Segments, c.stored.BackupStatus())
	}
	s.ranges = append([]changes.Range(nil), s.ranges[:min(len(s.ranges), 2*maxRanges)]...)
	if tail, ok := x.Newest(seen.Source); ok && tail.Base != nil && !tail.Until.Before(seen.SegmentEnd) {
		s.base, s.replay, s.replaySegments = new(*tail.Base), tail.Bytes, tail.Segments
		s.isGrowing = len(s.ranges) > 0 && s.ranges[0].ToRevision == tail.Last && !s.ranges[0].To.Before(tail.Until)
	}
	c.cutoff = c.seen.Cutoff(backup.PolicyOf(c.backup), now)
	c.retention = x.Retain(c.cutoff)
	if check, ok := x.NextCheck(); ok && len(check.Segments) <= maxVerified {
		c.check = &check
	}
	c.earlierEtcds = c.seen.EarlierEtcds(x.EarlierEtcds(), func(s changes.LastState) string { return restoreCommand(c.backup, s) })
	r.locked(func() {
		r.survey = s
		r.noteSavedLeases(l.Snapshots, seen.Source)
	})
	rule := backup.PolicyOf(c.backup).Lifecycle()
	problems := rule.Unexplained(x.Problems(), now)
	if c.backup.BackupSpec().Continuous != nil && !c.mayListOtherStore() && !r.state().isHeld() {
		problems = append(problems, rule.LostWindowStart(c.stored.BackupStatus().Continuous, s.ranges, c.cutoff)...)
	}
	c.warnOfProblems(problems)
	return x
}

// closeTimeout is enough to list millions of segments.
const closeTimeout = 15 * time.Minute

// closeChain stores the idle period that only the status has, before a listing replaces it. A recorder that was
// killed, or could not reach the store at its end, has not done so.
func (c *recordingCycle) closeChain(ctx context.Context) error {
	r := c.recording
	state := r.state()
	listed := changes.RecordedOf(state.continuousStatus(c.backup.BackupStatus().Continuous, true))
	if state.isClosed || r.current() != nil || listed.Revision == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	if w, _ := c.subject.watched(); w.mayWrite != nil {
		switch err := w.mayWrite(ctx, c.store); {
		case errors.Is(err, errRestoring): // Nothing is written beside a restore's marker.
			return nil
		case err != nil:
			return err
		}
	}
	if err := c.archive().CloseChain(ctx, listed); err != nil {
		return err
	}
	r.locked(func() { r.isClosed = true })
	return nil
}

// maxRanges is what the API allows. Some more are kept, because those of less than a second are not shown.
const maxRanges = 50

// warnOfProblems reports the newest problem once.
func (c *recordingCycle) warnOfProblems(all []changes.Problem) {
	r := c.recording
	if len(all) == 0 || all[0].Message == r.problem {
		return
	}
	r.problem = all[0].Message
	c.warnOfDamage("Reconcile", "Some recorded changes cannot be restored: "+r.problem+". Check the bucket's lifecycle rules and who has write access.")
}

func (c *recordingCycle) warnOfDamage(action, text string) {
	c.recording.locked(func() { c.recording.note = text })
	c.reportGaps(c.backup, v1alpha1.EventChangesDamaged, action, 1, text)
}

// holdRecording stops the watch if the reconcile ended before the step record. An outage of the store or of an
// external cluster stops nothing.
func (c *recordingCycle) holdRecording(ctx context.Context) error {
	r := c.recording
	if r == nil || c.recorded || c.trouble == nil {
		return nil
	}
	_, exists := c.subject.watched()
	isOutage := slices.Contains([]string{v1alpha1.ReasonStoreUnreachable, v1alpha1.ReasonStoreUnusable, v1alpha1.ReasonClusterUnavailable}, c.trouble.reason)
	if c.observed && exists && isOutage && r.current() != nil {
		return nil
	}
	// Listing again gives the status the last upload. Nothing changes after that.
	needsListing := r.current() != nil || !r.state().isFinal || c.mayListOtherStore()
	if hasEnded := c.hold(ctx, *c.trouble); !hasEnded || c.seen == nil || !needsListing {
		return nil
	}
	if !exists {
		if err := c.closeChain(ctx); err != nil {
			c.log.Error(err, "could not store the end of the recording")
		}
		return nil
	}
	isListed := c.list(ctx, recorder.State{}, false) != nil
	r.locked(func() { r.isFinal = isListed && c.unclosed == nil })
	return nil
}

// hold stops the watch, and reports whether the recorder has ended. One that cannot upload all that it has received keeps trying.
func (c *recordingCycle) hold(ctx context.Context, why trouble) bool {
	r := c.recording
	r.locked(func() { r.held = why })
	running := r.current()
	if running == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := running.Drain(ctx); err != nil {
		if why.reason == v1alpha1.ReasonRecordingHeld {
			running.Break(nil)
		}
		c.AgainWithin(unwell)
		return false
	}
	r.stop(false)
	return true
}
