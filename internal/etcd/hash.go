package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// probeKey is for requests whose only purpose is their revision or their log entry. It does not exist.
const probeKey = "/quorate.dev/no-such-key"

// Revision returns the revision of the member at the client's endpoints after a linearizable read.
func (c *Client) Revision(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	response, err := c.etcd.Get(ctx, probeKey, clientv3.WithCountOnly())
	if err != nil {
		return 0, fmt.Errorf("read the revision: %w", c.reached(err))
	}
	return response.Header.Revision, nil
}

// CompactedRevision returns the revision of the last compaction, or 0 if there was none.
func (c *Client) CompactedRevision(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	// Only a watch reports that revision. Without a compaction, it would read the whole history.
	if _, err := c.etcd.Get(ctx, probeKey, clientv3.WithRev(1)); err == nil {
		return 0, nil
	} else if !errors.Is(err, rpctypes.ErrCompacted) {
		return 0, fmt.Errorf("find the last compaction: %w", c.reached(err))
	}
	if response := <-c.etcd.Watch(ctx, probeKey, clientv3.WithRev(1)); response.CompactRevision > 0 {
		return response.CompactRevision, nil
	}
	return 0, errors.New("find the last compaction: the watch did not report it")
}

// HasKeys reports whether any key exists at a revision. etcd walks its whole index for that.
func (c *Client) HasKeys(ctx context.Context, revision int64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	response, err := c.etcd.Get(ctx, "", clientv3.WithFromKey(), clientv3.WithRev(revision), clientv3.WithCountOnly(), clientv3.WithSerializable())
	if err != nil {
		return false, fmt.Errorf("count the keys at revision %d: %w", revision, c.reached(err))
	}
	return response.Count > 0, nil
}

// Hash returns the hash of a member's history up to a revision, and the compaction at which the
// hashed history begins. The member applies no writes while it reads its database for that. The
// exception is the revision of a recent compaction, whose hash etcd has kept in memory. Revision 0
// stands for the current one, and is never answered from memory.
func (c *Client) Hash(ctx context.Context, revision int64) (hash uint32, compacted int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	response, err := etcdserverpb.NewMaintenanceClient(c.etcd.ActiveConnection()).HashKV(ctx, &etcdserverpb.HashKVRequest{Revision: revision})
	if err != nil {
		return 0, 0, fmt.Errorf("hash the data at revision %d: %w", revision, c.reached(err))
	}
	return response.Hash, response.CompactRevision, nil
}
