package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

var errDisagree = errors.New("the database and the log disagree")

// protectMembership keeps etcd 3.6 from replaying membership changes that its database already has.
//
// etcd 3.6 takes a Raft snapshot in the middle of a replay if the snapshot count is exceeded, or if it meets an earlier
// cluster version, which the log of most clusters begins with. That snapshot pairs the newest member list with the
// voters of an earlier entry. At the next start, etcd rejects the later changes as duplicates, and Raft counts the wrong
// voters from then on. etcd 3.5 writes the list of the snapshot's entry, and etcd 3.7 does not validate replayed changes.
//
// The agent therefore writes a snapshot at the last change. That snapshot also supersedes a wrong one. A failure
// does not stop the member, because the next start can still correct the voters.
func (a *Agent) protectMembership(ctx context.Context, dataDir string, id rejoin.ID) error {
	if !strings.HasPrefix(a.Release, "3.6.") {
		return nil
	}
	witnessCtx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	stored, err := a.Witnesses.Membership(witnessCtx, dataDir)
	// Reading the WAL has no deadline, because a slow disk needs the protection too, and etcd itself reads as much.
	if err == nil {
		err = a.snapshotMembership(ctx, dataDir, id, stored, false)
	}
	if errors.Is(err, errDisagree) { // An earlier segment may have the change that a wrong snapshot has lost.
		err = a.snapshotMembership(ctx, dataDir, id, stored, true)
	}
	if err != nil {
		a.Log.Warn("cannot write a Raft snapshot of the membership", "error", err)
	}
	return err
}

const correctionFailed = "WarnCorrectionFailed: "

// SuccessMessage returns the termination message after Prepare has succeeded. It is empty unless there is a warning.
func (a *Agent) SuccessMessage() string {
	if a.uncorrected == nil {
		return ""
	}
	return correctionFailed + shortReason(a.uncorrected) + "\n"
}

// ParseCorrectionFailure returns from a SuccessMessage why the agent could not protect the voters, or is empty.
func ParseCorrectionFailure(message string) string {
	if why, failed := strings.CutPrefix(message, correctionFailed); failed {
		return strings.TrimSpace(why)
	}
	return ""
}

func (a *Agent) snapshotMembership(ctx context.Context, dataDir string, id rejoin.ID, stored tombstone.Membership, wholeWAL bool) error {
	history, err := rejoin.ReadHistory(ctx, dataDir, id, wholeWAL)
	if err != nil {
		return fmt.Errorf("read the WAL: %w", err)
	}
	last, err := readRaftSnapshot(dataDir, history.Snapshot)
	if err != nil {
		return err
	}
	at, needed, err := planRaftSnapshot(last.GetMetadata().GetConfState(), history, stored)
	if !needed {
		return err
	}
	data, err := withMembership(last.GetData(), stored)
	if err != nil {
		return fmt.Errorf("encode the members: %w", err)
	}
	a.Log.Info("writing a Raft snapshot of the membership", "index", at.GetIndex(), "voters", len(at.ConfState.Voters), "learners", len(at.ConfState.Learners))
	return writeRaftSnapshot(dataDir, history, &raftpb.Snapshot{Data: data, Metadata: at})
}

// planRaftSnapshot decides whether a snapshot is needed, and of which entry. It takes the earliest entry that will do,
// because a follower that lacks an entry before the snapshot gets the leader's whole database.
func planRaftSnapshot(last *raftpb.ConfState, history rejoin.History, stored tombstone.Membership) (_ *raftpb.SnapshotMetadata, needed bool, _ error) {
	if stored.Index == 0 || stored.Index < history.Snapshot { // The database is new, or the leader's is about to replace it.
		return nil, false, nil
	}
	if term := history.TermOf(stored.Index); stored.Index > history.Snapshot && (term == 0 || term != stored.Term) {
		return nil, false, fmt.Errorf("the WAL lacks the database's last entry, %d of term %d", stored.Index, stored.Term)
	}
	applied := slices.DeleteFunc(slices.Clone(history.Changes), func(c rejoin.Change) bool { return c.Index > stored.Index })
	config, err := confirmedConfig(last, applied, stored)
	if err != nil {
		return nil, false, err
	}
	index := history.Snapshot + 1
	isSame := func(sorted, other []uint64) bool { return slices.Equal(sorted, slices.Sorted(slices.Values(other))) }
	if n := len(applied); n > 0 && applied[n-1].Index >= index {
		index = applied[n-1].Index
	} else if isSame(config.Voters, last.GetVoters()) && isSame(config.Learners, last.GetLearners()) {
		return nil, false, nil
	}
	if index > stored.Index {
		return nil, false, errors.New("the last snapshot has the wrong voters, and the database has no later entry: delete this pod once more")
	}
	// etcd drops replaced entries only when it reads a later record for one of them after the snapshot.
	if index == history.Last && history.Highest > index {
		return nil, false, fmt.Errorf("a snapshot of entry %d would bring back entries that a new leader has replaced", index)
	}
	return &raftpb.SnapshotMetadata{Index: &index, Term: new(history.TermOf(index)), ConfState: config}, true, nil
}

// confirmedConfig returns the voters and learners of the database. It fails unless the last snapshot and the applied
// changes confirm them, because old releases of etcd left stale members in the database.
func confirmedConfig(last *raftpb.ConfState, applied []rejoin.Change, stored tombstone.Membership) (*raftpb.ConfState, error) {
	voters, learners := slices.Clone(last.GetVoters()), slices.Clone(last.GetLearners())
	for _, change := range applied {
		switch id := uint64(change.Member); change.Type {
		case raftpb.ConfChangeAddNode: // This type also promotes a learner.
			voters = append(voters, id)
		case raftpb.ConfChangeAddLearnerNode:
			learners = append(learners, id)
		case raftpb.ConfChangeRemoveNode:
			if slices.ContainsFunc(stored.Members, func(m tombstone.Member) bool { return m.ID == id }) {
				return nil, fmt.Errorf("%w on member %s", errDisagree, change.Member)
			}
		}
	}
	config := &raftpb.ConfState{AutoLeave: new(false)}
	for _, m := range stored.Members {
		switch isVoter := slices.Contains(voters, m.ID); {
		case isVoter && !m.IsLearner:
			config.Voters = append(config.Voters, m.ID)
		case !isVoter && m.IsLearner && slices.Contains(learners, m.ID):
			config.Learners = append(config.Learners, m.ID)
		default:
			return nil, fmt.Errorf("%w on member %s", errDisagree, rejoin.ID(m.ID))
		}
	}
	// An addition that left no trace in the database was rejected, but a voter of the snapshot or a promoted learner must
	// have been removed.
	for _, id := range voters {
		accepted := slices.Contains(last.GetVoters(), id) || slices.Contains(learners, id)
		if accepted && !slices.Contains(config.Voters, id) && !slices.Contains(stored.Removed, rejoin.ID(id)) {
			return nil, fmt.Errorf("%w on member %s", errDisagree, rejoin.ID(id))
		}
	}
	slices.Sort(config.Voters)
	slices.Sort(config.Learners)
	return config, nil
}
