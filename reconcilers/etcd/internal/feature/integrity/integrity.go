// Package integrity compares the members' data, records the members that a majority contradicts, and
// disarms the CORRUPT alarm once the rest agree. Package repair replaces those members.
//
// etcd's own checks stay off. The periodic one stops all writes when it finds a difference, and the
// initial one also stops a healthy member that restarts beside a corrupt one.
package integrity

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// interval is the time between two comparisons. A restarted member is compared at once.
	interval = 5 * time.Minute
	// confirmAfter is the time until a comparison is repeated, to confirm a finding or after a failure.
	confirmAfter = 5 * time.Second
	// smallDatabase is the size up to which hashing everything takes only tens of milliseconds.
	smallDatabase = 64 << 20
	// fullInterval is how long a large database may go without a comparison of hashes.
	fullInterval = 24 * time.Hour
	// timeout leaves the reconcile time to write the status.
	timeout = time.Minute
)

// Reconciler has the integrity steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Observe *observe.Observer
	Remote  *remote.Client
	Act     *act.Actor
}

// CompareData compares the voters if that is due. A finding counts only if two comparisons in a row
// have it, and the second one hashes all the data.
func (r *Reconciler) CompareData(ctx context.Context) error {
	s, found := r.State, &r.Out.Status.Repair
	if s.View == nil {
		return nil
	}
	found.CorruptMembers = slices.DeleteFunc(found.CorruptMembers, func(id v1alpha1.HexID) bool {
		return !slices.ContainsFunc(s.View.Members, func(m guard.Member) bool { return etcdclient.FormatID(m.ID) == id })
	})
	found.DataDisputed = found.DataDisputed && guard.CountOf(s.View.Members).Voters > 1
	if voters := comparableVoters(s); !r.Act.HasActed() && isDue(s, voters) {
		r.compare(ctx, voters)
	}
	if found.DataDisputed {
		r.Out.Fail(v1alpha1.ErrDataMismatch, "The members have different data, and no majority agrees, so Quorate replaces none of them. "+
			"Compare them with etcdctl endpoint hashkv --cluster, then replace the wrong members or restore a snapshot.")
	}
	return nil
}

func hasAlarm(s *state.Observed) bool { return len(s.Alarmed(etcdserverpb.AlarmType_CORRUPT)) > 0 }

// comparableVoters returns the voters that respond, or nil while a comparison would prove nothing or
// delay other work. Nothing may delay it under an alarm, because etcd accepts no writes then.
func comparableVoters(s *state.Observed) (voters []guard.Member) {
	alarmed := s.Alarmed(etcdserverpb.AlarmType_CORRUPT)
	for _, m := range s.View.Members {
		if !m.Learner && m.Version != "" && (m.Healthy || s.IsCorrupt(m) || slices.Contains(alarmed, m.ID)) {
			voters = append(voters, m)
		}
	}
	changing := s.StoppingPod() != "" || s.Etcd.Status.ScaleOperation != nil && !s.IsTrue(v1alpha1.ConditionStalled) ||
		slices.ContainsFunc(voters, func(m guard.Member) bool { return m.Version != voters[0].Version })
	if len(s.ForeignMembers()) > 0 || len(alarmed) == 0 && (changing || len(voters) < 2) {
		return nil
	}
	return voters
}

// situationOf changes whenever one of these members joins, restarts or raises an alarm, and when the
// spec changes, which may allow an alarm to be disarmed.
func situationOf(s *state.Observed, voters []guard.Member) string {
	out := fmt.Sprint(len(s.Alarmed(etcdserverpb.AlarmType_CORRUPT)), s.Etcd.Generation)
	for _, m := range voters {
		out += fmt.Sprintf(" %x", m.ID)
		if ordinal, own := s.Names.Ordinal(m.Name); own && s.Pod(ordinal) != nil {
			out += " " + diagnose.EtcdProcess(s.Pod(ordinal))
		}
	}
	return out
}

func isDue(s *state.Observed, voters []guard.Member) bool {
	last := &s.Memory.Comparison
	since, soon := s.Clock.Since(last.At), last.Suspected != nil || situationOf(s, voters) != last.Situation
	return len(voters) > 0 && (since >= interval || soon && since >= confirmAfter)
}

