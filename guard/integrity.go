package guard

import "slices"

// DataSample is what one voter reports in a comparison of the members' data.
type DataSample struct {
	ID uint64
	// Before and After are the member's revisions after two linearizable reads. All members are read
	// for Before, and only then for After.
	Before, After int64
	// Hash is nil if the member was not hashed, or has not reached the revision that the others hashed.
	Hash *DataHash
}

// DataHash is the hash of the key history between a compaction and a revision.
type DataHash struct {
	Value     uint32
	Compacted int64
}

// contradicts reports whether two members cannot both be right. A linearizable read never returns
// an older revision than an earlier one did, at whichever member.
func (a DataSample) contradicts(b DataSample) bool {
	return a.Before > b.After || b.Before > a.After || a.Hash != nil && b.Hash != nil && a.Hash.Compacted == b.Hash.Compacted && a.Hash.Value != b.Hash.Value
}

func (a DataSample) agrees(b DataSample) bool {
	return a.Hash != nil && b.Hash != nil && *a.Hash == *b.Hash && !a.contradicts(b)
}

// DataVerdict is the result of a comparison. It is zero if the samples allow no conclusion, for
// example because a compaction came between two hashes.
type DataVerdict struct {
	// Identical is set if all samples have the same hash.
	Identical bool
	// Corrupt lists the members that a majority with one hash contradicts.
	Corrupt []uint64
	// Disputed is set if members contradict each other, and no majority has one hash.
	Disputed bool
}

// CompareData judges the samples of some of a cluster's voters. A majority is one of all voters.
func CompareData(samples []DataSample, voters int) (v DataVerdict) {
	for _, a := range samples {
		group := slices.DeleteFunc(slices.Clone(samples), func(b DataSample) bool { return !a.agrees(b) })
		if len(group) < Quorum(voters) {
			v.Disputed = v.Disputed || slices.ContainsFunc(samples, a.contradicts)
			continue
		}
		v = DataVerdict{Identical: len(group) == len(samples)}
		for _, b := range samples {
			if !slices.ContainsFunc(group, func(g DataSample) bool { return !g.contradicts(b) }) {
				v.Corrupt = append(v.Corrupt, b.ID)
			}
		}
		return v
	}
	return v
}
