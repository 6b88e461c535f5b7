package etcd

import (
	"context"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard"
)

// This file tests the rows of docs/development/races.md for EtcdOperations and for the rule only-good-copy.

// wantAdmitted fails unless the rules let an administrator create the operation now.
func (l *life) wantAdmitted(op *v1alpha1.EtcdOperation) {
	l.t.Helper()
	op.Spec.ClusterID = l.etcd().Status.ClusterID
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(op)
	noError(l.t, err)
	content["apiVersion"], content["kind"] = v1alpha1.GroupVersion.String(), "EtcdOperation"
	verdict := newGate(l.t).engine.Judge(l.t.Context(), &cel.Request{
		Operation: cel.Create, Resource: "etcdoperations", Namespace: op.Namespace, Name: op.Name,
		Object: content, Live: map[string]any{"etcd": contentOf(l.t, l.etcd())},
		Authorizer: authorizer.AuthorizerFunc(func(context.Context, authorizer.Attributes) (authorizer.Decision, string, error) {
			return authorizer.DecisionAllow, "", nil
		}),
	})
	if verdict.Outcome != cel.Allow {
		l.t.Fatalf("the operation is not admitted: %+v", verdict)
	}
}

func TestRaceOfARecoveryWithTheReturningQuorum(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup()
	cluster, everybody := l.etcd().Status.ClusterID, l.unchanged(0, 1, 2)
	for _, i := range []int{1, 2} {
		l.diskOf(i).frozenPod = l.pod(i).UID
	}
	l.reconcileRestore(time.Minute)
	op := l.restore("")
	op.Spec.Kind, op.Spec.Restore, op.Spec.Confirm = v1alpha1.OperationRecoverQuorum, nil, "main"
	op.Spec.Without = []string{"main-1", "main-2"}
	l.wantAdmitted(op)

	l.diskOf(1).frozenPod, l.diskOf(2).frozenPod = "", ""
	l.kubernetes()
	l.passWithQuorum(waits)
	l.wantPhase(op, v1alpha1.PhasePaused, "The Etcd has a quorum")
	if everybody(); l.etcd().Status.ClusterID != cluster {
		l.fatal("the cluster was replaced")
	}
}

func TestRaceOfAnOperationWithTheDeletionOfItsEtcd(t *testing.T) {
	for want, replace := range map[string]func(*life){
		"The Etcd was deleted.": func(l *life) { delete(l.apiStore.objects, keyOf(l.etcd(), "main")) },
		// The manager was away meanwhile, and the new Etcd has adopted the cluster.
		guard.OfEarlierEtcd: func(l *life) { l.etcd().CreationTimestamp = metav1.NewTime(l.clock.Now().Add(time.Second)) },
	} {
		t.Run(want, func(t *testing.T) {
			l := settledLife(t, 3)
			everybody, key := l.unchanged(0, 1, 2), client.ObjectKeyFromObject(l.etcd())
			op := l.restore(l.withBackup().add(1, nil))
			op.Spec.Confirm = "main"
			l.wantAdmitted(op)

			replace(l)
			_, err := l.r.Reconcile(t.Context(), reconcile.Request{NamespacedName: key})
			noError(t, err)
			if op.Status.Phase != v1alpha1.PhasePaused || !strings.HasPrefix(op.Status.Message, want) {
				t.Fatalf("the operation is %s: %s", op.Status.Phase, op.Status.Message)
			}
			everybody()
		})
	}
}

// The deletions are admitted for the choice of the wrong data, which is corrected at the same moment.
func TestRaceOfADeletionWithAnotherChoiceOfData(t *testing.T) {
	start := func(t *testing.T) *life {
		t.Helper()
		l, _ := withWrongMajority(t)
		l.passFor(checkInterval)
		l.choose("main-0")
		l.deleteIfAdmitted(newGate(t), l.claim(1))
		return l
	}
	t.Run("the pod keeps the data of its deleted PVC", func(t *testing.T) {
		l := start(t)
		l.choose("main-1")
		l.passFor(3 * checkInterval)
		l.wantNoWrongData()
		l.wantNewVolumes()
	})
	t.Run("the loss of both PVC and pod is reported", func(t *testing.T) {
		l := start(t)
		l.deleteIfAdmitted(newGate(t), l.pod(1))
		l.choose("main-1")
		l.passFor(3 * checkInterval)
		l.wantError(v1alpha1.ErrDataOverwritten, "The data that is left may be the wrong one.")
	})
}
