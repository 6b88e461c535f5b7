package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// observedWith returns the features of a reconcile that has read an Etcd with three ready pods.
func observedWith(change func(*destroyedObjects)) *features {
	o := newDestroyedObjects()
	change(o)
	return o.features(&Reconciler{})
}

// A DNS that is silent is never told as a lost quorum, and what comes after it is told as if
// it had not been.
func TestSilentDNSIsNoLostQuorum(t *testing.T) {
	const yes, no, unknown = metav1.ConditionTrue, metav1.ConditionFalse, metav1.ConditionUnknown
	silent := fmt.Errorf("list the members: %w: look up main-0: %w", etcdclient.ErrUnreached, dial.ErrNames)
	healthy := func(n int) *etcdclient.View {
		v := &etcdclient.View{}
		for i := range 3 {
			v.Members = append(v.Members, guard.Member{ID: uint64(i + 1), Started: true, Healthy: i < n})
		}
		return v
	}
	unasked := healthy(1)
	unasked.Unasked = true
	type look struct {
		view  *etcdclient.View
		err   error
		ready bool
		want  metav1.ConditionStatus
		event string
	}
	for name, looks := range map[string][]look{
		"and comes back":                   {{healthy(3), nil, true, yes, "Quorate"}, {nil, silent, false, unknown, ""}, {healthy(3), nil, true, yes, ""}},
		"while pods serve":                 {{healthy(3), nil, true, yes, "Quorate"}, {nil, silent, true, yes, ""}, {healthy(3), nil, true, yes, ""}},
		"for some members":                 {{healthy(3), nil, true, yes, "Quorate"}, {unasked, nil, false, unknown, ""}, {healthy(2), nil, true, yes, ""}},
		"and the quorum is lost meanwhile": {{healthy(3), nil, true, yes, "Quorate"}, {nil, silent, false, unknown, ""}, {healthy(1), nil, false, no, "QuorumLost"}},
		"after the quorum was lost": {
			{healthy(3), nil, true, yes, "Quorate"}, {nil, errors.New("refused"), false, no, "QuorumLost"},
			{nil, silent, false, no, ""}, {healthy(2), nil, true, yes, "Quorate"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := observedWith(func(*destroyedObjects) {})
			for i, l := range looks {
				f.state.View, f.state.ViewErr, f.out.Pending = l.view, l.err, nil
				for p := range f.state.Pods {
					f.state.Pods[p].Status.Conditions[0].Status = map[bool]corev1.ConditionStatus{true: corev1.ConditionTrue, false: corev1.ConditionFalse}[l.ready]
				}
				noError(t, f.status.Update(t.Context()))
				got, event := f.out.Condition(v1alpha1.ConditionQuorate), ""
				if len(f.out.Pending) > 0 {
					event = f.out.Pending[0].Reason
				}
				if got.Status != l.want || event != l.event {
					t.Errorf("look %d: %s (%s: %s) and event %q, want %s and %q", i, got.Status, got.Reason, got.Message, event, l.want, l.event)
				}
			}
		})
	}
}

