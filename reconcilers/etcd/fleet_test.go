package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/rollout"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// fleet are Etcds of three members each under one manager. Their pods become ready
// unless an image of theirs exists nowhere.
type fleet struct {
	t     *testing.T
	names []string
	api   *destroyed
	clock *clocktesting.FakePassiveClock
	r     *Reconciler
	// looked is called after all Etcds were looked at, before Kubernetes answers; or nil.
	looked func()
}

const missingImage = "agent:missing"

func newFleet(t *testing.T, names ...string) *fleet {
	t.Helper()
	scheme, err := Scheme()
	if err != nil {
		t.Fatal(err)
	}
	f := &fleet{t: t, names: names, clock: clocktesting.NewFakePassiveClock(destroyedAt), api: &destroyed{t: t, asked: true, counted: true}}
	f.api.api = newFakeAPI(scheme).Build()
	for _, name := range names {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: name, UID: types.UID(name), Finalizers: []string{v1alpha1.FinalizerEtcd}}}
		e.Spec.Replicas = ptr.To[int32](3)
		f.must(f.api.api.Create(t.Context(), e))
		e.Status.ClusterID, e.Status.HibernatedReplicas = "c1", ptr.To[int32](3)
		f.must(f.api.api.Status().Update(t.Context(), e))
	}
	f.manager("agent:1")
	return f
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// manager starts a new one with this agent's image. It remembers nothing.
func (f *fleet) manager(agent string) {
	api := f.api.client()
	f.r = &Reconciler{
		Client: api, Live: api, Events: events.NewFakeRecorder(10000), Clock: f.clock, Log: logr.Discard(), Images: Images{Agent: agent, Etcd: "etcd:{version}"},
		agents: silentAgents{},
		Dial: func(_ context.Context, o etcdclient.Options) (Cluster, error) {
			name, _, _ := strings.Cut(strings.TrimPrefix(o.Endpoints[0], "http://"), ".")
			return fleetEtcd{destroyedEtcd{d: f.api}, f, strings.Split(name, "-")[0]}, nil
		},
	}
}

// fleetEtcd is the cluster of one Etcd: a member is as its pod is.
type fleetEtcd struct {
	destroyedEtcd
	f    *fleet
	name string
}

func (e fleetEtcd) View(context.Context) (*etcdclient.View, error) {
	v := &etcdclient.View{ClusterID: 0xc1, ClusterVersion: "3.6.0", ClientURLs: map[uint64][]string{}}
	n := render.Names{Etcd: &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: e.name}}}
	for i := range 3 {
		pod, name := e.f.pod(n.Pod(i)), n.Pod(i)
		v.Members = append(v.Members, guard.Member{
			ID: uint64(0xa0 + i), Name: name, PeerURLs: []string{n.PeerURL(name)}, Started: true, Healthy: pod != nil && conditions.IsPodReady(pod), //nolint:gosec // 3 at most
		})
	}
	if !guard.CountOf(v.Members).Quorate() {
		return nil, errors.New("no quorum")
	}
	return v, nil
}

func (f *fleet) pod(name string) *corev1.Pod {
	pod := &corev1.Pod{}
	if err := f.api.api.Get(f.t.Context(), client.ObjectKey{Namespace: "plant", Name: name}, pod); err != nil {
		return nil
	}
	return pod
}

// rounds let every Etcd be looked at, and Kubernetes answer, ten seconds apart.
func (f *fleet) rounds(n int) {
	f.t.Helper()
	for range n {
		for _, name := range f.names {
			_, err := f.r.Reconcile(f.t.Context(), reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "plant", Name: name}})
			f.must(err)
		}
		if f.looked != nil {
			f.looked()
		}
		f.kubernetes()
		f.clock.SetTime(f.clock.Now().Add(10 * time.Second))
	}
}

