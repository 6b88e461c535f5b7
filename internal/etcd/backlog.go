package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A watch's backlog is all that was written since the revision that it needs next. For each 1,000 revisions that etcd
// sends of it, etcd copies the whole backlog into memory, and blocks all writes meanwhile (syncWatchers in etcd's mvcc).
const (
	// MaxBacklogBytes bounds a backlog that may be asked for.
	MaxBacklogBytes = 64 << 20
	// MaxBacklogRevisions bounds that of a recording, and MaxDeletionsBacklog that of WatchDeletions, in revisions.
	MaxBacklogRevisions = 20_000
	MaxDeletionsBacklog = 100_000
	// fewRevisions cost a member no more than the ordinary responses of a running watch.
	fewRevisions = 4
	// eventOverhead is about how much memory etcd needs for an event besides its key and value.
	eventOverhead = 256
	// smallDatabase is the size up to which a database cannot have a large backlog. Events are larger in memory than on disk.
	smallDatabase = MaxBacklogBytes / 2
	// maxStepBytes is the most that one step of a measurement can make etcd read.
	maxStepBytes = 2 * MaxBacklogBytes
	// timePerRevision is enough for a measurement at DefaultMaxRequest. etcd answers a step every 100 ms.
	timePerRevision = 2250 * time.Microsecond

	// DefaultMaxRequest is etcd's default max-request-bytes.
	DefaultMaxRequest = 1536 << 10
)

// Errors after which no member must be asked for the same backlog.
var (
	ErrLargeBacklog = fmt.Errorf("the missed changes exceed %d MiB or have too many revisions, and catching up could overload etcd", MaxBacklogBytes>>20)
	ErrCatchUp      = errors.New("catching up failed, and repeating it could overload another member")
)

// ErrInterrupted says that a member failed while it had too little to send for that to be the likely cause. The caller
// may try again, but only once, because the size of a deletion is unknown.
var ErrInterrupted = errors.New("reading a few missed changes was interrupted")

// MaxRequestOf returns an Etcd's max-request-bytes, but no less than the default, with which its members may still run.
func MaxRequestOf(e *v1alpha1.Etcd) int {
	if e.Spec.Etcd != nil && e.Spec.Etcd.Options != nil {
		if n, err := strconv.ParseInt(string((*e.Spec.Etcd.Options)["max-request-bytes"]), 10, 32); err == nil {
			return max(int(n), DefaultMaxRequest)
		}
	}
	return DefaultMaxRequest
}

// Usage is how many bytes of its database a member had in use at a revision.
type Usage struct {
	Member          uint64
	Revision, Bytes int64
}

// Usage asks one of the members at the client's endpoints.
func (c *Client) Usage(ctx context.Context) (Usage, error) {
	status, err := c.memberStatus(ctx)
	if err != nil {
		return Usage{}, err
	}
	return Usage{Member: status.GetHeader().GetMemberId(), Revision: status.GetHeader().GetRevision(), Bytes: status.GetDbSizeInUse()}, nil
}

// Growth estimates the size of recent writes from frequent readings of one member's Usage. It adds up only
// the increases, so that a compaction hides no more than what was written while it ran.
type Growth struct {
	last      Usage
	increases []increase
}

// increase is how much the database grew with the revisions after one, up to another.
type increase struct{ after, last, bytes int64 }

// Add takes in the next reading. It ignores those of other members than the first, whose sizes are not comparable.
func (g *Growth) Add(u Usage) {
	if g.last == (Usage{}) {
		g.last = u
	}
	if u.Member != g.last.Member {
		return
	}
	if u.Revision > g.last.Revision && u.Bytes > g.last.Bytes {
		g.increases = append(g.increases, increase{after: g.last.Revision, last: u.Revision, bytes: u.Bytes - g.last.Bytes})
	}
	g.last = u
}

// After returns the bytes that were written after a revision, and forgets the earlier writes.
func (g *Growth) After(revision int64) (bytes int64) {
	g.increases = slices.DeleteFunc(g.increases, func(i increase) bool { return i.last <= revision })
	for _, i := range g.increases {
		perRevision := i.bytes / (i.last - i.after)
		bytes += perRevision * (i.last - max(i.after, revision))
	}
	return bytes
}

// Backlog is the revisions that a watch would have to catch up on.
type Backlog struct {
	// First is the revision that the watch would start at, and Last the cluster's current one.
	First, Last int64
	// MaxRevisions bounds a backlog that is measured, with the writes during the measurement. It also sets the deadline.
	MaxRevisions int64
	// MaxRequest is the members' max-request-bytes, which bounds the values of one revision. It does not bound the keys
	// that a range deletion or the end of a lease removes. etcd cannot count those without reading them.
	MaxRequest int
	Usage      func(context.Context) (Usage, error)
	// Watch follows all keys from a revision, until ctx ends.
	Watch func(ctx context.Context, from int64) (Watch, error)
}

