package backup

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot/recorder"
)

// The recording's part of the status has two writers: the reconcile, and a goroutine that reports each
// upload. Both write the same from memory, so neither waits for the other.

const (
	// writeAttempts bounds how many of the other writer's updates one write outlasts.
	writeAttempts = 5
	reportTimeout = 30 * time.Second
	// reportPause limits the status writes of a recording.
	reportPause = time.Second
	// A recording requests a reconcile at most every wakePause, and listingCost more for each segment to list.
	wakePause   = 2 * time.Second
	listingCost = 5 * time.Millisecond
)

// WriteStatus writes the status with the recording's latest state. It ignores a conflict with a report of the recording.
func (c *backupCycle) WriteStatus(ctx context.Context) (err error) {
	for range writeAttempts {
		c.describeRecording()
		if err = c.frame.WriteStatus(ctx); c.recording == nil || !apierrors.IsConflict(err) {
			break
		}
		live := emptyLike(c.backup)
		if c.Live.Get(ctx, client.ObjectKeyFromObject(c.backup), live) != nil || !equality.Semantic.DeepEqual(withoutReport(live), withoutReport(c.stored)) {
			break
		}
		c.stored.SetResourceVersion(live.GetResourceVersion())
		*c.stored.BackupStatus() = *live.BackupStatus()
	}
	return err
}

func emptyLike(b v1alpha1.Backup) v1alpha1.Backup {
	if kindOf(b) == etcdKind {
		return &v1alpha1.EtcdBackup{}
	}
	return &v1alpha1.TalosEtcdBackup{}
}

// withoutReport returns what a reconcile's decisions depend on.
func withoutReport(b v1alpha1.Backup) []any {
	status := b.BackupStatus().DeepCopy()
	if meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionRecording); status.Continuous != nil {
		status.Continuous.Ranges, status.Continuous.RecordedUntil = nil, nil
	}
	if equality.Semantic.DeepEqual(status.Continuous, &v1alpha1.ContinuousStatus{}) {
		status.Continuous = nil
	}
	return []any{b.GetUID(), b.GetGeneration(), b.GetAnnotations(), b.GetDeletionTimestamp(), status}
}

// describeRecording sets status.continuous, the condition Recording and the metric of the lag.
func (c *backupCycle) describeRecording() {
	status, spec := c.backup.BackupStatus(), c.backup.BackupSpec().Continuous
	if spec == nil {
		meta.RemoveStatusCondition(&status.Conditions, v1alpha1.ConditionRecording)
	}
	if c.recording == nil {
		return
	}
	state := c.recording.state()
	if status.Continuous == nil {
		status.Continuous = &v1alpha1.ContinuousStatus{}
	}
	if state.describe(status.Continuous); spec == nil {
		if state.survey != nil && state.survey.segments == 0 {
			status.Continuous = nil
		}
		c.Metrics.recording(c.backup, 0, 0)
		return
	}
	t := state.verdict(c.Clock.Now())
	c.SetCondition(v1alpha1.ConditionRecording, t.reason == v1alpha1.ReasonRecording, t.reason, t.text)
	c.measureLag()
}

// measureLag sets the metric from the status.
func (c *backupCycle) measureLag() {
	is, status := c.Condition(v1alpha1.ConditionRecording), c.backup.BackupStatus().Continuous
	switch {
	case is == nil || status == nil || isIdle(is.Reason):
		c.Metrics.recording(c.backup, 0, 0)
	case status.RecordedUntil == nil:
		c.Metrics.recording(c.backup, c.interval(), c.Clock.Since(is.LastTransitionTime.Time))
	default:
		c.Metrics.recording(c.backup, c.interval(), c.Clock.Since(status.RecordedUntil.Time))
	}
}

// judgeRecording makes Ready False while the recording fails, because the spec asks for it.
func (c *backupCycle) judgeRecording() {
	c.describeRecording()
	is := c.Condition(v1alpha1.ConditionRecording)
	if is == nil || is.Status == metav1.ConditionTrue || isIdle(is.Reason) {
		return
	}
	if c.recording.current() == nil {
		c.AgainWithin(time.Minute) // No report keeps the lag up to date.
	}
	if c.Condition(v1alpha1.ConditionReady).Status == metav1.ConditionTrue {
		c.SetCondition(v1alpha1.ConditionReady, false, v1alpha1.ReasonNotRecording, "Snapshots work, but the continuous backup does not. "+is.Message)
	}
}

