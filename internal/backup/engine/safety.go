package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/store"
)

// An Etcd's restore asks for its safety snapshot in two parts. A cycle records the changes, takes the first part, and
// reports it in status.safety. The Etcd then stops its writes and names its last revision. The second part is saved
// outside any cycle, so that it waits for no snapshot of any backup.

const (
	// catchUpTimeout bounds the work while writes continue, and finishTimeout that while they are stopped.
	catchUpTimeout = 5 * time.Minute
	finishTimeout  = 30 * time.Second
	// More changes arrive while others are verified, so catching up is repeated until it takes less than shortCatchUp.
	maxCatchUps  = 4
	shortCatchUp = 500 * time.Millisecond
	// The pause between two attempts doubles from firstRetry to lastRetry, which outlasts an election.
	firstRetry = 50 * time.Millisecond
	lastRetry  = 4 * time.Second

	// maxFailure is what the API allows.
	maxFailure = 1024
)

var errMismatch = errors.New("the first part may be of a member with wrong data")

// SecondPart completes a safety snapshot. Once a cycle has offered it, only one goroutine of the host may use it.
type SecondPart struct {
	recorder.Saving
	// Requested identifies the request.
	Requested metav1.Time
	env       *Environment
	// saved is kept, so that a failed write of the status causes no second record.
	saved *changes.Parts
}

// safety is the part of a cycle that serves a request for a safety snapshot in parts.
type safety struct {
	env        *Environment
	settings   *Settings
	host       Host
	operator   Operator
	listener   Listener
	out        *Outcome
	status     *Status
	contents   *contents
	continuous *continuous

	// inParts is the Etcd's request, if it is for this backup.
	inParts   *v1alpha1.SnapshotRequest
	firstPart firstPartState
}

// findSafetyRequest notices a request in parts for this backup, and ends the work on any earlier one.
func (c *safety) findSafetyRequest(ctx context.Context) error {
	status := c.status
	request, err := c.operator.SafetyRequest(ctx)
	switch {
	case err != nil:
		return err
	case request == nil:
		status.Safety = nil
	case status.Safety == nil || !status.Safety.Requested.Equal(&request.Since):
		status.Safety = &v1alpha1.SafetyStatus{Requested: request.Since}
		if err := c.host.SaveStatus(ctx); err != nil {
			return err
		}
	}
	c.inParts = request
	if isSaving(c.status) {
		c.continuous.ensureRecording()
	} else if c.continuous.recording != nil {
		c.continuous.recording.locked(func() { c.continuous.recording.second = nil })
		if c.settings.Continuous == nil {
			c.continuous.recording.stop(false)
		}
	}
	return nil
}

// prepareFirstPart makes the first part due once the recording runs.
func (c *safety) prepareFirstPart(ctx context.Context) error {
	request, status := c.inParts, c.status.Safety
	if request == nil {
		return nil
	}
	c.out.AgainWithin(ProblemRetry) // The end of the operation starts no cycle.
	c.firstPart = firstPartNotDue
	if status == nil || status.Failure != "" {
		return nil
	}
	running, held := c.continuous.recording.current(), c.continuous.recording.state().held
	if running == nil || held.Reason != "" {
		status.Failure = conditions.Cut("The recording cannot start. "+held.Text, maxFailure)
		return nil
	}
	if status.Base != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	if err := retry(ctx, running.Flush); err != nil {
		status.Failure = failureText("The recording cannot start", err)
		return nil
	}
	now := c.env.Clock.Now().Truncate(time.Second)
	if running.State().GapFound.Before(now) && c.continuous.recording.state().mismatch.Before(now) {
		c.firstPart = firstPartDue
	} else {
		c.out.AgainWithin(Soonest) // A snapshot's time has to show that it follows the gap and the mismatch.
	}
	return nil
}

