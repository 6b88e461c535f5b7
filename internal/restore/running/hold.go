package running

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// hold is the marker with its owner: this process, as long as nobody took it over and
// its time is not up by the local clock.
type hold struct {
	job     *Job
	marker  *restore.Marker
	version store.Version
	// behind tells that the store has not the marker as it is here, or that it is not
	// known whether it has.
	behind  bool
	savedAt time.Time
	// saved is what was saved last.
	saved string
	// yielded is until when the hold is not renewed: this process is to end.
	yielded time.Time
	// leaving is until when a node may be leaving etcd whose answer was not awaited.
	leaving time.Time
	// away is until when a store that did not answer is not asked in vain, awayWhy its
	// words.
	away    time.Time
	awayWhy error
}

// errWait: nothing may be done before the store answers.
var errWait = errors.New("nothing is done before the object store answers")

// held tells whether this process may act by the local clock alone.
func (h *hold) held() bool {
	return h.job.Clock.Now().Before(h.marker.Owner.Expires.Add(-h.job.Limits.Margin))
}

// renew makes the hold longer after a third of it, and tells whether it did. A store
// that is away is no error until the time is nearly up.
func (h *hold) renew(ctx context.Context) (longer bool, err error) {
	now := h.job.Clock.Now()
	left := h.marker.Owner.Expires.Sub(now)
	if h.job.Store == nil {
		h.marker.Owner.Expires = now.Add(h.job.Limits.Hold)
		return false, nil
	}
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
	return false, fmt.Errorf("%w, as this process's hold of the restore is over at %s: %w", errWait, clockTime(until), err)
}

// extend makes the hold long enough for an act that must not be interrupted.
func (h *hold) extend(ctx context.Context, needs time.Duration) error {
	now, until := h.job.Clock.Now(), h.marker.Owner.Expires
	if h.job.Store == nil || until.Sub(now) >= needs {
		return nil
	}
	h.marker.Owner.Expires = now.Add(needs)
	if err := h.push(ctx); err != nil {
		h.marker.Owner.Expires = until
		if errors.Is(err, errLost) {
			return err
		}
		return fmt.Errorf("%w, as what is next may take %s: %w", errWait, needs, err)
	}
	return nil
}

// check is asked before each act that destroys: is the restore still this process's?
// The store says so, or the clock where the store is away.
func (h *hold) check(ctx context.Context) error {
	if h.job.Store != nil && !h.job.Clock.Now().Before(h.away) {
		is, version, err := h.load(ctx)
		switch {
		case err == nil && !h.isOwn(is):
			return lostTo(is)
		case err == nil:
			h.adoptVersion(is, version)
		case errors.Is(err, restore.ErrNoMarker), restore.Unusable(err):
			return fmt.Errorf("%w: %w", errLost, err)
		}
	}
	if !h.held() {
		return fmt.Errorf("%w, as this process's hold of the restore is over at %s", errWait, clockTime(h.marker.Owner.Expires))
	}
	return nil
}

// yield gives the hold up for the process that comes after this one, which is about to
// end with its node. If it does not end, it renews the hold after a while.
func (h *hold) yield() {
	now := h.job.Clock.Now()
	h.yielded = now.Add(2 * yieldFor)
	h.marker.Owner.Expires = now.Add(yieldFor)
}

// release gives the hold up at once: this process does nothing any more. It stays as long
// as a node may be leaving etcd yet, as it was asked to: nobody else is to act meanwhile.
func (h *hold) release(ctx context.Context) {
	now := h.job.Clock.Now()
	if h.job.Store == nil || now.Before(h.leaving) {
		return
	}
	h.marker.Owner.Expires = now
	if err := h.push(context.WithoutCancel(ctx)); err != nil {
		h.job.Log.Info("the hold of the restore ends by itself", "why", err.Error())
	}
}

func (h *hold) isOwn(is *restore.Marker) bool {
	return is.Epoch == h.marker.Epoch && is.Owner.Identity == h.marker.Owner.Identity && is.Fence == h.marker.Fence
}

