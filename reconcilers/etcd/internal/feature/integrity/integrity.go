// Package integrity compares the members' data, records the members that a majority contradicts, and
// disarms the CORRUPT alarm once the rest agree. Package repair replaces those members. Without a
// majority of independent members, a user chooses the data to keep.
//
// etcd's own checks stay off. The periodic one stops all writes when it finds a difference, and the
// initial one also stops a healthy member that restarts beside a corrupt one.
package integrity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// interval is the time between two comparisons. A restarted member is compared at once.
	interval = 5 * time.Minute
	// confirmAfter is the time until a comparison is repeated, to confirm a finding or after a failure under an alarm.
	confirmAfter = 5 * time.Second
	// smallDatabase is the size up to which hashing everything takes only tens of milliseconds.
	smallDatabase = 64 << 20
	// fullInterval is how long a large database may go without a comparison of hashes.
	fullInterval = 24 * time.Hour
	// recheckInterval is how long a large database with a known difference goes without one.
	recheckInterval = time.Hour
	// timeout leaves the reconcile time to write the status.
	timeout = time.Minute
)

// Memory describes the last comparison of the members' data.
type Memory struct {
	// at is when it was made, and hashedAt when the hashes were last found identical.
	at, hashedAt time.Time
	// fullAt is when the members last read all their data for a hash, and timedOutAt when that took too long.
	fullAt, timedOutAt time.Time
	// revision is the one that it hashed.
	revision int64
	// situation identifies the etcd processes that took part, and their alarms.
	situation string
	// suspected is its finding, if the next comparison has to confirm one.
	suspected *guard.DataFinding
	// compaction is the revision of the last compaction. unhashedCompaction is that revision if the next
	// comparison is to hash it.
	compaction, unhashedCompaction int64
	// firstRevisions has the revision of each member in the first comparison since it was last away.
	firstRevisions map[v1alpha1.IndependentMember]int64
	// source is the last comparison before a join.
	source sourceComparison
}

// Reconciler has the integrity steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Memory  *Memory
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
	forgetOutdated(s, r.Memory, found)
	if voters := comparableVoters(s); !r.Act.HasActed() && isDue(s, r.Memory, voters) {
		r.compare(ctx, voters)
	}
	switch {
	case s.View == nil: // The list is read again after a finding.
	case found.DataDisputed:
		r.Out.FailWith(v1alpha1.ErrDataMismatch, disputeProblem(s))
	case len(found.CorruptMembers) > 0 && s.IsPaused():
		r.Out.FailWith(v1alpha1.ErrReplaceMember, v1alpha1.Problem{
			Cause: "The data of " + labelsOf(s, found.CorruptMembers) + " is wrong.", Steps: conditions.Do(pausedRemedy),
			Risk: "Clients avoid it, but no member is replaced while spec.paused is true.",
		})
	}
	return nil
}

const pausedRemedy = "Unset spec.paused. To keep a member with wrong data for an investigation, set spec.autoRepair to false first"

func hasAlarm(s *state.Observed) bool { return len(s.Alarmed(etcdserverpb.AlarmType_CORRUPT)) > 0 }

// isInTouch reports whether a voter responds and follows the leader. One with wrong data or an alarm
// may do so although it counts as unhealthy.
func isInTouch(s *state.Observed, m guard.Member) bool {
	return !m.Learner && m.Version != "" && (m.Healthy || s.IsCorrupt(m) || slices.Contains(s.Alarmed(etcdserverpb.AlarmType_CORRUPT), m.ID))
}

// comparableVoters returns the voters that respond, or nil while a comparison would prove nothing or
// delay other work. Nothing may delay it under an alarm, because etcd accepts no writes then. A dispute
// holds up a scale-out, and so cannot wait for its end.
func comparableVoters(s *state.Observed) []guard.Member {
	voters := slices.DeleteFunc(slices.Clone(s.View.Members), func(m guard.Member) bool { return !isInTouch(s, m) })
	scaling := s.Etcd.Status.ScaleOperation != nil && !s.IsTrue(v1alpha1.ConditionStalled) && !s.Etcd.Status.Repair.DataDisputed
	changing := s.StoppingPod() != "" || scaling || slices.ContainsFunc(voters, func(m guard.Member) bool { return m.Version != voters[0].Version })
	if len(s.ForeignMembers()) > 0 || !hasAlarm(s) && (changing || len(voters) < 2) {
		return nil
	}
	return voters
}

// situationOf changes whenever one of these members joins, restarts or raises an alarm, and when the
// spec changes, which may allow an alarm to be disarmed.
func situationOf(s *state.Observed, voters []guard.Member) string {
	out := fmt.Sprint(len(s.Alarmed(etcdserverpb.AlarmType_CORRUPT)), s.Etcd.Generation)
	for _, m := range voters {
		out += fmt.Sprint(identify(s, m))
	}
	return out
}

func isDue(s *state.Observed, last *Memory, voters []guard.Member) bool {
	since, soon := s.Clock.Since(last.at), last.suspected != nil || situationOf(s, voters) != last.situation
	return len(voters) > 0 && (since >= interval || soon && since >= confirmAfter)
}