// offerFirstPart verifies the changes so far, and reports that the writes can be stopped. After a restart of the
// manager or of the recorder, it continues with the first part in the status.
func (c *safety) offerFirstPart(ctx context.Context) error {
	if !isSaving(c.status) || guard.Answered(c.inParts, c.contents.catalog.StatusSnapshots(), c.env.Clock.Now()) {
		return nil
	}
	status, running := c.status.Safety, c.continuous.recording.current()
	name := cmp.Or(status.Base, c.out.Taken)
	if was := c.continuous.recording.secondPart(); name == "" || was != nil && was.Recorder == running && was.Base.Name == name {
		return nil
	}
	i := slices.IndexFunc(c.contents.catalog.Taken, func(e backup.Entry) bool { return e.Name == name })
	if i < 0 || running == nil {
		status.Failure = fmt.Sprintf("Snapshot %s or the recording of the later changes is gone.", name)
		return nil
	}
	if mayBeWrong(c.contents.catalog.Taken[i].Meta, c.continuous.recording.state().mismatch) {
		status.Failure = failureText("Cannot save the changes", errMismatch)
		return nil
	}
	saving := recorder.Saving{Recorder: running, Base: c.contents.catalog.Taken[i].Meta}
	second := &SecondPart{Saving: saving, Requested: status.Requested, env: new(*c.env)}
	if err := c.catchUp(ctx, second); ctx.Err() != nil {
		return ctx.Err() // The next manager continues.
	} else if err != nil {
		status.Failure = failureText("Cannot save the changes", err)
		return nil
	}
	status.Base = name
	c.continuous.recording.locked(func() { c.continuous.recording.second = second })
	c.listener.SecondPartIsReady()
	return nil
}

func (c *safety) catchUp(ctx context.Context, second *SecondPart) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for range maxCatchUps {
		began := c.env.Clock.Now()
		if err := retry(ctx, second.CatchUp); err != nil || c.env.Clock.Since(began) < shortCatchUp {
			return err
		}
	}
	return nil
}

// retry repeats a call until it succeeds, or fails for good.
func retry(ctx context.Context, call func(context.Context) error) error {
	began := time.Now()
	for wait := firstRetry; ; wait *= 2 {
		err := call(ctx)
		// The store's client spends seconds on its own attempts, which would prolong a write stop.
		storeIsDown := errors.Is(err, store.ErrUnreachable) && time.Since(began) > 2*lastRetry
		if err == nil || errors.Is(err, recorder.ErrNeedsSnapshot) || storeIsDown || wait > lastRetry || pause.For(ctx, wait) != nil {
			return err
		}
	}
}

func failureText(what string, err error) string {
	return conditions.Cut(conditions.WithoutRPC(what+": "+conditions.Sentence(err)), maxFailure)
}

// Save stores the changes up to the request's last revision. It returns the complete snapshot, or else the text for
// status.safety.failure. mismatch is Cluster.Mismatch as it is now, which no cycle may have seen yet.
func (s *SecondPart) Save(ctx context.Context, request *v1alpha1.SnapshotRequest, mismatch time.Time) (_ snapshot.Meta, failure string) {
	if s.saved != nil && s.saved.Revision == request.LastRevision {
		return s.saved.Meta(), ""
	}
	const failed = "Cannot save the last changes"
	if mayBeWrong(s.Base, mismatch) {
		return snapshot.Meta{}, failureText(failed, errMismatch)
	}
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	var parts changes.Parts
	began := s.env.Clock.Now()
	err := retry(ctx, func(ctx context.Context) (err error) {
		stop := recorder.Stop{Revision: request.LastRevision, UndoOf: request.UndoOf, Version: s.env.Version, Time: s.env.Clock.Now()}
		parts, err = s.Finish(ctx, stop)
		return err
	})
	if err != nil {
		return snapshot.Meta{}, failureText(failed, err)
	}
	s.saved = &parts
	s.env.Log.Info("saved the second part of a safety snapshot",
		"name", parts.Name, "revision", parts.Revision, "took", s.env.Clock.Since(began).String())
	return parts.Meta(), ""
}

// isSaving reports whether a safety snapshot needs the changes to be recorded.
func isSaving(status *Status) bool { return status.Safety != nil && status.Safety.Failure == "" }
