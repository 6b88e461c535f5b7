package agent

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
)

// checkPeers fails unless this pod can connect to the peer port of every voter. A learner that cannot would
// never start, and would block the membership changes of a cluster that belongs to somebody else. Only the
// pod can check that: a firewall or a NetworkPolicy need not admit the manager to that port.
func checkPeers(ctx context.Context, live rejoin.Live, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, m := range live.Members {
		if m.Learner {
			continue
		}
		if err := connectToAny(ctx, m.PeerURLs); err != nil {
			return fmt.Errorf("%w: this pod cannot reach the peer URL of member %s: %w", errNotYet, m.Name, err)
		}
	}
	return nil
}

func connectToAny(ctx context.Context, urls []string) error {
	var errs []error
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			return err
		}
		connection, err := (&dial.Dialer{}).Dial(ctx, u.Host)
		if err == nil {
			return connection.Close()
		}
		errs = append(errs, fmt.Errorf("%s: %w", text, err))
	}
	return errors.Join(errs...)
}
