// Package repair handles a member that stays unhealthy while the others have a quorum: it waits,
// restarts the member, or replaces it. Each repair is recorded in status.repair.history first.
package repair

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Memory records whether a member could have been scheduled with a new volume when the Nodes were last listed.
type Memory struct {
	nodesListedAt time.Time
	hasFreeNode   bool
}

// Reconciler has the repair steps for one reconcile.
type Reconciler struct {
	State  *state.Observed
	Out    *state.Outcome
	Memory *Memory
	Remote *remote.Client
	Act    *act.Actor
	Client client.Writer
	Live   client.Reader
	// RemoveNext removes a member if the quorum allows it. The member then joins again with a new volume.
	RemoveNext func(ctx context.Context, candidates []guard.Member) error
}

// maxHistory is the most that status.repair.history can hold.
const maxHistory = 64

// DeleteReplacedVolume deletes the PVC and the pod of a member that a repair has removed. The agent
// cannot ask for that, since it may be unable to run or to read the volume.
func (r *Reconciler) DeleteReplacedVolume(ctx context.Context) error {
	s := r.State
	for i := range min(s.Replicas(), s.SetReplicas()) {
		pvc, pod := s.PVC(i), s.Pod(i)
		if _, listed := s.Member(i); s.View == nil || listed || pvc == nil || !isRecorded(s, pvc.UID) {
			continue
		}
		hasPod := pod != nil && pod.DeletionTimestamp.IsZero()
		if !pvc.DeletionTimestamp.IsZero() && !hasPod {
			continue
		}
		action, err := r.Act.Begin(ctx)
		if action == nil {
			return err
		}
		r.Out.AgainWithin(state.RequeueImmediate)
		if err := action.DeletePVCs(ctx, pvc); err != nil || !hasPod {
			return err
		}
		return action.DeletePod(ctx, pod)
	}
	return nil
}

func isRecorded(s *state.Observed, uid types.UID) bool {
	return slices.ContainsFunc(s.Etcd.Status.Repair.History, func(e v1alpha1.MemberRepair) bool { return e.UID == string(uid) })
}

// PruneHistory drops the repairs that no longer count as repeats.
func (r *Reconciler) PruneHistory(context.Context) error {
	s, status := r.State, &r.Out.Status.Repair
	status.History = slices.DeleteFunc(status.History, func(e v1alpha1.MemberRepair) bool {
		return s.Clock.Since(e.At.Time) >= repeatWindow*s.ProgressDeadline()
	})
	return nil
}

// RepairMember takes the next step for one unhealthy member, and says what happens to the others.
func (r *Reconciler) RepairMember(ctx context.Context) error {
	return r.repairOneOf(ctx, candidates(r.State))
}

// RepairRejoining takes the place of RepairMember while a restore or a recovery holds the changes and waits
// for its members. It is only for those that find no node, because the others may still be opening their data.
func (r *Reconciler) RepairRejoining(ctx context.Context) error {
	s := r.State
	if !s.IsRejoining() || !r.Out.ChangesHeld {
		return nil
	}
	return r.repairOneOf(ctx, slices.DeleteFunc(candidates(s), func(i int) bool { return !diagnose.IsStranded(s, i) }))
}

func (r *Reconciler) repairOneOf(ctx context.Context, ordinals []int) error {
	s := r.State
	if s.View == nil || r.Act.HasActed() || len(s.ForeignMembers()) > 0 {
		return nil
	}
	if err := r.recordAbsentNodes(ctx, ordinals); err != nil { // The other repairs do not depend on it.
		r.Out.Status.Repair.AbsentNodes = nil
		r.Out.Fail(v1alpha1.ErrReplaceMember, "Cannot check whether the Node of an unschedulable member exists: "+conditions.Sentence(err))
	}
	for _, i := range ordinals {
		switch d := decide(r.examine(ctx, i)); {
		case d.action != "" && !r.Act.HasActed():
			if err := r.repair(ctx, i, d); err != nil {
				return err
			}
		case d.needsPerson:
			r.Out.FailWith(v1alpha1.ErrReplaceMember, d.problem())
		case d.waits && !r.Out.Activity.InProgress:
			r.Out.ReportActivity(d.problem())
		}
	}
	return nil
}

