package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// flushTimeout is how long a reconcile waits for the recording before it lists the store.
const flushTimeout = 10 * time.Second

// recordingCycle is the part of a reconcile that concerns the continuous backup.
type recordingCycle struct {
	// recording is nil if the backup neither records nor has recorded changes.
	recording *recording
	// observed is set once the cluster, the store and the keys are known, and recorded once the step record has run.
	observed, recorded bool
	// forRecording is set if the snapshot is taken only for the recording.
	forRecording bool

	// The fields below are from this reconcile's last listing. They are zero if unlisted is set.
	unlisted  error
	cutoff    time.Time
	retention changes.Retention
	check     *changes.Check
}

func (c *backupCycle) findRecording() {
	if !c.wantsRecorder() && c.backup.BackupStatus().Continuous == nil {
		c.recordings.end(kindOf(c.backup), client.ObjectKeyFromObject(c.backup))
		return
	}
	if c.ensureRecording(); !c.wantsRecorder() {
		c.recording.stop(false)
	}
}

func (c *backupCycle) ensureRecording() {
	c.recording = c.recordings.get(kindOf(c.backup), client.ObjectKeyFromObject(c.backup), c.backup.GetUID())
}

// wantsRecorder reports whether the continuous backup or a safety snapshot needs the changes. They share one recorder.
func (c *backupCycle) wantsRecorder() bool {
	return c.backup.BackupSpec().Continuous != nil || c.isSaving()
}

func (c *backupCycle) interval() time.Duration {
	return orDefault(cmp.Or(c.backup.BackupSpec().Continuous, &v1alpha1.ContinuousBackup{}).Interval, v1alpha1.DefaultContinuousInterval)
}

// settings identifies all that a recorder keeps for its whole life.
func (c *backupCycle) settings(w watched) string {
	at := c.backup.BackupSpec().ObjectStore
	at.CredentialsRef = v1alpha1.LocalRef{}
	var recipients []string
	if b, ok := c.backup.(*v1alpha1.EtcdBackup); ok {
		recipients = b.Spec.Recipients
	}
	return fmt.Sprint(at, c.keys.Key.Fingerprints(), recipients, c.keys.ClusterID, c.interval(), w.identity)
}

