package operate

import (
	"context"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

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

func TestRestoreInAnyVisibleNamespaceStopsADeletion(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{}, "", nil)
	for name, c := range map[string]struct {
		namespace      string
		clusterWideErr error
		want           string
	}{
		"another namespace": {"drill", nil, "the restore of Etcd drill/copy may need the backup's objects; wait until it has finished"},
		"only the backup's namespace is visible": {
			"shop", forbidden, "the restore of Etcd shop/copy may need the backup's objects; wait until it has finished",
		},
		"the restore is invisible": {"drill", forbidden, "<nil>"},
		"the list fails":           {"drill", context.DeadlineExceeded, "check for unfinished restores: context deadline exceeded"},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "copy"}}
		e.Spec.Etcd = &v1alpha1.EtcdConfig{RestoreFrom: &v1alpha1.RestoreFrom{}}
		list := func(ctx context.Context, kube client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
			if len(opts) == 0 && c.clusterWideErr != nil {
				return c.clusterWideErr
			}
			return kube.List(ctx, l, opts...)
		}
		kube := fake.NewClientBuilder().WithScheme(Scheme()).WithObjects(e).WithInterceptorFuncs(interceptor.Funcs{List: list}).Build()
		b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
		if got := fmt.Sprint(CheckNoRestore(t.Context(), kube, b, nil)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
