// Package recorder follows the changes of an etcd cluster with a watch, and stores them as segments of
// package changes. It knows nothing of Kubernetes, and takes no snapshots: the caller starts a Recorder,
// waits for Flush, and then takes the snapshot that the changes are replayed on.
//
// One goroutine watches and appends to a file in scratch space (follow.go, session.go, backlog.go, spool.go).
// Another ends the file at each interval and uploads it (upload.go). Neither waits for the other's server.
package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// DefaultMaxResponse fits etcd's default max-request-bytes.
const DefaultMaxResponse = etcd.DefaultMaxRequest + ResponseOverhead

// ResponseOverhead is how much larger than max-request-bytes the watch response for one write can be.
const ResponseOverhead = 512 << 10

// Member is a connection to one member. An *etcd.Client is one.
type Member interface {
	Position(context.Context) (clusterID uint64, revision int64, err error)
	Watch(ctx context.Context, clusterID uint64, from int64, maxResponse int, received func(bytes int) error) (etcd.Watch, error)
	Usage(context.Context) (etcd.Usage, error)
	GrantedTTL(ctx context.Context, lease int64) (int64, error)
	Leases(context.Context) (map[int64]int64, error)
	AuthStatus(context.Context) (enabled bool, revision uint64, err error)
	Close() error
}

// Source is a member that can be watched. Name is for errors.
type Source struct {
	Name    string
	Connect func(context.Context) (Member, error)
}

// callTimeout is short, because another member can take over.
const callTimeout = 5 * time.Second

// MemberAt returns the member at the one endpoint of o.
func MemberAt(name string, o etcd.Options) Source {
	o.CallTimeout = callTimeout
	return Source{name, func(ctx context.Context) (Member, error) { return etcd.New(ctx, o) }}
}

// Config says what is recorded, and where to.
type Config struct {
	// Sources is called before each connection, so that it can give current addresses and credentials.
	Sources func(context.Context) ([]Source, error)
	// Archive has the store, the key, the owner and the scratch directory.
	Archive changes.Archive
	// Tail is the segment to continue from. If it is nil, a new chain begins.
	Tail     *changes.Segment
	Interval time.Duration

	// The fields below are optional.

	// Base makes a new chain begin at this snapshot's revision instead of etcd's current one. If etcd cannot
	// send the changes since, that is a gap. It is ignored if Tail is set.
	Base *snapshot.Meta
	// TailBases are those of Tail's chain; see SetBases.
	TailBases changes.Bases
	// HasUniqueID is set if no other cluster can have the same cluster ID.
	HasUniqueID bool
	// MaxResponse is the members' max-request-bytes plus ResponseOverhead. A larger response needs a turn of the budget.
	MaxResponse int
	// MayWrite is called before each upload, and puts it off with an error.
	MayWrite func(context.Context, store.Store) error
	// OnReplaced is called when etcd contradicts the recording, before the next connection.
	OnReplaced func()
	Budget     *Budget
	// NotBefore is the latest time in the store's segments. A new chain sorts after them even if the clock was set back.
	NotBefore time.Time
	// Compress makes the segments compressed.
	Compress bool
	// ClockOffset is added to the wall clock. A simulated clock cannot be set otherwise.
	ClockOffset func() time.Duration

	// isShared is set if the recording belongs to Budget.Shared.
	isShared bool
}

// State is what a recorder has done so far.
type State struct {
	// Source is the cluster of the last uploaded segment, and SegmentEnd that segment's Until.
	Source     changes.Source
	SegmentEnd time.Time
	// Stored says that the store has every change up to a revision and a time. It is zero before the first upload.
	Stored changes.Recorded
	// Breaks rises with each uploaded segment that does not simply extend the newest range: the first one,
	// the first after a gap, and one that has a catch-up.
	Breaks int
	// Bytes is the size of all uploaded segments, before any compression.
	Bytes int64
	// Access is the cluster's, as it was last read. A base with an earlier one is outdated.
	Access snapshot.Access
	// LeasesMissed is the last revision with a lease whose lifetime may not be recorded, or 0. A snapshot has them all.
	LeasesMissed int64
	// Gaps counts the periods whose changes are lost. Gap and GapFound describe the last one.
	Gaps     int
	Gap      error
	GapFound time.Time
	// WatchError and UploadError are the last failures, and nil after a success.
	WatchError, UploadError error
}

// Recorder records one cluster. Its methods can be called at the same time.
type Recorder struct {
	config Config
	cancel context.CancelCauseFunc
	ended  chan struct{}
	// The goroutines wake each other and the caller through these.
	check, resume, upload, changed signal
	leases                         chan int64

	mu    sync.Mutex
	state State
	store store.Store
	spool
	// held stops the watch, and disconnect ends the current one.
	held       bool
	disconnect context.CancelCauseFunc
	// watched names the member of the last watch, and recent has the last uploads.
	watched string
	recent  []changes.Segment
	// clock is the reading of the last checkClock.
	clock reading
	// flushFrom is when Flush was last called.
	flushFrom time.Time
	// progress is closed and replaced whenever Flush may be done.
	progress chan struct{}
}

