package snapshots

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/history"
)

var (
	recorderSeed   = flag.Uint64("recorder-seed", 1, "seed of TestRecordedRangesAreExact")
	recorderRounds = flag.Int("recorder-rounds", 1, "how often TestRecordedRangesAreExact causes each fault")
)

// flaky is a store whose uploads fail while it is down.
type flaky struct {
	store.Store
	down atomic.Bool
}

func (s *flaky) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if s.down.Load() {
		return store.Info{}, store.ErrUnreachable
	}
	return s.Store.Put(ctx, name, r)
}

// PutIfAbsent ignores the condition, as some servers do.
func (s *flaky) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

// recorded is a cluster of three with a recorder, and does for that what the manager does.
type recorded struct {
	t       *testing.T
	ctx     context.Context
	cluster *etcdcluster.Cluster
	members []*etcdcluster.Member
	client  *clientv3.Client
	history *history.History
	random  *rand.Rand

	taking   stored.Taking
	store    *flaky
	archive  changes.Archive
	recorder *recorder.Recorder
	source   changes.Source
	taken    time.Time
	gaps     int
}

func newRecorded(t *testing.T, release etcdcluster.Release, seed uint64) *recorded {
	t.Logf("seed %d", seed)
	c, err := etcdcluster.New(etcdcluster.Options{Dir: t.TempDir(), Release: release, Token: "t", Flags: []string{"--unsafe-no-fsync"}})
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	r := &recorded{t: t, ctx: within(t, 8*time.Minute), cluster: c, history: history.New(seed), random: rand.New(rand.NewPCG(seed, 2)), taking: takingOf(t)}
	r.members = []*etcdcluster.Member{c.Member("m-0"), c.Member("m-1"), c.Member("m-2")}
	must(t, c.Form(r.ctx, r.members, nil))
	r.client, err = c.Client(r.ctx, r.members...)
	must(t, err)
	t.Cleanup(func() { _ = r.client.Close() })
	r.store = &flaky{Store: r.taking.Store}
	r.archive = changes.Archive{Store: r.store, Key: r.taking.Key, Owner: changes.Owner{Namespace: "shop", Cluster: "orders", EtcdUID: "uid"}, Worker: worker(t), Scratch: t.TempDir()}
	r.start()
	t.Cleanup(func() { r.recorder.Close() })
	r.settle()
	return r
}

func (r *recorded) index() *changes.Index {
	r.t.Helper()
	var x *changes.Index
	err := r.archive.UseIndex(r.ctx, func(listed *changes.Index) error {
		x = listed
		return nil
	})
	must(r.t, err)
	return x
}

func (r *recorded) config() recorder.Config {
	return recorder.Config{Archive: r.archive, Interval: 300 * time.Millisecond, Sources: func(context.Context) (all []recorder.Source, _ error) {
		for _, m := range r.members {
			all = append(all, recorder.MemberAt(m.Name, etcd.Options{Endpoints: []string{m.ClientURL}}))
		}
		return all, nil
	}}
}

// start begins a recorder that knows only the store.
func (r *recorded) start() {
	config := r.config()
	if tail, ok := r.index().Newest(r.source); ok {
		config.Tail = &tail.Segment
	}
	var err error
	r.recorder, err = recorder.Start(config)
	must(r.t, err)
}

// withoutRecorder kills the recorder, which loses what it has not uploaded.
func (r *recorded) withoutRecorder(do func()) {
	r.recorder.Close()
	r.gaps += r.recorder.State().Gaps
	do()
	r.start()
}

func (r *recorded) retry(what string, do func(context.Context) error) {
	r.t.Helper()
	must(r.t, cluster.Until(r.ctx, what, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		return do(ctx)
	}))
}

// settle waits until everything is uploaded, and takes a snapshot if the chain has none.
func (r *recorded) settle() {
	r.t.Helper()
	r.retry("the recorder", r.recorder.Flush)
	r.source = r.recorder.State().Source
	if tail, _ := r.index().Newest(r.source); tail.Base == nil {
		r.snapshot()
		r.retry("the recorder", r.recorder.Flush)
	}
}

