package running

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
)

// source is where the verified snapshot is.
type source int

const (
	nowhere source = iota
	inFolder
	inStore
)

var (
	// errSum means that what was read is not the snapshot that was pinned.
	errSum = errors.New("checksum mismatch")
	// errDamaged means that no intact copy is left.
	errDamaged = errors.New("the restore's copy of the snapshot is damaged")
)

// needsSnapshot reports whether a decision needs a verified snapshot at hand.
func needsSnapshot(d restoring.Decision) bool {
	return d.State.Step != v1alpha1.StepRejoining && slices.ContainsFunc(d.Acts, func(a restoring.Act) bool { return a.Kind.Destroys() })
}

// stage makes sure that a verified snapshot is at hand before anything is wiped: in the folder,
// where it outlives the store, or in the store if the folder fails.
func (r *run) stage(ctx context.Context) error {
	discard := func(from io.Reader) error { _, err := io.Copy(io.Discard, from); return err }
	if err := r.read(ctx, inFolder, discard); err == nil {
		r.source = inFolder
		return nil
	}
	var folderErr error
	err := r.read(ctx, inStore, func(from io.Reader) error {
		watched := &failing{r: from}
		folderErr = r.Desk.Stage(watched)
		return watched.err
	})
	if err == nil && folderErr != nil {
		err = r.read(ctx, inStore, discard)
	}
	switch {
	case errors.Is(err, errSum):
		return fmt.Errorf("%w: %s in the object store: %w", errDamaged, r.marker.Pinned.Object(), err)
	case err != nil:
		return fmt.Errorf("waiting until the snapshot is available: %w", errors.Join(folderErr, err))
	case folderErr != nil:
		r.Log.Info("failed to store the snapshot locally; using the copy in the object store", "why", folderErr.Error())
		r.source = inStore
	default:
		r.source = inFolder
	}
	return nil
}

// read passes one copy of the snapshot to use, decrypted and checked on its way.
func (r *run) read(ctx context.Context, from source, use func(io.Reader) error) error {
	plain, err := r.open(ctx, from)
	if err != nil {
		return err
	}
	defer plain.Close()
	return use(&checked{r: plain, sum: sha256.New(), want: r.marker.Pinned})
}

// failing keeps the reader's error apart from the writer's.
type failing struct {
	r   io.Reader
	err error
}

func (f *failing) Read(p []byte) (int, error) {
	n, err := f.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

func (r *run) open(ctx context.Context, from source) (io.ReadCloser, error) {
	if from == inFolder {
		return r.Desk.Snapshot()
	}
	sealed, _, err := r.Store.Get(ctx, r.marker.Pinned.Object())
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", r.marker.Pinned.Object(), err)
	}
	plain, err := r.Decrypt(sealed)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("decrypt %s: %w", r.marker.Pinned.Object(), err), sealed.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, sealed}, nil
}

// checked returns errSum in place of io.EOF unless it has read what was pinned.
type checked struct {
	r    io.Reader
	sum  hash.Hash
	size int64
	want restore.Pinned
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.sum.Write(p[:n])
	c.size += int64(n)
	if tooLong := c.want.PlainSize > 0 && c.size > c.want.PlainSize; !tooLong && !errors.Is(err, io.EOF) {
		return n, err
	}
	if got := hex.EncodeToString(c.sum.Sum(nil)); got != c.want.PlainSum {
		return n, fmt.Errorf("%w: read %d bytes with SHA-256 %s, expected %s", errSum, c.size, got, c.want.PlainSum)
	}
	return n, err
}

// holding keeps the hold of the restore while an upload takes its time.
type holding struct {
	ctx context.Context
	run *run
	r   io.Reader
}

func (h *holding) Read(p []byte) (int, error) {
	if _, err := h.run.renew(h.ctx); err != nil {
		return 0, err
	}
	if !h.run.held() {
		return 0, errWait
	}
	return h.r.Read(p)
}
