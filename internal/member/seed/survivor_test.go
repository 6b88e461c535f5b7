package seed

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/worker"
)

const oldCluster, oldMember = 0xc1, 0xa1

var (
	nop     = zap.NewNop()
	discard = slog.New(slog.DiscardHandler)
	founder = worker.Founder{Name: "main-0", PeerURL: "http://localhost:2380", Token: "new"}
)

func TestMain(m *testing.M) {
	wal.SegmentSizeBytes = 16 << 10 // Most logs have several segments then.
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// history has the term of each entry of a log. Each entry puts a key of its own.
type history []uint64

func (h history) keys() (out []string) {
	for i, term := range h {
		out = append(out, fmt.Sprintf("%03d-%d", i+1, term))
	}
	return out
}

func (h history) entries(t *testing.T) (out []*raftpb.Entry) {
	for i, key := range h.keys() {
		// It depends on the entry before it, so entries must be applied once and in order.
		txn := &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key), Value: bytes.Repeat([]byte("x"), 1500)}}}}}
		if i > 0 {
			txn.Compare = []*pb.Compare{{Key: []byte(h.keys()[i-1]), Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: int64(i + 1)}}}
		}
		data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1}, Txn: txn})
		must(t, err)
		out = append(out, &raftpb.Entry{Term: &h[i], Index: new(uint64(i + 1)), Data: data})
	}
	return out
}

func openKeys(path string) (backend.Backend, mvcc.KV) {
	config := backend.DefaultBackendConfig(nop)
	config.Path, config.UnsafeNoFsync, config.MmapSize = path, true, 1<<20
	db := backend.New(config)
	return db, mvcc.NewStore(nop, db, &lease.FakeLessor{}, mvcc.StoreConfig{})
}

func writeDatabase(t *testing.T, path string, applied history) {
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	db, keys := openKeys(path)
	schema.NewMembershipBackend(nop, db).MustCreateBackendBuckets()
	for _, key := range applied.keys() {
		keys.Put([]byte(key), nil, lease.NoLease)
	}
	cindex.UpdateConsistentIndexForce(db.BatchTx(), uint64(len(applied)), 1)
	must(t, keys.Close())
	must(t, db.Close())
}

func newLog(t *testing.T, dir string) *wal.WAL {
	ids, err := proto.Marshal(&pb.Metadata{NodeID: new(uint64(oldMember)), ClusterID: new(uint64(oldCluster))})
	must(t, err)
	w, err := wal.Create(nop, datadir.ToWALDir(dir), ids)
	must(t, err)
	w.SetUnsafeNoFsync()
	return w
}

// generateDisk writes the disk of a follower that has a part of what the leaders wrote, and
// returns its log. It may have, or have had, entries of a leader that was deposed.
func generateDisk(t *testing.T, r *rand.Rand, dir string, leaders history) (has history, torn bool) {
	shared := 1 + r.IntN(len(leaders))
	commit := 1 + r.IntN(shared)
	w := newLog(t, dir)
	save := func(h history, from int) {
		has = h
		for i, e := range h.entries(t)[from:] {
			must(t, w.Save(&raftpb.HardState{Term: e.Term, Commit: new(uint64(min(commit, from+i+1)))}, []*raftpb.Entry{e}))
		}
	}
	save(leaders[:shared], 0)
	if r.IntN(2) == 0 {
		save(slices.Concat(has, slices.Repeat(has[shared-1:], 1+r.IntN(25))), shared)
	}
	if shared < len(leaders) && r.IntN(2) == 0 {
		save(leaders[:shared+1+r.IntN(len(leaders)-shared)], shared)
	}
	must(t, w.Close())
	writeDatabase(t, datadir.ToBackendFileName(dir), has[:1+r.IntN(commit)])
	if len(has) > commit && len(has) != shared+1 && r.IntN(2) == 0 && tear(t, dir, has.keys()[len(has)-1]) {
		return has[:len(has)-1], true
	}
	return has, false
}

// tear blanks the last segment from a sector in the middle of a key's entry on, as a power failure does.
func tear(t *testing.T, dir, key string) bool {
	segments, err := filepath.Glob(filepath.Join(datadir.ToWALDir(dir), "*.wal"))
	must(t, err)
	data, err := os.ReadFile(slices.Max(segments))
	must(t, err)
	at := bytes.LastIndex(data, []byte(key))
	if at < 0 {
		return false
	}
	clear(data[(at/512+1)*512:])
	must(t, os.WriteFile(slices.Max(segments), data, 0o600))
	return true
}

