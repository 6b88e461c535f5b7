package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/etcd/raftsnap"
)

// readRaftSnapshot returns the snapshot of an entry, or an empty one for index 0.
func readRaftSnapshot(dataDir string, index uint64) (*raftpb.Snapshot, error) {
	if index == 0 {
		return &raftpb.Snapshot{}, nil
	}
	paths, err := filepath.Glob(filepath.Join(datadir.ToSnapDir(dataDir), fmt.Sprintf("*-%016x.snap", index)))
	if err != nil || len(paths) != 1 {
		return nil, fmt.Errorf("there are %d files for the snapshot of entry %d", len(paths), index)
	}
	snapshot, err := snap.Read(zap.NewNop(), paths[0])
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", paths[0], err)
	}
	return snapshot, nil
}

// maxCheckedSnapshot is in bytes. A larger snapshot has keys of etcd's v2 API, which might not fit into the agent's memory.
const maxCheckedSnapshot = 1 << 20

// hasWrongVoters reports whether the newest Raft snapshot has other voters or learners than the member list
// that is stored with them. It is false before the first snapshot.
func hasWrongVoters(dataDir string) (bool, error) {
	dir := datadir.ToSnapDir(dataDir)
	files, err := os.ReadDir(dir) // Their names sort by term and index.
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	files = slices.DeleteFunc(files, func(f os.DirEntry) bool { return filepath.Ext(f.Name()) != ".snap" })
	if len(files) == 0 {
		return false, nil
	}
	newest := filepath.Join(dir, files[len(files)-1].Name())
	if disk.SizeOf(newest) > maxCheckedSnapshot {
		return false, fmt.Errorf("the snapshot is larger than %d MiB", maxCheckedSnapshot>>20)
	}
	file, err := os.ReadFile(newest)
	if err != nil {
		return false, err
	}
	found, err := raftsnap.Parse(file)
	return found.IsContradictory(), err
}

// withMembership replaces the membership in a snapshot's data, which is a store of etcd's v2 API. Anything else in
// that store stays, so that etcd still refuses to start with keys that it would lose.
func withMembership(data []byte, stored tombstone.Membership) (_ []byte, err error) {
	store := v2store.New("/0", "/1")
	if len(data) > 0 {
		if err := store.Recovery(data); err != nil {
			return nil, err
		}
	}
	for _, path := range []string{"/0/members", "/0/removed_members", "/0/version"} {
		_, _ = store.Delete(path, true, true) // The path may not exist. If it stays, Create fails.
	}
	create := func(path, value string) {
		_, failed := store.Create(path, false, value, false, v2store.TTLOptionSet{ExpireTime: v2store.Permanent})
		err = errors.Join(err, failed)
	}
	for _, m := range stored.Members {
		encoded, failed := json.Marshal(m)
		err = errors.Join(err, failed)
		// etcd takes from each of the two keys the fields that belong to it.
		create("/0/members/"+rejoin.ID(m.ID).String()+"/raftAttributes", string(encoded))
		create("/0/members/"+rejoin.ID(m.ID).String()+"/attributes", string(encoded))
	}
	for _, id := range stored.Removed {
		create("/0/removed_members/"+id.String(), "")
	}
	if stored.Version != "" {
		create("/0/version", stored.Version)
	}
	if err != nil {
		return nil, err
	}
	return store.SaveNoCopy()
}

// writeRaftSnapshot writes in etcd's own order. etcd ignores the snapshot until the last step has recorded it in the WAL.
func writeRaftSnapshot(dataDir string, history rejoin.History, snapshot *raftpb.Snapshot) (err error) {
	at := snapshot.GetMetadata()
	w, state, err := openWAL(dataDir, history)
	if errors.Is(err, io.ErrUnexpectedEOF) && wal.Repair(zap.NewNop(), datadir.ToWALDir(dataDir)) { // etcd would cut off the torn record too.
		w, state, err = openWAL(dataDir, history)
	}
	if err != nil {
		return fmt.Errorf("open the WAL: %w", err)
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	if history.Commit < at.GetIndex() { // etcd records late that an entry is committed, but applies only committed ones.
		if state.GetTerm() < at.GetTerm() {
			return errors.New("the WAL's last segment lacks the member's term and vote")
		}
		state.Commit = at.Index
		if err := w.Save(state, nil); err != nil {
			return fmt.Errorf("record the committed entry: %w", err)
		}
	}
	// etcd does not start if the database is older than the snapshot, and a killed etcd may not have synced the database.
	if err := syncFile(datadir.ToBackendFileName(dataDir)); err != nil {
		return fmt.Errorf("sync the database: %w", err)
	}
	dir := datadir.ToSnapDir(dataDir)
	if err := errors.Join(snap.New(zap.NewNop(), dir).SaveSnap(snapshot), disk.SyncFolder(dir)); err != nil {
		return fmt.Errorf("write the snapshot's file: %w", err)
	}
	return w.SaveSnapshot(&walpb.Snapshot{Index: at.Index, Term: at.Term, ConfState: at.GetConfState()})
}

func syncFile(path string) error {
	file, err := disk.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// openWAL opens the WAL for appending. It starts at the last entry, because all later entries are read into memory.
func openWAL(dataDir string, history rejoin.History) (*wal.WAL, *raftpb.HardState, error) {
	w, err := wal.Open(zap.NewNop(), datadir.ToWALDir(dataDir), &walpb.Snapshot{Index: &history.Last, Term: new(history.TermOf(history.Last))})
	if err != nil {
		return nil, nil, err
	}
	_, state, _, err := w.ReadAll()
	if err != nil && !errors.Is(err, wal.ErrSnapshotNotFound) { // No snapshot is expected at that index.
		return nil, nil, errors.Join(err, w.Close())
	}
	return w, state, nil
}
