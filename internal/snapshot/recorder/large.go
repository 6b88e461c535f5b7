package recorder

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/etcd"
)

// maxLargeResponse bounds a response that has a turn of Budget.LargeResponses. It holds the deletion of 500,000 keys of 50 bytes.
const maxLargeResponse = 32 << 20

// largeResponseWait is shorter than callTimeout, because the connection's other calls wait too.
const largeResponseWait = 3 * time.Second

var errNoTurn = errors.New("the manager has no memory for a large watch response")

// intake makes a response that outgrows its recording's own memory wait for a turn.
type intake struct {
	config *Config
	// fail ends the session.
	fail context.CancelCauseFunc

	mu    sync.Mutex
	bytes int
	// release is nil without a turn.
	release func()
}

// add counts bytes of the response that is arriving.
func (i *intake) add(ctx context.Context, bytes int) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.bytes += bytes; i.bytes <= i.config.MaxResponse || i.release != nil {
		return nil
	}
	if ctx.Err() != nil { // Nothing would release the turn.
		return context.Cause(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, largeResponseWait)
	defer cancel()
	release, err := i.config.Budget.awaitLargeResponse(ctx, i.config.Archive.Owner.Namespace)
	if err != nil {
		err = fmt.Errorf("%w: %w", errNoTurn, err)
		i.fail(err)
		return err
	}
	slow := time.AfterFunc(maxStall, func() { i.fail(errStalled) }) // Other namespaces need the turn.
	i.release = func() {
		slow.Stop()
		release()
	}
	return nil
}

// wrap makes a watch give up its turn after each response, and explains a response beyond its limit.
func (i *intake) wrap(next etcd.Watch, limit int) etcd.Watch {
	return func(each func(etcd.Event) error) (etcd.Response, error) {
		defer i.reset()
		response, err := next(each)
		if errors.Is(err, etcd.ErrLargeResponse) {
			err = fmt.Errorf("%w: more than %s, from the deletion of very many keys or a catch-up of large values", err, format.Bytes(int64(limit)))
		}
		return response, err
	}
}

// reset is called after each response, and after the session has ended.
func (i *intake) reset() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.release != nil {
		i.release()
	}
	i.bytes, i.release = 0, nil
}
