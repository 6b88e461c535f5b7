package backup

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

const (
	// reportPause limits the status writes of a recording.
	reportPause = time.Second
	// A recording requests a reconcile at most every wakePause, and listingCost more for each segment to list, up to maxWakePause.
	wakePause    = 2 * time.Second
	listingCost  = 5 * time.Millisecond
	maxWakePause = 5 * time.Minute
)

// reporter follows one recorder. It reports each upload in the status, and requests a reconcile when there is more to do.
type reporter struct {
	*Reconciler
	recording *recording
	// backup is as it was last read.
	backup v1alpha1.Backup
	// outline and gaps are those of the previous round.
	outline outline
	gaps    int
	// reconcileAt is the time of the last reconcile that the reporter has requested.
	reconcileAt time.Time
}

// startReports starts the reporter of the running recorder, unless it has one.
func (c *recordingCycle) startReports() {
	r := c.recording
	r.running.Lock()
	defer r.running.Unlock()
	running := r.current()
	if running == nil || r.stopReports != nil {
		return
	}
	state := r.state()
	p := &reporter{Reconciler: c.Reconciler, recording: r, backup: c.backup.DeepCopyObject().(v1alpha1.Backup), outline: outlineOf(state, c.Clock.Now())}
	ctx, cancel := context.WithCancel(context.Background())
	var reporting sync.WaitGroup
	reporting.Go(func() { p.run(ctx, running, state.interval) })
	r.stopReports = func() {
		cancel()
		reporting.Wait()
	}
}

func (p *reporter) run(ctx context.Context, running *recorder.Recorder, interval time.Duration) {
	for {
		select {
		case <-ctx.Done():
			p.warnOfGap() // The next recorder does not know of it.
			return
		case <-running.Changed():
		case <-time.After(interval + reportPause): // An upload hangs.
		}
		p.warnOfGap()
		p.requestReconcile()
		if err := p.recording.status.write(ctx, p.report); err != nil && ctx.Err() == nil {
			p.Log.Info("cannot report the recording", kindOf(p.backup), client.ObjectKeyFromObject(p.backup).String(), "why", err.Error())
		}
		_ = pause.For(ctx, reportPause) // The next round notices the end.
	}
}

func (p *reporter) warnOfGap() {
	state := p.recording.state()
	if state.Gaps == p.gaps {
		return
	}
	cause := conditions.Cut(conditions.Sentence(state.Gap), conditions.MaxNote/2)
	text := fmt.Sprintf("A gap was found at %s: %s Quorate records from a new snapshot.", conditions.Time(state.GapFound), cause)
	p.recording.locked(func() { p.recording.note = text })
	p.reportGaps(p.backup, v1alpha1.EventRecordingGap, "Record", state.Gaps-p.gaps, text)
	p.gaps = state.Gaps
}

// reportGaps sends the event at once. A reconcile's own events are dropped if its status write fails.
// Events with the same reason and action are merged into a series, which keeps only the first text.
func (r *Reconciler) reportGaps(b v1alpha1.Backup, reason, action string, gaps int, text string) {
	r.Metrics.gap(b, gaps)
	r.Log.Info(text, kindOf(b), client.ObjectKeyFromObject(b).String(), "reason", reason)
	r.Events.Eventf(b, nil, corev1.EventTypeWarning, reason, action, "%s", conditions.Cut(conditions.WithoutRPC(text), conditions.MaxNote))
}

// outline is the part of a recording's state that a reconcile reacts to.
type outline struct {
	// reason is that of the condition Recording.
	reason string
	// need is why the snapshot outdatedBase has to be followed by another.
	need         baseNeed
	outdatedBase string
	// isUnlisted is set if the store has a chain or a catch-up that no listing has seen. breaks and gaps then identify it.
	isUnlisted   bool
	breaks, gaps int
	cannotUpload bool
	// hasResumed is set if the recorder could not flush before the last listing, and has stored a later time.
	hasResumed bool
}