// Check must precede every watch from a past revision. It fails with ErrLargeBacklog, with a watch's ErrCompacted or
// ErrLargeResponse, or with ErrCatchUp or ErrInterrupted if the size could not be measured. After any other error, the
// member was not asked for changes, and another one may be tried.
//
// The growth of the database since First would be no proof: a compaction frees an unknown amount, and etcd
// reports that only at a later write. So Check measures the changes themselves.
func (b Backlog) Check(ctx context.Context) error {
	if b.mostBytesBefore(b.Last+1) <= MaxBacklogBytes {
		return nil
	}
	usage, err := b.Usage(ctx)
	if err != nil {
		return err
	}
	holdsBacklog := usage.Revision >= b.Last && usage.Bytes > 0
	if holdsBacklog && usage.Bytes <= smallDatabase {
		return nil
	}
	switch isSmall, err := b.measure(ctx, usage); {
	case errors.Is(err, ErrCompacted), errors.Is(err, ErrLargeResponse), errors.Is(err, ErrInterrupted):
		return err
	case err != nil:
		return fmt.Errorf("%w: measure the missed changes: %w", ErrCatchUp, err)
	case !isSmall:
		return ErrLargeBacklog
	}
	return nil
}

// IsCatchUp reports whether the backlog can be larger than a few ordinary responses.
func (b Backlog) IsCatchUp() bool { return b.Last+1-b.First > fewRevisions }

// Failure wraps the error of a watch that ended before it had sent the backlog in ErrCatchUp or ErrInterrupted.
func (b Backlog) Failure(err error) error {
	if b.IsCatchUp() {
		return fmt.Errorf("%w: %w", ErrCatchUp, err)
	}
	return fmt.Errorf("%w: %w", ErrInterrupted, err)
}

// mostBytesBefore returns how large the backlog's revisions before one can be.
func (b Backlog) mostBytesBefore(revision int64) int64 {
	return min(revision-b.First, MaxBacklogBytes) * int64(b.MaxRequest) // The minimum prevents an overflow.
}

// measure walks back from the newest revision, because a watch costs etcd only what follows its start. Each step adds
// so few revisions that etcd reads at most maxStepBytes, even if they are as large as they can be.
func (b Backlog) measure(ctx context.Context, usage Usage) (isSmall bool, _ error) {
	slowdown := float64(b.MaxRequest) / DefaultMaxRequest // Larger requests make for shorter steps.
	ctx, cancel := context.WithTimeout(ctx, time.Duration(slowdown*float64(b.MaxRevisions))*timePerRevision)
	defer cancel()
	var growth Growth
	var measured int64
	for from := b.Last + 1; ; {
		growth.Add(usage)
		known := measured + growth.After(b.Last)
		switch {
		case known > MaxBacklogBytes, max(b.Last, usage.Revision)-b.First > b.MaxRevisions:
			return false, nil
		case known+b.mostBytesBefore(from) <= MaxBacklogBytes:
			return true, nil
		}
		last := from - 1
		step := max(1, (maxStepBytes-known)/int64(b.MaxRequest))
		from = max(b.First, from-step)
		stepCtx, endStep := context.WithCancel(ctx)
		next, err := b.Watch(stepCtx, from)
		if err != nil {
			endStep()
			return false, b.failureBetweenSteps(ctx, known, err)
		}
		bytes, err := sizeUpTo(next, last)
		endStep()
		if err != nil {
			return false, err
		}
		measured += bytes
		if usage, err = b.Usage(ctx); err != nil {
			return false, b.failureBetweenSteps(ctx, known+bytes, err)
		}
	}
}

// failureBetweenSteps judges a failure at which it is known how many bytes the member had to read. A member that shuts
// down fails in this way: it answers the step that it has accepted, and refuses the next call.
func (b Backlog) failureBetweenSteps(ctx context.Context, read int64, err error) error {
	if ctx.Err() != nil || read > fewRevisions*int64(b.MaxRequest) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrInterrupted, err)
}

// sizeUpTo returns the bytes that a watch sends up to a revision.
func sizeUpTo(next Watch, last int64) (bytes int64, err error) {
	for received := int64(0); err == nil && received < last; {
		_, err = next(func(e Event) error {
			received = e.ModRevision
			if received <= last {
				bytes += int64(len(e.Key)+len(e.Value)) + eventOverhead
			}
			return nil
		})
	}
	return bytes, err
}