// candidates returns the ordinals of the unhealthy members that the quorum can spare, and of those that lack
// a node to join from. It leaves out those that other steps handle: a deleted volume, and a pod that the rolling
// update will restart. Wrong data on a Terminating PersistentVolume is repaired, because only a repair keeps that data.
func candidates(s *state.Observed) (ordinals []int) {
	for i := range min(s.Replicas(), s.SetReplicas()) {
		m, listed := s.Member(i)
		pod := s.Pod(i)
		needsRepair := listed && !m.Healthy && s.CanSpare(i) || diagnose.IsStranded(s, i)
		if pvc, _ := s.BoundPVC(i); needsRepair && pod != nil && pvc != nil && (!s.HasDeletedVolume(i) || s.IsCorrupt(m)) &&
			(state.IsUpToDate(pod, s.Set) || s.IsCorrupt(m) || diagnose.IsOnLostNode(s, pod)) {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals
}

// examine asks the agent only once its answer matters.
func (r *Reconciler) examine(ctx context.Context, ordinal int) facts {
	s, pod := r.State, r.State.Pod(ordinal)
	f := factsOf(s, ordinal, r.Memory.hasFreeNode)
	if f.unhealthyFor < f.deadline || f.symptom != hanging && f.symptom != crashing {
		return f
	}
	report, err := r.Remote.DiskReport(ctx, ordinal)
	f.hasNoOldData = err == nil && report.OldData != nil && len(report.OldData) == 0
	if report.Busy && f.symptom == hanging { // A frozen agent reports nothing.
		f.symptom = busy
		return f
	}
	// Until a pod has served with the template, the template may be what makes etcd fail.
	suspect := !s.IsTemplateVerified() && !diagnose.HasServedSincePrepared(pod)
	if found, err := r.Remote.Scan(ctx, ordinal, agent.AskDamage); err == nil && found.Answer == rejoin.Yes {
		f.damage = found.Why
	} else if suspect {
		f.symptom = other
	} else {
		f.damage = diagnose.ReportedDamage(pod)
	}
	return f
}

// repairID identifies a candidate in status.repair. A member that has not joined has no ID, and the
// released CRDs require one that is not 0, so it gets a hash of its PVC's UID.
func repairID(s *state.Observed, ordinal int) v1alpha1.HexID {
	if m, listed := s.Member(ordinal); listed {
		return etcdclient.FormatID(m.ID)
	}
	hash := fnv.New64a()
	hash.Write([]byte(s.PVC(ordinal).UID))
	return etcdclient.FormatID(max(1, hash.Sum64()))
}

func factsOf(s *state.Observed, ordinal int, hasFreeNode bool) facts {
	m, listed := s.Member(ordinal)
	pod, id := s.Pod(ordinal), repairID(s, ordinal)
	since := pod.CreationTimestamp.Time
	if listed {
		since = s.UnhealthySince(m)
	}
	f := facts{
		name: pod.Name, unlisted: !listed, symptom: symptomOf(s, m, pod), deadline: s.ProgressDeadline(), nodeAbsentFor: -1, hasFreeNode: hasFreeNode,
		repeats: map[v1alpha1.RepairAction]int{}, enabled: s.IsAutoRepairOn(), command: diagnose.ReplaceCommand(s.Names, ordinal), hold: diagnose.ReplaceHold(s, ordinal),
		expectsNode: guard.AreChecksWaived(s.Etcd), waiveCommand: guard.WaiveCommand(s.Etcd),
	}
	f.needsThisLeader = m.Learner && isLeadershipHeldByDispute(s)
	starts := []time.Time{since, pod.CreationTimestamp.Time}
	if quorate := s.Condition(v1alpha1.ConditionQuorate); quorate != nil && quorate.Status == metav1.ConditionTrue {
		starts = append(starts, quorate.LastTransitionTime.Time)
	} else {
		starts = append(starts, s.Clock.Now())
	}
	for _, e := range s.Etcd.Status.Repair.History {
		if e.UID == string(pod.UID) || e.UID == string(s.PVC(ordinal).UID) { // This repair has yet to be carried out.
			continue
		}
		starts = append(starts, e.At.Time)
		if e.Member == pod.Name {
			f.repeats[e.Action]++
		}
		f.restarted = f.restarted || e.ID == id && !e.At.Time.Before(since)
	}
	f.unhealthyFor = s.Clock.Since(slices.MaxFunc(starts, time.Time.Compare))
	for _, absent := range s.Etcd.Status.Repair.AbsentNodes {
		if absent.ID == id {
			f.nodeAbsentFor = s.Clock.Since(absent.Since.Time)
		}
	}
	return f
}

func symptomOf(s *state.Observed, m guard.Member, pod *corev1.Pod) symptom {
	switch {
	case s.IsCorrupt(m):
		return corrupt
	case diagnose.IsOnLostNode(s, pod):
		return nodeOff
	case !pod.DeletionTimestamp.IsZero(), slices.Contains(s.Alarmed(etcdserverpb.AlarmType_CORRUPT), m.ID):
		return other
	case conditions.IsPodReady(pod):
		// A probe takes a while to fail.
		if s.Clock.Since(s.UnhealthySince(m)) < diagnose.StartTimeout {
			return other
		}
		return unreachable
	case diagnose.Unschedulable(pod) != nil:
		return unschedulable
	case diagnose.EtcdCrash(s, pod) != "":
		return crashing
	case diagnose.IsEtcdRunning(s, pod):
		return hanging
	}
	return other
}

func (r *Reconciler) repair(ctx context.Context, ordinal int, d decision) error {
	s, status := r.State, &r.Out.Status.Repair
	m, listed := s.Member(ordinal)
	pod, uid := s.Pod(ordinal), s.Pod(ordinal).UID
	if d.action == v1alpha1.RepairReplace {
		if why := whyNotReplaced(s, m); why != "" {
			r.Out.Await(fmt.Sprintf("Waiting to replace member %s: %s.", pod.Name, why))
			return nil
		}
		uid = s.PVC(ordinal).UID
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return err
	}
	// The volume of a member that never started in this cluster may have the data of an earlier one.
	mayBeOnlyCopy := s.IsCorrupt(m) || status.DataDisputed && !d.isDisposable || !m.Started && diagnose.IsStranded(s, ordinal)
	if d.action == v1alpha1.RepairReplace && mayBeOnlyCopy {
		if err := r.KeepVolume(ctx, ordinal); err != nil {
			f := factsOf(s, ordinal, r.Memory.hasFreeNode)
			r.Out.FailWith(v1alpha1.ErrReplaceMember, v1alpha1.Problem{
				Cause:  fmt.Sprintf("Member %s needs a repair: %s. Quorate does not replace it, because it cannot keep its data", pod.Name, d.text),
				Detail: conditions.Sentence(err),
				Steps:  f.advise("To replace the member and lose that data, run"),
			})
			return nil
		}
	}
	if !isRecorded(s, uid) {
		status.History = append(status.History[max(0, len(status.History)+1-maxHistory):], v1alpha1.MemberRepair{
			Member: pod.Name, ID: repairID(s, ordinal), Action: d.action, UID: string(uid), At: s.Now(),
		})
		if d.action == v1alpha1.RepairReplace {
			r.Out.Warn(v1alpha1.EventMemberReplaced, fmt.Sprintf("Replacing member %s and its volume: %s.", pod.Name, d.text))
		} else {
			r.Out.Warn(v1alpha1.EventPodRestarted, fmt.Sprintf("Restarting pod %s: %s.", pod.Name, d.text))
		}
		if err := r.Out.WriteStatus(ctx); err != nil {
			return err
		}
	}
	r.Out.Await(fmt.Sprintf("Repairing member %s: %s.", pod.Name, d.text))
	switch {
	case d.action == v1alpha1.RepairRestart:
		return r.restart(ctx, action, pod)
	case listed:
		return r.RemoveNext(ctx, []guard.Member{m})
	}
	return action.Reserve() // DeleteReplacedVolume continues, with a new member list.
}

// whyNotReplaced is empty if the member can be replaced now. A corrupt member still votes, so it stays
// while another one joins. A member that is down has to go first, because etcd adds no member meanwhile.
func whyNotReplaced(s *state.Observed, m guard.Member) string {
	if s.Etcd.Status.Downgrade != "" {
		return "etcd accepts no new member during a downgrade. To cancel the downgrade, set the previous version again"
	}
	if s.AwaitsDataChoice() {
		return "the members have different data, and it may have the only good copy"
	}
	for i := range min(s.Replicas(), s.SetReplicas()) {
		if m.Version != "" && s.IsCorrupt(m) && !s.IsVoter(i) && !s.IsTrue(v1alpha1.ConditionStalled) && len(s.Alarmed(etcdserverpb.AlarmType_CORRUPT)) == 0 {
			return s.Names.Pod(i) + " has to join first"
		}
	}
	return ""
}
