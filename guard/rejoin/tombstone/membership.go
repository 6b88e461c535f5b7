package tombstone

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"

	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/guard/rejoin/witness"
)

// Membership is what a database says about its cluster, as of the last entry that was applied to it.
type Membership struct {
	Index, Term uint64
	Members     []Member
	Removed     []witness.ID
	// Version is the cluster version. It is empty until the members have agreed on one.
	Version string
}

// Member is a member as etcd stores it.
type Member struct {
	ID         uint64   `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	IsLearner  bool     `json:"isLearner,omitempty"`
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
}

// ReadMembership answers Yes with a Membership as JSON in place of the reason, or No if no entry was
// applied to the database. The rest is as for Read.
func ReadMembership(ctx context.Context, dataDir string) witness.Witness {
	return readBolt(ctx, dataDir, func(tx *bbolt.Tx) (witness.Witness, error) {
		if w, err := applied(tx); err != nil || w.Answer != witness.Yes {
			return w, err
		}
		m, err := membershipOf(tx)
		if err != nil {
			return witness.Witness{}, err
		}
		encoded, err := json.Marshal(m)
		return witness.Witness{Answer: witness.Yes, Why: string(encoded)}, err
	})
}

func membershipOf(tx *bbolt.Tx) (m Membership, _ error) {
	meta, cluster := tx.Bucket([]byte("meta")), tx.Bucket([]byte("cluster"))
	members, removed := tx.Bucket([]byte("members")), tx.Bucket([]byte("members_removed"))
	if meta == nil || cluster == nil || members == nil || removed == nil {
		return m, errors.New("a bucket of the membership is missing")
	}
	index, term := meta.Get([]byte("consistent_index")), meta.Get([]byte("term"))
	if len(index) != 8 || len(term) != 8 {
		return m, errors.New("bucket meta has no valid index and term")
	}
	m.Index, m.Term = binary.BigEndian.Uint64(index), binary.BigEndian.Uint64(term)
	m.Version = string(cluster.Get([]byte("clusterVersion")))
	err := members.ForEach(func(key, value []byte) error {
		var member Member
		if json.Unmarshal(value, &member) != nil || witness.ID(member.ID).String() != string(key) {
			return errors.New("bucket members has an invalid entry")
		}
		m.Members = append(m.Members, member)
		return nil
	})
	if err == nil {
		m.Removed, err = removedIDs(removed)
	}
	return m, err
}
