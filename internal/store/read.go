package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/pause"
)

const (
	// A page of pageSize objects fits maxText.
	pageSize = 500
	// maxIdlePages bounds the pages in a row that bring no new object. Azure sends empty pages where many blobs were deleted.
	maxIdlePages = 1_000
	// maxPages bounds a list of incomplete uploads.
	maxPages = 200
	// maxVersion bounds an ETag, in bytes: callers keep one for each object.
	maxVersion = 128
)

// errNoLength: without a length nobody could tell a whole object from an endless one.
var errNoLength = errors.New("the store did not report the object's size")

// errEndless: a store gives one page after the other.
var errEndless = fmt.Errorf("%w: the listing has %d pages in a row without a new object", ErrSettings, maxIdlePages)

// listPages yields the objects of one page after the other. Their number has no limit, so the caller bounds what it keeps, and the time.
func listPages(more func() bool, next func() ([]Info, error)) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		idle, highest := 0, ""
		for more() {
			if idle == maxIdlePages {
				yield(Info{}, fmt.Errorf("list objects: %w", errEndless))
				return
			}
			page, err := next()
			if err != nil {
				yield(Info{}, fmt.Errorf("list objects: %w", err))
				return
			}
			idle++
			for _, info := range page {
				if len(info.Version) > maxVersion {
					yield(Info{}, fmt.Errorf("list objects: %w: %w: an ETag has more than %d bytes", ErrSettings, dial.ErrTooLong, maxVersion))
					return
				}
				if checkName(info.Name) != nil {
					continue
				}
				if !yield(info, nil) {
					return
				}
				if info.Name > highest {
					idle, highest = 0, info.Name
				}
			}
		}
	}
}

// download goes on where a connection broke, with the very object that it began with.
type download struct {
	ctx context.Context
	// rest opens that version of the object at an offset, and returns how many bytes follow.
	rest    func(offset int64) (io.ReadCloser, int64, error)
	backoff time.Duration
	names   *setting.Names
	info    Info
	body    io.ReadCloser
	read    int64
	resumed int
}

// maxResumes bounds how often a download goes on, and firstPause the wait before the
// first time; it doubles.
const (
	maxResumes = 10
	firstPause = 100 * time.Millisecond
)

func (d *download) Read(p []byte) (int, error) {
	for {
		n, err := d.body.Read(p)
		d.read += int64(n)
		switch {
		case err == io.EOF && d.read < d.info.Size:
			err = io.ErrUnexpectedEOF
		case err == nil, err == io.EOF:
			return n, err
		}
		if err := d.resume(err); err != nil {
			return n, fmt.Errorf("read object %s at byte %d of %d: %w", d.info.Name, d.read, d.info.Size, err)
		}
		if n > 0 {
			return n, nil
		}
	}
}

// resume requests the rest of the object. If that is not possible, it reports why, the error that interrupted the download.
func (d *download) resume(why error) error {
	if d.resumed == maxResumes || d.ctx.Err() != nil {
		return unanswered(errors.Join(why, d.ctx.Err()), d.names)
	}
	if pause.For(d.ctx, min(firstPause<<d.resumed, d.backoff)) != nil {
		return unanswered(d.ctx.Err(), d.names)
	}
	d.resumed++
	_ = d.body.Close() // it is broken
	body, length, err := d.rest(d.read)
	if err != nil {
		return changed(err, ErrChanged)
	}
	if got := d.read + length; got != d.info.Size {
		return errors.Join(fmt.Errorf("%w: the object now ends at byte %d", ErrChanged, got), body.Close())
	}
	d.body = body
	return nil
}

func (d *download) Close() error { return d.body.Close() }
