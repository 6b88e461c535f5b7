package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/format"
)

// Pool is the scratch space and the worker processes that one kind of cluster may use in the manager.
// A namespace gets at most half of a pool's space, and one of its processes.
type Pool struct {
	children *semaphore.Weighted

	// The fields below are guarded by sharing.
	bytes      int64
	namespaces map[string]*usage
}

// Etcds and Talos have separate pools, so that no editor of a namespace can hold up the backups of a control plane.
var (
	Etcds = &Pool{children: semaphore.NewWeighted(2), namespaces: map[string]*usage{}}
	Talos = &Pool{children: semaphore.NewWeighted(1), namespaces: map[string]*usage{}}
)

// ErrRestoreNeedsRoom is the cause of a share's context that MakeRoom has canceled.
var ErrRestoreNeedsRoom = errors.New("a Talos restore needs the manager's disk space")

// ErrScratchInUse means that a file would fit into its share once other work has ended.
var ErrScratchInUse = errors.New("the manager's scratch space is in use")

var (
	sharing sync.Mutex
	// restoreRoom is the free disk space that Etcds must leave for restores, in bytes.
	restoreRoom int64
)

// usage is what one namespace has of a pool.
type usage struct {
	bytes  int64
	child  *semaphore.Weighted
	shares []*share
}

// share is one piece of work. A nil share has no limits.
type share struct {
	pool   *Pool
	usage  *usage
	bytes  int64 // guarded by sharing
	cancel context.CancelCauseFunc
	ended  chan struct{}
}

type shareKey struct{}

// WithShare limits the files of Spill and the processes of a Worker under the returned context to
// a namespace's share of a pool. Call done after the files have been erased.
func WithShare(ctx context.Context, pool *Pool, namespace string) (_ context.Context, done func()) {
	sharing.Lock()
	defer sharing.Unlock()
	if pool.namespaces[namespace] == nil {
		pool.namespaces[namespace] = &usage{child: semaphore.NewWeighted(1)}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	s := &share{pool: pool, usage: pool.namespaces[namespace], cancel: cancel, ended: make(chan struct{})}
	s.usage.shares = append(s.usage.shares, s)
	return context.WithValue(ctx, shareKey{}, s), func() {
		sharing.Lock()
		defer sharing.Unlock()
		cancel(nil)
		close(s.ended)
		s.usage.shares = slices.DeleteFunc(s.usage.shares, func(other *share) bool { return other == s })
		if len(s.usage.shares) == 0 {
			delete(pool.namespaces, namespace)
		}
	}
}

func shareOf(ctx context.Context) *share {
	s, _ := ctx.Value(shareKey{}).(*share)
	return s
}

// awaitChild waits until the share may start a process. A namespace queues for the pool with one
// piece of work at a time, so the namespaces take turns.
func (s *share) awaitChild(ctx context.Context) (release func(), _ error) {
	if s == nil {
		return func() {}, nil
	}
	if err := s.usage.child.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	if err := s.pool.children.Acquire(ctx, 1); err != nil {
		s.usage.child.Release(1)
		return nil, err
	}
	return func() { s.pool.children.Release(1); s.usage.child.Release(1) }, nil
}

// takeDisk counts more bytes in dir towards the share.
func (s *share) takeDisk(dir string, bytes int64) error {
	if s == nil {
		return nil
	}
	sharing.Lock()
	defer sharing.Unlock()
	switch most := scratch.maxSize(); {
	case s.usage.bytes+bytes > most:
		text := fmt.Sprintf("the snapshots of this namespace need more than its %s of the manager's scratch space at the same time", format.Bytes(most))
		if s.bytes+bytes > most {
			return errors.New(text + "; raise scratch.size in the chart (--scratch-size)")
		}
		return &told{ErrScratchInUse, text}
	case s.pool.bytes+bytes > 2*most:
		return &told{ErrScratchInUse, fmt.Sprintf("the snapshots of other namespaces are using the manager's %s of scratch space", format.Bytes(2*most))}
	case s.pool == Etcds && restoreRoom > 0 && !disk.HasRoom(dir, restoreRoom+bytes):
		return ErrRestoreNeedsRoom
	}
	if room := scratch.roomOnNode(dir); bytes > room || room < 0 {
		if scratch.MinFree > 0 {
			return fmt.Errorf("%w: %s would have less than %s free (--min-free); free up disk space, or choose another --scratch",
				disk.ErrFull, dir, format.Bytes(scratch.MinFree))
		}
		return fmt.Errorf("%w: the snapshot needs %s more, which would leave the manager's node less than %d%% of its disk and make the kubelet evict pods; "+
			"free up disk space, or move the manager to a node with a larger disk", disk.ErrFull, format.Bytes(max(1, bytes-room)), scratch.KeepFreePercent)
	}
	s.bytes += bytes
	s.usage.bytes += bytes
	s.pool.bytes += bytes
	return nil
}

func (s *share) returnDisk(bytes int64) {
	if s != nil {
		sharing.Lock()
		defer sharing.Unlock()
		s.bytes -= bytes
		s.usage.bytes -= bytes
		s.pool.bytes -= bytes
	}
}

// Reserve counts bytes in dir towards the pool, for a caller that limits each namespace itself.
func (p *Pool) Reserve(dir string, bytes int64) error {
	return (&share{pool: p, usage: &usage{}}).takeDisk(dir, bytes)
}

// Release returns bytes that were reserved.
func (p *Pool) Release(bytes int64) { (&share{pool: p, usage: &usage{}}).returnDisk(bytes) }

// MakeRoom keeps the snapshots of Etcds from using the last bytes of dir's disk, until release is
// called. If they already do, it cancels them and waits until their files are erased.
func MakeRoom(ctx context.Context, dir string, bytes int64) (release func()) {
	var canceled []*share
	sharing.Lock()
	if restoreRoom += bytes; !disk.HasRoom(dir, restoreRoom) {
		for _, u := range Etcds.namespaces {
			canceled = append(canceled, u.shares...)
		}
	}
	sharing.Unlock()
	for _, s := range canceled {
		s.cancel(ErrRestoreNeedsRoom)
	}
	for _, s := range canceled {
		select {
		case <-s.ended:
		case <-ctx.Done():
		}
	}
	return func() {
		sharing.Lock()
		defer sharing.Unlock()
		restoreRoom -= bytes
	}
}