// Without a member list the pods say what is wrong. It is an error once a person has to do
// something about it, with what that is.
func TestSilentClusterSaysWhy(t *testing.T) {
	waits := func(reason, message string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}}
	}
	all := func(do func(*corev1.Pod)) func(*destroyedObjects) {
		return func(o *destroyedObjects) {
			for _, p := range o.pods {
				p.Status.Conditions = nil
				do(p)
			}
		}
	}
	unscheduled := func(p *corev1.Pod) {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/1 nodes are available: 1 Insufficient memory."}}
	}
	const log = `{"level":"info","msg":"starting"}` + "\n" + `{"level":"fatal","msg":"discovery failed","error":"member count is unequal"}` + "\n" + `{"level":"info","msg":"closed"}` + "\n"
	for _, c := range []struct {
		name, id string
		change   func(*destroyedObjects)
		message  string
		isError  bool
	}{
		{"unscheduled", "", all(unscheduled), "The cluster cannot form. main-0, main-1, main-2: pod cannot be scheduled: 0/1 nodes are available: 1 Insufficient memory. " +
			"Each member needs its own node that matches spec.pod and can provide its volume; add nodes, or change spec.pod or spec.storage.", true},
		{"unscheduled a moment ago", "", all(func(p *corev1.Pod) {
			unscheduled(p)
			p.CreationTimestamp = metav1.NewTime(destroyedAt)
		}), "The cluster has not formed yet. main-0, main-1, main-2: pod cannot be scheduled: 0/1 nodes are available: 1 Insufficient memory.", false},
		{"no image", "", all(func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: render.EtcdContainer, Image: "etcd:v1", State: waits("ImagePullBackOff", `Back-off pulling image "etcd:v1"`)}}
		}), "The cluster cannot form. main-0, main-1, main-2: cannot pull image etcd:v1 (ImagePullBackOff). " +
			"Check spec.etcd.version, the manager's --etcd-image and spec.pod.imagePullSecrets; the pod's events have the registry's error.", true},
		{"an agent refuses", "", func(o *destroyedObjects) {
			o.ended(1, 12, "ErrOtherCluster: the disk is of another cluster")
			o.pods[0].Status.Conditions, o.pods[2].Status.Conditions = nil, nil
		}, "The cluster cannot form. main-1: ErrOtherCluster: the disk is of another cluster. The volume may hold the only copy of some data. " +
			"If you do not need the data, annotate the pod and its PVC with quorate.dev/skip-protection=true, and delete both.", true},
		{"etcd keeps crashing", "c1", all(func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{
				Name: render.EtcdContainer, RestartCount: 4, State: waits("CrashLoopBackOff", "back-off 40s restarting"),
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: log}},
			}}
		}), "No quorum: 0 of 3 members are running. All writes fail. " +
			"main-0, main-1, main-2: container etcd keeps crashing (exit code 1): discovery failed: member count is unequal. " +
			"(1) Check the logs of container etcd. " +
			"(2) If a majority of the members have lost their data, " +
			"recover the quorum from a member that still has it, and restore a backup only if there is none.", true},
		{"the pods are gone", "c1", func(o *destroyedObjects) { o.pods = nil },
			"No quorum: 0 of 3 members are running. All writes fail. main-0, main-1, main-2: pod does not exist.", true},
		{"nothing is wrong with the pods", "c1", func(*destroyedObjects) {}, "Cannot confirm the quorum: no member responds, although 3 of 3 pods are ready. " +
			"Quorate cannot repair members. The request for the member list failed (refused). Check the logs of container etcd.", true},
		{"it has just begun", "", all(func(p *corev1.Pod) {
			p.CreationTimestamp = metav1.NewTime(destroyedAt)
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: render.EtcdContainer, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		}), "The cluster has not formed yet. Quorate is waiting for the members to start.", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := observedWith(c.change)
			f.state.Etcd.Status.ClusterID, f.state.ViewErr = v1alpha1.HexID(c.id), errors.New("refused")
			observe.ReportListError(f.state, f.out)
			noError(t, f.status.Update(t.Context()))
			var texts, want []string
			if c.isError {
				want = []string{c.message}
			}
			for _, failure := range f.out.Failures {
				texts = append(texts, failure.Message)
			}
			if got := f.out.Condition(v1alpha1.ConditionQuorate).Message; got != c.message || !slices.Equal(texts, want) {
				t.Errorf("got %q and errors %q\nwant %q and %q", got, texts, c.message, want)
			}
		})
	}
}

// A source outside of the Kubernetes cluster may not know the names of the new members, and so
// never sends them its data.
func TestNewMemberThatTheSourceCannotReach(t *testing.T) {
	const hint = "main-0 is still a learner and has received no data: the leader of the existing cluster must be able to resolve and reach http://main-0.main-peer.plant.svc:2380"
	source := &v1alpha1.EtcdConfig{BootstrapWithExistingCluster: &v1alpha1.BootstrapWithExistingCluster{}}
	for _, l := range []struct {
		name  string
		etcd  *v1alpha1.EtcdConfig
		since time.Duration
		want  string
	}{
		{"it joins a source, and gets nothing", source, diagnose.StartTimeout, hint},
		{"it has just started", source, diagnose.StartTimeout / 2, "main-0 is still a learner"},
		{"it has no source", nil, diagnose.StartTimeout, "main-0 is still a learner"},
	} {
		f := observedWith(func(o *destroyedObjects) {
			o.etcd.Spec.Etcd = l.etcd
			o.pods[0].CreationTimestamp = metav1.NewTime(destroyedAt.Add(-l.since))
			o.pods[0].Status.Conditions = nil
			o.pods[0].Status.ContainerStatuses = []corev1.ContainerStatus{{Name: render.EtcdContainer, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		})
		f.state.View = &etcdclient.View{Members: newDestroyedObjects().members}
		f.state.View.Members[0].Learner = true
		if got := diagnose.UnhealthyMembers(f.state); !slices.Equal(got, []string{l.want}) {
			t.Errorf("%s: %q, want %q", l.name, got, l.want)
		}
	}
}

// staleCache has not seen any pod or PVC yet.
type staleCache struct{ client.Client }

func (staleCache) List(context.Context, client.ObjectList, ...client.ListOption) error { return nil }

// Admission allows any size while status.space.volume is unset, so the first Ready status must have it.
func TestVolumeSizeIsRecordedWhenReady(t *testing.T) {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("8Gi"))}})
	l.r.Client = staleCache{l.apiStore}
	for range waits {
		if l.pass(); l.isReady() {
			if got := l.etcd().Status.Space.Volume; got == nil || got.String() != "8Gi" {
				t.Fatalf("status.space.volume is %v, want 8Gi", got)
			}
			return
		}
	}
	l.fatal("the Etcd is not Ready")
}
