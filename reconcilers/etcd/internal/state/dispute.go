package state

import (
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// HasDoubtfulData reports whether a comparison has found different data on an Etcd's members.
func HasDoubtfulData(e *v1alpha1.Etcd) bool {
	return e.Status.Repair.DataDisputed || len(e.Status.Repair.CorruptMembers) > 0
}

// AwaitsDataChoice reports whether the members have different data, and nobody has chosen which to
// keep. Any member may have the only good copy then.
func (s *Observed) AwaitsDataChoice() bool {
	return s.Etcd.Status.Repair.DataDisputed && len(guard.TrustedMembers(s.Etcd)) == 0
}

// MayBeCopied reports whether a new member may receive its data from this one.
func (s *Observed) MayBeCopied(m guard.Member) bool {
	return !s.IsCorrupt(m) && (!s.Etcd.Status.Repair.DataDisputed || slices.Contains(guard.TrustedMembers(s.Etcd), etcdclient.FormatID(m.ID)))
}

// MayHaveOnlyGoodCopy reports whether a voter's data has to outlast a dispute. A removal would delete that data.
// A restart can overwrite it too, because a member that falls behind receives the leader's database.
func (s *Observed) MayHaveOnlyGoodCopy(m guard.Member) bool {
	return s.Etcd.Status.Repair.DataDisputed && !m.Learner && !s.IsCorrupt(m) && (s.AwaitsDataChoice() || s.MayBeCopied(m))
}

// JoinHold returns why no member may join now, or is empty. A new member copies the leader's data.
// Every member joins through its agent, so the agents enforce the hold.
func (s *Observed) JoinHold() string {
	switch {
	case s.AwaitsDataChoice():
		return "the members have different data, and the status of the Etcd asks which to keep"
	case HasDoubtfulData(s.Etcd) && (s.View == nil || !s.MayBeCopied(s.Leader())):
		return "the leader's data may be wrong, and Quorate has to move the leadership first"
	}
	return ""
}
