package guard

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func mebibytes(n int64) *resource.Quantity { return resource.NewQuantity(n<<20, resource.BinarySI) }

func TestPlanStaging(t *testing.T) {
	type order = v1alpha1.EtcdOperationSpec
	for name, c := range map[string]struct {
		change  func(*v1alpha1.Etcd, *order)
		skipped string
	}{
		"just enough room": {func(*v1alpha1.Etcd, *order) {}, ""},
		"unknown room":     {func(e *v1alpha1.Etcd, _ *order) { e.Status.Space.Free = nil }, ""},
		"no room": {
			func(e *v1alpha1.Etcd, _ *order) { e.Status.Space.Free = mebibytes(5511) },
			"a member's volume has 5511 MiB free, and staging needs 5512 MiB, of which 4352 MiB are left to the running member",
		},
		"quorum recovery": {func(_ *v1alpha1.Etcd, o *order) { o.Kind = v1alpha1.OperationRecoverQuorum }, "the operation is not a restore"},
		"no quorum":       {func(e *v1alpha1.Etcd, _ *order) { e.Status.Conditions = nil }, "the Etcd has no quorum"},
		"scaling":         {func(e *v1alpha1.Etcd, _ *order) { e.Status.ScaleOperation = &v1alpha1.ScaleOperation{} }, "the Etcd is being scaled"},
		"unhealthy":       {func(e *v1alpha1.Etcd, _ *order) { e.Status.Members[1].Healthy = false }, "member main-1 is not a healthy voter"},
		"learner":         {func(e *v1alpha1.Etcd, _ *order) { e.Status.Members[2].Role = v1alpha1.RoleLearner }, "member main-2 is not a healthy voter"},
		"surplus member":  {func(e *v1alpha1.Etcd, _ *order) { *e.Spec.Replicas = 1 }, "the cluster has 3 members, and spec.replicas is 1"},
		"excluded member": {func(_ *v1alpha1.Etcd, o *order) { o.Without = []string{"main-0"} }, "the operation excludes member main-0"},
		"single pod":      {func(e *v1alpha1.Etcd, _ *order) { e.Status.Space.SinglePod = true }, "a member's PVC has the access mode ReadWriteOncePod"},
	} {
		t.Run(name, func(t *testing.T) {
			e, o := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}, order{Kind: v1alpha1.OperationRestore}
			e.Spec.Replicas = new(int32(3))
			e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}}
			e.Status.Space = v1alpha1.EtcdSpace{Quota: mebibytes(4096), Free: mebibytes(5512)}
			for i := range 3 {
				e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{Name: fmt.Sprint("main-", i), Role: v1alpha1.RoleVoter, Healthy: true})
			}
			c.change(e, &o)
			var members []string
			if c.skipped == "" {
				members = []string{"main-0", "main-1", "main-2"}
			}
			if got := PlanStaging(e, o, 1000<<20); got.Skipped != c.skipped || !slices.Equal(got.Members, members) {
				t.Errorf("got %+v, want %q for %v", got, c.skipped, members)
			}
		})
	}
}
