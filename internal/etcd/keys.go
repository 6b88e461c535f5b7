package etcd

import (
	"context"
	"fmt"
	"iter"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// keysPage is how many keys are asked for at once.
const keysPage = 1000

// maxKeysPage bounds such an answer, in bytes: a key of Kubernetes has some 500 at the most.
const maxKeysPage = 1 << 20

// Key is a key's name, and the revision of its last change.
type Key struct {
	Name     string
	Revision int64
}

// Keys are those that begin with prefix, sorted, all at the revision of the first
// answer. Values are not read. An error is the last that it gives; one is that the
// revision was compacted meanwhile.
func (c *Client) Keys(ctx context.Context, prefix string) iter.Seq2[Key, error] {
	return func(yield func(Key, error) bool) {
		from, revision := prefix, int64(0)
		for {
			page, err := c.keysFrom(ctx, from, prefix, revision)
			if err != nil {
				yield(Key{}, fmt.Errorf("list the keys of etcd: %w", err))
				return
			}
			for _, kv := range page.Kvs {
				from = string(kv.Key)
				if !yield(Key{from, kv.ModRevision}, nil) {
					return
				}
			}
			if !page.More {
				return
			}
			if revision == 0 {
				revision = page.Header.Revision
			}
			from += "\x00" // the next key that there can be
		}
	}
}

func (c *Client) keysFrom(ctx context.Context, from, prefix string, revision int64) (*etcdserverpb.RangeResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	page, err := etcdserverpb.NewKVClient(c.etcd.ActiveConnection()).Range(ctx, &etcdserverpb.RangeRequest{
		Key: []byte(from), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), Limit: keysPage, Revision: revision, KeysOnly: true,
	}, waiting, grpc.MaxCallRecvMsgSize(maxKeysPage))
	return page, rpctypes.Error(err)
}
