package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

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

var awaitsUpload = Problem{Reason: v1alpha1.ReasonStoreUnusable}.With(v1alpha1.Problem{
	Cause: "The cluster or the settings have changed, and the last changes from before cannot be uploaded yet.",
	Risk:  "They wait in scratch space, where a restart would erase them. Nothing else is recorded until then.", Detail: Retrying,
})

// record starts the recorder, and finds out what can be restored. No failure of it keeps a snapshot from being taken.
func (c *continuous) record(ctx context.Context) error {
	c.recorded = true
	r := c.recording
	if r == nil {
		return nil
	}
	cluster, _ := c.source.Cluster()
	r.locked(func() {
		r.noteMismatch(cluster.Mismatch)
		r.isClusterDown = false
	})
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
		Compress: c.settings.Compresses() && c.settings.IsCommand,
	}
	x := c.list(ctx, recorder.State{}, false)
	if x == nil {
		return Problem{Reason: v1alpha1.ReasonStoreUnusable}.Because("Cannot list the recorded changes", c.listErr, Retrying)
	}
	if c.unclosed != nil {
		return Problem{Reason: v1alpha1.ReasonStoreUnusable}.Because("Cannot store the end of the previous recording", c.unclosed, Retrying)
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
		return Problem{Reason: v1alpha1.ReasonRecordingLimit}.Because("Changes are not recorded", err,
			"Raise the manager's memory limit and GOMEMLIMIT, or remove spec.continuous from another backup", Retrying)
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
		r.locked(func() {
			r.isClusterDown = c.out.Problem.Reason == v1alpha1.ReasonClusterUnavailable && !c.out.Problem.Stalls
		})
		if s, catalog := r.state().survey, c.contents.catalog; s != nil && s.base != nil && catalog != nil && !catalog.HasName(s.base.Name) {
			c.list(ctx, s.seen, false) // The status must not keep the range that has lost its base.
		}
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
