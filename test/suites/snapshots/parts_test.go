package snapshots

import (
	"context"
	"errors"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

func (r *recorded) connect(m *etcdcluster.Member) *etcd.Client {
	c, err := etcd.New(r.ctx, etcd.Options{Endpoints: []string{m.ClientURL}})
	must(r.t, err)
	r.t.Cleanup(func() { _ = c.Close() })
	return c
}

// firstPart takes a snapshot that the recorder's changes can complete.
func (r *recorded) firstPart() *recorder.Saving {
	p, err := r.archive.Named(r.ctx, r.snapshot())
	must(r.t, err)
	return &recorder.Saving{Recorder: r.recorder, Base: p.Base}
}

// freeze stops the writes, and waits until a lease with a key has expired, which must not delete the key.
func (r *recorded) freeze(c *etcd.Client) recorder.Stop {
	short, err := r.client.Grant(r.ctx, 3)
	must(r.t, err)
	_, err = r.client.Put(r.ctx, "/short", "v", clientv3.WithLease(short.ID))
	must(r.t, errors.Join(err, c.Freeze(r.ctx), r.history.Read(r.ctx, r.client)))
	must(r.t, cluster.Until(r.ctx, "the lease's expiry", func(ctx context.Context) error {
		left, err := r.client.TimeToLive(ctx, short.ID)
		if err == nil && left.TTL >= 0 {
			err = errors.New("it has time left")
		}
		return err
	}))
	if _, err := r.client.Grant(r.ctx, 60); !errors.Is(err, rpctypes.ErrCorrupt) {
		r.t.Fatalf("a grant without writes: %v", err)
	}
	return recorder.Stop{Revision: r.history.Revision, UndoOf: "restore", Time: time.Now()}
}

// The merged snapshot has the keys and all leases of the frozen cluster, and the parts are completed while it is frozen.
func TestMergedPartsEqualTheFrozenCluster(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for i, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			r := newRecorded(t, release, uint64(i))
			ctx, c := r.ctx, r.connect(r.members[0])
			for range 5 {
				r.write()
			}
			revoked, err := r.client.Grant(ctx, 500)
			must(t, err)
			saving := r.firstPart()
			_, err = r.client.Revoke(ctx, revoked.ID)
			must(t, err)
			r.write()
			must(t, saving.CatchUp(ctx))
			for range 5 {
				r.write()
			}
			keyless, err := r.client.Grant(ctx, 700)
			must(t, err)
			stop := r.freeze(c)
			frozen, err := c.Leases(ctx)
			must(t, err)
			began := time.Now()
			parts, err := saving.Finish(ctx, stop)
			must(t, err)
			t.Logf("the second part took %v", time.Since(began))

			// A recorder that starts only now, at the first part, gets the same changes.
			config := r.config()
			config.Base = &saving.Base
			late, err := recorder.Start(config)
			must(t, err)
			defer late.Close()
			second, err := (&recorder.Saving{Recorder: late, Base: saving.Base}).Finish(ctx, stop)
			must(t, err)
			p, err := r.archive.Named(ctx, second.Name)
			must(t, err)
			unmerged, err := r.archive.Build(ctx, p)
			must(t, err)
			must(t, errors.Join(r.history.CheckFile(ctx, worker(t), unmerged.Path, stop.Revision), unmerged.Erase()))

			whole := r.firstPart().Base
			r.checkUserChanges(c, stop)
			must(t, r.cluster.Close())
			merged, err := r.archive.Merge(ctx, parts, time.Now)
			must(t, err)
			must(t, errors.Join(r.archive.DeleteRecord(ctx, parts), r.archive.Store.Delete(ctx, parts.Base.Name)))
			if merged.Digest != whole.Digest || merged.Revision != whole.Revision || merged.AuthRevision != whole.AuthRevision {
				t.Errorf("merged %+v, and the frozen cluster has %+v", merged, whole)
			}
			p, err = r.archive.Named(ctx, parts.Name)
			must(t, err)
			path, erase, err := r.archive.Open(ctx, p)
			must(t, err)
			defer func() { must(t, erase()) }()
			must(t, r.history.CheckFile(ctx, worker(t), path, stop.Revision))
			if got := leasesIn(t, path); !maps.Equal(got, frozen) || got[int64(keyless.ID)] != 700 || got[int64(revoked.ID)] != 0 {
				t.Errorf("the leases are %v, want %v", got, frozen)
			}
		})
	}
}

// checkUserChanges makes the changes that a frozen cluster still accepts.
func (r *recorded) checkUserChanges(c *etcd.Client, stop recorder.Stop) {
	saving := r.firstPart()
	_, err := r.client.UserAddWithOptions(r.ctx, "root", "", &clientv3.UserAddOptions{NoPassword: true})
	must(r.t, err)
	if _, err := saving.Finish(r.ctx, stop); !errors.Is(err, recorder.ErrNeedsSnapshot) || !strings.Contains(err.Error(), "users or roles") {
		r.t.Errorf("after a new user: %v", err)
	}
	if _, revision, err := c.Position(r.ctx); err != nil || revision != stop.Revision {
		r.t.Errorf("the frozen cluster is at revision %d (%v), want %d", revision, err, stop.Revision)
	}
}

func TestRestoredPartsServeTheirLeases(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), "3.7", os.Stderr)
	must(t, err)
	r := newRecorded(t, releases[0], 1)
	saving := r.firstPart()
	for range 15 {
		r.write()
	}
	must(t, r.connect(r.members[0]).Freeze(r.ctx))
	parts, err := saving.Finish(r.ctx, recorder.Stop{Revision: r.history.Revision, UndoOf: "restore", Time: time.Now()})
	must(t, errors.Join(err, r.cluster.Close()))
	_, err = r.archive.Merge(r.ctx, parts, time.Now)
	must(t, err)
	p, err := r.archive.Named(r.ctx, parts.Name)
	must(t, err)
	path, erase, err := r.archive.Open(r.ctx, p)
	must(t, err)
	must(t, errors.Join(r.history.CheckRestored(r.ctx, releases[0], t.TempDir(), path, parts.Revision, snapshot.Inspection{}), erase()))
}

// leasesIn returns the lifetime of each lease in a snapshot.
func leasesIn(t *testing.T, path string) map[int64]int64 {
	db, err := bolt.Open(path, 0o400, &bolt.Options{ReadOnly: true})
	must(t, err)
	defer func() { must(t, db.Close()) }()
	all := map[int64]int64{}
	must(t, db.View(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("lease")).ForEach(func(_, value []byte) error {
			var lease leasepb.Lease
			err := proto.Unmarshal(value, &lease)
			all[lease.GetID()] = lease.GetTTL()
			return err
		})
	}))
	return all
}