func wantSeed(t *testing.T, dir string, has history) {
	t.Helper()
	job := Job{Founder: founder, Survivor: &Survivor{oldCluster, has[len(has)-1], uint64(len(has))}}
	result, err := job.Run(t.Context(), dir, "", discard)
	must(t, err)
	db, keys := openKeys(datadir.ToBackendFileName(filepath.Join(dir, agent.SeedDir)))
	defer func() { must(t, errors.Join(keys.Close(), db.Close())) }()
	found, err := keys.Range(t.Context(), []byte("0"), []byte("z"), mvcc.RangeOptions{})
	must(t, err)
	var got []string
	for _, kv := range found.KVs {
		got = append(got, string(kv.Key))
	}
	if want := int64(len(has)) + 1 + snapshot.RevisionBump; !slices.Equal(got, has.keys()) || found.Rev != want || result.Revision != want || result.ClusterID == oldCluster {
		t.Errorf("the seed %+v has %v at revision %d, want %v at %d", result, got, found.Rev, has.keys(), want)
	}
}

// Two of five members survive. QUORATE_DISK_SETS asks for more sets than the usual hundred.
func TestNewestSurvivorLosesNothing(t *testing.T) {
	sets, tornTails, shorter := 100, 0, 0
	if testing.Short() {
		sets = 30
	}
	if asked := os.Getenv("QUORATE_DISK_SETS"); asked != "" {
		_, err := fmt.Sscan(asked, &sets)
		must(t, err)
	}
	for set := range sets {
		t.Run(fmt.Sprint(set), func(t *testing.T) {
			r, dir, leaders := rand.New(rand.NewPCG(uint64(set), 0)), t.TempDir(), history{1}
			for range 30 {
				leaders = append(leaders, leaders[len(leaders)-1]+r.Uint64N(4)/3)
			}
			e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: new(int32(5))}, Status: v1alpha1.EtcdStatus{ClusterID: "c1"}}
			logs := map[string]history{}
			for i, place := range r.Perm(5) {
				d := v1alpha1.MemberDisk{Name: fmt.Sprint("main-", i), State: v1alpha1.DiskEmpty}
				if place < 2 {
					var torn bool
					if logs[d.Name], torn = generateDisk(t, r, filepath.Join(dir, d.Name), leaders); torn {
						tornTails++
					}
					end, err := rejoin.ReadEnd(t.Context(), filepath.Join(dir, d.Name), oldMember, false)
					must(t, err)
					d.State, d.Term, d.Index = v1alpha1.DiskLog, int64(end.Term), int64(end.Index)
				}
				e.Status.Disks = append(e.Status.Disks, d)
			}
			chosen := planned(t, e, logs).Founder.Name
			for name, other := range logs {
				if slices.Compare(other.end(), logs[chosen].end()) > 0 {
					t.Errorf("%s is chosen with %v, and %s has %v", chosen, logs[chosen], name, other)
				}
				if len(other) > len(logs[chosen]) {
					shorter++
				}
			}
			wantSeed(t, filepath.Join(dir, chosen), logs[chosen])
		})
	}
	t.Logf("%d sets, %d torn tails, %d in which the shorter log is the newer one", sets, tornTails, shorter)
	if tornTails == 0 || shorter == 0 {
		t.Error("the sets lack a kind of disk")
	}
}

func (h history) end() []uint64 { return []uint64{h[len(h)-1], uint64(len(h))} }

func planned(t *testing.T, e *v1alpha1.Etcd, logs map[string]history) guard.RecoveryPlan {
	plan, err := operate.PlanEtcd(t.Context(), fake.NewClientBuilder().WithScheme(operate.Scheme()).Build(), e, operate.EtcdRequest{RecoverQuorum: true})
	must(t, err)
	var text strings.Builder
	must(t, plan.WriteText(&text))
	for name, h := range logs {
		if line := fmt.Sprintf("%s  Raft log up to term %d, index %d\n", name, h.end()[0], len(h)); plan.Blocked != "" || !strings.Contains(text.String(), line) {
			t.Fatalf("the plan is blocked, or lacks %q:\n%s", line, &text)
		}
	}
	return plan.RecoveryPlan
}

func TestSurvivorDiedWhileItTookInASnapshot(t *testing.T) {
	dir, stale, leaders := t.TempDir(), history{1, 1, 1, 1, 1, 1}, history{1, 2, 2, 2}
	w := newLog(t, dir)
	must(t, w.Save(&raftpb.HardState{Commit: new(uint64(1))}, stale.entries(t)))
	must(t, w.SaveSnapshot(&walpb.Snapshot{Term: new(uint64(2)), Index: new(uint64(4)), ConfState: &raftpb.ConfState{}}))
	must(t, w.Save(&raftpb.HardState{Term: new(uint64(2)), Commit: new(uint64(4))}, nil))
	must(t, w.Close())
	writeDatabase(t, datadir.ToBackendFileName(dir), leaders[:1])
	for want, s := range map[string]Survivor{
		"only 0 entries lie between them": {oldCluster, 2, 4}, "the recovery plan expected term 2, index 5": {oldCluster, 2, 5}, "no longer has a readable WAL of cluster c2": {0xc2, 2, 4},
	} {
		if _, err := (Job{Founder: founder, Survivor: &s}).Run(t.Context(), dir, "", discard); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	writeDatabase(t, filepath.Join(datadir.ToSnapDir(dir), "0000000000000004.snap.db"), leaders)
	wantSeed(t, dir, leaders)
}
