package talos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"slices"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap/snappb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// raftSnapshotDir has etcd's Raft snapshots. They contain the membership and no keys.
const raftSnapshotDir = constants.EtcdDataPath + "/member/snap"

// maxSnapshotFiles bounds a listing of raftSnapshotDir, in which etcd keeps five snapshots by default.
const maxSnapshotFiles = 10000

// Voters are the two records of the voters in one Raft snapshot, as sorted member IDs.
type Voters struct {
	// Counted are the voters from which Raft computes the quorum.
	Counted []uint64
	// Listed are the voters of the member list.
	Listed []uint64
}

// AreWrong reports whether Raft counts other voters than the member list has. etcd 3.6 writes such a snapshot in the
// middle of a replay. After another restart it keeps the wrong voters, in all later snapshots too.
func (v Voters) AreWrong() bool { return !slices.Equal(v.Counted, v.Listed) }

// Voters reads the newest Raft snapshot of the node's member, because no API of etcd shows Raft's voters. It needs
// Admin. The result is empty before the first snapshot, and the error is ErrNotFound if the node has no etcd data.
func (n *Node) Voters(ctx context.Context) (Voters, error) {
	const doing = "read etcd's newest Raft snapshot"
	found := true
	voters, err := ask(ctx, n.client, n.timeouts.Read, doing, func(ctx context.Context) (Voters, error) {
		name, err := n.newestRaftSnapshot(ctx)
		if found = !missing(status.Code(err), status.Convert(err).Message(), raftSnapshotDir); err != nil || name == "" {
			return Voters{}, err
		}
		stream, err := n.machine.Read(ctx, &machine.ReadRequest{Path: path.Join(raftSnapshotDir, name)})
		if err != nil {
			return Voters{}, err
		}
		file, err := drain(stream)
		if err != nil {
			return Voters{}, err
		}
		return parseVoters([]byte(file))
	})
	if !found {
		err = n.explain(doing, ErrNotFound, errors.New("the node has no etcd data"))
	}
	return voters, err
}

// newestRaftSnapshot returns "" if there is none. The names consist of the term and the index, in fixed width.
func (n *Node) newestRaftSnapshot(ctx context.Context) (newest string, _ error) {
	stream, err := n.machine.List(ctx, &machine.ListRequest{Root: raftSnapshotDir})
	if err != nil {
		return "", err
	}
	for range maxSnapshotFiles {
		info, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return newest, nil
		case err != nil:
			return "", err
		case info.GetError() != "":
			return "", errors.New(info.GetError())
		case path.Ext(info.GetName()) == ".snap":
			newest = max(newest, path.Base(info.GetName()))
		}
	}
	return "", errEndless
}

func parseVoters(file []byte) (Voters, error) {
	var envelope snappb.Snapshot
	if err := proto.Unmarshal(file, &envelope); err != nil {
		return Voters{}, err
	}
	if len(envelope.GetData()) == 0 || envelope.GetCrc() != crc32.Checksum(envelope.GetData(), crc32.MakeTable(crc32.Castagnoli)) {
		return Voters{}, errors.New("the snapshot is incomplete or damaged")
	}
	var snapshot raftpb.Snapshot
	if err := proto.Unmarshal(envelope.GetData(), &snapshot); err != nil {
		return Voters{}, err
	}
	listed, err := listedVoters(snapshot.GetData())
	if err != nil {
		return Voters{}, fmt.Errorf("decode the member list: %w", err)
	}
	counted := snapshot.GetMetadata().GetConfState().GetVoters()
	if len(counted) > maxVoters || len(listed) > maxVoters {
		return Voters{}, errEndless
	}
	return Voters{Counted: slices.Sorted(slices.Values(counted)), Listed: listed}, nil
}

// maxVoters is more than any cluster has, and keeps the IDs short enough for a condition.
const maxVoters = 16

// storeNode is a key or a directory in the store of etcd's v2 API, which is the format of a snapshot's data.
type storeNode struct {
	Value    string
	Children map[string]storeNode
}

func listedVoters(data []byte) (voters []uint64, _ error) {
	var store struct{ Root storeNode }
	if err := json.Unmarshal(data, &store); err != nil {
		return nil, err
	}
	for name, member := range store.Root.Children["0"].Children["members"].Children {
		id, err := strconv.ParseUint(name, 16, 64)
		if err != nil {
			return nil, errors.New("a member ID is invalid")
		}
		var attributes struct{ IsLearner bool }
		if err := json.Unmarshal([]byte(member.Children["raftAttributes"].Value), &attributes); err != nil {
			return nil, err
		}
		if !attributes.IsLearner {
			voters = append(voters, id)
		}
	}
	if len(voters) == 0 {
		return nil, errors.New("it has no voter")
	}
	slices.Sort(voters)
	return voters, nil
}
