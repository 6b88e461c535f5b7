package recorder

import (
	"context"
	"io"
	"time"

	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

const (
	// An upload may take uploadTimeout, and a second more for each slowestUpload bytes.
	uploadTimeout = time.Minute
	slowestUpload = 64 << 10
	// retryUpload is the longest wait after a failed upload.
	retryUpload = 10 * time.Second
)

// uploadAll ends a segment at each interval, and uploads the segments in order. During an outage of the
// store, the open segment grows instead.
func (r *Recorder) uploadAll(ctx context.Context) {
	interval := time.NewTicker(r.config.Interval)
	defer interval.Stop()
	var retry <-chan time.Time
	for due := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-interval.C:
			due = true
		case <-r.upload:
		case <-retry:
		}
		err := r.uploadQueue(ctx)
		if err == nil && due {
			r.locked(func() {
				r.cutDue, due = r.open != nil, false
				r.cutIfDue()
			})
			err = r.uploadQueue(ctx)
		}
		if retry = nil; err != nil {
			retry = time.After(retryUpload)
		}
		r.locked(func() {
			r.state.UploadError = err
			r.confirm()
		})
		r.changed.send()
	}
}

func (r *Recorder) uploadQueue(ctx context.Context) error {
	for {
		var f *file
		var to store.Store
		r.locked(func() {
			if to = r.store; len(r.queue) > 0 {
				f = r.queue[0]
			}
		})
		if err := r.uploadNotes(ctx); err != nil || f == nil {
			return err
		}
		if err := r.uploadFile(ctx, to, f); err != nil {
			return err
		}
		r.locked(func() {
			r.queue = r.queue[1:]
			r.erase(f)
			r.recent = append(r.recent[max(0, len(r.recent)+1-maxRecent):], f.segment)
			s := &r.state
			s.Source, s.Stored, s.Bytes = f.source, changes.Recorded{Revision: f.segment.Last, Until: f.segment.Until}, s.Bytes+f.segment.PlainSize()
			s.SegmentEnd = f.segment.Until
			if !f.extends {
				s.Breaks++
			}
			r.confirmed = f.current
			r.announce()
		})
	}
}

func (r *Recorder) uploadFile(ctx context.Context, to store.Store, f *file) error {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout+time.Duration(f.segment.Size/slowestUpload)*time.Second)
	defer cancel()
	release, err := r.config.Budget.awaitUpload(ctx, r.config.Archive.Owner.Namespace, f.segment.Size)
	if err != nil {
		return err
	}
	defer release()
	if r.config.MayWrite != nil {
		if err := r.config.MayWrite(ctx, to); err != nil {
			return err
		}
	}
	return changes.Upload(ctx, to, f.segment, io.NewSectionReader(f, 0, f.segment.Size))
}

// confirm extends what is stored over an idle period, without an upload. The lock must be held.
func (r *Recorder) confirm() {
	if len(r.queue) == 0 && len(r.notes) == 0 && !r.endedAt.IsZero() {
		r.state.Stored.Until = r.end.Time
	}
	r.announce()
}
