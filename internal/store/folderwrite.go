package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/pause"
)

// How long a writer waits for the others, and how it asks: first after lockFirst, doubled
// up to lockMost.
const (
	lockWait  = 30 * time.Second
	lockFirst = 5 * time.Millisecond
	lockMost  = 200 * time.Millisecond
)

func (f *folder) Put(ctx context.Context, name string, r io.Reader) (Info, error) {
	info, err := f.put(ctx, name, r, func() error { return nil })
	if err != nil {
		return Info{}, fmt.Errorf("put object %s: %w", name, classifyFile(err))
	}
	return info, nil
}

func (f *folder) PutIfAbsent(ctx context.Context, name string, r io.Reader) (Info, error) {
	info, err := f.put(ctx, name, r, func() error { return CheckAbsent(ctx, f, name) })
	if err != nil {
		return Info{}, fmt.Errorf("put object %s: %w", name, classifyFile(err))
	}
	return info, nil
}

// put writes if the condition holds, with no other writer in between.
func (f *folder) put(ctx context.Context, name string, r io.Reader, condition func() error) (info Info, _ error) {
	if err := cmp.Or(checkName(name), f.checkClaim()); err != nil {
		return Info{}, err
	}
	temp, err := os.CreateTemp(f.dir, f.ownTempPrefix())
	if err != nil {
		return Info{}, f.missing(err)
	}
	disk.GiveToDirOwner(temp)
	err = disk.WriteTemp(temp, func(file *os.File) error {
		_, err := io.Copy(&sparingWriter{folder: f, file: file}, &bounded{ctx: ctx, r: r})
		return err
	}, func() (err error) {
		if info, err = describePath(temp.Name(), name); err != nil { // Windows may set a file's time when it is closed.
			return err
		}
		return f.locked(ctx, func() error {
			if err := condition(); err != nil {
				return err
			}
			return disk.Replace(temp.Name(), f.path(name))
		})
	})
	return info, err
}

func describePath(path, name string) (Info, error) {
	file, err := disk.Open(path)
	if err != nil {
		return Info{}, err
	}
	info, err := describe(file, name, MaxSmall)
	return info, errors.Join(err, file.Close())
}

// bounded ends with its context, and hides shortcuts by which a copy would pass it.
type bounded struct {
	ctx context.Context
	r   io.Reader
}

func (b *bounded) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.r.Read(p)
}

func (f *folder) Delete(ctx context.Context, name string) error {
	err := checkName(name)
	if err == nil {
		err = f.locked(ctx, func() error { return f.unlink(name) })
	}
	if err != nil {
		return fmt.Errorf("delete object %s: %w", name, classifyFile(err))
	}
	return nil
}

func (f *folder) unlink(name string) error {
	if err := os.Remove(f.path(name)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return disk.SyncFolder(f.dir)
}

// locked runs what changes the folder while no other process does. The lock ends with
// the process that holds it.
func (f *folder) locked(ctx context.Context, do func() error) error {
	if err := f.checkClaim(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lockWait)
	defer cancel()
	file, err := f.openLock(lockName)
	if err != nil {
		return f.missing(err)
	}
	defer file.Close()
	for delay := lockFirst; ; delay = min(2*delay, lockMost) {
		locked, err := disk.TryLock(file)
		if err != nil {
			return fmt.Errorf("lock the store's directory: %w", err)
		}
		if locked {
			return do()
		}
		if pause.For(ctx, delay) != nil {
			return fmt.Errorf("%w: another process holds the store's lock: %w", ErrUnreachable, ctx.Err())
		}
	}
}

// openLock gives away only a file that it has created, because an existing one may be a link to any other file.
func (f *folder) openLock(name string) (*os.File, error) {
	file, err := os.OpenFile(f.path(name), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	switch {
	case err == nil:
		disk.GiveToDirOwner(file)
	case errors.Is(err, os.ErrExist):
		if file, err = os.OpenFile(f.path(name), os.O_RDWR, 0); errors.Is(err, os.ErrPermission) {
			err = fmt.Errorf("%w; another user has written to the directory, so give its files to this user with chown -R", err)
		}
	}
	return file, err
}
