package integrity

import (
	"context"
	"slices"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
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
	if revision == latest { // A minority with a wrong revision cannot move the median.
		revision = slices.Sorted(slices.Values(before))[(len(before)-1)/2]
	}
	for i, conn := range conns {
		if revision == noHash || samples[i].After < revision {
			continue
		}
		hash := &guard.DataHash{}
		if hash.Value, hash.Compacted, err = conn.Hash(ctx, revision); err != nil {
			return nil, err
		}
		samples[i].Hash = hash
	}
	return samples, nil
}

// nextCompaction returns the revision of a compaction whose hash every member has in memory, and that
// was not compared yet, or noHash. That is one which the previous comparison noticed, so it has
// finished by now, and which came after the last restart of a member.
func nextCompaction(ctx context.Context, conn remote.Comparer, last *state.Comparison, restarted bool) (int64, error) {
	current, err := conn.CompactedRevision(ctx)
	if err != nil {
		return noHash, err
	}
	next := last.UnhashedCompaction
	if last.UnhashedCompaction = noHash; restarted {
		next = noHash
	} else if current != last.Compaction {
		last.UnhashedCompaction = current
	}
	last.Compaction = current
	return next, nil
}