func outlineOf(s recordingState, now time.Time) outline {
	o := outline{
		reason:       s.verdict(now).reason,
		need:         s.needsSnapshot(),
		isUnlisted:   !s.isSurveyed() || s.Breaks != s.survey.seen.Breaks,
		hasResumed:   s.survey != nil && !s.survey.complete && s.Stored.Until.After(s.survey.at),
		cannotUpload: s.UploadError != nil,
	}
	if o.need != noBaseNeeded && s.survey.base != nil {
		o.outdatedBase = s.survey.base.Name
	}
	if o.isUnlisted {
		o.breaks, o.gaps = s.Breaks, s.Gaps
	}
	return o
}

// needsReconcile reports whether a change of the outline leaves a reconcile something to do.
func needsReconcile(before, after outline) bool {
	healthChanged := before.reason != after.reason || before.cannotUpload != after.cannotUpload
	hasWork := after.need != noBaseNeeded || after.isUnlisted || after.hasResumed
	return healthChanged || hasWork && before != after
}

func (p *reporter) requestReconcile() {
	state, now := p.recording.state(), p.Clock.Now()
	before := p.outline
	p.outline = outlineOf(state, now)
	if !needsReconcile(before, p.outline) {
		return
	}
	wait := wakePause
	if p.outline.need.isUrgent() { // nextBase limits these snapshots.
		p.recordings.wake(kindOf(p.backup), client.ObjectKeyFromObject(p.backup), 0)
		return
	}
	if state.survey != nil {
		wait = min(wakePause+time.Duration(state.survey.segments)*listingCost, maxWakePause)
	}
	if isPending := !p.reconcileAt.Before(now); !isPending {
		p.reconcileAt = backup.Later(now, p.reconcileAt.Add(wait))
	}
	p.recordings.wake(kindOf(p.backup), client.ObjectKeyFromObject(p.backup), p.reconcileAt.Sub(now))
}

// report writes the recording's part of the status.
func (p *reporter) report(ctx context.Context) error {
	live := emptyLike(p.backup)
	if err := p.Live.Get(ctx, client.ObjectKeyFromObject(p.backup), live); err != nil {
		p.describe() // The metric does not need the API server.
		return client.IgnoreNotFound(err)
	}
	if live.GetUID() != p.backup.GetUID() || live.BackupSpec().Continuous == nil {
		return nil // Its reconcile ends the recording.
	}
	p.backup = live
	err := p.describe().WriteStatus(ctx)
	if apierrors.IsConflict(err) { // Somebody has just edited the backup. The next round reports again.
		return nil
	}
	return err
}

// describe sets the metric of the lag, and returns the status to write.
func (p *reporter) describe() frame {
	c := p.newCycle(p.backup.DeepCopyObject().(v1alpha1.Backup))
	c.recording = p.recording
	describeRecording(c)
	return c.frame
}

// describeRecording sets status.continuous, the condition Recording and the metric of the lag.
func describeRecording(c *backupCycle) {
	status := c.backup.BackupStatus()
	isContinuous := c.backup.BackupSpec().Continuous != nil
	if !isContinuous {
		meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionRecording)
		c.Metrics.recording(c.backup, 0, 0)
	}
	if c.recording == nil {
		return
	}
	state := c.recording.state()
	status.Continuous = state.continuousStatus(status.Continuous, isContinuous)
	if !isContinuous {
		return
	}
	verdict := state.verdict(c.Clock.Now())
	c.SetCondition(v1alpha1.ConditionRecording, verdict.reason == v1alpha1.ReasonRecording, verdict.reason, verdict.text)
	if isIdle(verdict.reason) {
		c.Metrics.recording(c.backup, 0, 0)
		return
	}
	behindSince := cmp.Or(status.Continuous.RecordedUntil, &c.Condition(v1alpha1.ConditionRecording).LastTransitionTime)
	c.Metrics.recording(c.backup, backup.PolicyOf(c.backup).Interval(), max(0, c.Clock.Since(behindSince.Time)))
}
