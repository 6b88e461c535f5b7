package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// hold is this process's ownership of the marker. It lasts until another process takes it over,
// or until it expires by the local clock.
type hold struct {
	job     *Job
	marker  *restore.Marker
	version store.Version
	// behind is set while the store may lack the latest changes of the marker.
	behind  bool
	savedAt time.Time
	// saved is what was saved last.
	saved string
	// yielded is until when the hold is not renewed: this process is to end.
	yielded time.Time
	// leaving is when an unanswered request to leave etcd has ended for certain.
	leaving time.Time
	// away is when a store that failed with awayWhy is tried again.
	away    time.Time
	awayWhy error
}

// errWait means that nothing may be done before the store answers.
var errWait = errors.New("waiting for the object store to respond")

// held reports whether this process may act by the local clock alone.
func (h *hold) held() bool {
	return h.job.Clock.Now().Before(h.marker.Owner.Expires.Add(-h.job.Limits.Margin))
}

// renew makes the hold longer after a third of it, and reports whether it did. A store
// that is away is no error until the time is nearly up.
func (h *hold) renew(ctx context.Context) (longer bool, err error) {
	now := h.job.Clock.Now()
	left := h.marker.Owner.Expires.Sub(now)
	if left > h.job.Limits.Hold*2/3 || now.Before(h.yielded) || h.held() && now.Before(h.away) {
		return false, nil
	}
	until := h.marker.Owner.Expires
	h.marker.Owner.Expires = now.Add(h.job.Limits.Hold)
	if err = h.push(ctx); err == nil {
		return true, nil
	}
	h.marker.Owner.Expires = until
	switch {
	case errors.Is(err, errLost):
		return false, err
	case h.held():
		return false, nil
	}
	return false, fmt.Errorf("%w, because this process's ownership of the restore expires at %s: %w", errWait, conditions.Time(until), err)
}

// extend makes the hold long enough for an act that must not be interrupted.
func (h *hold) extend(ctx context.Context, needs time.Duration) error {
	now, until := h.job.Clock.Now(), h.marker.Owner.Expires
	if until.Sub(now) >= needs {
		return nil
	}
	h.marker.Owner.Expires = now.Add(needs)
	if err := h.push(ctx); err != nil {
		h.marker.Owner.Expires = until
		if errors.Is(err, errLost) {
			return err
		}
		return fmt.Errorf("%w, because the next action may take %s: %w", errWait, needs, err)
	}
	return nil
}

// check fails unless this process may destroy something now. The store decides that, or the
// clock while the store is away.
func (h *hold) check(ctx context.Context) error {
	if !h.job.Clock.Now().Before(h.away) {
		if stored, err := h.refresh(ctx); errors.Is(err, errLost) {
			return err
		} else if err == nil {
			h.behind, h.marker.Sequence = stored != h.marker.Sequence, max(h.marker.Sequence, stored)
		}
	}
	if !h.held() {
		return fmt.Errorf("%w, because this process's ownership of the restore expires at %s", errWait, conditions.Time(h.marker.Owner.Expires))
	}
	return nil
}

// refresh adopts the version of the stored marker and returns its sequence. It fails with
// errLost if that marker is not this owner's.
func (h *hold) refresh(ctx context.Context) (sequence int64, _ error) {
	is, version, err := h.load(ctx)
	switch {
	case errors.Is(err, restore.ErrNoMarker), restore.Unusable(err):
		return 0, fmt.Errorf("%w: %w", errLost, err)
	case err != nil:
		return 0, err
	case is.Epoch != h.marker.Epoch || is.Owner.Identity != h.marker.Owner.Identity || is.Fence != h.marker.Fence:
		return 0, lostTo(is)
	}
	h.version = version
	return is.Sequence, nil
}

// yield gives the hold up for the process that comes after this one, which is about to
// end with its node. If it does not end, it renews the hold after a while.
func (h *hold) yield() {
	now := h.job.Clock.Now()
	h.yielded = now.Add(2 * yieldFor)
	h.marker.Owner.Expires = now.Add(yieldFor)
}

// release gives the hold up at once, because this process does nothing more. The hold stays while
// a node may still be leaving the old etcd, which is gone once the restore has reached StepRejoining.
func (h *hold) release(ctx context.Context) {
	now := h.job.Clock.Now()
	if now.Before(h.leaving) && h.marker.Step != v1alpha1.StepRejoining {
		return
	}
	h.marker.Owner.Expires = now
	if err := h.push(context.WithoutCancel(ctx)); err != nil {
		h.job.Log.Info("failed to release ownership of the restore; it will expire", "why", err.Error())
	}
}

func lostTo(is *restore.Marker) error {
	return fmt.Errorf("%w: %s owns it until %s", errLost, is.Owner.Name(), conditions.Time(is.Owner.Expires))
}

func (h *hold) load(ctx context.Context) (*restore.Marker, store.Version, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	m, version, err := h.job.markers().Load(ctx)
	h.noteStoreAnswer(err)
	return m, version, err
}

// noteStoreAnswer records whether the store answers.
func (h *hold) noteStoreAnswer(err error) {
	h.awayWhy = nil
	if err == nil || errors.Is(err, restore.ErrNoMarker) || isConflict(err) {
		h.away = time.Time{}
		return
	}
	h.away, h.awayWhy = h.job.Clock.Now().Add(storeBackoff), err
}

// push writes the marker to the store. A conflict may only mean that the answer to an earlier
// write was lost, so it reads the owner and tries once more.
func (h *hold) push(ctx context.Context) error {
	h.marker.Sequence++
	h.behind = true
	if err := h.put(ctx); !isConflict(err) {
		return err
	}
	stored, err := h.refresh(ctx)
	if err != nil {
		return err
	}
	h.marker.Sequence = max(h.marker.Sequence, stored+1)
	return h.put(ctx)
}

