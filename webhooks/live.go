package webhooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
)

// Live reads objects of the gate's own group as they are now, never from a
// cache.
type Live = kube.Reader

// failedRead is a live read without an answer.
type failedRead struct {
	target cel.LiveTarget
	err    error
}

// readLive reads what the rules want to know of the world, all at once. A
// missing object is null; anything that could not be read refuses the request,
// since a rule must not judge a world that it has not seen.
func (g *Gate) readLive(ctx context.Context, b budget, targets map[string]cel.LiveTarget) (map[string]any, error) {
	if len(targets) == 0 {
		return nil, nil
	}
	ctx, cancel := b.bound(ctx)
	defer cancel()
	var (
		mu     sync.Mutex
		wg     sync.WaitGroup
		values = make(map[string]any, len(targets))
		failed []failedRead
	)
	for name, target := range targets {
		wg.Go(func() {
			value, err := kube.Read(ctx, g.live, target)
			mu.Lock()
			defer mu.Unlock()
			values[name] = value
			if err != nil {
				failed = append(failed, failedRead{target, err})
			}
		})
	}
	wg.Wait()
	if len(failed) > 0 {
		return nil, unread(b, failed...)
	}
	return values, nil
}

// unread refuses a request for want of an answer, in the same words whichever
// read failed first.
func unread(b budget, failed ...failedRead) error {
	parts := make([]string, 0, len(failed))
	for _, f := range failed {
		parts = append(parts, fmt.Sprintf("could not read %s: %s", described(f.target), b.cause(f.err)))
	}
	slices.Sort(parts)
	return refuseForNow(liveRead, "%s; nothing was changed, %s", strings.Join(parts, "; "), remedy(failed))
}

// remedy advises no retry for a namespace that is too large, because a retry does not make it smaller.
func remedy(failed []failedRead) string {
	for _, f := range failed {
		if errors.Is(f.err, kube.ErrTooMany) {
			return fmt.Sprintf("and retrying will not help until you delete %s that are no longer needed, such as completed operations", f.target.Resource)
		}
		if errors.Is(f.err, dial.ErrTooLong) {
			return "and retrying will not help until you delete or shrink the largest objects; check their labels and annotations"
		}
	}
	return "try again"
}

func described(t cel.LiveTarget) string {
	if t.Name == "" {
		return fmt.Sprintf("the %s in namespace %q", t.Resource, t.Namespace)
	}
	return fmt.Sprintf("%s %q in namespace %q", t.Resource, t.Name, t.Namespace)
}

// DefaultBudget is what a verdict may spend on asking the API server, all
// questions together. It leaves the webhook's 5 seconds room for the way there
// and back, so that people read our refusal and not a time-out.
const DefaultBudget = 3 * time.Second

// budget is the time that one request has left.
type budget struct {
	limit time.Duration
	until time.Time
}

func newBudget(limit time.Duration) budget {
	return budget{limit: limit, until: time.Now().Add(limit)}
}

// bound ends ctx with the budget.
func (b budget) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, b.until)
}

// cause puts an error of the API server's client into words.
func (b budget) cause(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Sprintf("no response from the API server within %s", b.limit)
	}
	return err.Error()
}
