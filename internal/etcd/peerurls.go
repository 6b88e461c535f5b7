package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// SetPeerURLs replaces the peer URLs of a member. etcd does not check them.
func (c *Client) SetPeerURLs(ctx context.Context, id uint64, urls []string) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.MemberUpdate(ctx, id, urls); err != nil {
		return fmt.Errorf("update a member: %w", err)
	}
	return nil
}

var errNoEndpoint = errors.New("none of the client endpoints leads to it")

// statusOf is status for one member. With Options.SharedURLs it asks all URLs at once, so that a silent member hides no other.
func (c *Client) statusOf(ctx context.Context, clusterID, id uint64, urls []string) (_ *etcdserverpb.StatusResponse, url string, err error) {
	if !c.options.SharedURLs {
		return c.status(ctx, clusterID, urls)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		status *etcdserverpb.StatusResponse
		url    string
		err    error
	}
	answers := make(chan answer, len(urls))
	for i := range urls {
		go func() {
			status, url, err := c.status(ctx, clusterID, urls[i:i+1])
			answers <- answer{status, url, err}
		}()
	}
	for range urls {
		a := <-answers
		if err = cmp.Or(err, a.err); a.err == nil && a.status.GetHeader().GetMemberId() == id {
			return a.status, a.url, nil
		}
	}
	return nil, "", cmp.Or(err, errNoEndpoint)
}
