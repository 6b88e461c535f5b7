package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// CheckRestored restores three members from a snapshot with the release's etcdutl, in dir. They must serve the
// keys and leases of a revision, and have equal hashes after more writes, a compaction and a restart of one.
// As many leases as the build of the snapshot has reported as unknown may have the lifetime that it has reported.
func (h *History) CheckRestored(
	ctx context.Context, release etcdcluster.Release, dir, path string, revision int64, built snapshot.Inspection,
) (err error) {
	cluster, err := etcdcluster.New(etcdcluster.Options{Dir: dir, Release: release, Token: "restored", Flags: []string{"--unsafe-no-fsync"}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()
	members := []*etcdcluster.Member{cluster.Member("r-0"), cluster.Member("r-1"), cluster.Member("r-2")}
	for _, m := range members {
		if err := release.Restore(ctx, path, m.DataDir, m, members...); err != nil {
			return err
		}
		if err := m.Restart(); err != nil {
			return err
		}
	}
	if err := cluster.Healthy(ctx, members...); err != nil {
		return err
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{members[0].ClientURL}, DialTimeout: 10 * time.Second})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // Closing reports only that its context ended.
	if err := h.checkServed(ctx, c, revision, built); err != nil {
		return err
	}
	last, err := writeMore(ctx, c)
	if err != nil {
		return err
	}
	// A member that restarts builds its index from the compacted file, and the others keep theirs.
	if err := errors.Join(members[2].Stop(), members[2].Restart(), cluster.Healthy(ctx, members...)); err != nil {
		return err
	}
	return equalHashes(ctx, c, members, last)
}

func (h *History) checkServed(ctx context.Context, c *clientv3.Client, revision int64, built snapshot.Inspection) error {
	all, err := c.Get(ctx, "", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	if err := h.compare(all.Kvs, revision); err != nil {
		return err
	}
	attached := map[int64]int{}
	for _, kv := range all.Kvs {
		if kv.Lease != 0 {
			attached[kv.Lease]++
		}
	}
	for id, count := range attached {
		lease, err := c.TimeToLive(ctx, clientv3.LeaseID(id), clientv3.WithAttachedKeys())
		if err != nil {
			return err
		}
		want := h.TTLs[id]
		if lease.GrantedTTL != want && built.UnknownLeases > 0 {
			want = built.UnknownLeaseTTL
			built.UnknownLeases--
		}
		if len(lease.Keys) != count || lease.GrantedTTL != want {
			return fmt.Errorf("lease %x has %d keys and %d seconds, want %d and %d", id, len(lease.Keys), lease.GrantedTTL, count, want)
		}
	}
	// etcd takes a key's next version from its index, which it has built by counting the records.
	for _, kv := range all.Kvs {
		answer, err := c.Txn(ctx).Then(clientv3.OpPut(string(kv.Key), "again"), clientv3.OpGet(string(kv.Key))).Commit()
		if err != nil {
			return err
		}
		if next := answer.Responses[1].GetResponseRange().Kvs[0]; next.Version != kv.Version+1 || next.CreateRevision != kv.CreateRevision {
			return fmt.Errorf("a write after %s gives %s", describe(kv), describe(next))
		}
	}
	return nil
}

// writeMore returns the revision at which it has compacted.
func writeMore(ctx context.Context, c *clientv3.Client) (int64, error) {
	more := New(1)
	for range 20 {
		if err := more.write(ctx, c); err != nil {
			return 0, err
		}
	}
	put, err := c.Put(ctx, key(0), "last")
	if err != nil {
		return 0, err
	}
	_, err = c.Compact(ctx, put.Header.Revision, clientv3.WithCompactPhysical())
	return put.Header.Revision, err
}

func equalHashes(ctx context.Context, c *clientv3.Client, members []*etcdcluster.Member, compacted int64) error {
	var ops []clientv3.Op
	for i := range keys {
		ops = append(ops, clientv3.OpPut(key(i), "after the restart"))
	}
	if _, err := c.Txn(ctx).Then(ops...).Commit(); err != nil {
		return err
	}
	hashes := map[uint32][]string{}
	for _, m := range members {
		hash, err := awaitHash(ctx, c, m, compacted)
		if err != nil {
			return fmt.Errorf("hash of %s: %w", m.Name, err)
		}
		hashes[hash] = append(hashes[hash], m.Name)
	}
	if len(hashes) != 1 {
		return fmt.Errorf("the members have different hashes: %v", hashes)
	}
	return nil
}

// awaitHash waits until a member has applied the revision after the compaction.
func awaitHash(ctx context.Context, c *clientv3.Client, m *etcdcluster.Member, compacted int64) (uint32, error) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		answer, err := c.HashKV(ctx, m.ClientURL, compacted+1)
		if err == nil && answer.CompactRevision == compacted {
			return answer.Hash, nil
		}
		select {
		case <-ctx.Done():
			return 0, errors.Join(ctx.Err(), err)
		case <-tick.C:
		}
	}
}
