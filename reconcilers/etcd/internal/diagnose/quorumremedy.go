package diagnose

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// lastResort is what is left to do if the members that the quorum lacks cannot return.
type lastResort int

const (
	// notNeeded means that enough voters are expected back.
	notNeeded lastResort = iota
	runOperation
	// chooseData means that a restore needs a person to select its data.
	chooseData
	// refused means that the controller would refuse the operation.
	refused
	// createEtcd means that no volume is left on which the cluster could begin again.
	createEtcd
)

// QuorumRemedy is the remedy for a lost quorum that loses the least: moving the pods, then a recovery from the surviving
// members, then a backup. It is zero while enough voters are expected back.
type QuorumRemedy struct {
	losses
	resort    lastResort
	operation guard.RestoreCommand
	// refusal is why the controller would refuse the operation, or would refuse it without AllowUncheckedForeign.
	refusal string
	// dataObstacle is why a person has to select the data.
	dataObstacle string
	// excludesCrashing is set if the operation gives up the crashing members.
	excludesCrashing bool
	// goneMayBeNewest is set if the members on lost nodes may have writes that the operation loses.
	goneMayBeNewest bool
	etcd            *v1alpha1.Etcd
}

// FindQuorumRemedy checks the operation with guard.PlanRecovery, so the controller accepts it.
func FindQuorumRemedy(s *state.Observed) QuorumRemedy {
	if len(s.Etcd.Status.Disks) == 0 {
		return QuorumRemedy{}
	}
	r := QuorumRemedy{losses: countLosses(s), resort: runOperation, etcd: s.Etcd}
	r.operation = recoveryOf(s, slices.Concat(r.gone, r.withoutVolume, r.removed))
	spec := &r.operation.Spec
	if canRegainQuorum(s.Etcd, *spec) {
		// A crashing member may have the newest log, so it is excluded only if nothing else helps.
		spec.Without, r.excludesCrashing = append(spec.Without, r.crashing...), true
		if canRegainQuorum(s.Etcd, *spec) || len(r.intact)+len(r.silent) == 0 {
			return QuorumRemedy{}
		}
	}
	if len(r.intact)+len(r.silent)+len(r.crashing) == 0 { // Nobody can provide a safety snapshot either.
		spec.Kind, spec.Restore = v1alpha1.OperationRestore, &v1alpha1.SnapshotChoice{WithoutUndo: true}
		r.operation.Selection, r.dataObstacle = s.RestoreFlags, s.RestoreObstacle
	}
	r.goneMayBeNewest = r.isRestore() || !canRegainQuorum(s.Etcd, v1alpha1.EtcdOperationSpec{})
	if len(spec.Without) == len(s.Etcd.Status.Disks) {
		r.resort = createEtcd
		return r
	}
	expected := whenAgentsRespond(s.Etcd, r.silent)
	r.refusal = guard.PlanRecovery(expected, *spec).Blocked
	spec.AllowUncheckedForeign = r.refusal != ""
	switch {
	case guard.PlanRecovery(expected, *spec).Blocked != "":
		r.resort = refused
	case r.dataObstacle != "":
		r.resort = chooseData
	}
	return r
}

// Command returns status.recoveryCommand. The alert shows that command by itself, so it must not have a waiver
// that only the steps explain.
func (r QuorumRemedy) Command() string {
	if r.resort != runOperation || r.operation.Spec.AllowUncheckedForeign {
		return ""
	}
	return r.operation.Run()
}

func (r QuorumRemedy) isRestore() bool { return r.operation.Spec.Restore != nil }

// recoveryOf returns the quorum recovery that gives up the named members, and the lost side of a shared cluster.
func recoveryOf(s *state.Observed, without []string) guard.RestoreCommand {
	return guard.RestoreCommand{Namespace: s.Etcd.Namespace, Spec: v1alpha1.EtcdOperationSpec{
		Kind: v1alpha1.OperationRecoverQuorum, EtcdRef: v1alpha1.LocalRef{Name: s.Etcd.Name},
		Without: without, WithoutForeign: foreignToGiveUp(s),
	}}
}

