package operate

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestNamedSnapshotIsNotDeleted(t *testing.T) {
	name := metav1.ObjectMeta{Namespace: "shop", Name: "main"}
	e, op, b := &v1alpha1.Etcd{ObjectMeta: name}, &v1alpha1.EtcdOperation{ObjectMeta: name}, &v1alpha1.EtcdBackup{ObjectMeta: name}
	e.Status.ClusterID, e.Spec.Etcd = "c1", &v1alpha1.EtcdConfig{RestoreFrom: &v1alpha1.RestoreFrom{Snapshot: "import"}}
	op.Status.Phase, op.Spec.Restore = v1alpha1.PhasePaused, &v1alpha1.SnapshotChoice{Target: &v1alpha1.RestoreTarget{BaseSnapshot: "base"}}
	kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(e, op).Build()
	for deleted, isRefused := range map[string]bool{"import": true, "base": true, "other": false} {
		if err := CheckNoRestore(t.Context(), kube, b, []string{deleted}); (err != nil) != isRefused {
			t.Errorf("%s: got %v", deleted, err)
		}
	}
}
