package sample

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/snapshot"
)

// Disk describes the data of a stopped member. Entry n of its log puts the key /entry-n.
type Disk struct {
	ClusterID, MemberID uint64
	// Members are in the database, and Added in the last entries of the log.
	Members, Added []snapshot.Member
	// Entries is the length of the log before Added, of which the database has the first Applied. Term defaults to 2.
	Entries, Applied int
	Term             uint64
	// Restored is the revision at which a restore has begun the cluster, if any.
	Restored int64
	// Keys are in the database before the entries. Version is the cluster's, such as 3.6.0.
	Keys    map[string]string
	Version string
}

// smallSegments spares each disk the 64 MB that etcd allocates for a segment.
var smallSegments = sync.OnceFunc(func() { wal.SegmentSizeBytes = 8 << 10 })

// Files returns the files by their names in the member's directory, such as snap/db.
func (d Disk) Files(t testing.TB) map[string][]byte {
	t.Helper()
	dir, files := t.TempDir(), map[string][]byte{}
	err := errors.Join(os.Mkdir(filepath.Join(dir, "snap"), 0o700), d.writeLog(filepath.Join(dir, "wal")))
	if err == nil {
		err = d.writeDatabase(filepath.Join(dir, "snap", "db"))
	}
	err = errors.Join(err, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[name], err = os.ReadFile(filepath.Join(dir, name))
		}
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func entryKey(n int) []byte { return fmt.Appendf(nil, "/entry-%d", n) }

func memberOf(m snapshot.Member) *membership.Member {
	id, _ := types.IDFromString(m.ID) // A test with a wrong ID fails by itself.
	return &membership.Member{
		ID: id, RaftAttributes: membership.RaftAttributes{PeerURLs: m.PeerURLs, IsLearner: m.Learner},
		Attributes: membership.Attributes{Name: m.Name},
	}
}

func (d Disk) writeDatabase(path string) error {
	c := backend.DefaultBackendConfig(zap.NewNop())
	c.Path, c.UnsafeNoFsync, c.MmapSize = path, true, 1<<16
	b := backend.New(c)
	members := schema.NewMembershipBackend(zap.NewNop(), b)
	members.MustCreateBackendBuckets()
	for _, m := range d.Members {
		members.MustSaveMemberToBackend(memberOf(m))
	}
	tx := b.BatchTx()
	tx.LockOutsideApply()
	schema.UnsafeCreateMetaBucket(tx)
	if d.Restored > 0 {
		mvcc.UnsafeSetFinishedCompact(tx, d.Restored)
	}
	if d.Version != "" {
		tx.UnsafePut(schema.Cluster, schema.ClusterClusterVersionKeyName, []byte(d.Version))
	}
	tx.Unlock()
	b.ForceCommit()
	kv := mvcc.NewStore(zap.NewNop(), b, &lease.FakeLessor{}, mvcc.StoreConfig{})
	for key, value := range d.Keys {
		kv.Put([]byte(key), []byte(value), lease.NoLease)
	}
	for n := range d.Applied {
		kv.Put(entryKey(n+1), nil, lease.NoLease)
	}
	cindex.UpdateConsistentIndexForce(tx, uint64(d.Applied), cmp.Or(d.Term, 2))
	return errors.Join(kv.Close(), b.Close())
}

func (d Disk) writeLog(dir string) error {
	smallSegments()
	ids, err := proto.Marshal(&pb.Metadata{NodeID: &d.MemberID, ClusterID: &d.ClusterID})
	if err != nil {
		return err
	}
	log, err := wal.Create(zap.NewNop(), dir, ids)
	if err != nil {
		return err
	}
	log.SetUnsafeNoFsync()
	term, index := cmp.Or(d.Term, 2), uint64(0)
	save := func(kind raftpb.EntryType, content proto.Message) {
		index++
		data, failed := proto.Marshal(content)
		entry := &raftpb.Entry{Term: &term, Index: new(index), Type: &kind, Data: data}
		err = errors.Join(err, failed, log.Save(&raftpb.HardState{Term: &term, Commit: new(min(index, uint64(d.Applied)))},
			[]*raftpb.Entry{entry}))
	}
	for n := range d.Entries {
		save(raftpb.EntryNormal, &pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1}, Put: &pb.PutRequest{Key: entryKey(n + 1)}})
	}
	for _, m := range d.Added {
		kind, added := raftpb.ConfChangeAddNode, memberOf(m)
		if m.Learner {
			kind = raftpb.ConfChangeAddLearnerNode
		}
		details, failed := json.Marshal(added)
		err = errors.Join(err, failed)
		save(raftpb.EntryConfChange, &raftpb.ConfChange{Type: &kind, NodeId: new(uint64(added.ID)), Context: details})
	}
	return errors.Join(err, log.Close())
}
