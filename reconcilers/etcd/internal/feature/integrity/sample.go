package integrity

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
)

// Arguments of sample that are not revisions.
const (
	noHash = 0
	latest = -1
)

// sample reads the revisions of the voters, and then hashes one member after the other, so that a
// quorum keeps applying writes.
func sample(ctx context.Context, voters []guard.Member, conns []remote.Comparer, revision int64) (_ []guard.DataSample, err error) {
	samples, before := make([]guard.DataSample, len(voters)), make([]int64, len(voters))
	for i, conn := range conns {
		if before[i], err = conn.Revision(ctx); err != nil {
			return nil, err
		}
	}
	for i, conn := range conns {
		samples[i] = guard.DataSample{ID: voters[i].ID, Before: before[i]}
		if samples[i].After, err = conn.Revision(ctx); err != nil {
			return nil, err
		}
	}
	if revision == noHash {
		return samples, nil
	}
	hash := hashAt
	if revision == latest {
		revision = slices.Sorted(slices.Values(before))[(len(before)-1)/2] // A minority with a wrong revision cannot move the median.
		if compacted, err := conns[0].CompactedRevision(ctx); err != nil {
			return nil, err
		} else if compacted == revision {
			hash = hashIdle
		}
	}
	for i, conn := range conns {
		if samples[i].After < revision {
			continue
		}
		if samples[i].Hash, err = hash(ctx, conn, revision); err != nil {
			return nil, fmt.Errorf("%w: %w", errHash, err)
		}
	}
	if err := ignoreCompactionProgress(ctx, samples, conns, revision); err != nil {
		return nil, err
	}
	return samples, nil
}

var errHash = errors.New("a member returned no hash")

func hashAt(ctx context.Context, conn remote.Comparer, revision int64) (hash *guard.DataHash, err error) {
	hash = &guard.DataHash{}
	hash.Value, hash.Compacted, err = conn.Hash(ctx, revision)
	return hash, err
}

// hashIdle is for a cluster without a write since its last compaction. Asked for that revision, a
// member returns the hash that it computed while compacting, which shows no later damage and cannot
// be compared with that of a restarted member. It returns nil if the member has moved on.
func hashIdle(ctx context.Context, conn remote.Comparer, revision int64) (*guard.DataHash, error) {
	hash, err := hashAt(ctx, conn, 0)
	if err != nil {
		return nil, err
	}
	if now, err := conn.Revision(ctx); err != nil || now != revision {
		return nil, err
	}
	return hash, nil
}

// ignoreCompactionProgress gives all members without a key the same hash. etcd otherwise includes the
// revisions that a running compaction has yet to delete, if no key is left (kvHasher in mvcc/hash.go).
func ignoreCompactionProgress(ctx context.Context, samples []guard.DataSample, conns []remote.Comparer, revision int64) error {
	hashes := map[guard.DataHash]bool{}
	for _, s := range samples {
		if s.Hash != nil {
			hashes[*s.Hash] = true
		}
	}
	for i, s := range samples {
		if len(hashes) < 2 || s.Hash == nil || s.Hash.Compacted <= 0 { // Counting the keys is slow.
			continue
		}
		hasKeys, err := conns[i].HasKeys(ctx, revision)
		if err != nil {
			return err
		}
		if !hasKeys {
			s.Hash.Value = 0
		}
	}
	return nil
}

// nextCompaction returns the revision of a compaction whose hash every member has in memory, and that
// was not compared yet, or noHash. That is one which the previous comparison noticed, so it has
// finished by now, and which came after the last restart of a member.
func nextCompaction(ctx context.Context, conn remote.Comparer, last *Memory, restarted bool) (int64, error) {
	current, err := conn.CompactedRevision(ctx)
	if err != nil {
		return noHash, err
	}
	next := last.unhashedCompaction
	last.unhashedCompaction = noHash
	if restarted {
		next = noHash
	} else if current != last.compaction {
		last.unhashedCompaction = current
	}
	last.compaction = current
	return next, nil
}
