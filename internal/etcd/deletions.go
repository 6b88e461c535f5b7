package etcd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

const (
	// maxDeletions bounds the memory of Deletions to about 10 MiB.
	maxDeletions = 250_000
	// progressInterval is how often Await asks again, because etcd ignores the request while the watch is catching up.
	progressInterval = 20 * time.Millisecond
	catchUpTimeout   = time.Minute
)

// ErrManyDeletions ends a watch of deletions that would take too much memory.
var ErrManyDeletions = fmt.Errorf("more than %d keys were deleted", maxDeletions)

// Deletions remembers which keys were deleted after a revision. A transaction cannot find that out,
// because a deleted key compares like one that never existed.
type Deletions struct {
	next   Watch
	stream grpc.ClientStream
	cancel context.CancelFunc
	// advanced signals that complete has risen, and ended is closed once err is set.
	advanced, ended chan struct{}
	err             error

	mutex sync.Mutex
	keys  map[[16]byte]struct{}
	// complete is the revision up to which keys has every deletion.
	complete int64
}

// WatchDeletions follows the keys with a prefix until Close. It returns once it has caught up with current, which is the
// cluster's revision. It fails with rpctypes.ErrCompacted or rpctypes.ErrFutureRev if etcd does not have the revision
// after, and otherwise like Backlog.Check.
func (c *Client) WatchDeletions(ctx context.Context, prefix string, after, current int64, maxRequest int) (*Deletions, error) {
	from, end := PrefixRange(prefix)
	// A watch that starts at the compacted revision would miss its deletions (etcd issue 18089).
	if _, err := c.rawRange(ctx, &etcdserverpb.RangeRequest{Key: from, Revision: after, CountOnly: true}); err != nil {
		return nil, fmt.Errorf("read revision %d: %w", after, c.explain(err))
	}
	// etcd reads the writes of all keys, whatever the watch selects.
	watchAll := func(ctx context.Context, from int64) (Watch, error) {
		return c.Watch(ctx, c.options.ClusterID, from, MaxBacklogBytes, largeSteps.meter(ctx))
	}
	backlog := Backlog{First: after + 1, Last: current, MaxRevisions: MaxDeletionsBacklog, MaxRequest: maxRequest, Usage: c.Usage, Watch: watchAll}
	if err := backlog.Check(ctx); errors.Is(err, ErrLargeResponse) {
		return nil, ErrLargeBacklog // To the caller, ErrLargeResponse would mean deletions with the prefix.
	} else if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	next, stream, err := c.watch(ctx, c.options.ClusterID, maxValuesResponse, &etcdserverpb.WatchCreateRequest{
		Key: from, RangeEnd: end, StartRevision: after + 1, Filters: []etcdserverpb.WatchCreateRequest_FilterType{etcdserverpb.WatchCreateRequest_NOPUT},
	})
	if err != nil {
		cancel()
		return nil, err
	}
	d := &Deletions{next: next, stream: stream, cancel: cancel, advanced: make(chan struct{}, 1), ended: make(chan struct{}), keys: map[[16]byte]struct{}{}, complete: after}
	go func() {
		defer close(d.ended)
		for d.err == nil {
			d.err = d.receive()
		}
	}()
	if err := d.Await(ctx, current); err != nil {
		d.Close()
		return nil, backlog.Failure(err)
	}
	return d, nil
}

// turns limits how many steps of measurements receive more than maxValuesResponse at once.
type turns chan struct{}

// largeSteps is shared by the process, because such a step takes up to twice MaxBacklogBytes of memory.
var largeSteps = make(turns, 1)

// meter returns a function for Client.Watch that makes a large step wait for a turn, which lasts until ctx ends.
func (t turns) meter(ctx context.Context) func(bytes int) error {
	awaitTurn := sync.OnceFunc(func() {
		select {
		case t <- struct{}{}:
			context.AfterFunc(ctx, func() { <-t })
		case <-ctx.Done():
		}
	})
	var received atomic.Int64
	return func(bytes int) error {
		if received.Add(int64(bytes)) > maxValuesResponse {
			awaitTurn()
		}
		return nil
	}
}

func (d *Deletions) receive() error {
	hasEvents := false
	response, err := d.next(func(e Event) error {
		d.mutex.Lock()
		defer d.mutex.Unlock()
		if hasEvents = true; len(d.keys) == maxDeletions {
			return ErrManyDeletions
		}
		d.keys[hashOf(e.Key)] = struct{}{}
		return nil
	})
	if err != nil || hasEvents { // Only the revision of a progress notification says that no event is outstanding.
		return err
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.complete = max(d.complete, response.Revision)
	select {
	case d.advanced <- struct{}{}:
	default:
	}
	return nil
}

// Await returns once Has knows of every deletion up to a revision. It is not safe for concurrent use.
func (d *Deletions) Await(ctx context.Context, revision int64) error {
	timeout := time.AfterFunc(catchUpTimeout, d.cancel) // That also ends a Send that blocks.
	defer timeout.Stop()
	for !d.reaches(revision) {
		request := &etcdserverpb.WatchRequest_ProgressRequest{ProgressRequest: &etcdserverpb.WatchProgressRequest{}}
		_ = d.stream.SendMsg(&etcdserverpb.WatchRequest{RequestUnion: request}) // The receiver reports why it failed.
		select {
		case <-d.advanced:
		case <-time.After(progressInterval):
		case <-d.ended:
			if !timeout.Stop() {
				return errors.New("watch for deleted keys: the watch does not catch up")
			}
			return fmt.Errorf("watch for deleted keys: %w", d.err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (d *Deletions) reaches(revision int64) bool {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.complete >= revision
}

// Has reports whether a key was deleted, even if it was created again.
func (d *Deletions) Has(key []byte) bool {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	_, deleted := d.keys[hashOf(key)]
	return deleted
}

// Close ends the watch.
func (d *Deletions) Close() {
	d.cancel()
	<-d.ended
}

func hashOf(key []byte) [16]byte {
	sum := sha256.Sum256(key)
	return [16]byte(sum[:])
}
