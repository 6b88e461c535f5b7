package membership

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func TestSharingEndsWhenARecoveryHasCreatedItsCluster(t *testing.T) {
	for _, c := range []struct {
		recovery v1alpha1.Recovery
		want     bool
	}{
		{v1alpha1.Recovery{Step: v1alpha1.RecoveryStopping}, true},
		{v1alpha1.Recovery{Step: v1alpha1.RecoveryRejoining}, false},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}}
		e.Status.Recovery = &c.recovery
		e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionClusterShared, Status: metav1.ConditionTrue}}
		if got := isShared(&state.Observed{Etcd: e, Names: render.Names{Etcd: e}}); got != c.want {
			t.Errorf("%s: got %t, want %t", c.recovery.Step, got, c.want)
		}
	}
}