func (h *hold) put(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	version, err := h.job.markers().Replace(ctx, h.marker, h.version)
	h.noteStoreAnswer(err)
	if err == nil {
		h.version, h.behind, h.savedAt = version, false, h.job.Clock.Now()
	}
	return err
}

// save writes the marker to the folder and then to the store, so that the folder's is never
// older. With must it fails unless one of them has it; without, it limits the rate of writes.
func (r *run) save(ctx context.Context, must bool) error {
	now := r.Clock.Now()
	if !must && now.Sub(r.savedAt) < r.Limits.Note {
		return nil
	}
	text := stableText(*r.marker)
	if !must && text == r.saved && (!r.behind || now.Before(r.away)) {
		return nil
	}
	r.marker.Sequence++
	folder := r.Desk.SaveMarker(r.marker)
	var away error
	if must && folder != nil || !now.Before(r.away) {
		away = r.push(ctx)
	} else {
		r.behind, away = true, r.awayWhy
	}
	if errors.Is(away, errLost) {
		return away
	}
	if must && folder != nil && away != nil {
		return fmt.Errorf("waiting until the restore marker can be saved: %w", errors.Join(folder, away))
	}
	if away == nil || folder == nil {
		r.saved = text
	}
	return nil
}

// updateFolder has the folder follow what the store has already.
func (r *run) updateFolder() {
	if err := r.Desk.SaveMarker(r.marker); err != nil {
		r.Log.Info("failed to update the marker in the restore directory", "why", err.Error())
	}
}

// stableText encodes a marker without what changes at each write.
func stableText(m restore.Marker) string {
	m.Sequence, m.Owner.Expires = 0, m.StartedAt
	data, err := m.Encode()
	if err != nil {
		return err.Error()
	}
	return string(data)
}

// isConflict reports whether the store refused a write because it has another marker, or none.
func isConflict(err error) bool {
	return errors.Is(err, store.ErrChanged) || errors.Is(err, store.ErrNotFound)
}

// begin finds the marker and makes this process its owner. The folder is asked before
// anything else: a container that was killed goes on though the store is away.
func (r *run) begin(ctx context.Context) (Result, error) {
	local, err := r.readFolder()
	if err != nil {
		return Result{}, err
	}
	for {
		result, err := r.acquire(ctx, local)
		if !errors.Is(err, errAgain) || local == nil && errors.Is(err, errAway) {
			return result, err
		}
		r.Log.Info("the restore is waiting for the object store", "why", err.Error())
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
	// errAgain means that another try may help.
	errAgain = errors.New("cannot determine the owner of the restore")
	// errAway comes with errAgain while the store does not answer.
	errAway = errors.New("the object store is not responding")
)

// readFolder reads identity and marker of the folder. What is damaged there is passed
// over, as the store has the marker too; a newer marker is left alone.
func (r *run) readFolder() (*restore.Marker, error) {
	r.identity = r.Identity
	if id, err := r.Desk.Identity(); err == nil {
		r.identity = id
	} else {
		r.Log.Error(err, "the restore directory is unusable", "identity", r.identity)
	}
	m, err := r.Desk.Marker()
	switch {
	case err == nil:
		return m, nil
	case errors.Is(err, restore.ErrNewerMarker):
		return nil, err
	case !errors.Is(err, restore.ErrNoMarker):
		r.Log.Error(err, "ignoring the marker in the restore directory")
	}
	return nil, nil
}

// acquire makes this process the owner. The error is errAgain where the store did not
// answer.
func (r *run) acquire(ctx context.Context, local *restore.Marker) (Result, error) {
	is, version, err := r.load(ctx)
	switch {
	case errors.Is(err, restore.ErrNoMarker) && local != nil:
		return Result{Outcome: Lost, Marker: *local, Why: "The restore has ended: " + err.Error() + " in the object store."}, nil
	case errors.Is(err, restore.ErrNoMarker), restore.Unusable(err), ctx.Err() != nil:
		return Result{}, errors.Join(err, ctx.Err())
	case err != nil:
		return r.continueWithoutStore(local, err)
	}
	if is.Epoch != r.Epoch {
		return Result{Outcome: Lost, Marker: *cmp.Or(local, is), Why: "The restore has ended: the object store contains the marker of a different restore."}, nil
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
	why := "the previous ownership had expired"
	if r.Ordered {
		why = "a user requested it"
	}
	m.TakenOver = fmt.Sprintf("%s took over from %s at %s because %s", r.identity, m.Owner.Identity, conditions.Time(r.Clock.Now()), why)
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
		m.WriteStopDeadlineSeconds = cmp.Or(r.WriteStopDeadlineSeconds, m.WriteStopDeadlineSeconds)
		// A person's order is later than all markers before it, also than those that somebody
		// has replaced by an earlier one.
		m.Sequence = max(m.Sequence, r.Clock.Now().UnixMilli())
	}
	m.Owner.Expires, m.Owner.Process = r.Clock.Now().Add(r.Limits.Hold), r.Process
	m.Sequence = max(m.Sequence, sequence) + 1
	r.marker, r.version = m, version
	if err := r.put(ctx); isConflict(err) {
		return Result{}, fmt.Errorf("%w: the marker was modified concurrently: %w", errAgain, err)
	} else if err != nil {
		return Result{}, fmt.Errorf("%w: %w: %w", errAgain, errAway, err)
	}
	r.Ordered = false
	r.updateFolder()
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