// snapshot returns the new name, which is of a later second if a snapshot in parts has the current one.
func (r *recorded) snapshot() (name string) {
	r.retry("a snapshot", func(context.Context) error {
		now := time.Now().UTC().Truncate(time.Second)
		if now.Equal(r.taken) {
			return errors.New("this second has a snapshot")
		}
		r.taken = now
		meta := snapshot.Meta{Name: snapshot.SnapshotName(now), Time: now, Namespace: "shop", Cluster: "orders", EtcdUID: "uid"}
		meta, err := r.taking.Take(r.ctx, meta,
			[]stored.Source{stored.MemberAt("m-0", etcd.Options{Endpoints: []string{r.members[0].ClientURL}})})
		name = meta.Name
		return err
	})
	return name
}

// write makes at least three revisions.
func (r *recorded) write() {
	for until := r.history.Revision + 3 + r.random.Int64N(2); r.history.Revision < until; {
		r.retry("a write", func(ctx context.Context) error { return r.history.Step(ctx, r.client) })
	}
}

func (r *recorded) compact(behind int64) {
	_, err := r.client.Compact(r.ctx, r.history.Revision-behind, clientv3.WithCompactPhysical())
	must(r.t, err)
	for _, m := range r.members { // Each must have applied it.
		_, err := client(r.t, m).Get(r.ctx, "any")
		must(r.t, err)
	}
}

func (r *recorded) restart(m *etcdcluster.Member) {
	must(r.t, m.Stop())
	r.write()
	must(r.t, errors.Join(m.Restart(), r.cluster.Healthy(r.ctx, r.members...)))
}

// Whatever happens to the recorder, the store and the members, each revision of a reported range has the keys
// of a live read. Only a compaction of changes that were missed makes a gap.
func TestRecordedRangesAreExact(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for i, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			r := newRecorded(t, release, *recorderSeed*10+uint64(i))
			lost := map[int64]bool{}
			faults := []func(){
				func() { // An election.
					leader, err := r.cluster.Leader(r.ctx)
					must(t, err)
					r.restart(leader)
				},
				func() { // A new recorder watches the first member.
					r.withoutRecorder(func() {})
					r.settle()
					r.restart(r.members[0])
				},
				func() { // The next recorder resumes at the compacted revision, which is a deletion.
					_, err := r.client.Delete(r.ctx, "", clientv3.WithPrefix())
					must(t, errors.Join(err, r.history.Read(r.ctx, r.client)))
					r.settle()
					r.withoutRecorder(func() { r.compact(0); r.write() })
				},
				func() { // The changes outlast both an outage and a compaction.
					r.store.down.Store(true)
					r.write()
					r.retry("a failed upload", func(ctx context.Context) error {
						if err := r.recorder.Flush(ctx); !errors.Is(err, store.ErrUnreachable) {
							return fmt.Errorf("got %w", err)
						}
						return nil
					})
					r.compact(0)
					r.store.down.Store(false)
				},
				func() { // The recorder dies with changes in its scratch space.
					r.store.down.Store(true)
					r.write()
					r.withoutRecorder(func() { r.store.down.Store(false); r.write() })
				},
				func() { // A gap.
					r.withoutRecorder(func() {
						before := r.history.Revision
						r.write()
						r.compact(r.random.Int64N(3))
						for revision := before + 1; revision < r.history.Revision; revision++ {
							lost[revision] = true
						}
					})
				},
				func() { r.write(); r.snapshot() },
			}
			for range *recorderRounds {
				for _, fault := range r.random.Perm(len(faults)) {
					r.write()
					r.settle()
					faults[fault]()
					r.settle()
				}
			}
			r.write()
			r.settle()
			if gaps := r.gaps + r.recorder.State().Gaps; gaps != *recorderRounds {
				t.Errorf("%d gaps, want %d; the last: %v", gaps, *recorderRounds, r.recorder.State().Gap)
			}
			must(t, errors.Join(r.recorder.Drain(r.ctx), r.cluster.Close()))
			r.checkRanges(release, lost)
		})
	}
}