// adoptVersion continues from the store's version of this owner's marker.
func (h *hold) adoptVersion(is *restore.Marker, version store.Version) {
	h.version = version
	h.behind = is.Sequence != h.marker.Sequence
	h.marker.Sequence = max(h.marker.Sequence, is.Sequence)
}

func lostTo(is *restore.Marker) error {
	return fmt.Errorf("%w: %s has it until %s", errLost, is.Owner.Name(), clockTime(is.Owner.Expires))
}

func (h *hold) load(ctx context.Context) (*restore.Marker, store.Version, error) {
	ctx, cancel := context.WithTimeout(ctx, callStore)
	defer cancel()
	m, version, err := h.job.markers().Load(ctx)
	h.noteStoreAnswer(err)
	return m, version, err
}

// noteStoreAnswer records whether the store answers.
func (h *hold) noteStoreAnswer(err error) {
	h.awayWhy = nil
	if err == nil || errors.Is(err, restore.ErrNoMarker) || errors.Is(err, store.ErrChanged) || errors.Is(err, store.ErrNotFound) {
		h.away = time.Time{}
		return
	}
	h.away, h.awayWhy = h.job.Clock.Now().Add(awayStore), err
}

// push writes the marker to the store. The answer to an earlier write may have been
// lost, so that a version that is not the expected one is looked into.
func (h *hold) push(ctx context.Context) error {
	h.marker.Sequence++
	h.behind = true
	err := h.put(ctx)
	if errors.Is(err, store.ErrChanged) || errors.Is(err, store.ErrNotFound) {
		is, version, loadErr := h.load(ctx)
		switch {
		case errors.Is(loadErr, restore.ErrNoMarker), restore.Unusable(loadErr):
			return fmt.Errorf("%w: %w", errLost, loadErr)
		case loadErr != nil:
			return loadErr
		case !h.isOwn(is):
			return lostTo(is)
		}
		h.version, h.marker.Sequence = version, max(h.marker.Sequence, is.Sequence+1)
		err = h.put(ctx)
	}
	return err
}

func (h *hold) put(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callStore)
	defer cancel()
	version, err := h.job.markers().Replace(ctx, h.marker, h.version)
	h.noteStoreAnswer(err)
	if err == nil {
		h.version, h.behind, h.savedAt = version, false, h.job.Clock.Now()
	}
	return err
}

func clockTime(at time.Time) string { return at.UTC().Format(time.RFC3339) }

// save keeps the marker in the folder and then in the store, so that the folder's is
// never older. Where nothing depends on it, the store is spared. What must be saved is
// so if either has it: the folder outlives the container, the store the pod too.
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
	folder := r.saveFolder()
	var away error
	if r.Store != nil && (must && folder != nil || !now.Before(r.away)) {
		away = r.push(ctx)
	} else if r.Store != nil {
		r.behind, away = true, r.awayWhy
	}
	if errors.Is(away, errLost) {
		return away
	}
	if must && folder != nil && (away != nil || r.Store == nil) {
		return fmt.Errorf("nothing is done before the marker can be saved: %w", errors.Join(folder, away))
	}
	if away == nil || folder == nil {
		r.saved = text
	}
	return nil
}

// keepFolder has the folder follow what the store has already.
func (r *run) keepFolder() {
	if err := r.saveFolder(); err != nil {
		r.Log.Info("the restore's folder is behind the object store", "why", err.Error())
	}
}

func (r *run) saveFolder() error {
	if r.Desk == nil {
		return errNoFolder
	}
	return r.Desk.SaveMarker(r.marker)
}

var errNoFolder = errors.New("this process has no folder")

// stableText encodes a marker without what changes at each write.
func stableText(m restore.Marker) string {
	m.Sequence, m.Owner.Expires = 0, m.StartedAt
	data, err := m.Encode()
	if err != nil {
		return err.Error()
	}
	return string(data)
}
