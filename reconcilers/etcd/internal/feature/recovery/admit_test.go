package recovery

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// None of these operations was asked for now, and each would replace the Etcd's data.
func TestPlanOperationRefusesOldOperations(t *testing.T) {
	const earlier = "The operation was created for an earlier Etcd with the same name."
	const copied = "The operation is a copy of an earlier one: it has that one's annotation " + v1alpha1.AnnotationObservedUID + ", or Velero has restored it."
	for _, tt := range []struct {
		name   string
		change func(*v1alpha1.Etcd, *v1alpha1.EtcdOperation)
		want   string
	}{
		{"older than the Etcd", func(e *v1alpha1.Etcd, _ *v1alpha1.EtcdOperation) { e.CreationTimestamp = metav1.Unix(1, 0) }, earlier},
		{"already running", func(_ *v1alpha1.Etcd, op *v1alpha1.EtcdOperation) { op.Status.Phase = v1alpha1.PhaseRunning }, earlier},
		{"recreated", func(_ *v1alpha1.Etcd, op *v1alpha1.EtcdOperation) { op.UID = "other" }, copied},
		{"restored by Velero", func(_ *v1alpha1.Etcd, op *v1alpha1.EtcdOperation) {
			op.Labels = map[string]string{"velero.io/restore-name": "r"}
		}, copied},
		{"completed before", func(e *v1alpha1.Etcd, op *v1alpha1.EtcdOperation) {
			e.Status.ClusterID = "c2"
			e.Status.Lineage = &v1alpha1.Lineage{CompletedOperations: []string{guard.Fingerprint(op.Name)}}
		}, guard.AlreadyCompleted},
	} {
		s := &state.Observed{Etcd: &v1alpha1.Etcd{}}
		op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Name: "restore", UID: "uid", Annotations: map[string]string{v1alpha1.AnnotationObservedUID: "uid"}}}
		op.Spec.Kind = v1alpha1.OperationRecoverQuorum
		tt.change(s.Etcd, op)
		if got := planOperation(s, op).Blocked; got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// People reuse the manifest of an operation, with the ID of the cluster that the earlier one has left.
func TestNameOfACompletedOperation(t *testing.T) {
	s := &state.Observed{Etcd: &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: new(int32(1))}}}
	s.Etcd.Status.ClusterID = "c2"
	s.Etcd.Status.Lineage = &v1alpha1.Lineage{CompletedOperations: []string{guard.Fingerprint("restore")}}
	for id, want := range map[v1alpha1.HexID]bool{"": true, "c1": true, "c2": false} {
		op := &v1alpha1.EtcdOperation{Spec: v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum, ClusterID: id}}
		op.Name = "restore"
		if blocked := planOperation(s, op).Blocked; (blocked == guard.AlreadyCompleted) != want {
			t.Errorf("clusterID %q: blocked by %q", id, blocked)
		}
	}
}
