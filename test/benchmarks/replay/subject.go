package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/product"
)

const (
	valueSize = 100
	// versions is how often each key changes, and perSegment about 30 seconds of a busy cluster.
	versions   = 10
	perSegment = 10_000
	perTxn     = 100
)

// events gives each change its own revision. Every twentieth key is deleted in the end.
func events(count int) iter.Seq[*mvccpb.Event] {
	keys, value := max(perTxn, count/versions), []byte(strings.Repeat("v", valueSize))
	return func(yield func(*mvccpb.Event) bool) {
		for i := range count {
			k := i % keys
			e := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: fmt.Appendf(nil, "/orders/%08x", uint32(k)*2654435761), ModRevision: int64(i + 2)}}
			if i >= keys && i+keys >= count && k%20 == 0 {
				e.Type = mvccpb.Event_DELETE
			} else {
				e.Kv.Value, e.Kv.CreateRevision, e.Kv.Version = value, int64(k+2), int64(i/keys+1)
			}
			if !yield(e) {
				return
			}
		}
	}
}

type subject struct {
	dir     string
	release etcdcluster.Release
	worker  *snapshot.Worker
	key     *snapshot.Key
}

func newSubject(ctx context.Context, dir string) (*subject, error) {
	root, err := product.Root(ctx)
	if err != nil {
		return nil, err
	}
	program, err := product.Build(ctx, root, "quorate")
	if err != nil {
		return nil, err
	}
	releases, err := etcdcluster.Releases(ctx, "3.6", os.Stderr)
	if err != nil {
		return nil, err
	}
	s := &subject{dir: dir, release: releases[0], worker: &snapshot.Worker{Command: []string{program, snapshot.Role}}}
	if s.key, err = snapshot.DeriveKey([]byte("cluster: {id: a, secret: b}\nsecrets: {secretboxencryptionsecret: c}\n")); err != nil {
		return nil, err
	}
	return s, s.withEtcd(ctx, func(c *etcdcluster.Cluster, m *etcdcluster.Member) error { return c.Snapshot(ctx, m, s.base()) })
}

func (s *subject) base() string { return filepath.Join(s.dir, "base") }

// withEtcd runs an empty cluster of one member.
func (s *subject) withEtcd(ctx context.Context, use func(*etcdcluster.Cluster, *etcdcluster.Member) error) (err error) {
	dir := filepath.Join(s.dir, "etcd")
	c, err := etcdcluster.New(etcdcluster.Options{Dir: dir, Release: s.release, Token: "t"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close(), os.RemoveAll(dir)) }()
	m := c.Member("m-0")
	if err := c.Form(ctx, []*etcdcluster.Member{m}, nil); err != nil {
		return err
	}
	return use(c, m)
}

// record fills a store with the empty snapshot, and with so many changes after it.
func (s *subject) record(ctx context.Context, name string, count int) (a changes.Archive, err error) {
	a = changes.Archive{Key: s.key, Owner: changes.Owner{Namespace: "shop", Cluster: "orders"}, Worker: s.worker, Scratch: s.dir}
	if a.Store, err = store.NewFolder(filepath.Join(s.dir, name)); err != nil {
		return a, err
	}
	source, position := changes.Source{EtcdUID: "uid", EtcdClusterID: "1"}, changes.Position{Revision: 1, Time: time.Now()}
	_, err = stored.Taking{Store: a.Store, Key: a.Key, Inspector: s.worker, Now: time.Now}.StoreFile(ctx, snapshot.Meta{
		Name: snapshot.SnapshotName(position.Time), Time: position.Time, Namespace: "shop", Cluster: "orders", EtcdUID: source.EtcdUID, EtcdClusterID: source.EtcdClusterID,
	}, s.base())
	if err != nil {
		return a, err
	}
	for batch := range batches(count, perSegment) {
		var object bytes.Buffer
		w, err := changes.NewWriter(&object, a.Key, a.Owner, source, position)
		if err != nil {
			return a, err
		}
		if err := w.Add(batch, changes.Arrival{Time: time.Now()}); err != nil {
			return a, err
		}
		var segment changes.Segment
		if segment, position, err = w.Close(time.Now()); err != nil {
			return a, err
		}
		if err := changes.Upload(ctx, a.Store, segment, &object); err != nil {
			return a, err
		}
	}
	return a, nil
}

func batches(count, size int) iter.Seq[[]*mvccpb.Event] {
	return func(yield func([]*mvccpb.Event) bool) {
		var batch []*mvccpb.Event
		for e := range events(count) {
			if batch = append(batch, e); len(batch) == size {
				if !yield(batch) {
					return
				}
				batch = batch[:0]
			}
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}

func replay(ctx context.Context, a changes.Archive) (took time.Duration, keys int64, _ error) {
	began := time.Now()
	p, err := a.Resolve(ctx, v1alpha1.RestoreTarget{Latest: true})
	if err != nil {
		return 0, 0, err
	}
	f, err := a.Build(ctx, p)
	if err != nil {
		return 0, 0, err
	}
	took = time.Since(began)
	return took, f.Keys, f.Erase()
}

// apply writes the changes to a new etcd, which must then have as many keys as the replay gave.
func (s *subject) apply(ctx context.Context, count int, keys int64) (took time.Duration, err error) {
	err = s.withEtcd(ctx, func(_ *etcdcluster.Cluster, m *etcdcluster.Member) error {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{m.ClientURL}, DialTimeout: 10 * time.Second})
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }() // Closing reports only that its context ended.
		began := time.Now()
		for batch := range batches(count, perTxn) {
			ops := make([]clientv3.Op, len(batch))
			for i, e := range batch {
				if ops[i] = clientv3.OpPut(string(e.Kv.Key), string(e.Kv.Value)); e.Type == mvccpb.Event_DELETE {
					ops[i] = clientv3.OpDelete(string(e.Kv.Key))
				}
			}
			if _, err := c.Txn(ctx).Then(ops...).Commit(); err != nil {
				return err
			}
		}
		took = time.Since(began)
		all, err := c.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err == nil && all.Count != keys {
			err = fmt.Errorf("etcd has %d keys, and the replayed snapshot %d", all.Count, keys)
		}
		return err
	})
	return took, err
}
