// Package maintenance keeps the database below its quota. It compacts, defragments and disarms
// NOSPACE, and reports how large the database is and what fills it.
package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// failureBackoff is long, because a member may still be defragmenting after the call's deadline.
	failureBackoff = 3 * time.Minute
	// freedWithin is how long the members may take to free what a compaction has dropped.
	freedWithin = 15 * time.Second
	// analyzeInterval is the time between two analyses of what fills the database.
	analyzeInterval = 30 * time.Minute
	// trialInterval is the time between two attempts to disarm the alarm while the members' quota is unknown.
	trialInterval = 30 * time.Minute
)

// Memory is what maintenance keeps from one reconcile to the next. Others may read the exported fields.
type Memory struct {
	state.SpaceNotes
	growth guard.Growth
	// compactedAt, failedAt and analyzedAt are when the history was last compacted, maintenance failed,
	// and the database's contents were analyzed.
	compactedAt, failedAt, analyzedAt time.Time
	// refreshedAt is when the sizes of a full database were last refreshed because nothing could be defragmented.
	refreshedAt time.Time
	// analysis delivers the next Contents. It is nil unless the database is being analyzed.
	analysis <-chan string
	// sparseSince is since when a database file has been about half empty.
	sparseSince time.Time
	// Defragmenting is the member that restarts to defragment, as it was when its pod was evicted, or nil.
	Defragmenting *guard.Member
	evictedPod    types.UID
	// evictedAt and defragmentedAt are when such a restart last began and ended.
	evictedAt, defragmentedAt time.Time
	// defragmentsOnline is set once a restart has not made a database smaller.
	defragmentsOnline bool
	// fullSize is the largest database file since NOSPACE was raised, or 0 without that alarm.
	fullSize int64
	// triedAt is when the alarm was last disarmed to find out whether the members have room.
	triedAt time.Time
}

// Reconciler has the maintenance steps for one reconcile.
type Reconciler struct {
	State  *state.Observed
	Out    *state.Outcome
	Memory *Memory
	Remote *remote.Client
	Apply  *apply.Applier
	Act    *act.Actor
	// Restart restarts a pod as a rolling update does.
	Restart func(context.Context, *act.Action, *corev1.Pod) (refusal string, _ error)
	// Worker analyzes a full database. It may be nil.
	Worker *snapshot.Worker
}

