package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

const (
	// maxStall is how long a healthy member may take for one response.
	maxStall = 30 * time.Second
	// The pause between two attempts to watch doubles from firstPause to lastPause.
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second
)

// Causes of a gap, besides those of other packages.
var (
	errSetBack  = errors.New("etcd's revision is lower than the recorded one, so its data was replaced")
	errDiverged = errors.New("etcd's last recorded revision differs from the recording")
	errReplaced = errors.New("a snapshot shows that etcd has had other data since the last recorded change")
	errUnproved = errors.New("nothing shows that the cluster is still the same, because its last revision has no recorded event")
	errStalled  = fmt.Errorf("etcd did not send its next changes within %s", maxStall)
	errHuge     = errors.New("one revision does not fit into the scratch space")
)

// isGap reports whether the changes that a watch has missed cannot or must not be had from any member.
func isGap(err error) bool {
	causes := []error{
		errSetBack, errDiverged, errReplaced, errUnproved, errStalled, errHuge, changes.ErrBroken,
		etcd.ErrCompacted, etcd.ErrLargeResponse, etcd.ErrLargeBacklog, etcd.ErrCatchUp,
	}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// follow watches one member after the other.
func (r *Recorder) follow(ctx context.Context) {
	w := watcher{queued: map[int64]bool{}}
	for wait := firstPause; ctx.Err() == nil; wait = min(2*wait, lastPause) {
		began := time.Now()
		err := w.attempt(ctx, r)
		if r.config.OnReplaced != nil && (errors.Is(err, errSetBack) || errors.Is(err, errDiverged)) {
			r.config.OnReplaced()
		}
		r.locked(func() {
			r.state.WatchError = err
			if isGap(err) || errors.Is(err, errHeld) {
				r.state.WatchError = nil
			}
			r.announce()
		})
		if time.Since(began) > 4*lastPause {
			wait = firstPause
		}
		select {
		case <-ctx.Done():
		case <-r.resume:
		case <-time.After(max(wait, w.setbacks.pauseAfter(err))):
		}
	}
}

// watcher is what outlasts a connection.
type watcher struct {
	// failed is the member that was watched last.
	failed string
	// heard is when a response last arrived in time. It is guarded by the recorder's lock.
	heard    time.Time
	setbacks setbacks
	// queued has the leases in the queue. It is guarded by the recorder's lock.
	queued map[int64]bool
	// unread has the leases that were taken from the queue, until their lifetimes are recorded.
	unread []int64
}

// attempt watches the first member that answers, until that fails.
func (w *watcher) attempt(ctx context.Context, r *Recorder) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r.locked(func() {
		switch r.disconnect = cancel; {
		case r.held:
			err = errHeld
		case len(r.queue) >= maxQueue || len(r.queue) > 0 && errors.Is(r.state.WatchError, ErrNoScratch):
			err = fmt.Errorf("%w until the earlier ones are uploaded", ErrNoScratch)
		}
	})
	if err != nil {
		return err
	}
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if errors.Is(context.Cause(ctx), errHeld) {
			err = errHeld
		}
		if errors.Is(err, ErrNoScratch) && len(r.queue) == 0 && r.open != nil && r.open.used > maxSegment && r.last() == r.end.Revision {
			err = errHuge
		}
		r.noteDenial(err)
		r.cut()
		switch {
		case errors.Is(err, errUnproved) && r.bases.Base == nil: // Nothing could be restored from the chain.
			r.endChain(nil)
		case isGap(err):
			r.endChain(err)
			w.setbacks = setbacks{}
		}
	}()
	if err := r.resumeTail(ctx); err != nil {
		return err
	}
	sources, err := r.sources(ctx, w.failed)
	if err != nil {
		return err
	}
	var errs []error
	for _, source := range sources {
		s := &session{Recorder: r, watcher: w}
		err := s.run(ctx, source)
		failsAtAnyMember := isGap(err) || errors.Is(err, errNoTurn)
		if s.started || failsAtAnyMember || ctx.Err() != nil {
			w.failed = source.Name
			return fmt.Errorf("%s: %w", source.Name, err)
		}
		errs = append(errs, fmt.Errorf("%s: %w", source.Name, err))
	}
	return cmp.Or(errors.Join(errs...), errNoMember)
}

var errNoMember = errors.New("the cluster has no member to watch")

// sources returns the members in the order to try them in.
func (r *Recorder) sources(ctx context.Context, failed string) ([]Source, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all, err := r.config.Sources(ctx)
	i := slices.IndexFunc(all, func(s Source) bool { return s.Name == failed })
	return slices.Concat(all[i+1:], all[:i+1]), err
}

// resumeTail reads where the last recorder stopped.
func (r *Recorder) resumeTail(ctx context.Context) error {
	a, used := r.archive(), false
	if r.locked(func() { used = r.tailUsed }); used || r.config.Tail == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout+time.Duration(r.config.Tail.Size/slowestUpload)*time.Second)
	defer cancel()
	end, err := a.Resume(ctx, *r.config.Tail)
	if err != nil {
		return err
	}
	if a.Recorded.Revision == end.Revision && a.Recorded.Until.After(end.Time) {
		end.Time = a.Recorded.Until.UTC()
	}
	r.locked(func() {
		if !r.tailUsed {
			r.end, r.tailUsed = end, true
			r.leasesLost = end.Revision // The last recorder may have ended with some in its queue.
		}
	})
	return nil
}
