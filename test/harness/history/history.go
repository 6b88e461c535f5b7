// Package history writes to etcd at random, remembers what a live read gave at each revision, and
// compares snapshots and restored clusters with that.
package history

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/snapshot"
)

// keys is small, so that keys are often overwritten, deleted and created again.
const keys = 12

// History is the only writer of a cluster. It is not safe for concurrent use.
type History struct {
	// Revision is the last one that was read.
	Revision int64
	// TTLs has the lifetime of every lease that was granted, in seconds. None expires during a test.
	TTLs map[int64]int64

	random *rand.Rand
	states map[int64][]*mvccpb.KeyValue
	leases []clientv3.LeaseID
}

// New returns the history of a cluster that has never been written to.
func New(seed uint64) *History {
	return &History{Revision: 1, TTLs: map[int64]int64{}, random: rand.New(rand.NewPCG(seed, 0)), states: map[int64][]*mvccpb.KeyValue{1: nil}}
}

// Step sends one request: a put, a transaction, a deletion of a range, or a lease's grant or revocation.
// After an error, which leaves open whether it was applied, it can be called again.
func (h *History) Step(ctx context.Context, c *clientv3.Client) error {
	if err := h.write(ctx, c); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return err
	}
	return h.Read(ctx, c)
}

func (h *History) write(ctx context.Context, c *clientv3.Client) (err error) {
	switch n := h.random.IntN(20); {
	case n < 3:
		var lease *clientv3.LeaseGrantResponse
		if lease, err = c.Grant(ctx, 3600+h.random.Int64N(3600)); err != nil {
			return err
		}
		h.leases, h.TTLs[int64(lease.ID)] = append(h.leases, lease.ID), lease.TTL
		_, err = c.Put(ctx, key(h.random.IntN(keys)), "leased", clientv3.WithLease(lease.ID))
	case n < 5 && len(h.leases) > 0:
		i := h.random.IntN(len(h.leases))
		id := h.leases[i]
		h.leases = slices.Delete(h.leases, i, i+1)
		_, err = c.Revoke(ctx, id)
	case n < 7:
		first := h.random.IntN(keys)
		_, err = c.Delete(ctx, key(first), clientv3.WithRange(key(first+1+h.random.IntN(4))))
	case n < 13:
		var ops []clientv3.Op
		for _, k := range h.random.Perm(keys)[:2+h.random.IntN(4)] {
			if h.random.IntN(4) == 0 {
				ops = append(ops, clientv3.OpDelete(key(k)))
			} else {
				ops = append(ops, h.put(k))
			}
		}
		_, err = c.Txn(ctx).Then(ops...).Commit()
	default:
		_, err = c.Do(ctx, h.put(h.random.IntN(keys)))
	}
	return err
}

// key returns a name that is not valid UTF-8.
func key(i int) string { return fmt.Sprintf("/history/%02d\xff", i) }

func (h *History) put(k int) clientv3.Op {
	value := strings.Repeat(fmt.Sprintf("%02x", h.random.IntN(256)), []int{0, 1, 20, 3000}[h.random.IntN(4)])
	if len(h.leases) > 0 && h.random.IntN(3) == 0 {
		return clientv3.OpPut(key(k), value, clientv3.WithLease(h.leases[h.random.IntN(len(h.leases))]))
	}
	return clientv3.OpPut(key(k), value)
}

// Read reads all keys at each revision that is new.
func (h *History) Read(ctx context.Context, c *clientv3.Client) error {
	now, err := c.Get(ctx, key(0), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	for ; h.Revision < now.Header.Revision; h.Revision++ {
		all, err := c.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(h.Revision+1))
		if err != nil {
			return err
		}
		h.states[h.Revision+1] = all.Kvs
	}
	return nil
}

// Compact compacts at one of the last revisions that were read, and does not wait until that has finished.
func (h *History) Compact(ctx context.Context, c *clientv3.Client) error {
	if _, err := c.Compact(ctx, max(1, h.Revision-h.random.Int64N(3))); !errors.Is(err, rpctypes.ErrCompacted) {
		return err
	}
	return nil
}

// CheckFile fails unless a snapshot ends at a revision, with the keys that a live read gave.
func (h *History) CheckFile(ctx context.Context, w *snapshot.Worker, path string, revision int64) error {
	var got []*mvccpb.KeyValue
	var held snapshot.Revisions
	for r, err := range w.Records(ctx, path, snapshot.Query{Held: &held}) {
		if err != nil {
			return err
		}
		got = append(got, &mvccpb.KeyValue{Key: r.Key, Value: r.Value, CreateRevision: r.CreateRevision, ModRevision: r.ModRevision, Version: r.Version, Lease: r.Lease})
	}
	if held.Last != revision {
		return fmt.Errorf("the snapshot ends at revision %d, want %d", held.Last, revision)
	}
	return h.compare(got, revision)
}

func (h *History) compare(got []*mvccpb.KeyValue, revision int64) error {
	want, ok := h.states[revision]
	if !ok || len(got) != len(want) {
		return fmt.Errorf("revision %d has %d keys, want %d (it was read: %v)", revision, len(got), len(want), ok)
	}
	for i := range want {
		if !proto.Equal(got[i], want[i]) {
			return fmt.Errorf("revision %d has %s, want %s", revision, describe(got[i]), describe(want[i]))
		}
	}
	return nil
}

func describe(kv *mvccpb.KeyValue) string {
	return fmt.Sprintf("%q=%.10q (%d bytes, version %d, revisions %d and %d, lease %x)", kv.Key, kv.Value, len(kv.Value), kv.Version, kv.CreateRevision, kv.ModRevision, kv.Lease)
}
