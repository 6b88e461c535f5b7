package seed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/progress"
)

// catchUp copies the survivor's database and applies the rest of its log to the copy, committed
// or not: a follower learns late that a write was acknowledged.
//
// It uses etcd's own applier and starts no server. One that is started with --force-new-cluster
// drops those entries, panics on a learner's disk, and lets leases expire meanwhile.
func (s *Survivor) catchUp(ctx context.Context, dataDir, to string, log *slog.Logger) error {
	found := rejoin.ReadDisk(dataDir)
	if found.State != rejoin.HasWAL || found.ClusterID != s.ClusterID {
		return fmt.Errorf("the volume no longer has a readable WAL of cluster %s", s.ClusterID)
	}
	end, err := rejoin.ReadEnd(ctx, dataDir, found.MemberID, false)
	if err != nil {
		return fmt.Errorf("read the WAL: %w", err)
	}
	if end.Term < s.Term || end.Term == s.Term && end.Index < s.Index {
		return fmt.Errorf("the WAL ends at term %d, index %d, but the recovery plan expected term %d, index %d", end.Term, end.Index, s.Term, s.Index)
	}
	// A member that died while it took in the leader's snapshot has its database under another name.
	received, err := filepath.Glob(filepath.Join(datadir.ToSnapDir(dataDir), "*.snap.db"))
	if err != nil {
		return err
	}
	var failed error
	for _, database := range append([]string{datadir.ToBackendFileName(dataDir)}, received...) {
		if err := copyFile(ctx, database, to); err != nil {
			return err
		}
		if err = applyLog(ctx, dataDir, found.MemberID, to, log); err == nil {
			return nil
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func copyFile(ctx context.Context, from, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it is only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return save(ctx, to, progress.Reader(ctx, "copying the database", info.Size(), file), info.Size())
}

func applyLog(ctx context.Context, dataDir string, id rejoin.ID, database string, log *slog.Logger) (err error) {
	quiet := zap.NewNop()
	db := backend.NewDefaultBackend(quiet, database)
	defer func() { err = errors.Join(err, db.Close()) }()
	applied, _ := schema.ReadConsistentIndex(db.ReadTx())
	entries, err := rejoin.ReadEntries(ctx, dataDir, id, applied)
	if err != nil {
		return err
	}
	log.Info("applying the remaining WAL entries", "after", applied, "entries", len(entries))

	cluster := membership.NewCluster(quiet)
	leases := lease.NewLessor(quiet, db, cluster, lease.LessorConfig{})
	defer leases.Stop()
	keys := mvcc.NewStore(quiet, db, leases, mvcc.StoreConfig{})
	defer func() { err = errors.Join(err, keys.Close()) }()
	tokens, err := auth.NewTokenProvider(quiet, "", nil, 0)
	if err != nil {
		return err
	}
	users := auth.NewAuthStore(quiet, schema.NewAuthBackend(quiet, db), tokens, 0)
	defer func() { err = errors.Join(err, users.Close()) }()
	alarms, err := v3alarm.NewAlarmStore(quiet, schema.NewAlarmBackend(quiet, db))
	if err != nil {
		return err
	}
	applier := apply.NewUberApplier(apply.ApplierOptions{
		Logger: quiet, Backend: db, KV: keys, Lessor: leases, AuthStore: users, AlarmStore: alarms,
		Cluster: cluster, RaftStatus: noRaft{}, QuotaBackendBytesCfg: -1,
	})
	for _, entry := range entries {
		if r := requestOf(entry); r != nil {
			// A request that fails here has failed for its client too.
			applier.Apply(&apply.InternalRaftRequestWrapper{InternalRaftRequest: r}, membership.ApplyBoth)
		}
	}
	return nil
}

// requestOf returns what an entry asks of keys, leases, users or alarms, or nil. The rest is about
// the old cluster's members and logins, and so are the entries that 3.5 encodes for its v2 API.
func requestOf(entry *raftpb.Entry) *etcdserverpb.InternalRaftRequest {
	r := &etcdserverpb.InternalRaftRequest{}
	if entry.GetType() != raftpb.EntryNormal || proto.Unmarshal(entry.GetData(), r) != nil || r.Header == nil {
		return nil
	}
	if r.ClusterVersionSet != nil || r.ClusterMemberAttrSet != nil || r.DowngradeInfoSet != nil || r.Authenticate != nil {
		return nil
	}
	return r
}

// noRaft fills the headers of answers that nobody reads.
type noRaft struct{}

func (noRaft) MemberID() types.ID     { return 0 }
func (noRaft) Leader() types.ID       { return 0 }
func (noRaft) CommittedIndex() uint64 { return 0 }
func (noRaft) AppliedIndex() uint64   { return 0 }
func (noRaft) Term() uint64           { return 0 }
