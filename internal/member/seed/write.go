package seed

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/pause"
)

// pace says how a file is flushed while it is written. At most two pieces are dirty at any time.
type pace struct {
	// piece is in bytes.
	piece int64
	// slow is how long a flush may take before the writer backs off. With 0, it never does.
	slow time.Duration
}

var (
	// alone is for a volume whose member has stopped. The file must be on disk before etcd starts, and flushing it
	// during the transfer shortens the outage.
	alone = pace{piece: 64 << 20}
	// beside is for a volume whose member runs. Its own flushes may have to wait for all dirty pages of the file system.
	beside = pace{piece: 4 << 20, slow: 100 * time.Millisecond}
)

// bufferSize is in bytes. Large writes let the kernel use large pages for its cache.
const bufferSize = 1 << 20

// maxBackOff keeps a transfer alive on a disk that has stalled once.
const maxBackOff = 2 * time.Second

// backOff leaves the disk to the member after a slow flush, so a busy disk is used half of the time.
func (p pace) backOff(ctx context.Context, took time.Duration) {
	if p.slow > 0 && took >= p.slow {
		_ = pause.For(ctx, min(took, maxBackOff)) // The caller checks the context.
	}
}

// syncWriter is a file.
type syncWriter interface {
	io.Writer
	Sync() error
}

// copy writes each piece while the previous one is flushed, and returns once all are on disk.
func (p pace) copy(ctx context.Context, to syncWriter, from io.Reader) (err error) {
	flush, ctx := errgroup.WithContext(ctx)
	flush.SetLimit(1)
	buffered := bufio.NewWriterSize(struct{ io.Writer }{to}, bufferSize) // A file's ReadFrom would bypass the buffer.
	for err == nil {
		_, err = io.CopyN(buffered, from, p.piece)
		if failed := cmp.Or(buffered.Flush(), context.Cause(ctx)); failed != nil {
			err = failed
		}
		flush.Go(func() error {
			began := time.Now()
			if err := to.Sync(); err != nil {
				return err
			}
			p.backOff(ctx, time.Since(began))
			return nil
		})
	}
	if err == io.EOF { //nolint:errorlint // A wrapped one means that the transfer was cut off.
		err = nil
	}
	return errors.Join(err, flush.Wait())
}

func (p pace) write(ctx context.Context, path string, from io.Reader) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(p.copy(ctx, file, from), file.Close())
}
