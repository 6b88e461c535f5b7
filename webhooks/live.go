package webhooks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
)

// Live reads objects of the gate's own group as they are now, never from a
// cache.
type Live = kube.Reader

// unread refuses a request for want of an answer. It advises no retry for a namespace that is too large, because a retry does not
// make it smaller.
func unread(b budget, causes map[cel.LiveTarget]error) error {
	explained, remedy := &cel.UnreadError{Causes: map[cel.LiveTarget]error{}}, "try again"
	for target, err := range causes {
		explained.Causes[target] = errors.New(b.cause(err))
		if errors.Is(err, kube.ErrTooMany) {
			remedy = fmt.Sprintf("and retrying will not help until you delete %s that are no longer needed, such as completed operations",
				target.Resource)
		} else if errors.Is(err, dial.ErrTooLong) {
			remedy = "and retrying will not help until you delete or shrink the largest objects; check their labels and annotations"
		}
	}
	return refuseForNow(liveRead, "%v; nothing was changed, %s", explained, remedy)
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
