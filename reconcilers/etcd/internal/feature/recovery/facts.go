package recovery

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// job is the work on one operation, or on spec.etcd.restoreFrom, in one reconcile.
type job struct {
	Clients
	memory *jobMemory
	kind   replacing.Job
	// operation is set for the kinds Restore and RecoverQuorum.
	operation *v1alpha1.EtcdOperation
	source    source.Source

	// plan is that of Admit, or of status.recovery.
	plan guard.RecoveryPlan
	// chosen is set once VerifySnapshot is done.
	chosen *source.Verified
	// built is the new cluster, once Seed or ConfirmStaged has found it.
	built *seed.Result
}

// updateFacts derives the facts from the stored fields and from what this reconcile has observed.
func (j *job) updateFacts(f *replacing.Facts) {
	s := j.State
	f.Job, f.Step, f.Staging = j.kind, j.step(), j.staging()
	f.WithUndo = j.kind == replacing.Restore && !j.operation.Spec.Restore.WithoutUndo
	f.IsScaledDown, f.ProgressDeadline, f.Restarts = s.SetReplicas() == 0, s.ProgressDeadline(), j.memory.restarts
	switch {
	case s.View == nil:
		f.Writes = replacing.WritesUnknown
	case s.View.Frozen:
		f.Writes = replacing.WritesRejected
	default:
		f.Writes = replacing.WritesAccepted
	}
	f.IsServing = j.isServing()
	f.HasNoQuorum = f.WithUndo && s.View == nil && diagnose.Quorum(s, true).Status == metav1.ConditionFalse
	f.Safety, f.UnlistedFor, f.WriteStop = safety{j}.facts(), safety{j}.unlistedFor(), writeStop{j}.facts()
}

// hasReadyMajority reports whether the cluster seems to serve although the manager gets no member list. A pod is ready only with a quorum.
func hasReadyMajority(s *state.Observed, abandoned []string) bool {
	ready := 0
	for i := range s.SetReplicas() {
		pod, disk := s.Pod(i), s.DiskState(i)
		isLost := disk == v1alpha1.DiskEmpty || disk == v1alpha1.DiskDamaged || slices.Contains(abandoned, s.Names.Pod(i))
		if pod != nil && conditions.IsPodReady(pod) && !isLost {
			ready++
		}
	}
	_, voters := guard.VotersLeft(s.Etcd, nil)
	return ready >= guard.Quorum(voters)
}

func (j *job) step() v1alpha1.RecoveryStep {
	if recorded := j.Out.Status.Recovery; recorded != nil {
		return recorded.Step
	}
	return ""
}

// staging reads the operation's status.staging until status.recovery takes over.
func (j *job) staging() replacing.Staging {
	if j.operation == nil {
		return replacing.StagingNotStarted
	}
	switch recorded, staging := j.Out.Status.Recovery, j.operation.Status.Staging; {
	case recorded != nil && recorded.Staged != nil:
		return replacing.StagingComplete
	case staging == nil:
		return replacing.StagingNotStarted
	case recorded != nil, staging.Skipped != "":
		return replacing.StagingSkipped
	case staging.ClusterID != "":
		return replacing.StagingComplete
	}
	return replacing.StagingInProgress
}

func (j *job) isServing() bool {
	// A quorum recovery is admitted only once too many members are known to be lost, whatever their pods' status says.
	return j.State.View != nil || j.kind == replacing.Restore && hasReadyMajority(j.State, j.plan.Abandoned)
}