// kubernetes makes the pods that are missing, of the present template.
func (f *fleet) kubernetes() {
	f.t.Helper()
	var sets appsv1.StatefulSetList
	f.must(f.api.api.List(f.t.Context(), &sets))
	for _, set := range sets.Items {
		_, form, _ := strings.Cut(set.Spec.Template.Annotations[render.TemplateHashAnnotation], ":")
		set.Status.UpdateRevision = set.Spec.Template.Spec.InitContainers[0].Image[len("agent:"):] + form
		set.Status.ObservedGeneration = set.Generation
		f.must(f.api.api.Status().Update(f.t.Context(), &set))
		for i := range int(*set.Spec.Replicas) {
			name := fmt.Sprintf("%s-%d", set.Name, i)
			if f.pod(name) != nil {
				continue
			}
			pod := &corev1.Pod{ObjectMeta: *set.Spec.Template.ObjectMeta.DeepCopy(), Spec: set.Spec.Template.Spec}
			pod.Namespace, pod.Name, pod.UID, pod.CreationTimestamp = "plant", name, types.UID(name+f.clock.Now().String()), metav1.NewTime(f.clock.Now())
			pod.Labels[appsv1.ControllerRevisionHashLabelKey] = set.Status.UpdateRevision
			etcd := corev1.ContainerStatus{Name: render.EtcdContainer, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			if pod.Spec.InitContainers[0].Image == missingImage {
				pod.Status.Conditions = nil
				etcd.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}
			}
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{etcd}
			f.must(f.api.api.Create(f.t.Context(), pod))
		}
	}
}

// running counts the ready pods by their agent's image, and the others under "".
func (f *fleet) running() map[string]int {
	f.t.Helper()
	var pods corev1.PodList
	f.must(f.api.api.List(f.t.Context(), &pods))
	out := map[string]int{}
	for i := range pods.Items {
		image := ""
		if conditions.IsPodReady(&pods.Items[i]) {
			image = pods.Items[i].Spec.InitContainers[0].Image
		}
		out[image]++
	}
	return out
}

func (f *fleet) wants(what string, ready, others int, image string) {
	f.t.Helper()
	if got := f.running(); got[image] != ready || got[""] != others {
		f.t.Errorf("%s: %v, want %d ready with %s and %d not ready", what, got, ready, image, others)
	}
}

// A manager whose agent's image exists nowhere costs one pod in all, however long it is
// there, and whoever takes over; what is evicted meanwhile comes back as it was. With
// an image that exists all heal and follow.
func TestMissingImageCostsOnePod(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := newFleet(t, "east", "north", "west")
	f.rounds(5)
	f.wants("at first", 9, 0, "agent:1")
	f.manager(missingImage)
	f.rounds(30)
	f.wants("with an image that is missing", 8, 1, "agent:1")
	f.manager(missingImage)
	slices.Reverse(f.names)
	f.rounds(30)
	f.wants("with the next manager", 8, 1, "agent:1")
	f.says("north", "waiting for the canary, pod east-0 of Etcd plant/east, to become ready with the new image agent:missing.")
	f.says("east", "waiting for pod east-0: cannot pull image etcd:"+desired.DefaultRelease+" (ImagePullBackOff).")
	f.must(f.api.api.Delete(t.Context(), f.pod("west-1")))
	f.rounds(5)
	f.wants("after an eviction", 8, 1, "agent:1")
	f.manager("agent:2")
	f.rounds(1)
	if f.running()["agent:2"] > 1 {
		t.Errorf("%v, want one pod to try the new image first", f.running())
	}
	f.rounds(20)
	f.wants("corrected", 9, 0, "agent:2")
	f.says("north", "The cluster matches the spec.")
}

func (f *fleet) says(name, text string) {
	f.t.Helper()
	e := &v1alpha1.Etcd{}
	f.must(f.api.api.Get(f.t.Context(), client.ObjectKey{Namespace: "plant", Name: name}, e))
	if got := e.Status.LastOperation.Description; !strings.Contains(got, text) {
		f.t.Errorf("%s says %q, want %q", name, got, text)
	}
}

// An upgrade of the manager changes the agent of every Etcd: in one pod first, then in a
// few Etcds at a time. The others stay as they are, and say what they wait for.
func TestNewAgentGoesToFewEtcdsAtATime(t *testing.T) {
	f := newFleet(t, "e0", "e1", "e2", "e3", "e4", "e5")
	f.rounds(2)
	f.wants("at first", 18, 0, "agent:1")
	var together []int
	f.looked = func() {
		restarted := 0
		for _, name := range f.names {
			if f.on(name, "agent:1") < 3 && f.on(name, "agent:2") < 3 {
				restarted++
			}
		}
		together = append(together, restarted)
	}
	f.manager("agent:2")
	f.rounds(4)
	f.says("e5", "the manager's new image agent:2 is rolled out to 4 Etcds at a time, currently plant/e0, plant/e1, plant/e2, plant/e3. This Etcd follows")
	f.manager("agent:2")
	for f.running()["agent:2"] < 18 && len(together) < 40 {
		f.rounds(1)
	}
	f.rounds(1)
	f.wants("in the end", 18, 0, "agent:2")
	f.says("e5", "The cluster matches the spec.")
	if first := slices.IndexFunc(together, func(n int) bool { return n > 1 }); first < 2 || slices.Max(together) != rollout.MaxConcurrent {
		t.Errorf("Etcds on their way, round by round: %v; want one at first, then %d", together, rollout.MaxConcurrent)
	}
	told := 0
	for recorded := f.r.Events.(*events.FakeRecorder).Events; len(recorded) > 0; {
		if strings.Contains(<-recorded, "Updating the agent image to agent:2, which comes with the manager") {
			told++
		}
	}
	if told != 2 {
		t.Errorf("%d Etcds told of the new agent since the second manager, want 2", told)
	}
}

