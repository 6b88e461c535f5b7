package external

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
)

// identity tells the protected cluster from others. The ID alone does not, because etcd derives it from the initial settings, so that
// members which have lost their disks can form an empty cluster with the same ID.
type identity struct {
	id       v1alpha1.HexID
	revision int64
}

// isOther reports whether an answer comes from other data. Only a member with a quorum proves anything by its revision: it has applied
// all earlier writes before it gives the member list.
func (known identity) isOther(a answer) bool {
	return a.ClusterID != 0 && (etcd.FormatID(a.ClusterID) != known.id || a.hasList() && a.Revision < known.revision)
}

// hasDiverged keeps what a pod was last known for, so that a busy empty cluster does not pass for the protected one once it has
// overtaken the revision, and a pod does not by falling silent.
func (known identity) hasDiverged(a answer) bool {
	isSameMember := a.ClusterID == 0 || a.last.ClusterID == etcd.FormatID(a.ClusterID) && a.last.MemberID == etcd.FormatID(a.MemberID)
	return known.isOther(a) || a.last.Diverged && isSameMember
}

// sortOut sets isDiverged in each answer. It returns the cluster to protect, and whether that replaces the known one.
func sortOut(known identity, answers []answer, wanted []string) (_ identity, isReplaced bool) {
	newest := newestList(answers)
	if newest == nil {
		for i := range answers {
			answers[i].isDiverged = known.id != "" && known.hasDiverged(answers[i])
		}
		return known, false
	}
	if known.id == "" {
		known.id = etcd.FormatID(newest.ClusterID)
	}
	if isUnanimous(known, newest, answers, wanted) {
		if isReplaced = known.hasDiverged(*newest); isReplaced {
			known = identity{id: etcd.FormatID(newest.ClusterID)}
		}
		return known, isReplaced
	}
	for i := range answers {
		answers[i].isDiverged = known.hasDiverged(answers[i])
	}
	return known, false
}

// newestList returns the answer with a member list and the highest revision, or nil. Among equals, it takes the largest cluster.
func newestList(answers []answer) (newest *answer) {
	for i, a := range answers {
		if a.hasList() && (newest == nil || cmp.Or(cmp.Compare(a.Revision, newest.Revision), len(a.Members)-len(newest.Members)) > 0) {
			newest = &answers[i]
		}
	}
	return newest
}

// isUnanimous reports whether every wanted pod answers as a member of one cluster, and no pod for another.
func isUnanimous(known identity, list *answer, answers []answer, wanted []string) bool {
	agrees := func(a answer) bool {
		return a.kind == v1alpha1.AnswerMember && list.lists(a) && (!a.hasList() || known.isOther(a) == known.isOther(*list))
	}
	for _, pod := range wanted {
		if !slices.ContainsFunc(answers, func(a answer) bool { return a.pod.Name == pod && agrees(a) }) {
			return false
		}
	}
	return !slices.ContainsFunc(answers, func(a answer) bool { return a.ClusterID != 0 && !agrees(a) })
}

// choose returns the protected cluster's member list that most pods are part of, or nil if no pod has given one.
func choose(answers []answer) (best *answer) {
	most := 0
	for i, list := range answers {
		parts := 0
		for _, a := range answers {
			if !list.isDiverged && !a.isDiverged && list.lists(a) {
				parts++
			}
		}
		if parts > most {
			best, most = &answers[i], parts
		}
	}
	return best
}

// reachedRevision returns the lowest revision among the protected cluster's voters that have answered, which no later answer is below.
func reachedRevision(answers []answer) (revision int64) {
	for _, a := range answers {
		if a.hasList() && !a.isDiverged {
			revision = min(cmp.Or(revision, a.Revision), a.Revision)
		}
	}
	return revision
}