// reconfigure stops a recorder whose settings are out of date.
func (c *backupCycle) reconfigure(context.Context) error {
	if c.observed = true; c.recording == nil || c.recording.current() == nil {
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
func (c *backupCycle) record(ctx context.Context) error {
	c.recorded = true
	// A restore may have left segments of which the status knows nothing.
	if slices.ContainsFunc(c.seen.Whole, Entry.isOfRestore) {
		c.ensureRecording()
	}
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
		r.locked(func() { r.held, r.interval, r.quota, r.key = held, c.interval(), w.quota, c.keys.Key.Fingerprint() })
		if held.reason != "" {
			c.AgainWithin(time.Minute)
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
func (c *backupCycle) startRecorder(ctx context.Context, w watched) trouble {
	r := c.recording
	if running := r.current(); running != nil {
		running.Hold(false)
		return trouble{}
	}
	config := recorder.Config{
		Sources: w.sources, Archive: c.archive(), Interval: c.interval(), MaxResponse: w.maxResponse, MayWrite: w.mayWrite, Budget: budgets[kindOf(c.backup)],
	}
	x := c.list(ctx, recorder.State{}, false)
	if x == nil {
		return trouble{reason: v1alpha1.ReasonStoreUnusable, text: "Cannot list the recorded changes: " + conditions.Sentence(c.unlisted) + " " + retrying}
	}
	// A chain that ended in a dispute may have come from a member with wrong data.
	was := c.Condition(v1alpha1.ConditionRecording)
	// A safety snapshot needs no change from before its first part, and etcd is slow while it sends old ones.
	continues := c.backup.BackupSpec().Continuous != nil || c.backup.BackupStatus().Safety.Base != ""
	if tail, ok := x.Newest(w.source); ok && continues && (was == nil || was.Reason != v1alpha1.ReasonRecordingHeld) {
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
			" Remove spec.continuous from another backup, or lower an Etcd's max-request-bytes. " + retrying}
	}
	r.settings = c.settings(w)
	r.locked(func() { r.recorder = started })
	return trouble{}
}

// archive must be called after observe has succeeded.
func (c *backupCycle) archive() changes.Archive {
	a := changes.ArchiveOf(c.backup, c.store, c.keys.Key, c.keys.ClusterID)
	w, _ := c.subject.watched()
	a.Scratch, a.Owner.EtcdUID = c.Scratch, w.source.EtcdUID
	if worker, ok := c.Inspector.(changes.Rebuilder); ok {
		a.Worker = worker
	}
	if c.stored.BackupStatus().ObservedGeneration != c.backup.GetGeneration() { // The status may be of another store.
		a.Recorded = changes.Recorded{}
	}
	return a
}

var errRemoved = errors.New("the newest recorded changes were removed from the object store")

// surveyChanges uploads what was recorded so far, and lists the store.
func (c *backupCycle) surveyChanges(ctx context.Context) {
	r := c.recording
	if r == nil {
		return
	}
	running := r.current()
	if running == nil || r.state().held.reason != "" {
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
		c.AgainWithin(unwell)
	} else if tail, ok := x.Newest(seen.Source); !ok || tail.Until.Before(seen.SegmentEnd) {
		running.Break(errRemoved)
	}
}

// list reads the names of the segments, and keeps only what follows from them. It returns nil after a failure.
func (c *backupCycle) list(ctx context.Context, seen recorder.State, complete bool) *changes.Index {
	a, r, now := c.archive(), c.recording, c.Clock.Now()
	l, err := a.ListSegments(ctx)
	if c.unlisted, c.retention, c.check = err, (changes.Retention{}), nil; err != nil {
		c.log.Error(err, "could not list the recorded changes")
		return nil
	}
	for _, e := range c.seen.Whole {
		if !e.InParts {
			l.Snapshots = append(l.Snapshots, e.Meta)
		}
	}
	if seen.Stored.Revision != 0 {
		a.Recorded = seen.Stored
	}
	x := changes.NewIndex(a.Owner, l, a.Recorded)
	s := &survey{ranges: x.Ranges(), segments: len(l.Segments), seen: seen, complete: complete}
	s.ranges = append([]changes.Range(nil), s.ranges[:min(len(s.ranges), 2*maxRanges)]...)
	if tail, ok := x.Newest(seen.Source); ok && tail.Base != nil && !tail.Until.Before(seen.SegmentEnd) {
		s.base, s.replay = new(*tail.Base), tail.Bytes
		s.isGrowing = len(s.ranges) > 0 && s.ranges[0].ToRevision == tail.Last && !s.ranges[0].To.Before(tail.Until)
	}
	c.cutoff = c.seen.cutoff(c.backup.BackupSpec(), now)
	c.retention = x.Retain(c.cutoff)
	if check, ok := x.NextCheck(); ok {
		c.check = &check
	}
	r.locked(func() { r.survey = s })
	c.warnOfProblems(x.Problems())
	return x
}

// maxRanges is what the API allows. Some more are kept, because those of less than a second are not shown.
const maxRanges = 50

// warnOfProblems reports the newest problem once.
func (c *backupCycle) warnOfProblems(all []changes.Problem) {
	r := c.recording
	if len(all) == 0 || all[0].Message == r.problem {
		return
	}
	r.problem = all[0].Message
	c.warnOfDamage("Some recorded changes cannot be restored: " + r.problem + ". Check the bucket's lifecycle rules and who has write access.")
}

func (c *backupCycle) warnOfDamage(text string) {
	c.recording.locked(func() { c.recording.note = text })
	c.Metrics.gap(c.backup, 1)
	c.Warn(v1alpha1.EventChangesDamaged, text)
}

// requestBase asks for a snapshot if the recording needs one, and no other is due.
func (c *backupCycle) requestBase(context.Context) error {
	if c.recording == nil || c.wanted || c.subject.request() != nil {
		return nil
	}
	state, now := c.recording.state(), c.Clock.Now()
	why := state.needsSnapshot()
	if why == "" {
		return nil
	}
	at := nextBase(c.seen.earlier(now), now)
	if earliest := state.mismatch.Add(time.Second); at.Before(earliest) { // A snapshot's time has to show that it follows the mismatch.
		at = earliest
	}
	c.recording.locked(func() { c.recording.baseAt = at })
	if wait := at.Sub(now); wait > 0 {
		c.AgainWithin(wait)
		return nil
	}
	c.log.Info("the recording needs a snapshot", "why", why)
	c.wanted, c.forRecording = true, true
	return nil
}

// holdRecording stops the watch if the reconcile ended before the step record. An outage of the store stops nothing.
func (c *backupCycle) holdRecording(ctx context.Context) error {
	r := c.recording
	if r == nil || c.recorded || c.trouble == nil {
		return nil
	}
	_, exists := c.subject.watched()
	isOutage := c.trouble.reason == v1alpha1.ReasonStoreUnreachable || c.trouble.reason == v1alpha1.ReasonStoreUnusable
	if c.observed && exists && isOutage && r.current() != nil {
		return nil
	}
	// Listing again gives the status the last upload. Nothing changes after that.
	if wasRunning := r.current() != nil; c.hold(ctx, *c.trouble) && c.seen != nil && exists && (wasRunning || r.state().survey == nil) {
		c.list(ctx, recorder.State{}, false)
	}
	return nil
}

// hold stops the watch, and reports whether the recorder has ended. One that cannot upload all that it has received keeps trying.
func (c *backupCycle) hold(ctx context.Context, why trouble) bool {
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

// expireChanges deletes the segments outside the window, and returns which snapshots the others need.
func (c *backupCycle) expireChanges(ctx context.Context) (isNeeded func(Entry) bool, _ error) {
	all := func(Entry) bool { return true }
	if targeted, err := c.subject.isTargeted(ctx); err != nil || targeted {
		return all, err
	}
	if w, _ := c.subject.watched(); c.unlisted != nil || w.disputed {
		return all, c.unlisted
	}
	if _, err := c.archive().Expire(ctx, c.retention); err != nil {
		return all, err
	}
	return func(e Entry) bool {
		return c.retention.Needed[e.Name] || e.ForRecording && c.recording != nil && e.Time.After(c.cutoff)
	}, nil
}

// pruneAll also lists the changes again if the oldest range may have shrunk.
func (c *backupCycle) pruneAll(ctx context.Context) error {
	expired, snapshots := c.retention.HasExpired(), len(c.seen.Whole)
	err := c.prune(ctx)
	if c.recording != nil && (err == nil || errors.Is(err, cycle.ErrOver)) && (expired || len(c.seen.Whole) < snapshots) {
		c.surveyChanges(ctx)
	}
	return err
}
