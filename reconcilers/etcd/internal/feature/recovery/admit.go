package recovery

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// admit checks a job against the live cluster.
func (c checks) admit(ctx context.Context) replacing.Result {
	if c.kind == replacing.RestoreFrom {
		return c.admitRestoreFrom(ctx)
	}
	if err := c.Operations.MarkObserved(ctx, c.operation); err != nil {
		return resultOfCall(err)
	}
	if err := c.State.ViewErr; errors.Is(err, remote.ErrTLS) && state.IsAPIOutage(err) { // The Secret may be fine.
		return resultOfCall(err)
	}
	c.plan = planOperation(c.State, c.operation)
	if c.plan.Blocked != "" {
		return replacing.Result{Verdict: replacing.Failed, Cause: c.plan.Blocked, Remedy: replacing.Remedy{PlanOnly: true}}
	}
	c.Out.ChangesHeld = true
	return done
}

func (c checks) admitRestoreFrom(ctx context.Context) replacing.Result {
	if err := c.Observe.RefreshPods(ctx); err != nil || len(c.State.PVCs) == 0 {
		return resultOfCall(err)
	}
	return failedForPVC(c.State.PVCs[0].Name)
}

func failedForPVC(name string) replacing.Result {
	return failed("PVC %s belongs to an earlier Etcd, and its data may be newer than the snapshot. "+
		"Delete the earlier Etcd's PVCs, or remove spec.etcd.restoreFrom, and the status will show how to adopt them", name)
}

// replacesCluster reports whether an operation asks for a restore or a quorum recovery. CRDs are upgraded
// before the manager, so it may have a kind that this manager does not know.
func replacesCluster(spec v1alpha1.EtcdOperationSpec) bool {
	return spec.Kind == v1alpha1.OperationRestore && spec.Restore != nil || spec.Kind == v1alpha1.OperationRecoverQuorum && spec.Restore == nil
}

// planOperation decides on what this reconcile has observed, which the status does not show yet.
func planOperation(s *state.Observed, op *v1alpha1.EtcdOperation) guard.RecoveryPlan {
	switch lineage := s.Etcd.Status.Lineage; {
	case !replacesCluster(op.Spec):
		return guard.RecoveryPlan{Blocked: fmt.Sprintf("This manager does not support an operation of kind %q with this spec. Upgrade Quorate.", op.Spec.Kind)}
	case op.Status.Phase == v1alpha1.PhaseRunning, op.CreationTimestamp.Before(&s.Etcd.CreationTimestamp):
		return guard.RecoveryPlan{Blocked: guard.OfEarlierEtcd}
	case guard.IsCopy(op):
		return guard.RecoveryPlan{Blocked: guard.CopiedOperation}
	// Every completed operation has changed the cluster ID, so one that names the current ID is a new request.
	case lineage != nil && op.Spec.ClusterID != s.Etcd.Status.ClusterID && guard.HasCompleted(lineage.CompletedOperations, op.Name, op.Spec):
		return guard.RecoveryPlan{Blocked: guard.AlreadyCompleted}
	case errors.Is(s.ViewErr, etcdclient.ErrOtherCluster):
		return guard.RecoveryPlan{Blocked: "The operation cannot start. " + conditions.Describe(diagnose.OtherCluster(s))}
	case remote.IsMisconfigured(s.ViewErr):
		return guard.RecoveryPlan{Blocked: "The operation cannot start: " + conditions.Sentence(s.ViewErr)}
	}
	return guard.PlanRecovery(observedEtcd(s), op.Spec)
}

// observedEtcd returns the Etcd with the members and the quorum that this reconcile has observed.
func observedEtcd(s *state.Observed) *v1alpha1.Etcd {
	current, quorate := s.Etcd.DeepCopy(), diagnose.Quorum(s, true).Condition
	if s.View != nil { // A linearizable list takes a quorum.
		current.Status.Members, quorate.Status = etcdclient.StatusOf(s.View.Members, state.MaxMembers), metav1.ConditionTrue
		if len(s.ForeignMembers()) == 0 {
			current.Status.ForeignMembers = nil
			meta.RemoveStatusCondition(&current.Status.Conditions, v1alpha1.ConditionClusterShared)
		}
	}
	meta.SetStatusCondition(&current.Status.Conditions, quorate)
	return current
}