// needsFullHash reports whether the members have to read all their data, which stalls a large database.
// One that has proved too large for the timeout is hashed once a day at most.
func needsFullHash(s *state.Observed, last *Memory, voters []guard.Member, restarted bool) bool {
	switch {
	case hasAlarm(s), !slices.ContainsFunc(voters, func(m guard.Member) bool { return m.DatabaseInUse > smallDatabase }):
		return true
	case s.Clock.Since(last.timedOutAt) < fullInterval:
		return false
	case state.HasDoubtfulData(s.Etcd):
		return last.suspected != nil || restarted || s.Clock.Since(last.fullAt) >= recheckInterval
	}
	return last.suspected != nil || s.Clock.Since(last.hashedAt) >= fullInterval && s.Clock.Since(last.fullAt) >= recheckInterval
}

// takeSamples returns nil if the voters could not be compared.
func (r *Reconciler) takeSamples(ctx context.Context, voters []guard.Member) (samples []guard.DataSample) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, last, situation := r.State, r.Memory, situationOf(r.State, voters)
	restarted := situation != last.situation
	last.at, last.hashedAt, last.situation = s.Clock.Now(), cmp.Or(last.hashedAt, s.Clock.Now()), situation
	full := needsFullHash(s, last, voters, restarted)
	if !full && state.HasDoubtfulData(s.Etcd) && s.Clock.Since(last.timedOutAt) >= fullInterval { // Less than a full hash would add nothing.
		return nil
	}
	err := r.Remote.Compare(ctx, s.View, voters, func(conns []remote.Comparer) (err error) {
		switch {
		case full:
			last.revision = latest
		case last.suspected == nil || last.revision == latest: // A suspicion is otherwise confirmed at its own revision.
			if last.revision, err = nextCompaction(ctx, conns[0], last, restarted); err != nil {
				return err
			}
		}
		samples, err = sample(ctx, voters, conns, last.revision)
		return err
	})
	if full && (err == nil || errors.Is(err, errHash)) {
		last.fullAt = s.Clock.Now()
	}
	if full && errors.Is(err, errHash) && (ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)) {
		last.timedOutAt = s.Clock.Now()
		r.Out.Warn(v1alpha1.EventComparisonTimedOut, fmt.Sprintf("The members did not hash their data within %s. "+
			"Quorate still compares their revisions, and their hashes after each compaction. Check the speed of their volumes.", timeout))
	}
	if err != nil {
		r.Out.Log.V(1).Info("cannot compare the members' data", "why", err.Error())
	}
	return samples
}

func (r *Reconciler) compare(ctx context.Context, voters []guard.Member) {
	s, last := r.State, r.Memory
	samples := r.takeSamples(ctx, voters)
	finding := guard.JudgeData(samples, guard.CountOf(s.View.Members).Voters, historyOf(s))
	rememberRevisions(s, last, samples)
	suspected, agreed := last.suspected, finding.Identical || len(finding.Confirmed) > 0
	last.suspected = nil
	if finding.Identical {
		last.hashedAt = s.Clock.Now()
	}
	recordIndependent(s, last, &r.Out.Status.Repair, finding.Confirmed)
	next := withFinding(s, finding)
	isNew := !equality.Semantic.DeepEqual(next, s.Etcd.Status.Repair) || len(newlyCorrupt(s, finding)) > 0
	switch {
	case !agreed && !finding.Disputed && hasAlarm(s): // Writes wait for a result.
		last.situation = ""
	case !isNew && (!agreed || next.DataDisputed || !hasAlarm(s)):
	case suspected == nil || !reflect.DeepEqual(*suspected, finding):
		last.suspected = &finding
		r.Out.AgainWithin(confirmAfter)
	default:
		if !next.OverwrittenDispute.Equal(&s.Etcd.Status.Repair.OverwrittenDispute) { // An outdated CRD drops that field, so the event may be the only trace.
			r.Out.Warn(string(v1alpha1.ErrDataMismatch), "Members that had different data have the same data again, although Quorate has not replaced them. "+
				"A member that fell behind may have received the leader's database. Check the data, and restore a snapshot from before the mismatch if it is wrong.")
		}
		r.Out.Status.Repair = next
		for _, m := range newlyCorrupt(s, finding) {
			r.markCorrupt(m, "that of the majority")
		}
		recordIndependent(s, last, &r.Out.Status.Repair, finding.Confirmed)
		if !next.DataDisputed {
			r.disarm(ctx, slices.DeleteFunc(voters, s.IsCorrupt))
		}
		r.Observe.RefreshMembers(ctx)
		r.Out.AgainWithin(state.RequeueImmediate)
	}
}

func newlyCorrupt(s *state.Observed, f guard.DataFinding) []guard.Member {
	return slices.DeleteFunc(membersOf(s, formatIDs(f.Corrupt)), s.IsCorrupt)
}

func (r *Reconciler) markCorrupt(m guard.Member, reference string) {
	found := &r.Out.Status.Repair
	found.CorruptMembers, found.LastMismatch = append(found.CorruptMembers, etcdclient.FormatID(m.ID)), r.State.Now()
	r.Out.Warn(v1alpha1.EventMemberCorrupt, fmt.Sprintf("The data of member %s differs from %s. Its clients may have read wrong values.", m.Label(), reference))
}

// disarm clears the CORRUPT alarms of the members whose data is kept, and of those that were
// removed. A member beyond spec.replicas keeps its alarm, so that the scale-in removes it first.
func (r *Reconciler) disarm(ctx context.Context, agreeing []guard.Member) {
	s := r.State
	if s.IsPaused() || !s.IsAutoRepairOn() || len(agreeing) == 0 {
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
		r.Out.Inform(v1alpha1.EventAlarmDisarmed, "Disarmed the CORRUPT alarm, because it is settled which members have the right data.")
	}
}
