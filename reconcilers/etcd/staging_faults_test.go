package etcd

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

func (l *life) failDials(err error) {
	l.r.Dial = func(context.Context, etcdclient.Options) (Cluster, error) { return nil, err }
}

// Without a member list, the controller cannot see that writes have been possible since the snapshot.
func TestSafetySnapshotIsRepeatedAfterAnotherStaging(t *testing.T) {
	for name, failure := range map[string]string{"in parts": "", "whole": "Users have changed."} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.report("base", failure)
			c.stagers.areSlow = true
			c.drop(c.stagingPod(1))
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, Revision: currentRevision, InParts: failure == ""})
			c.passFor(time.Minute)
			c.want(false, v1alpha1.PhasePending, "Staging the new data")
			c.stagers.areSlow = false
			c.loseQuorum()
			c.pass()
			c.want(false, v1alpha1.PhasePending, "Taking a safety snapshot")
		})
	}
}

// The status still has a quorum and healthy voters if only the manager's DNS fails.
func TestStagingIsSkippedWithoutAMemberList(t *testing.T) {
	l := settledLife(t, 3)
	op := l.restore(l.withBackup().add(1, nil))
	op.Spec.Restore.WithoutUndo = false
	l.failDials(dial.ErrNames)
	l.reconcileOnly(2)
	if staging := op.Status.Staging; staging == nil || staging.Skipped == "" {
		l.fatal("the staging was not skipped")
	}
}

// An injected sidecar keeps the pod Running after the job has failed.
func TestBadDataIsSeenBesideASidecar(t *testing.T) {
	l, op := whileStaging(t)
	message, err := json.Marshal(staged.Report{State: staged.BadData, Message: "wrong checksum"})
	noError(t, err)
	l.stagingPod(0).Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: render.SeedContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: string(message)}},
	}}
	l.reconcileOnly(1)
	l.wantPhase(op, v1alpha1.PhasePaused, "wrong checksum")
}

// Such a call would last until its timeout, and the controller would not notice meanwhile that the members have started.
func TestRestoredClusterIsNotCalledBeforeAPodRuns(t *testing.T) {
	l := settledLife(t, 3)
	op := l.restore(l.withBackup().add(1, nil))
	l.untilStep(v1alpha1.RecoveryRejoining)
	l.reconcileOnly(1)
	works := l.r.Dial
	l.r.Dial = func(context.Context, etcdclient.Options) (Cluster, error) {
		t.Error("the controller has called a cluster without pods")
		return nil, context.DeadlineExceeded
	}
	l.reconcileOnly(1)
	l.r.Dial = works
	l.wantRestored(op, stagedCluster, "")
}
