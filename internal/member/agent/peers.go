package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
)

var errPeerUnreachable = errors.New("this pod cannot reach the peer URL")

// checkPeers fails unless this pod can connect to the peer port of a voter. etcd would otherwise exit with
// "discovery failed", as it does after a restore while DNS caches have the address of the founder's previous pod.
//
// In a cluster that belongs to somebody else, the pod must reach every voter, because a learner that never starts
// would block that cluster's membership changes. Only the pod can check that: a firewall or a NetworkPolicy need
// not admit the manager to that port.
func (c *Config) checkPeers(ctx context.Context, live rejoin.Live, timeout time.Duration) error {
	needsAll := len(c.Cluster.Source) > 0
	var failure error
	for _, m := range live.Members {
		if m.Learner {
			continue
		}
		if err := connectToAny(ctx, m.PeerURLs, timeout); err != nil {
			failure = cmp.Or(failure, fmt.Errorf("%w: %w of member %s: %w", errNotYet, errPeerUnreachable, m.Name, err))
		} else if !needsAll {
			return nil
		}
	}
	return failure
}

func connectToAny(ctx context.Context, urls []string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var errs []error
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			return err
		}
		if err = dial.Reach(ctx, u.Host); err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", text, err))
	}
	return errors.Join(errs...)
}
