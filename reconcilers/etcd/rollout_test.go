package etcd

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// An Etcd is not called ready before the last pod of an older template is replaced and ready,
// though its member may answer all the time.
func TestReadyAfterTheLastPodIsReplaced(t *testing.T) {
	f := observedWith(func(*destroyedObjects) {})
	f.state.View = &etcdclient.View{ClusterID: 0xc1, Members: newDestroyedObjects().members}
	f.out.Status.ClusterVersion = "3.6.0"
	last := f.state.Pods[2]
	old, unready := *last.DeepCopy(), *last.DeepCopy()
	old.Labels[appsv1.ControllerRevisionHashLabelKey] = "r1"
	old.DeletionTimestamp = new(metav1.NewTime(destroyedAt))
	unready.Status.Conditions = nil
	for _, look := range []struct {
		what string
		last []corev1.Pod
		want metav1.ConditionStatus
	}{
		{"before", []corev1.Pod{last}, metav1.ConditionTrue},
		{"the old pod is being deleted", []corev1.Pod{old}, metav1.ConditionFalse},
		{"there is no pod", nil, metav1.ConditionFalse},
		{"the new pod is not ready", []corev1.Pod{unready}, metav1.ConditionFalse},
		{"the new pod is ready", []corev1.Pod{last}, metav1.ConditionTrue},
	} {
		f.state.Pods, f.out.Rolling, f.out.Activity = slices.Concat(f.state.Pods[:2:2], look.last), false, state.Activity{}
		if err := f.rollout.RestartOutdatedPod(t.Context()); err != nil {
			t.Fatal(err)
		}
		noError(t, f.status.Update(t.Context()))
		if got := f.out.Condition(v1alpha1.ConditionReady); got.Status != look.want || got.Status == metav1.ConditionFalse && got.Reason != v1alpha1.ReasonRollingOut {
			t.Errorf("%s: Ready is %s (%s: %s), want %s", look.what, got.Status, got.Reason, got.Message, look.want)
		}
	}
}