func (r *recorded) checkRanges(release etcdcluster.Release, lost map[int64]bool) {
	t, x, w := r.t, r.index(), worker(r.t)
	check, ok := x.NextCheck()
	if err := r.archive.Verify(r.ctx, check); !ok || err != nil || len(x.Problems()) > 0 {
		t.Errorf("verify the chain: %v, %v; problems: %v", ok, err, x.Problems())
	}
	reported := map[int64]bool{}
	for _, span := range x.Ranges() {
		for revision := span.FromRevision; revision <= span.ToRevision; revision++ {
			reported[revision] = true
		}
	}
	replayed := 0
	for revision := int64(1); revision <= r.history.Revision; revision++ {
		if reported[revision] == lost[revision] {
			t.Errorf("revision %d: reported is %v, and lost is %v; ranges: %v", revision, reported[revision], lost[revision], x.Ranges())
		}
		if !reported[revision] {
			continue
		}
		p, err := r.archive.ResolveIn(r.ctx, x, v1alpha1.RestoreTarget{Revision: revision})
		must(t, err)
		f, err := r.archive.Build(r.ctx, p)
		must(t, err)
		must(t, r.history.CheckFile(r.ctx, w, f.Path, revision))
		if revision == r.history.Revision {
			must(t, r.history.CheckRestored(r.ctx, release, t.TempDir(), f.Path, revision, f.Inspection))
		}
		must(t, f.Erase())
		replayed += min(len(p.Segments), 1)
	}
	t.Logf("%d revisions in %d ranges, of which %d were replayed", len(reported), len(x.Ranges()), replayed)
}

// A catch-up of large values comes in one response, which exceeds etcd's request limit.
func TestRecorderCatchesUpOnLargeValues(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for _, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			r := newRecorded(t, release, 1)
			r.withoutRecorder(func() {
				value := strings.Repeat("v", 450<<10)
				for range 3 {
					_, err := r.client.Txn(r.ctx).Then(clientv3.OpPut("a", value), clientv3.OpPut("b", value), clientv3.OpPut("c", value)).Commit()
					must(t, err)
				}
			})
			r.settle()
			must(t, r.history.Read(r.ctx, r.client))
			p, err := r.archive.Resolve(r.ctx, v1alpha1.RestoreTarget{Latest: true})
			if err != nil || len(p.Segments) == 0 || r.recorder.State().Gaps > 0 {
				t.Fatalf("%v, %v, %+v", p, err, r.recorder.State())
			}
			f, err := r.archive.Build(r.ctx, p)
			must(t, err)
			must(t, errors.Join(r.history.CheckFile(r.ctx, worker(t), f.Path, 4), f.Erase()))
		})
	}
}

// deleteAtOnce writes so many keys of a length, and deletes them in one request. It returns the deletion's revision.
func (r *recorded) deleteAtOnce(keys, length int) int64 {
	for first := 0; first < keys; first += 100 {
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/many/%0*d", length-6, first+i), ""))
		}
		_, err := r.client.Txn(r.ctx).Then(puts...).Commit()
		must(r.t, err)
	}
	r.settle()
	deleted, err := r.client.Delete(r.ctx, "/many/", clientv3.WithPrefix())
	must(r.t, err)
	began := time.Now()
	r.settle()
	r.t.Logf("the recording was current %v after the deletion of %d keys", time.Since(began), deleted.Deleted)
	return deleted.Header.Revision
}

// etcd would need minutes to split the first deletion into fragments. The second exceeds what the recorder accepts.
func TestRecorderAndLargeDeletions(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), "3.7", os.Stderr)
	must(t, err)
	r := newRecorded(t, releases[0], 1)
	recorded := r.deleteAtOnce(100_000, 20)
	if s := r.recorder.State(); s.Gaps > 0 || s.Stored.Revision != recorded {
		t.Fatalf("revision %d is not recorded: %+v", recorded, s)
	}
	missed := r.deleteAtOnce(4200, 8<<10)
	if s := r.recorder.State(); s.Gaps != 1 || !errors.Is(s.Gap, etcd.ErrLargeResponse) {
		t.Errorf("%+v", s)
	}
	// The cluster is idle, so its last segment may end before the snapshot. The manager takes the time since from the recorder too.
	r.archive.Recorded = r.recorder.State().Stored
	if ranges := r.index().Ranges(); len(ranges) < 2 || ranges[0].FromRevision != missed || ranges[1].ToRevision != missed-1 {
		t.Errorf("the states before and after revision %d are not both restorable: %v", missed, ranges)
	}
}