// A manager that makes the pods in another form, with the images that they have, restarts no
// more Etcds at a time, and each goes on with its quorum.
func TestNewFormGoesToFewEtcdsAtATime(t *testing.T) {
	f := newFleet(t, "e0", "e1", "e2", "e3", "e4", "e5")
	f.rounds(2)
	var sets appsv1.StatefulSetList
	f.must(f.api.api.List(t.Context(), &sets))
	for _, set := range sets.Items { // as the manager before left them
		delete(set.Spec.Template.Annotations, render.TemplateHashAnnotation)
		f.must(f.api.api.Update(t.Context(), &set))
	}
	var pods corev1.PodList
	f.must(f.api.api.List(t.Context(), &pods))
	for _, pod := range pods.Items {
		delete(pod.Annotations, render.TemplateHashAnnotation)
		pod.Labels[appsv1.ControllerRevisionHashLabelKey] = "1"
		f.must(f.api.api.Update(t.Context(), &pod))
	}
	f.kubernetes()
	var together []int
	f.looked = func() {
		restarted := 0
		for _, name := range f.names {
			ready, formed := f.inForm(name)
			if ready < 2 {
				t.Errorf("%s has %d ready pods, and no quorum", name, ready)
			}
			if formed > 0 && formed < 3 || ready < 3 {
				restarted++
			}
		}
		together = append(together, restarted)
	}
	f.manager("agent:1")
	f.rounds(4)
	f.says("e5", "the manager's new pod template is rolled out to 4 Etcds at a time, currently plant/e0, plant/e1, plant/e2, plant/e3. This Etcd follows")
	for _, name := range f.names {
		for _, formed := f.inForm(name); formed < 3; _, formed = f.inForm(name) {
			if f.rounds(1); len(together) > 40 {
				t.Fatalf("%d pods of %s have the new form in the end, want 3", formed, name)
			}
		}
	}
	if first := slices.IndexFunc(together, func(n int) bool { return n > 1 }); first < 2 || slices.Max(together) != rollout.MaxConcurrent {
		t.Errorf("Etcds on their way, round by round: %v; want one at first, then %d", together, rollout.MaxConcurrent)
	}
}

// Nobody holds up the others' new agent by a StatefulSet with the labels of an Etcd's, or by a
// note on their own Etcd's.
func TestForgedTrialsHoldUpNobody(t *testing.T) {
	f := newFleet(t, "east", "west")
	f.rounds(2)
	forged := &appsv1.StatefulSet{}
	f.must(f.api.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "east"}, forged))
	forged.Annotations = map[string]string{render.CanaryAnnotation: "/agent:2"}
	f.must(f.api.api.Update(t.Context(), forged))
	for i := range rollout.MaxConcurrent {
		forged = forged.DeepCopy()
		forged.Name, forged.ResourceVersion, forged.OwnerReferences, forged.Spec.Replicas = fmt.Sprintf("forged-%d", i), "", nil, ptr.To[int32](0)
		forged.Labels[render.LabelInstance] = forged.Name
		f.must(f.api.api.Create(t.Context(), forged))
	}
	f.manager("agent:2")
	f.rounds(15)
	f.wants("with others that only say that they try it", 6, 0, "agent:2")
}

// inForm counts the ready pods of an Etcd, and those of them in the form of this manager.
func (f *fleet) inForm(name string) (all, formed int) {
	for i := range 3 {
		if pod := f.pod(fmt.Sprintf("%s-%d", name, i)); pod != nil && conditions.IsPodReady(pod) {
			all++
			if pod.Annotations[render.TemplateHashAnnotation] == render.TemplateHash() {
				formed++
			}
		}
	}
	return all, formed
}

// on counts the ready pods of an Etcd with this agent's image.
func (f *fleet) on(name, image string) (n int) {
	for i := range 3 {
		if pod := f.pod(fmt.Sprintf("%s-%d", name, i)); pod != nil && conditions.IsPodReady(pod) && pod.Spec.InitContainers[0].Image == image {
			n++
		}
	}
	return n
}