// startReports starts the goroutine that reports the running recorder's progress, unless it runs.
func (c *backupCycle) startReports() {
	r := c.recording
	r.running.Lock()
	defer r.running.Unlock()
	running := r.current()
	if running == nil || r.stopReports != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended, p := make(chan struct{}), &reporter{Reconciler: c.Reconciler, recording: r, backup: c.backup.DeepCopyObject().(v1alpha1.Backup)}
	p.outline = outlineOf(r.state(), c.Clock.Now())
	r.stopReports = func() {
		cancel()
		<-ended
	}
	go func() {
		defer close(ended)
		p.run(ctx, running, r.state().interval)
	}()
}

// reporter writes the status after each upload, and requests a reconcile when there is more to do.
type reporter struct {
	*Reconciler
	recording *recording
	// backup is as it was last read.
	backup  v1alpha1.Backup
	outline outline
	woken   time.Time
}

// outline is what a reconcile reacts to.
type outline struct {
	reason, need            string
	breaks, gaps            int
	isUnlisted, cannotWrite bool
}

func outlineOf(s recordingState, now time.Time) outline {
	o := outline{reason: s.verdict(now).reason, need: s.needsSnapshot(), cannotWrite: s.UploadError != nil}
	if o.isUnlisted = !s.isSurveyed() || s.Breaks != s.survey.seen.Breaks; o.isUnlisted {
		o.breaks, o.gaps = s.Breaks, s.Gaps
	}
	return o
}

func (p *reporter) run(ctx context.Context, running *recorder.Recorder, interval time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-running.Changed():
		case <-time.After(interval + reportPause): // An upload hangs.
		}
		p.warnOfGap()
		p.wake()
		if err := p.report(ctx); err != nil && ctx.Err() == nil {
			p.Log.Info("cannot report the recording", kindOf(p.backup), client.ObjectKeyFromObject(p.backup).String(), "why", err.Error())
		}
		_ = pause.For(ctx, reportPause) // The next round notices the end.
	}
}

func (p *reporter) warnOfGap() {
	r := p.recording
	s := r.state()
	if s.Gaps == r.gaps {
		return
	}
	text := fmt.Sprintf("A gap was found at %s: %s Quorate records from a new snapshot.", conditions.Time(s.GapFound), conditions.Cut(conditions.Sentence(s.Gap), conditions.MaxNote/2))
	p.Metrics.gap(p.backup, s.Gaps-r.gaps)
	r.locked(func() { r.gaps, r.note = s.Gaps, text })
	p.Log.Info(text, kindOf(p.backup), client.ObjectKeyFromObject(p.backup).String())
	p.Events.Eventf(p.backup, nil, corev1.EventTypeWarning, v1alpha1.EventRecordingGap, "Record", "%s", conditions.WithoutRPC(text))
}

func (p *reporter) wake() {
	s, now := p.recording.state(), p.Clock.Now()
	was, is := p.outline, outlineOf(s, now)
	if p.outline = is; is == was || is == (outline{reason: was.reason}) && !was.cannotWrite {
		return
	}
	wait := wakePause
	if s.survey != nil {
		wait += time.Duration(s.survey.segments) * listingCost
	}
	if p.woken.Before(now) {
		if p.woken = p.woken.Add(wait); p.woken.Before(now) {
			p.woken = now
		}
	}
	p.recordings.wake(kindOf(p.backup), client.ObjectKeyFromObject(p.backup), p.woken.Sub(now))
}

func (p *reporter) report(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	live := emptyLike(p.backup)
	err := p.Live.Get(ctx, client.ObjectKeyFromObject(p.backup), live)
	if err == nil && (live.GetUID() != p.backup.GetUID() || live.BackupSpec().Continuous == nil) {
		return nil // Its reconcile ends the recording.
	}
	if err == nil {
		p.backup = live
	}
	c := p.newCycle(p.backup.DeepCopyObject().(v1alpha1.Backup))
	if c.recording = p.recording; err != nil {
		c.describeRecording() // The metric does not need the API server.
		return client.IgnoreNotFound(err)
	}
	if err := c.WriteStatus(ctx); !apierrors.IsConflict(err) { // After a conflict, the reconcile has written the same.
		return err
	}
	return nil
}