func (r *Reconciler) compare(ctx context.Context, voters []guard.Member) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, last, found := r.State, &r.State.Memory.Comparison, &r.Out.Status.Repair
	now, situation := s.Clock.Now(), situationOf(s, voters)
	suspected, restarted := last.Suspected, situation != last.Situation
	last.At, last.HashedAt, last.Situation, last.Suspected = now, cmp.Or(last.HashedAt, now), situation, nil
	full := suspected != nil || hasAlarm(s) || found.DataDisputed || len(found.CorruptMembers) > 0 || s.Clock.Since(last.HashedAt) >= fullInterval ||
		!slices.ContainsFunc(voters, func(m guard.Member) bool { return m.DatabaseInUse > smallDatabase })
	var samples []guard.DataSample
	err := r.Remote.Compare(ctx, voters, func(conns []remote.Comparer) (err error) {
		revision := int64(latest)
		if !full {
			if revision, err = nextCompaction(ctx, conns[0], last, restarted); err != nil {
				return err
			}
		}
		samples, err = sample(ctx, voters, conns, revision)
		return err
	})
	if err != nil {
		r.Out.Log.V(1).Info("cannot compare the members' data", "why", err.Error())
	}
	verdict := guard.CompareData(samples, guard.CountOf(s.View.Members).Voters)
	if verdict.Identical {
		last.HashedAt = s.Clock.Now()
	}
	switch conclusive := verdict.Identical || verdict.Disputed || len(verdict.Corrupt) > 0; {
	case !conclusive && hasAlarm(s): // Writes wait for a result.
		last.Situation = ""
	case !conclusive, isRecorded(verdict, found) && (verdict.Disputed || !hasAlarm(s)):
	case suspected == nil || !reflect.DeepEqual(*suspected, verdict):
		last.Suspected = &verdict
		r.Out.AgainWithin(confirmAfter)
	default:
		r.record(ctx, verdict, voters)
	}
}

func isRecorded(v guard.DataVerdict, found *v1alpha1.RepairStatus) bool {
	if v.Identical {
		return !found.DataDisputed && len(found.CorruptMembers) == 0
	}
	return v.Disputed == found.DataDisputed && !slices.ContainsFunc(v.Corrupt, func(id uint64) bool {
		return !slices.Contains(found.CorruptMembers, etcdclient.FormatID(id))
	})
}

// record applies a confirmed verdict. Only agreement clears a member that was found corrupt.
func (r *Reconciler) record(ctx context.Context, verdict guard.DataVerdict, voters []guard.Member) {
	found := &r.Out.Status.Repair
	found.DataDisputed = verdict.Disputed
	for _, m := range voters {
		switch id := etcdclient.FormatID(m.ID); {
		case verdict.Identical:
			found.CorruptMembers = slices.DeleteFunc(found.CorruptMembers, func(other v1alpha1.HexID) bool { return other == id })
		case slices.Contains(verdict.Corrupt, m.ID) && !r.State.IsCorrupt(m):
			found.CorruptMembers = append(found.CorruptMembers, id)
			r.Out.Warn(v1alpha1.EventMemberCorrupt, fmt.Sprintf("The data of member %s differs from that of the majority. Its clients may have read wrong values.", m.Label()))
		}
	}
	if !verdict.Disputed {
		r.disarm(ctx, slices.DeleteFunc(voters, r.State.IsCorrupt))
	}
	r.Observe.RefreshMembers(ctx)
	r.Out.AgainWithin(state.RequeueImmediate)
}

// disarm clears the CORRUPT alarms of the members that agree with the majority, and of those that were
// removed. A member beyond spec.replicas keeps its alarm, so that the scale-in removes it first.
func (r *Reconciler) disarm(ctx context.Context, agreeing []guard.Member) {
	s := r.State
	if s.IsPaused() || !s.IsAutoRepairOn() {
		return
	}
	for _, id := range s.Alarmed(etcdserverpb.AlarmType_CORRUPT) {
		is := func(m guard.Member) bool { return m.ID == id }
		if slices.ContainsFunc(s.View.Members, is) && !slices.ContainsFunc(agreeing, is) || slices.ContainsFunc(s.OwnMembers(s.Replicas()), is) {
			continue
		}
		if err := r.Remote.Maintain(ctx, agreeing[0], func(m remote.Maintainer) error { return m.Disarm(ctx, id, etcdserverpb.AlarmType_CORRUPT) }); err != nil {
			r.Out.Log.Info("cannot disarm the CORRUPT alarm", "why", err.Error())
			return
		}
		r.Out.Inform(v1alpha1.EventAlarmDisarmed, "Disarmed the CORRUPT alarm, because a majority of the members have identical data.")
	}
}