// CompactAndDefragment takes one step towards smaller database files. A full cluster is compacted,
// defragmented and disarmed, in that order, or the alarm would return with the next write.
func (r *Reconciler) CompactAndDefragment(ctx context.Context) error {
	s, memory := r.State, r.Memory
	if memory.Defragmenting != nil {
		r.awaitDefragmentation()
		return nil
	}
	// A frozen cluster is taking a safety snapshot.
	if s.View == nil || s.View.Frozen || r.Act.HasActed() || s.Clock.Since(memory.failedAt) < failureBackoff {
		return nil
	}
	full := len(s.Alarmed(etcdserverpb.AlarmType_NOSPACE)) > 0
	memory.fullSize = max(memory.fullSize, largestMember(s).DatabaseSize)
	if !full {
		memory.fullSize = 0
	}
	// A rolling update goes first, because it may raise the quota. A full database does not wait for one that is blocked.
	if rescue := full && r.Out.RestartBlocked && len(s.ForeignMembers()) == 0; !rescue && !diagnose.IsSteady(s) {
		return nil
	}
	_, worthwhile := guard.NextToDefragment(s.View.Members, desired.Quota(s), full)
	if !slices.ContainsFunc(s.View.Members, func(m guard.Member) bool { return guard.IsSparse(m, desired.Quota(s)) }) {
		memory.sparseSince = time.Time{}
	} else if memory.sparseSince.IsZero() {
		memory.sparseSince = s.Clock.Now()
	}
	memory.Failure = ""
	if !full {
		memory.refreshedAt, memory.analyzedAt, memory.Contents, memory.analysis = time.Time{}, time.Time{}, "", nil
		if !worthwhile || !isTimeToDefragment(s, memory.sparseSince) || s.Etcd.Status.ScaleOperation != nil || r.Out.ChangesHeld || r.Out.Activity.InProgress {
			return nil
		}
	} else if mayBeDefragmenting(s) {
		return nil
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	if err := r.freeSpace(ctx, action, full); err != nil {
		r.Out.Log.Info("cannot free space in the database", "why", err.Error())
		what := "Compaction or disarming the alarm"
		if failed, ok := errors.AsType[defragmentError](err); ok {
			what = "Defragmenting member " + failed.member
		}
		memory.failedAt, memory.Failure = s.Clock.Now(), fmt.Sprintf("%s failed: %s. Quorate retries every %s.", what, diagnose.CallFailure(err.Error()), failureBackoff)
		r.Out.Warn(v1alpha1.EventUpkeepFailed, memory.Failure)
	}
	return nil
}

func isDefragmentationOn(s *state.Observed) bool {
	return s.Names.Settings().Defragmentation.Mode != v1alpha1.DefragmentationNever
}

// isTimeToDefragment is for a database that is not full. Right after a compaction, half of a file can be
// free only for the history to fill it again.
func isTimeToDefragment(s *state.Observed, sparseSince time.Time) bool {
	return isDefragmentationOn(s) && guard.InWindow(s.Names.Settings().Defragmentation.Window, s.Clock.Now()) &&
		s.Clock.Since(sparseSince) >= guard.CompactionCycle(render.Compaction(s.Names))
}

// mayBeDefragmenting reports whether a member runs and has recently stopped responding, as it does
// while it defragments. An earlier manager may have asked it to.
func mayBeDefragmenting(s *state.Observed) bool {
	for i := range s.SetReplicas() {
		m, listed := s.Member(i)
		if listed && m.Started && m.Version == "" && s.Pod(i) != nil && diagnose.IsEtcdRunning(s, s.Pod(i)) && s.Clock.Since(s.UnhealthySince(m)) < s.ProgressDeadline() {
			return true
		}
	}
	return false
}

func (r *Reconciler) freeSpace(ctx context.Context, action *act.Action, full bool) error {
	s, memory, quota := r.State, r.Memory, runningQuota(r.State, r.Memory.fullSize)
	crowded := full && guard.Crowded(largestMember(s).DatabaseSize, quota)
	// Deletes still create history in a full database, so compaction pauses to let the other steps run.
	if crowded && render.Compaction(s.Names).Mode != v1alpha1.CompactionNever && s.Clock.Since(memory.compactedAt) >= 2*freedWithin {
		if dropped, err := r.compact(ctx); dropped || err != nil {
			return err
		}
	}
	next, worthwhile := guard.NextToDefragment(s.View.Members, quota, full)
	// etcd or a user may have compacted, or a member was still compacting.
	if last := memory.refreshedAt; crowded && !worthwhile && s.Clock.Since(last) >= freedWithin {
		r.refreshSizes(ctx)
		memory.refreshedAt = s.Clock.Now()
		if last.IsZero() { // The snapshot of an analysis would delay a defragmentation that the new sizes call for.
			return nil
		}
	}
	switch {
	case worthwhile && isDefragmentationOn(s):
		return r.defragment(ctx, action, next, full)
	case !crowded:
		return r.disarm(ctx)
	case r.isTrialDue():
		if err := r.disarm(ctx); err != nil {
			return err
		}
		memory.triedAt = s.Clock.Now()
	case memory.analysis != nil:
		r.collectAnalysis(ctx, 0)
	case s.Clock.Since(memory.compactedAt) >= freedWithin && s.Clock.Since(memory.analyzedAt) >= analyzeInterval:
		memory.analyzedAt, memory.analysis = s.Clock.Now(), r.startAnalysis(ctx)
		r.collectAnalysis(ctx, quickAnalysis)
	}
	return nil
}

// isTrialDue is for a database that is crowded only by runningQuota's estimate. The estimate is too low if the
// files were defragmented before this manager saw the alarm. If a trial is wrong, etcd raises the alarm again.
// A restore holds all changes, and its repeated safety snapshot relies on an alarm that stays raised.
func (r *Reconciler) isTrialDue() bool {
	s, memory := r.State, r.Memory
	return !r.Out.ChangesHeld && !guard.Crowded(largestMember(s).DatabaseSize, desired.Quota(s)) &&
		s.Clock.Since(memory.compactedAt) >= freedWithin && s.Clock.Since(memory.triedAt) >= trialInterval
}

// runningQuota returns the quota that the members enforce. That of a pod with older options is unknown,
// so the size at which the database was full stands for it.
func runningQuota(s *state.Observed, fullSize int64) int64 {
	if fullSize > 0 && !desired.RunsWithQuota(s, desired.Quota(s)) {
		return min(desired.Quota(s), fullSize)
	}
	return desired.Quota(s)
}

func largestMember(s *state.Observed) guard.Member { return guard.Largest(s.View.Members) }

// compact drops the history of a full database, and reports whether there was any.
func (r *Reconciler) compact(ctx context.Context) (dropped bool, err error) {
	err = r.Remote.Maintain(ctx, r.State.Leader(), func(m remote.Maintainer) error {
		revision, err := m.Compact(ctx)
		if dropped = revision > 0; dropped {
			r.Memory.compactedAt = r.State.Clock.Now()
			r.Out.Warn(v1alpha1.EventCompacted, fmt.Sprintf("Compacted the history before revision %d, because the database is full.", revision))
		}
		return err
	})
	if dropped {
		r.refreshSizes(ctx)
	}
	return dropped, err
}

// refreshSizes lets the next reconcile see what compactions have freed on each member. A failure is
// only logged, because a member may take longer to compact than a call may wait.
func (r *Reconciler) refreshSizes(ctx context.Context) {
	members := r.State.View.Members
	parallel.For(len(members), func(i int) {
		m := members[i]
		if !m.Healthy || m.Learner {
			return
		}
		err := r.Remote.Maintain(ctx, m, func(m remote.Maintainer) error { return m.RefreshSize(ctx) })
		if err != nil {
			r.Out.Log.Info("cannot refresh the size of a database", "member", m.Label(), "why", err.Error())
		}
	})
}

func (r *Reconciler) disarm(ctx context.Context) error {
	s := r.State
	for _, id := range s.Alarmed(etcdserverpb.AlarmType_NOSPACE) {
		if err := r.Remote.Maintain(ctx, s.Leader(), func(m remote.Maintainer) error { return m.Disarm(ctx, id, etcdserverpb.AlarmType_NOSPACE) }); err != nil {
			return err
		}
	}
	r.Out.AgainWithin(state.RequeueImmediate)
	message := "Disarmed the NOSPACE alarm, and etcd accepts writes again. The database uses %s of its %s quota."
	if !desired.RunsWithQuota(s, desired.Quota(s)) {
		message = "Disarmed the NOSPACE alarm. The database uses %s. The members have not restarted with the current options, so the alarm may return below the quota of %s."
	}
	r.Out.Inform(v1alpha1.EventAlarmDisarmed, fmt.Sprintf(message, format.Bytes(largestMember(s).DatabaseSize), format.Bytes(desired.Quota(s))))
	return nil
}
