package snapshots

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/history"
)

var (
	replaySeed  = flag.Uint64("replay-seed", 1, "seed of TestEveryRevisionIsRebuilt")
	replaySteps = flag.Int("replay-steps", 40, "number of writes in TestEveryRevisionIsRebuilt")
)

// Each revision of a random history equals a live read, whether it is replayed from the first snapshot or
// rewound from the next one, and so does each time. Results can be restored by etcdutl and by Quorate.
func TestEveryRevisionIsRebuilt(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for i, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			ctx := within(t, 8*time.Minute)
			r := record(ctx, t, release, *replaySeed*10+uint64(i))
			var index *changes.Index
			must(t, r.UseIndex(ctx, func(x *changes.Index) error {
				index = x
				return nil
			}))
			if ranges := index.Ranges(); len(ranges) != 1 || ranges[0].FromRevision != 1 || ranges[0].ToRevision != r.history.Revision || len(index.Problems()) > 0 {
				t.Fatalf("ranges %v and problems %v, want revisions 1 to %d", ranges, index.Problems(), r.history.Revision)
			}
			for at, want := range r.revisions {
				if p, err := r.ResolveIn(ctx, index, v1alpha1.RestoreTarget{Time: &metav1.Time{Time: at}}); err != nil || p.Revision != want {
					t.Errorf("at %v: revision %d, %v; want %d", at, p.Revision, err, want)
				}
			}
			check, ok := index.NextCheck()
			if err := r.Verify(ctx, check); !ok || err != nil {
				t.Errorf("verify the chain: %v, %v", ok, err)
			}
			for revision := int64(1); revision <= r.history.Revision; revision++ {
				next := r.snapshots[slices.IndexFunc(r.snapshots, func(m snapshot.Meta) bool { return max(1, m.Revision) >= revision })]
				replayed, rewound := r.build(ctx, index, revision, r.snapshots[0].Name), r.build(ctx, index, revision, next.Name)
				if replayed.Digest != rewound.Digest {
					t.Errorf("revision %d: the replayed and the rewound snapshot have different digests", revision)
				}
				switch revision {
				case r.history.Revision / 2:
					must(t, r.history.CheckRestored(ctx, release, t.TempDir(), rewound.Path, revision, snapshot.Inspection{}))
				case r.history.Revision - 1:
					shrunk := filepath.Join(t.TempDir(), "shrunk")
					_, err := r.worker.Shrink(ctx, replayed.Path, shrunk)
					must(t, err)
					_, err = r.worker.Reseal(ctx, shrunk, shrunk+".resealed", bump)
					must(t, err)
					must(t, r.history.CheckRestored(ctx, release, t.TempDir(), shrunk, revision, snapshot.Inspection{}))
				case r.history.Revision:
					resealed := filepath.Join(t.TempDir(), "resealed")
					_, err := r.worker.Reseal(ctx, replayed.Path, resealed, bump)
					must(t, err)
					must(t, r.history.CheckRestored(ctx, release, t.TempDir(), replayed.Path, revision, snapshot.Inspection{}))
				}
				must(t, errors.Join(replayed.Erase(), rewound.Erase()))
			}
			// These start from a snapshot that has been compacted.
			for _, m := range r.snapshots[1 : len(r.snapshots)-1] {
				must(t, r.build(ctx, index, min(m.Revision+3, r.history.Revision), m.Name).Erase())
			}
		})
	}
}

// recording is a history in a store. Its clock advances by a second with each write and each snapshot.
type recording struct {
	changes.Archive
	t         *testing.T
	worker    *snapshot.Worker
	history   *history.History
	now       time.Time
	snapshots []snapshot.Meta
	revisions map[time.Time]int64
}

func record(ctx context.Context, t *testing.T, release etcdcluster.Release, seed uint64) *recording {
	t.Logf("seed %d", seed)
	_, m := original(t, release)
	c, taking, random := client(t, m), takingOf(t), rand.New(rand.NewPCG(seed, 1))
	r := &recording{t: t, worker: worker(t), history: history.New(seed), now: time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC), revisions: map[time.Time]int64{}}
	r.Archive = changes.Archive{Store: taking.Store, Key: taking.Key, Owner: changes.Owner{Namespace: "shop", Cluster: "orders"}, Worker: r.worker, Scratch: t.TempDir()}
	taking.Now = func() time.Time { return r.now }
	take := func() {
		r.now = r.now.Add(time.Second)
		meta, err := taking.Take(ctx, snapshot.Meta{Name: snapshot.SnapshotName(r.now), Time: r.now, Namespace: "shop", Cluster: "orders", EtcdUID: "uid"}, []stored.Source{memberSource(t, m)})
		must(t, err)
		r.snapshots = append(r.snapshots, meta)
	}
	take()
	source, position := changes.Source{EtcdUID: "uid", EtcdClusterID: r.snapshots[0].EtcdClusterID}, changes.Position{Revision: 1, Time: r.now}
	watch, noted := c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(2)), map[int64]bool{}
	for step := 0; step < *replaySteps; {
		var object bytes.Buffer
		w, err := changes.NewWriter(&object, r.Key, r.Owner, source, position)
		must(t, err)
		for range random.IntN(8) {
			step, r.now = step+1, r.now.Add(time.Second)
			must(t, r.history.Step(ctx, c))
			for w.Revision() < r.history.Revision {
				response := <-watch
				must(t, errors.Join(ctx.Err(), response.Err(), w.Add(response.Events, changes.Arrival{Time: r.now})))
			}
			for id, ttl := range r.history.TTLs {
				if !noted[id] {
					noted[id] = true
					must(t, w.Lease(id, ttl))
				}
			}
			if r.revisions[r.now] = r.history.Revision; step%12 == 0 {
				take()
				must(t, r.history.Compact(ctx, c))
			}
		}
		var segment changes.Segment
		segment, position, err = w.Close(r.now)
		must(t, err)
		must(t, changes.Upload(ctx, r.Store, segment, &object))
	}
	take()
	must(t, m.Stop())
	return r
}

// build builds a revision from a base, and compares the result with the live read.
func (r *recording) build(ctx context.Context, index *changes.Index, revision int64, base string) changes.File {
	r.t.Helper()
	var f changes.File
	p, err := r.ResolveIn(ctx, index, v1alpha1.RestoreTarget{Revision: revision, BaseSnapshot: v1alpha1.SnapshotName(base)})
	if err == nil {
		f, err = r.Build(ctx, p)
	}
	if err == nil {
		err = r.history.CheckFile(ctx, r.worker, f.Path, revision)
	}
	if err != nil {
		r.t.Fatalf("revision %d from %s: %v", revision, base, err)
	}
	return f
}
