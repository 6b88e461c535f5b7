package storecheck

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func observed() *state.Observed {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main", UID: "etcd"}}
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: clock.RealClock{}}
}

func TestJudgePod(t *testing.T) {
	exited := func(code int32) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}}
	}
	runs := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	for name, row := range map[string]struct {
		now, last corev1.ContainerState
		change    func(*corev1.Pod)
		expired   bool
		want      progress
	}{
		"only the sidecar has exited": {want: starting},
		"running":                     {now: runs, want: running},
		"succeeded":                   {now: exited(0), want: opened},
		"succeeded on a retry":        {now: exited(0), last: exited(1), want: opened},
		"failed":                      {now: exited(1), want: unreadable},
		"retrying":                    {now: runs, last: exited(1), want: unreadable},
		"out of memory":               {now: exited(137), want: unavailable},
		"expired before the start":    {expired: true, want: outdated},
		"failed with an expired link": {now: exited(1), expired: true, want: outdated},
		"expired while running":       {now: runs, expired: true, want: running},
		"expired after the success":   {now: exited(0), expired: true, want: opened},
		"evicted":                     {now: exited(1), change: func(p *corev1.Pod) { p.Status.Phase = corev1.PodFailed }, want: unavailable},
		"deleted":                     {now: exited(1), change: func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) }, want: starting},
		"foreign":                     {now: exited(0), change: func(p *corev1.Pod) { p.OwnerReferences = nil }, want: unavailable},
		"of another operation":        {now: exited(0), change: func(p *corev1.Pod) { p.Annotations[render.JobAnnotation] = "other" }, want: outdated},
	} {
		s := observed()
		pod := &corev1.Pod{ObjectMeta: s.Names.Meta(s.Names.StoreCheckPod())}
		pod.Annotations = map[string]string{render.JobAnnotation: "restore"}
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{
			{Name: "sidecar", State: exited(0)}, {Name: render.SeedContainer, State: row.now, LastTerminationState: row.last},
		}}
		if row.change != nil {
			row.change(pod)
		}
		if got := judgePod(s, pod, "restore", row.expired); got.state != row.want {
			t.Errorf("%s: %+v, want state %d", name, got, row.want)
		}
	}
}

func TestVerdictAtTheDeadline(t *testing.T) {
	const command = "(kubectl annotate -n plant etcd/main quorate.dev/skip-restart-check=true --overwrite)."
	long := strings.Repeat("long\n", 1000)
	for seconds, limit := range map[int32]time.Duration{30: 30 * time.Second, 600: 2 * time.Minute} {
		for pod := range opened + 1 {
			for agent := range opened + 1 {
				s, e := observed(), evidence{pod: finding{pod, long}, agent: finding{agent, long}, founder: "main-0", waited: limit - 1}
				s.Etcd.Spec.ProgressDeadlineSeconds = &seconds
				before := decide(s, e)
				e.waited = limit
				if needsAgent(s, e) && agent == starting { // The kubelet gets its time whatever the progress deadline is.
					e.waited = maxWait
				}
				at := decide(s, e)
				s.Etcd.Annotations = map[string]string{v1alpha1.AnnotationSkipRestartCheck: "true"}
				waived := decide(s, e)

				want, wantsCommand := [3]Verdict{Waiting, Failed, Passed}, false
				switch {
				case pod == unreadable:
					want = [3]Verdict{Waiting, Failed, Failed}
				case pod == opened, agent == opened && pod != running:
					want = [3]Verdict{Passed, Passed, Passed}
				default:
					wantsCommand = true
				}
				if got := [3]Verdict{before.Verdict, at.Verdict, waived.Verdict}; got != want {
					t.Errorf("pod %d, agent %d, limit %s: %v, want %v", pod, agent, limit, got, want)
				}
				if (pod == unreadable || pod == running) && !strings.Contains(at.Text, "restorePods") {
					t.Errorf("pod %d, agent %d: the proxy's setting is not named: %s", pod, agent, at.Text)
				}
				if strings.HasSuffix(at.Text, command) != wantsCommand || len(at.Text) > 750 {
					t.Errorf("pod %d, agent %d: %s", pod, agent, at.Text)
				}
			}
		}
	}
}