// signal wakes a goroutine, and never blocks the sender.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Start begins to record. It fails only with ErrNoMemory. The caller must call Close.
func Start(c Config) (*Recorder, error) {
	c.MaxResponse, c.Archive.Scratch = cmp.Or(c.MaxResponse, DefaultMaxResponse), cmp.Or(c.Archive.Scratch, os.TempDir())
	release, isShared, err := c.Budget.takeMemory(c.Archive.Owner.Namespace, int64(max(c.MaxResponse, DefaultMaxResponse)))
	if err != nil {
		return nil, err
	}
	c.isShared = isShared
	_ = disk.Sweep(c.Archive.Scratch, filePrefix) // What a killed process left only takes room.
	ctx, cancel := context.WithCancelCause(context.Background())
	r := &Recorder{
		config: c, store: c.Archive.Store, cancel: cancel, ended: make(chan struct{}), progress: make(chan struct{}), leases: make(chan int64, maxLeases),
		check: make(signal, 1), resume: make(signal, 1), upload: make(signal, 1), changed: make(signal, 1), disconnect: func(error) {},
	}
	r.clock, r.notBefore, r.bases, r.continuesTail = r.readClock(), c.NotBefore, c.TailBases, c.Tail != nil
	go func() {
		defer close(r.ended)
		defer release()
		var both sync.WaitGroup
		both.Go(func() { r.follow(ctx) })
		both.Go(func() { r.uploadAll(ctx) })
		both.Wait()
		r.locked(r.eraseAll)
	}()
	return r, nil
}

var errEnded = errors.New("the recording has ended")

// Close stops at once, and drops what is not uploaded. Call Drain first to keep it.
func (r *Recorder) Close() {
	r.cancel(errEnded)
	<-r.ended
}

func (r *Recorder) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// State returns the current state.
func (r *Recorder) State() State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

// End returns the latest time of any segment, including those that wait for the store.
func (r *Recorder) End() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return timeline.Later(r.end.Time, r.notBefore)
}

// SetBases names the snapshots of a stored segment's chain. They show whether a reconnection has reached the same cluster if
// the chain has no change yet, or if a snapshot was taken while the recorder was not connected.
func (r *Recorder) SetBases(of changes.Tail) {
	r.mu.Lock()
	defer r.mu.Unlock()
	awaitsTail := r.continuesTail && !r.tailUsed
	// The copy of a Talos cluster has the same source, but other revisions.
	isOwn := r.end.Revision != 0 && !snapshot.IsAcrossRestore(of.Last, r.end.Revision)
	if isCurrentChain := awaitsTail || isOwn && (r.continuesTail || of.Until.After(r.notBefore)); !isCurrentChain {
		return
	}
	r.bases.Ahead, r.bases.IsReplaced = of.Ahead, of.IsReplaced
	if of.Base != nil {
		r.bases.Base = new(*of.Base) // A copy lets the caller's listing be freed.
	}
}

// Changed receives a value after each round of uploads, and after a gap.
func (r *Recorder) Changed() <-chan struct{} { return r.changed }

// SetStore replaces the connection to the same store, such as for new credentials.
func (r *Recorder) SetStore(s store.Store) { r.locked(func() { r.store = s }) }

// archive returns Config.Archive with the current connection to the store.
func (r *Recorder) archive() changes.Archive {
	a := r.config.Archive
	r.locked(func() { a.Store = r.store })
	return a
}

var errHeld = errors.New("the recording is held")

// Hold stops the watch, or lets it continue where it stopped. Uploads go on.
func (r *Recorder) Hold(held bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch was := r.held; {
	case held:
		r.disconnect(errHeld)
	case was:
		r.resume.send()
	}
	r.held = held
}

// Break ends the chain, and counts a gap. The next chain needs a new snapshot.
func (r *Recorder) Break(why error) {
	r.locked(func() {
		r.disconnect(errHeld)
		r.cut()
		r.endedAt = time.Time{} // The chain is in doubt, so no idle period is added to it.
		r.endChain(why)
	})
}

// Drain holds the recording, and waits until all that was received and the idle period after it are uploaded, or an upload fails.
func (r *Recorder) Drain(ctx context.Context) error {
	r.Hold(true)
	r.locked(func() {
		r.cut()
		r.storeIdlePeriod()
		r.state.UploadError = nil
	})
	r.upload.send()
	return r.await(ctx, func() (bool, error) { return len(r.queue) == 0 && len(r.notes) == 0, r.state.UploadError })
}

// Flush waits until the store has every change that etcd had at the call. It fails as soon as an upload does. If the watch
// fails, it first waits for the segments that have ended, so that the caller's next snapshot can record them.
func (r *Recorder) Flush(ctx context.Context) error {
	var began reading
	r.locked(func() {
		r.checkClock()
		began = r.clock
		r.flushFrom, r.state.UploadError = began.wall, nil
	})
	r.check.send()
	r.upload.send()
	return r.await(ctx, func() (bool, error) {
		if len(r.queue) > 0 && r.state.UploadError == nil {
			return !r.confirmed.Before(began.wall), nil
		}
		return !r.confirmed.Before(began.wall), cmp.Or(r.state.WatchError, r.state.UploadError)
	})
}

// await calls done with the lock held, until it returns true or an error.
func (r *Recorder) await(ctx context.Context, done func() (bool, error)) error {
	for {
		r.mu.Lock()
		progress := r.progress
		ok, err := done()
		r.mu.Unlock()
		switch {
		case ok:
			return nil
		case err != nil:
			return err
		}
		select {
		case <-progress:
		case <-r.ended:
			return errEnded
		case <-ctx.Done():
			return fmt.Errorf("wait for the recording: %w", context.Cause(ctx))
		}
	}
}

// announce wakes the callers of await. The lock must be held.
func (r *Recorder) announce() {
	close(r.progress)
	r.progress = make(chan struct{})
}
