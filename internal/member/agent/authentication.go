package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/etcd/login"
)

// beginWithAuthentication starts an initial member whose cluster never serves an anonymous client.
//
// etcd has no option for that, so the agent writes the WAL that etcd would write for a new cluster, and
// appends committed entries that enable authentication. etcd applies them before it serves. A prepared
// database would not do: a member that joins later may get only the log, and would accept the anonymous
// writes in it that the others have rejected.
func (a *Agent) beginWithAuthentication(ctx context.Context, c *Config, id Identity) error {
	if err := c.clear(ctx, a.Witnesses); err != nil {
		return err
	}
	if err := c.own(id); err != nil {
		return err
	}
	if err := c.writeInitialWAL(id.Name); err != nil {
		return fmt.Errorf("write the initial WAL: %w", err)
	}
	return a.write(c, id, c.restart(id))
}

func (c *Config) writeInitialWAL(name string) error {
	var founders []rejoin.Founder
	for _, f := range c.Cluster.Founders {
		founders = append(founders, rejoin.Founder(f))
	}
	founding := rejoin.FoundingOf(c.Cluster.Token, founders)
	metadata := &etcdserverpb.Metadata{ClusterID: new(uint64(founding.ClusterID))}
	for id, member := range founding.Members {
		if member == name {
			metadata.NodeID = new(uint64(id))
		}
	}
	entries, err := initialEntries(founding, founders)
	if err != nil {
		return err
	}
	encoded, err := proto.Marshal(metadata)
	if err != nil {
		return err
	}
	// The WAL appears whole or not at all. An etcd that ended before its own WAL may have left an empty directory.
	member := filepath.Join(c.DataDir, "member")
	staged, final := filepath.Join(member, "wal.initial"), filepath.Join(member, "wal")
	_ = os.Remove(final)
	if err := errors.Join(os.RemoveAll(staged), os.MkdirAll(filepath.Join(member, "snap"), 0o700)); err != nil {
		return err
	}
	w, err := wal.Create(nil, staged, encoded)
	if err != nil {
		return err
	}
	if err := errors.Join(w.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(len(entries)))}, entries), w.Close()); err != nil {
		return err
	}
	return errors.Join(disk.Replace(staged, final), disk.SyncFolder(c.DataDir))
}

// initialEntries are the same for every initial member. The membership changes are those of Raft's
// Bootstrap, in the order of etcd's member IDs, so a member that starts late without them agrees.
func initialEntries(founding rejoin.Founding, founders []rejoin.Founder) (entries []*raftpb.Entry, err error) {
	add := func(kind raftpb.EntryType, message proto.Message) {
		data, failed := proto.Marshal(message)
		err = errors.Join(err, failed)
		entries = append(entries, &raftpb.Entry{Type: &kind, Term: new(uint64(1)), Index: new(uint64(len(entries)) + 1), Data: data})
	}
	for _, id := range slices.Sorted(maps.Keys(founding.Members)) {
		f := founders[slices.IndexFunc(founders, func(f rejoin.Founder) bool { return f.Name == founding.Members[id] })]
		member, failed := json.Marshal(map[string]any{"id": uint64(id), "peerURLs": slices.Sorted(slices.Values(f.PeerURLs)), "name": f.Name})
		err = errors.Join(err, failed)
		add(raftpb.EntryConfChange, &raftpb.ConfChange{Type: new(raftpb.ConfChangeAddNode), NodeId: new(uint64(id)), Context: member})
	}
	for _, request := range []*etcdserverpb.InternalRaftRequest{
		{AuthUserAdd: &etcdserverpb.AuthUserAddRequest{Name: login.User, HashedPassword: login.NoPasswordHash}},
		{AuthUserGrantRole: &etcdserverpb.AuthUserGrantRoleRequest{User: login.User, Role: login.User}},
		{AuthEnable: &etcdserverpb.AuthEnableRequest{}},
	} {
		request.Header = &etcdserverpb.RequestHeader{ID: uint64(len(entries)) + 1}
		add(raftpb.EntryNormal, request)
	}
	return entries, err
}
