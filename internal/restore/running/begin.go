package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/pause"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// begin finds the marker and makes this process its owner. The folder is asked before
// anything else: a container that was killed goes on though the store is away.
func (r *run) begin(ctx context.Context) (Result, error) {
	local, err := r.openDesk()
	if err != nil {
		return Result{}, err
	}
	for {
		result, err := r.acquire(ctx, local)
		if !errors.Is(err, errAgain) || local == nil && errors.Is(err, errAway) {
			return result, err
		}
		r.Log.Info("the restore waits for the object store", "why", err.Error())
		if r.Report != nil && local != nil {
			r.Report(Progress{r.Clock.Now(), local.Step, err.Error(), local.ExtraWipes})
		}
		r.backOff()
		if err := pause.For(ctx, r.pause); err != nil {
			return Result{}, err
		}
	}
}

var (
	// errAgain: another try may help.
	errAgain = errors.New("it is not known whose the restore is")
	// errAway: for as long as the store is away.
	errAway = errors.New("the object store does not answer")
)

// openDesk reads identity and marker of the folder. What is damaged there is passed
// over, as the store has the marker too; a newer marker is left alone.
func (r *run) openDesk() (*restore.Marker, error) {
	r.identity = r.Identity
	if r.Desk == nil {
		return nil, nil
	}
	if id, err := r.Desk.Identity(); err == nil {
		r.identity = id
	} else {
		r.Log.Error(err, "the restore's folder cannot be used", "identity", r.identity)
	}
	m, err := r.Desk.Marker()
	switch {
	case err == nil:
		return m, nil
	case errors.Is(err, restore.ErrNewerMarker):
		return nil, err
	case !errors.Is(err, restore.ErrNoMarker):
		r.Log.Error(err, "the marker in the restore's folder is passed over")
	}
	return nil, nil
}

// acquire makes this process the owner. The error is errAgain where the store did not
// answer.
func (r *run) acquire(ctx context.Context, local *restore.Marker) (Result, error) {
	if r.Store == nil {
		if local == nil {
			return Result{}, restore.ErrNoMarker
		}
		return r.enter(local)
	}
	is, version, err := r.load(ctx)
	switch {
	case errors.Is(err, restore.ErrNoMarker) && local != nil:
		return Result{Outcome: Lost, Marker: *local, Why: "The restore is over: " + err.Error() + " in the object store any more."}, nil
	case errors.Is(err, restore.ErrNoMarker), restore.Unusable(err), ctx.Err() != nil:
		return Result{}, errors.Join(err, ctx.Err())
	case err != nil:
		return r.continueWithoutStore(local, err)
	}
	if is.Epoch != r.Epoch {
		return Result{Outcome: Lost, Marker: *cmp.Or(local, is), Why: "The restore is over: the object store has the marker of another one."}, nil
	}
	m := is
	if is.Owner.Identity == r.identity {
		if local != nil && local.Epoch == is.Epoch && local.Fence == is.Fence && local.Owner.Identity == r.identity && local.Sequence > is.Sequence {
			m = local
		}
	} else if now := r.Clock.Now(); !r.Ordered && now.Before(is.Owner.Expires) {
		return Result{Outcome: Lost, Marker: *is, Why: lostTo(is).Error(), Retry: is.Owner.Expires}, nil
	} else {
		r.takeOver(m)
	}
	return r.claim(ctx, m, is.Sequence, version)
}

// continueWithoutStore goes on without the store while the hold of before lasts.
func (r *run) continueWithoutStore(local *restore.Marker, err error) (Result, error) {
	if local != nil && local.Owner.Identity == r.identity {
		r.marker = local
		if r.held() && !r.Ordered {
			r.behind = true
			return r.enter(local)
		}
	}
	return Result{}, fmt.Errorf("%w: %w: %w", errAgain, errAway, err)
}

func (r *run) takeOver(m *restore.Marker) {
	why := "its hold was over"
	if r.Ordered {
		why = "a person ordered it"
	}
	m.TakenOver = fmt.Sprintf("%s took it over from %s at %s, as %s", r.identity, m.Owner.Identity, clockTime(r.Clock.Now()), why)
	m.Fence++
	m.Owner.Identity = r.identity
	if now := r.Clock.Now(); m.AgentsSince != nil && !m.Done {
		m.AgentsSince = &now // this process gets its time for them too
	}
	m.State = m.StateWithFloor().Rehome(r.Here)
}

// claim writes the owner.
func (r *run) claim(ctx context.Context, m *restore.Marker, sequence int64, version store.Version) (Result, error) {
	if r.Ordered {
		if err := m.LeaveOut(r.Without, r.Clock.Now()); err != nil {
			return Result{}, err
		}
		m.Failure, m.TargetWipes, m.Since = "", 0, r.Clock.Now()
		m.Done = false
		// A person's order is later than all markers before it, also than those that somebody
		// has replaced by an earlier one.
		m.Sequence = max(m.Sequence, r.Clock.Now().UnixMilli())
	}
	m.Owner.Expires, m.Owner.Process = r.Clock.Now().Add(r.Limits.Hold), r.Process
	m.Sequence = max(m.Sequence, sequence)
	r.marker, r.version = m, version
	m.Sequence++
	if err := r.put(ctx); errors.Is(err, store.ErrChanged) || errors.Is(err, store.ErrNotFound) {
		return Result{}, fmt.Errorf("%w: somebody else wrote the marker at the same moment: %w", errAgain, err)
	} else if err != nil {
		return Result{}, fmt.Errorf("%w: %w: %w", errAgain, errAway, err)
	}
	r.Ordered = false
	r.keepFolder()
	return r.enter(m)
}

func (r *run) enter(m *restore.Marker) (Result, error) {
	r.marker, r.begun = m, true
	if m.Failure != "" {
		return r.result(Paused, m.Failure), nil
	}
	if m.Done {
		return r.result(Done, ""), nil
	}
	return Result{}, nil
}
