package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/limit"
	"github.com/quorate/quorate/internal/snapshot"
)

// Errors of a budget that is used up.
var (
	ErrNoMemory  = errors.New("the manager has no memory for another recording")
	ErrNoScratch = errors.New("there is no scratch space for more changes")
)

// Budget bounds what the recordings of one process use. A nil Budget has no limits.
type Budget struct {
	// Memory is in bytes. Each recording takes its MaxResponse.
	Memory Limit
	// Shared, if it is set, has the recordings for which Memory has no room.
	Shared *Shared
	// Disk is for segments that wait for their upload, in bytes.
	Disk Limit
	// Uploads is how many large segments are uploaded at once. Each takes 8 MiB of memory.
	Uploads Limit
	// LargeResponses is how many responses beyond their MaxResponse are received at once. Each takes up to 64 MiB of memory.
	LargeResponses Limit
	// Pool, if it is set, also counts the disk space.
	Pool *snapshot.Pool
}

// Shared is the memory of recordings that reserve none for their responses. Most responses are small, so many
// more recordings fit, but others can delay a large one.
type Shared struct {
	// Memory is in bytes. Each recording takes sharedRecording.
	Memory Limit
	// Responses is how many responses beyond smallResponse are received at once. Each takes up to DefaultMaxResponse.
	Responses Limit
}

// sharedRecording covers a recording's connections, its buffers and a smallResponse.
const sharedRecording = 1 << 20

// Limit is an amount that namespaces share.
type Limit struct {
	All, PerNamespace int64
	// Subject says in an error what PerNamespace limits. It may be empty.
	Subject string

	used limit.Counter
}

// take returns which limit does not allow the amount, or "" if it was taken.
func (l *Limit) take(namespace string, amount int64) (exceeded string) {
	switch err := l.used.TryAcquire(namespace, amount, limit.Max{All: l.All, PerKey: l.PerNamespace}); {
	case errors.Is(err, limit.ErrPerKey):
		return cmp.Or(l.Subject, "the recordings of this namespace") + " are limited to " + format.Bytes(l.PerNamespace)
	case err != nil:
		return "the recordings of all namespaces are limited to " + format.Bytes(l.All)
	}
	return ""
}

func (b *Budget) takeMemory(namespace string, bytes int64) (release func(), isShared bool, _ error) {
	if b == nil {
		return func() {}, false, nil
	}
	from := &b.Memory
	exceeded := from.take(namespace, bytes)
	if isShared = exceeded != "" && b.Shared != nil; isShared {
		from, bytes = &b.Shared.Memory, sharedRecording
		exceeded = from.take(namespace, bytes)
	}
	if exceeded != "" {
		return nil, false, fmt.Errorf("%w: this one needs %s, and %s", ErrNoMemory, format.Bytes(bytes), exceeded)
	}
	return func() { from.used.Release(namespace, bytes) }, isShared, nil
}

func (b *Budget) takeDisk(namespace, dir string, bytes int64) error {
	if b == nil {
		return nil
	}
	if exceeded := b.Disk.take(namespace, bytes); exceeded != "" {
		return fmt.Errorf("%w: %s", ErrNoScratch, exceeded)
	}
	if b.Pool == nil {
		return nil
	}
	if err := b.Pool.Reserve(dir, bytes); err != nil {
		b.Disk.used.Release(namespace, bytes)
		return fmt.Errorf("%w: %w", ErrNoScratch, err)
	}
	return nil
}

func (b *Budget) releaseDisk(namespace string, bytes int64) {
	if b == nil {
		return
	}
	if b.Disk.used.Release(namespace, bytes); b.Pool != nil {
		b.Pool.Release(bytes)
	}
}

// smallUpload is the size up to which an upload needs no turn, so that dead stores cannot hold up ordinary recordings.
const smallUpload = 512 << 10

func (b *Budget) awaitUpload(ctx context.Context, namespace string, bytes int64) (release func(), _ error) {
	if b == nil || bytes <= smallUpload {
		return func() {}, nil
	}
	return b.Uploads.awaitTurn(ctx, namespace, "uploads")
}

func (b *Budget) awaitLargeResponse(ctx context.Context, namespace string) (release func(), _ error) {
	if b == nil {
		return func() {}, nil
	}
	return b.LargeResponses.awaitTurn(ctx, namespace, "large watch responses")
}

func (b *Budget) awaitSharedResponse(ctx context.Context, namespace string) (release func(), _ error) {
	return b.Shared.Responses.awaitTurn(ctx, namespace, "watch responses")
}

func (l *Limit) awaitTurn(ctx context.Context, namespace, what string) (release func(), _ error) {
	if err := l.used.Acquire(ctx, namespace, 1, limit.Max{All: l.All, PerKey: l.PerNamespace}); err != nil {
		return nil, fmt.Errorf("wait for the %s of other recordings: %w", what, err)
	}
	return func() { l.used.Release(namespace, 1) }, nil
}