// losses groups the members that have, or may have, their data.
type losses struct {
	// gone have lost their nodes, or no ready node is known that can mount their volumes. nodes are the lost nodes.
	gone, nodes []string
	// silent do not report their volumes for another reason, which a person can fix without loss.
	silent []string
	// crashing and intact have a readable Raft log.
	crashing, intact []string
	// unscheduled are those of gone that have no node.
	unscheduled []string
	// withoutVolume have a Lost PVC, and a pod that cannot be scheduled for that reason.
	withoutVolume []string
	// damaged have an unreadable log. unverified are those of them that a person can allow to start.
	damaged, unverified []string
	// removed were taken out of a shared cluster by its other side, and their agents have ended.
	removed []string
}

func countLosses(s *state.Observed) (l losses) {
	// Full nodes are no reason to give up all data. But the scheduler names one obstacle per node, so they may
	// hide that a volume's node is gone, and a recovery from a survivor stays on offer unless that node was found.
	hasSurvivor := slices.ContainsFunc(s.Etcd.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.State == v1alpha1.DiskLog })
	for _, d := range s.Etcd.Status.Disks {
		ordinal, _ := s.Names.Ordinal(d.Name)
		isRetained := slices.ContainsFunc(s.AwaitedVolumes(), func(v v1alpha1.RetainedVolume) bool { return v.Member == d.Name })
		switch pod := s.Pod(ordinal); {
		case s.IsShared() && isRemoved(s, ordinal):
			l.removed = append(l.removed, d.Name)
		case d.State == v1alpha1.DiskLog && pod != nil && EtcdCrash(s, pod) != "" && MayBeDamaged(pod):
			l.crashing = append(l.crashing, d.Name)
		case d.State == v1alpha1.DiskLog:
			l.intact = append(l.intact, d.Name)
		case d.State == v1alpha1.DiskDamaged:
			l.damaged = append(l.damaged, d.Name)
			if pod != nil && AgentResult(pod).Cause == agent.CauseCheckFailed {
				l.unverified = append(l.unverified, d.Name)
			}
		case d.State != v1alpha1.DiskUnknown:
		case pod != nil && IsOnLostNode(s, pod):
			l.gone = append(l.gone, d.Name)
			if !slices.Contains(l.nodes, pod.Spec.NodeName) {
				l.nodes = append(l.nodes, pod.Spec.NodeName)
			}
		case s.HasLostPVC(ordinal) && Unschedulable(pod) != nil:
			l.withoutVolume = append(l.withoutVolume, d.Name)
		case slices.Contains(s.Mountable, d.Name),
			!hasSurvivor && lacksCapacity(pod) && !strings.Contains(strings.ToLower(Unschedulable(pod).Message), "volume"):
			l.silent = append(l.silent, d.Name)
		case Unschedulable(pod) != nil && !isRetained && s.Clock.Since(pod.CreationTimestamp.Time) >= transientFor:
			l.gone, l.unscheduled = append(l.gone, d.Name), append(l.unscheduled, d.Name)
		default:
			l.silent = append(l.silent, d.Name)
		}
	}
	return l
}

func canRegainQuorum(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) bool {
	left, voters := guard.VotersKept(e, order)
	return left >= guard.Quorum(voters)
}

// whenAgentsRespond returns the Etcd as it is once a person has done what the advice asks for first.
// It has no Quorate condition, because that may still be the one of the previous reconcile.
func whenAgentsRespond(e *v1alpha1.Etcd, silent []string) *v1alpha1.Etcd {
	e = e.DeepCopy()
	e.Spec.Paused = false
	meta.RemoveStatusCondition(&e.Status.Conditions, v1alpha1.ConditionQuorate)
	for i, d := range e.Status.Disks {
		if slices.Contains(silent, d.Name) {
			e.Status.Disks[i].State = v1alpha1.DiskLog
		}
	}
	return e
}
