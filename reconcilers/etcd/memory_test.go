package etcd

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestMemoryLastsAsLongAsTheEtcd(t *testing.T) {
	r := &Reconciler{}
	memoryOf := func(uid types.UID) *memory {
		return r.memoryOf(&v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main", UID: uid}})
	}
	first := memoryOf("first")
	if memoryOf("first") != first {
		t.Error("the next reconcile has another memory")
	}
	second := memoryOf("second")
	if second == first {
		t.Error("a recreated Etcd has the memory of the earlier one")
	}
	noError(t, r.forget(t.Context(), types.NamespacedName{Name: "main"}))
	if memoryOf("second") == second {
		t.Error("the memory of a deleted Etcd is kept")
	}
}
