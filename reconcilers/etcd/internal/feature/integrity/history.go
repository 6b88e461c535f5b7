package integrity

import (
	"cmp"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// This file keeps in status.repair what later comparisons need to know.

// forgetOutdated drops the members that have left, and the independence of each member that has
// restarted or is out of touch: the leader sends its database to a member that has fallen behind.
func forgetOutdated(s *state.Observed, last *Memory, found *v1alpha1.RepairStatus) {
	hasLeft := func(id v1alpha1.HexID) bool { return len(membersOf(s, []v1alpha1.HexID{id})) == 0 }
	found.CorruptMembers = slices.DeleteFunc(found.CorruptMembers, hasLeft)
	for i := range found.DataGroups {
		found.DataGroups[i].Members = slices.DeleteFunc(found.DataGroups[i].Members, hasLeft)
	}
	found.DataGroups = slices.DeleteFunc(found.DataGroups, func(g v1alpha1.DataGroup) bool { return len(g.Members) == 0 })
	hasSeveralVoters := guard.CountOf(s.View.Members).Voters > 1
	if !hasSeveralVoters && s.AwaitsDataChoice() {
		recordOverwrite(s, found)
	}
	setDisputed(s, found, found.DataDisputed && hasSeveralVoters)
	isOutdated := func(known v1alpha1.IndependentMember) bool {
		return !slices.ContainsFunc(s.View.Members, func(m guard.Member) bool { return identify(s, m) == known && isInTouch(s, m) && !s.IsCorrupt(m) })
	}
	found.IndependentMembers = slices.DeleteFunc(found.IndependentMembers, isOutdated)
	maps.DeleteFunc(last.firstRevisions, func(known v1alpha1.IndependentMember, _ int64) bool { return isOutdated(known) })
}

// rememberRevisions notes each member's revision in its first comparison. Any data up to there may be a copy.
func rememberRevisions(s *state.Observed, last *Memory, samples []guard.DataSample) {
	if last.firstRevisions == nil {
		last.firstRevisions = map[v1alpha1.IndependentMember]int64{}
	}
	for _, sample := range samples {
		for _, m := range membersOf(s, formatIDs([]uint64{sample.ID})) {
			last.firstRevisions[identify(s, m)] = cmp.Or(last.firstRevisions[identify(s, m)], sample.After)
		}
	}
}

func setDisputed(s *state.Observed, found *v1alpha1.RepairStatus, disputed bool) {
	if found.DataDisputed != disputed {
		found.LastMismatch = s.Now()
	}
	if found.DataDisputed = disputed; !disputed {
		found.DisputedSince, found.DataGroups = metav1.Time{}, nil
	} else if found.DisputedSince.IsZero() {
		found.DisputedSince = s.Now()
	}
}

// identify returns a member's ID and its etcd process, which is empty without a pod.
func identify(s *state.Observed, m guard.Member) v1alpha1.IndependentMember {
	out := v1alpha1.IndependentMember{ID: etcdclient.FormatID(m.ID)}
	if ordinal, own := s.Names.Ordinal(m.Name); own && s.Pod(ordinal) != nil {
		out.Process = diagnose.EtcdProcess(s.Pod(ordinal))
	}
	return out
}

// recordIndependent gives the members whose data was just confirmed a vote of their own. The hash of a
// compaction leaves out later revisions, so it counts only if it includes all that the member may have copied.
func recordIndependent(s *state.Observed, last *Memory, found *v1alpha1.RepairStatus, confirmed []uint64) {
	for _, m := range s.OwnMembers(0) {
		known := identify(s, m)
		if last.revision != latest && last.revision < last.firstRevisions[known] {
			continue
		}
		if slices.Contains(confirmed, m.ID) && known.Process != "" && !s.IsCorrupt(m) && !slices.Contains(found.IndependentMembers, known) {
			found.IndependentMembers = append(found.IndependentMembers, known)
		}
	}
}

// historyOf gives no member a vote once a user has chosen, so that no majority overrules the choice.
func historyOf(s *state.Observed) (h guard.DataHistory) {
	found := s.Etcd.Status.Repair
	for _, m := range s.View.Members {
		if s.IsCorrupt(m) {
			h.Corrupt = append(h.Corrupt, m.ID)
		} else if slices.Contains(found.IndependentMembers, identify(s, m)) && (!found.DataDisputed || s.AwaitsDataChoice()) {
			h.Independent = append(h.Independent, m.ID)
		}
	}
	return h
}

// withFinding returns the status after a finding. A dispute ends, and a corrupt member is cleared,
// only if data was confirmed: members that agree may be copies, while the one that differs is down.
func withFinding(s *state.Observed, f guard.DataFinding) v1alpha1.RepairStatus {
	found := *s.Etcd.Status.Repair.DeepCopy()
	switch {
	case f.Disputed:
		setDisputed(s, &found, true)
		regroup(s, &found, f.Groups)
	case len(f.Confirmed) > 0:
		if isOverwritten(s, f) {
			recordOverwrite(s, &found)
		}
		setDisputed(s, &found, false)
		found.CorruptMembers = slices.DeleteFunc(found.CorruptMembers, func(id v1alpha1.HexID) bool { return slices.Contains(formatIDs(f.Confirmed), id) })
	case groupsAmong(found.DataGroups, formatIDs(f.Agreeing)) > 1: // A member can also change sides while the rest of its group is away.
		regroup(s, &found, [][]uint64{f.Agreeing})
	}
	return found
}

func formatIDs(ids []uint64) (out []v1alpha1.HexID) {
	for _, id := range ids {
		out = append(out, etcdclient.FormatID(id))
	}
	return out
}
