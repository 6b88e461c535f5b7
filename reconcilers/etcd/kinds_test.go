package etcd

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestOnlyKnownKindsReplaceTheCluster(t *testing.T) {
	for name, test := range map[string]struct {
		spec    v1alpha1.EtcdOperationSpec
		phase   v1alpha1.OperationPhase
		message string
	}{
		"a kind of a later release":    {v1alpha1.EtcdOperationSpec{Kind: "rewind"}, v1alpha1.PhasePaused, `does not support an operation of kind "rewind"`},
		"a restore without a snapshot": {v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore}, v1alpha1.PhasePaused, `does not support an operation of kind "restore"`},
		"keys, for their controller":   {v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestoreKeys, RestoreKeys: &v1alpha1.KeysRestore{}}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			l.r.Recovery = true
			check := l.unchanged(0, 1, 2)
			op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "other"}, Spec: test.spec}
			op.Spec.EtcdRef.Name = "main"
			put(l.apiStore, op)
			l.reconcileRestore(time.Minute)
			l.wantPhase(op, test.phase, test.message)
			l.wantReady()
			check()
		})
	}
}
