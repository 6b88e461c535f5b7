package guard

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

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
// It gives every sample a vote, so use JudgeData before acting on the result.
func CompareData(samples []DataSample, voters int) DataVerdict {
	majority := majorityOf(samples, voters)
	if majority == nil {
		return DataVerdict{Disputed: len(groupsOf(samples)) > 1}
	}
	v := DataVerdict{Identical: len(majority) == len(samples)}
	for _, b := range samples {
		if !slices.ContainsFunc(majority, func(g DataSample) bool { return !g.contradicts(b) }) {
			v.Corrupt = append(v.Corrupt, b.ID)
		}
	}
	return v
}

// majorityOf returns the samples of a majority with one hash, or nil.
func majorityOf(samples []DataSample, voters int) []DataSample {
	for _, a := range samples {
		if group := slices.DeleteFunc(slices.Clone(samples), func(b DataSample) bool { return !a.agrees(b) }); len(group) >= Quorum(voters) {
			return group
		}
	}
	return nil
}

// groupsOf divides samples into groups within which none contradicts another.
func groupsOf(samples []DataSample) (groups [][]DataSample) {
	for _, a := range samples {
		if i := slices.IndexFunc(groups, func(g []DataSample) bool { return !slices.ContainsFunc(g, a.contradicts) }); i >= 0 {
			groups[i] = append(groups[i], a)
		} else {
			groups = append(groups, []DataSample{a})
		}
	}
	return groups
}

func idsOf(samples []DataSample) (ids []uint64) {
	for _, s := range samples {
		ids = append(ids, s.ID)
	}
	return ids
}

// DataHistory is what earlier comparisons have shown about the voters.
type DataHistory struct {
	// Independent lists the members that cannot have received another member's database since a
	// comparison confirmed their data.
	Independent []uint64
	// Corrupt lists the members whose data is known to be wrong.
	Corrupt []uint64
}

// DataFinding is a DataVerdict in which copies of one database count once.
type DataFinding struct {
	DataVerdict
	// Confirmed lists the members whose data is shown to be the cluster's.
	Confirmed []uint64
	// Groups lists which members have the same data, if that is Disputed.
	Groups [][]uint64
	// Agreeing lists the members whose data is Identical but not Confirmed, except for those known to be corrupt.
	Agreeing []uint64
}

// JudgeData is CompareData for voters that may be copies of each other. etcd sends the leader's
// database to a new member, and to one that has fallen behind, so a wrong leader can create its own
// majority. A copy agrees with its source, and so it is enough to leave it without a vote: a majority
// decides only if its independent members outnumber all the voters outside it.
func JudgeData(samples []DataSample, voters int, known DataHistory) DataFinding {
	verdict, majority := CompareData(samples, voters), idsOf(majorityOf(samples, voters))
	votes := len(slices.DeleteFunc(slices.Clone(majority), func(id uint64) bool { return !slices.Contains(known.Independent, id) }))
	if others := voters - len(majority); others == 0 || votes > others {
		return DataFinding{DataVerdict: verdict, Confirmed: majority}
	}
	groups := groupsOf(slices.DeleteFunc(slices.Clone(samples), func(s DataSample) bool { return slices.Contains(known.Corrupt, s.ID) }))
	f := DataFinding{DataVerdict: DataVerdict{Identical: verdict.Identical, Disputed: len(groups) > 1}}
	if f.Identical && len(groups) == 1 {
		f.Agreeing = idsOf(groups[0])
	}
	for i := 0; f.Disputed && i < len(groups); i++ {
		f.Groups = append(f.Groups, idsOf(groups[i]))
	}
	return f
}

// trustValue has the time of the dispute, so that an annotation that was left behind decides no later one.
func trustValue(e *v1alpha1.Etcd, id v1alpha1.HexID) string {
	if since := e.Status.Repair.DisputedSince; !since.IsZero() {
		return fmt.Sprintf("%s@%d", id, since.Unix())
	}
	return string(id)
}

// TrustCommand returns the command that chooses a member's data.
func TrustCommand(e *v1alpha1.Etcd, id v1alpha1.HexID) string {
	return shell.Command("kubectl", "annotate", "--overwrite", "-n", e.Namespace, "etcd/"+e.Name, v1alpha1.AnnotationTrustMember+"="+trustValue(e, id))
}

// TrustedMembers returns the member that v1alpha1.AnnotationTrustMember chooses, with the members
// that have the same data. It is empty unless the annotation is valid now.
func TrustedMembers(e *v1alpha1.Etcd) []v1alpha1.HexID {
	value, found := e.Annotations[v1alpha1.AnnotationTrustMember], e.Status.Repair
	isChosen := func(id v1alpha1.HexID) bool { return value == trustValue(e, id) }
	for _, group := range found.DataGroups {
		if slices.ContainsFunc(group.Members, isChosen) {
			return group.Members
		}
	}
	if i := slices.IndexFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool { return isChosen(m.ID) }); i >= 0 {
		return []v1alpha1.HexID{e.Status.Members[i].ID}
	}
	return nil
}
