package agent

import (
	"context"
	"net"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
)

const votersPath = "/voters"

// VotersReport has the voters that a member's Raft log counts. Unlike a member list, it needs neither a quorum nor a login.
type VotersReport struct {
	Name string `json:"name"`
	// Voters is empty if the log cannot be read.
	Voters []uint64 `json:"voters,omitempty"`
	// Foreign may include members that were removed, or that etcd has refused to add. Older agents leave it empty.
	Foreign []ForeignMember `json:"foreign,omitempty"`
}

// AskVoters asks the agent at host:port for the voters in its member's log.
func AskVoters(ctx context.Context, client *dial.HTTPClient, address string) (report VotersReport, err error) {
	err = askAgent(ctx, client, address, votersPath, &report)
	return report, err
}

func (a *Agent) reportVoters(ctx context.Context) VotersReport {
	report, err := a.readVoters(ctx)
	if err != nil {
		a.Log.Info("cannot read the voters from the log", "because", err)
		return VotersReport{Name: a.Name}
	}
	return report
}

// readVoters may fail while etcd writes to its WAL, which a member without a quorum rarely does.
func (a *Agent) readVoters(ctx context.Context) (VotersReport, error) {
	c, _, err := a.load()
	if err != nil {
		return VotersReport{}, err
	}
	self := rejoin.ReadDisk(c.DataDir).MemberID
	history, err := rejoin.ReadHistory(ctx, c.DataDir, self, false)
	if err != nil {
		return VotersReport{}, err
	}
	last, err := readRaftSnapshot(c.DataDir, history.Snapshot)
	if err != nil {
		return VotersReport{}, err
	}
	return VotersReport{
		Name:    a.Name,
		Voters:  votersAfter(last.GetMetadata().GetConfState().GetVoters(), history),
		Foreign: c.checkForeign(ctx, net.DefaultResolver, a.Name, self, loggedPeerURLs(last, history)),
	}, nil
}

// votersAfter applies the later changes to the voters of the last snapshot. It ignores the commit index, which etcd records late.
func votersAfter(voters []uint64, history rejoin.History) []uint64 {
	for _, change := range history.Changes {
		switch id := uint64(change.Member); {
		case change.Index <= history.Snapshot:
		case change.Type == raftpb.ConfChangeAddNode && !slices.Contains(voters, id):
			voters = append(voters, id)
		case change.Type == raftpb.ConfChangeRemoveNode:
			voters = slices.DeleteFunc(voters, func(voter uint64) bool { return voter == id })
		}
	}
	return voters
}
