// Package raftsnap reads the membership in the file of a Raft snapshot. No API of etcd shows which voters Raft counts.
package raftsnap

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"go.etcd.io/etcd/server/v3/etcdserver/api/snap/snappb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Members are sorted member IDs.
type Members struct{ Voters, Learners []uint64 }

// Membership has the two records of the members in one snapshot.
type Membership struct {
	// Counted is Raft's configuration, and Listed is etcd's member list.
	Counted, Listed Members
}

// IsContradictory reports whether Raft has other voters or learners than the member list.
func (m Membership) IsContradictory() bool {
	return !slices.Equal(m.Counted.Voters, m.Listed.Voters) || !slices.Equal(m.Counted.Learners, m.Listed.Learners)
}

// Parse decodes the content of a .snap file. It fails if the file is incomplete, or lists no voter.
func Parse(file []byte) (Membership, error) {
	var envelope snappb.Snapshot
	if err := proto.Unmarshal(file, &envelope); err != nil {
		return Membership{}, err
	}
	if len(envelope.GetData()) == 0 || envelope.GetCrc() != crc32.Checksum(envelope.GetData(), crc32.MakeTable(crc32.Castagnoli)) {
		return Membership{}, errors.New("the snapshot is incomplete or damaged")
	}
	var snapshot raftpb.Snapshot
	if err := proto.Unmarshal(envelope.GetData(), &snapshot); err != nil {
		return Membership{}, err
	}
	listed, err := listedMembers(snapshot.GetData())
	if err != nil {
		return Membership{}, fmt.Errorf("decode the member list: %w", err)
	}
	config := snapshot.GetMetadata().GetConfState()
	return Membership{Counted: sorted(config.GetVoters(), config.GetLearners()), Listed: listed}, nil
}

func sorted(voters, learners []uint64) Members {
	return Members{slices.Sorted(slices.Values(voters)), slices.Sorted(slices.Values(learners))}
}

// storeNode is a key or a directory in the store of etcd's v2 API, which is the format of a snapshot's data.
type storeNode struct {
	Value    string
	Children map[string]storeNode
}

// Attributes is what a snapshot says about a member.
type Attributes struct {
	PeerURLs  []string
	IsLearner bool
}

// MembersIn returns the member list in a snapshot's data, by member ID.
func MembersIn(data []byte) (map[uint64]Attributes, error) {
	var store struct{ Root storeNode }
	if err := json.Unmarshal(data, &store); err != nil {
		return nil, err
	}
	members := map[uint64]Attributes{}
	for name, member := range store.Root.Children["0"].Children["members"].Children {
		id, err := strconv.ParseUint(name, 16, 64)
		if err != nil {
			return nil, errors.New("a member ID is invalid")
		}
		var attributes Attributes
		if err := json.Unmarshal([]byte(member.Children["raftAttributes"].Value), &attributes); err != nil {
			return nil, err
		}
		members[id] = attributes
	}
	return members, nil
}

func listedMembers(data []byte) (Members, error) {
	members, err := MembersIn(data)
	if err != nil {
		return Members{}, err
	}
	var voters, learners []uint64
	for id, attributes := range members {
		if attributes.IsLearner {
			learners = append(learners, id)
		} else {
			voters = append(voters, id)
		}
	}
	if len(voters) == 0 {
		return Members{}, errors.New("it has no voter")
	}
	return sorted(voters, learners), nil
}
