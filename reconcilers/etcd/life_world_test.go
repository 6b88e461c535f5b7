package etcd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// life is one Etcd with its world: the reconciler is the product's, and so are the
// agents' verdicts; Kubernetes and etcd are played.
type life struct {
	t        *testing.T
	rand     *rand.Rand
	apiStore *apiStore
	clock    *clocktesting.FakePassiveClock
	r        *Reconciler
	names    render.Names
	// seats are etcd's members, and disks what the volumes hold, by the claim's UID.
	seats []guard.Member
	// strangers are members of others in the same cluster, always well.
	strangers []guard.Member
	// source is the cluster that the Etcd joined; nil for one of its own.
	source *v1alpha1.BootstrapWithExistingCluster
	// leader is the ID of the member that leads if it is well, and version the cluster's.
	leader  uint64
	version guard.Release
	joined  uint64 // the last ID of a member that joined
	cluster rejoin.ID
	disks   map[string]*played
	// told is what the agents read, of that version.
	told   *agent.Config
	toldAt string
	// answering serializes the answers that change the world. The controller asks agents and members concurrently.
	answering sync.Mutex
	// nodes is how many nodes there are, or 0 for enough.
	nodes int
	// oldEntries answers for the agent at an address whether its WAL has entries of etcd 3.5.
	oldEntries func(ctx context.Context, address string) (rejoin.Witness, error)
	// helperFailure makes the seed pod and the pod that checks the store fail with this message.
	helperFailure string
	// moveFailure is etcd's answer to each request to move the leadership.
	moveFailure error
	// isSeedSlow keeps the seed pod running.
	isSeedSlow bool
	// stagers plays the staging pods.
	stagers stagers
	// story is what happened, for a failure's sake.
	story []string
	// broken is a promise that was not kept on the way.
	broken string
}

// played is a disk. One whose log lacks what the member has confirmed is stale.
type played struct {
	member, cluster rejoin.ID
	founders        int // with how many its cluster was to form
	stale           bool
	// full is set if the volume has no space left.
	full bool
	// frozenPod is the UID of a pod in which etcd runs and answers nothing.
	frozenPod types.UID
	// damaged makes etcd crash, and the agent finds the damage. wrong changes the hash of the data.
	damaged, wrong bool
	// busy is set while etcd writes to the disk.
	busy bool
	// free is the free space in bytes, or 0 for plenty.
	free    int64
	oldData []agent.OldData
	// seLinuxLevel is that of the member's pod. An old agent does not report it.
	seLinuxLevel string
	hasOldAgent  bool
	// port is the one for clients that etcd was last configured with.
	port string
	// term and index are those of the last entry in the log.
	term, index uint64
}

// classes are the StorageClasses that exist; the first is the default one.
var classes = []string{edits.DefaultClass, edits.OtherClass}

func newLife(t *testing.T, seed uint64, spec v1alpha1.EtcdSpec) *life {
	now := clocktesting.NewFakePassiveClock(destroyedAt)
	l := &life{
		t: t, rand: rand.New(rand.NewPCG(seed, 0)), clock: now, //nolint:gosec // a seed tells it all
		apiStore: &apiStore{objects: map[string]client.Object{}, clock: now}, disks: map[string]*played{},
		joined: 0xabcd << 48, // as long as real ones
	}
	l.apiStore.spareNodes = func() (nodes []corev1.Node) {
		for i := range cmp.Or(l.nodes, render.MaxOrdinals) {
			nodes = append(nodes, *readyNode(fmt.Sprint("node-", i)))
		}
		return nodes
	}
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main", UID: "main", Generation: 1}, Spec: spec}
	put(l.apiStore, e)
	l.names = render.Names{Etcd: e}
	l.r = &Reconciler{
		Client: l.apiStore, Live: l.apiStore, Events: l, Clock: l.clock, Log: logr.Discard(), Images: Images{Agent: "agent:1", Etcd: "etcd:{version}"},
		Dial: l.dial, agents: l,
	}
	l.oldEntries = func(context.Context, string) (rejoin.Witness, error) { return rejoin.Witness{Answer: rejoin.No}, nil }
	return l
}

func readyNode(name string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	node.Status.Allocatable = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("64"), corev1.ResourceMemory: resource.MustParse("256Gi"), corev1.ResourcePods: resource.MustParse("110")}
	return node
}

// joins lets the Etcd join a cluster of so many members that run a release.
func (l *life) joins(members int, release string) {
	l.source = &v1alpha1.BootstrapWithExistingCluster{}
	for i := range members {
		name := fmt.Sprintf("source-%d", i)
		l.strangers = append(l.strangers, stranger(name, release))
		l.source.Members = append(l.source.Members, v1alpha1.BootstrapMember{Name: name, PeerURLs: []v1alpha1.URL{v1alpha1.URL("http://" + name)}})
		l.source.ClientEndpoints = append(l.source.ClientEndpoints, v1alpha1.URL("http://"+name))
	}
	l.cluster, l.version = 0x5e5e5e5e5e5e5e5e, minorOf(guard.ReleaseOf(release))
	e := l.etcd()
	edits.Apply(&e.Spec, []edits.Edit{edits.Sources(l.source, l.source.Members...)})
	put(l.apiStore, e)
	l.note("joins %d members of etcd %s", members, release)
}

// alone lets the Etcd form a cluster of its own after all.
func (l *life) alone() {
	if l.source != nil {
		l.source, l.strangers, l.cluster, l.version = nil, nil, 0, guard.Release{}
	}
}

func stranger(name, release string) guard.Member {
	id := sha256.Sum256([]byte(name))
	return guard.Member{ID: binary.BigEndian.Uint64(id[:]), Name: name, PeerURLs: []string{"http://" + name}, Started: true, Healthy: true, Version: release}
}

func (l *life) note(format string, args ...any) {
	l.story = append(l.story, fmt.Sprintf(format, args...))
}

// now are the names by the present spec: the client port may have changed.
func (l *life) now() render.Names { return render.Names{Etcd: l.etcd()} }

func (l *life) etcd() *v1alpha1.Etcd { return one[*v1alpha1.Etcd](l.apiStore, "main") }

// Eventf is told what the reconciler tells.
func (l *life) Eventf(_, _ runtime.Object, _, reason, _, note string, args ...any) {
	l.note("  %s: %s", reason, fmt.Sprintf(note, args...))
	if reason == v1alpha1.EventQuorumLost && l.quorate() {
		l.broken = "an event tells of a lost quorum, and there is one"
	}
}

// pass is one reconcile, and then Kubernetes' answer.
func (l *life) pass() {
	before := l.quorate()
	if _, err := l.r.Reconcile(l.t.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: "plant", Name: "main"}}); err != nil {
		l.note("  the reconcile failed: %v", err)
	}
	if before && !l.quorate() && len(l.members()) > 2 && *l.etcd().Spec.Replicas > 0 {
		l.broken = "the reconciler has cost the quorum"
	}
	if e := l.etcd(); e != nil && strings.Contains(edits.Says(e.Status), "rpc error") {
		l.broken = "the status shows a raw gRPC error"
	}
	l.kubernetes()
	l.clock.SetTime(l.clock.Now().Add(15 * time.Second))
}

// kubernetes makes and ends pods and volumes, and lets the members run.
func (l *life) kubernetes() {
	l.runHelperPods()
	pods := l.memberPods()
	for _, set := range all[*appsv1.StatefulSet](l.apiStore) {
		if !set.DeletionTimestamp.IsZero() { // its pods stay
			delete(l.apiStore.objects, keyOf(set, set.Name))
		}
	}
	for _, pod := range pods {
		set := one[*appsv1.StatefulSet](l.apiStore, "main")
		if !pod.DeletionTimestamp.IsZero() || set != nil && l.ordinal(pod.Name) >= int(*set.Spec.Replicas) {
			delete(l.apiStore.objects, keyOf(pod, pod.Name))
		}
	}
	for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		if !claim.DeletionTimestamp.IsZero() && one[*corev1.Pod](l.apiStore, strings.TrimPrefix(claim.Name, "data-")) == nil {
			delete(l.apiStore.objects, keyOf(claim, claim.Name))
		}
	}
	if set := one[*appsv1.StatefulSet](l.apiStore, "main"); set != nil {
		template, _ := json.Marshal(set.Spec.Template) // it came as JSON
		revision := fmt.Sprintf("%x", sha256.Sum256(template))[:8]
		if set.Status.ObservedGeneration != set.Generation || set.Status.UpdateRevision != revision {
			set.Status.ObservedGeneration, set.Status.UpdateRevision = set.Generation, revision
			put(l.apiStore, set)
		}
		for i := range int(*set.Spec.Replicas) {
			l.makePod(set, i)
		}
	}
	l.schedule()
	for _, pod := range l.memberPods() {
		l.run(pod)
	}
	l.form()
	for _, pod := range l.memberPods() {
		l.probe(pod)
	}
}

func (l *life) memberPods() []*corev1.Pod {
	return slices.DeleteFunc(all[*corev1.Pod](l.apiStore), func(p *corev1.Pod) bool { return p.Labels[render.LabelName] != "etcd" })
}

func (l *life) ordinal(pod string) int { return int(pod[len(pod)-1] - '0') }

func (l *life) claim(ordinal int) *corev1.PersistentVolumeClaim {
	return one[*corev1.PersistentVolumeClaim](l.apiStore, l.names.PVC(ordinal))
}

func (l *life) makePod(set *appsv1.StatefulSet, ordinal int) {
	name := l.names.Pod(ordinal)
	claim := l.claim(ordinal)
	if one[*corev1.Pod](l.apiStore, name) != nil || l.apiStore.podErr != nil || claim != nil && !claim.DeletionTimestamp.IsZero() {
		return
	}
	if claim == nil {
		claim = set.Spec.VolumeClaimTemplates[0].DeepCopy()
		claim.Name, claim.Namespace = l.names.PVC(ordinal), "plant"
		l.provision(claim)
	}
	pod := &corev1.Pod{ObjectMeta: *set.Spec.Template.ObjectMeta.DeepCopy(), Spec: *set.Spec.Template.Spec.DeepCopy()}
	pod.Name, pod.Namespace, pod.CreationTimestamp = name, "plant", metav1.NewTime(l.clock.Now())
	pod.Labels[appsv1.ControllerRevisionHashLabelKey] = set.Status.UpdateRevision
	pod.Status.Phase = corev1.PodPending
	put(l.apiStore, pod)
}

// provision stores a new PVC, and binds it if its StorageClass exists.
func (l *life) provision(claim *corev1.PersistentVolumeClaim) {
	if claim.Spec.StorageClassName == nil {
		claim.Spec.StorageClassName = ptr.To(classes[0])
	}
	claim.Status.Phase = corev1.ClaimPending
	if slices.Contains(classes, *claim.Spec.StorageClassName) {
		claim.Status.Phase, claim.Spec.VolumeName = corev1.ClaimBound, cmp.Or(claim.Spec.VolumeName, "volume")
		claim.Status.Capacity = claim.Spec.Resources.Requests
	}
	put(l.apiStore, claim)
	l.disks[string(claim.UID)] = &played{}
}

// schedule gives free nodes to pods, to those first that have waited longest.
func (l *life) schedule() {
	pods := l.memberPods()
	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	for _, pod := range pods {
		for n := 0; n < l.nodes && pod.Spec.NodeName == ""; n++ {
			node := fmt.Sprint("node-", n)
			if !slices.ContainsFunc(pods, func(p *corev1.Pod) bool {
				return p.Spec.NodeName == node && (render.RequiresOwnNode(p) || render.RequiresOwnNode(pod))
			}) {
				pod.Spec.NodeName, pod.Status.Conditions = node, nil
				put(l.apiStore, pod)
			}
		}
	}
}

// run lets a pod get on: scheduling, the agent's verdict, etcd.
func (l *life) run(pod *corev1.Pod) {
	claim := l.claim(l.ordinal(pod.Name))
	if claim.Status.Phase != corev1.ClaimBound {
		setPod(l, pod, func(s *corev1.PodStatus) {
			s.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims."}}
		})
		return
	}
	if l.nodes > 0 && pod.Spec.NodeName == "" || claim.Spec.VolumeName == strandedVolume {
		setPod(l, pod, func(s *corev1.PodStatus) {
			s.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: fmt.Sprintf("0/%d nodes are available.", l.nodes)}}
		})
		return
	}
	if !diagnose.IsPrepared(pod) {
		disk := l.disks[string(claim.UID)]
		before := *disk
		reason := l.prepare(l.ordinal(pod.Name), disk)
		if pod.Spec.Containers[0].Image == edits.MissingImage { // nobody writes the disk
			*disk = before
		}
		ended := &corev1.ContainerStateTerminated{Message: reason, FinishedAt: metav1.NewTime(l.clock.Now())}
		if reason != "" {
			ended.ExitCode = 1
		}
		setPod(l, pod, func(s *corev1.PodStatus) {
			s.InitContainerStatuses = []corev1.ContainerStatus{{Name: render.PrepareContainer, State: corev1.ContainerState{Terminated: ended}}}
		})
	}
}

func setPod(l *life, pod *corev1.Pod, change func(*corev1.PodStatus)) {
	before := pod.Status.DeepCopy()
	change(&pod.Status)
	if !equality.Semantic.DeepEqual(before, &pod.Status) {
		put(l.apiStore, pod)
	}
}

// up tells whether etcd runs in the pod of an ordinal, with a disk that it can use.
func (l *life) up(ordinal int) bool {
	pod := one[*corev1.Pod](l.apiStore, l.names.Pod(ordinal))
	if pod == nil || !pod.DeletionTimestamp.IsZero() || !diagnose.IsPrepared(pod) || pod.Spec.Containers[0].Image == edits.MissingImage {
		return false
	}
	disk := l.diskOf(ordinal)
	return disk.member != 0 && !disk.stale && !disk.full && !disk.damaged && disk.frozenPod != pod.UID && l.starts(releaseIn(pod))
}

// starts tells whether a release of etcd starts in the cluster as it is.
func (l *life) starts(r guard.Release) bool {
	return !l.version.Known() || r.Minor == l.version.Minor || r.Minor == l.version.Minor+1
}

func releaseIn(pod *corev1.Pod) guard.Release {
	return guard.ReleaseInImage(pod.Spec.Containers[0].Image)
}

// minorOf is the cluster version that etcd has while a release runs.
func minorOf(r guard.Release) guard.Release { return guard.Release{Major: r.Major, Minor: r.Minor} }

// probe is what the kubelet and the agent beside etcd say of a member.
func (l *life) probe(pod *corev1.Pod) {
	ordinal := l.ordinal(pod.Name)
	m := l.seat(ordinal)
	runs := l.up(ordinal)
	isReady := runs && m != nil && !m.Learner && l.quorate()
	state := corev1.ContainerStatus{Name: render.EtcdContainer, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: pod.CreationTimestamp}}}
	switch {
	case !diagnose.IsPrepared(pod):
		state = corev1.ContainerStatus{Name: render.EtcdContainer, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "PodInitializing"}}}
	case pod.Spec.Containers[0].Image == edits.MissingImage:
		state.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{
			Reason: "ErrImagePull", Message: "rpc error: code = NotFound desc = failed to pull and unpack image: not found",
		}}
	case l.diskOf(ordinal).frozenPod == pod.UID:
	case !runs || l.cluster != 0 && m == nil:
		state.RestartCount = 4
		state.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		state.LastTerminationState = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 2, Message: "panic: tocommit(9) is out of range [lastIndex(5)]"}}
		if l.diskOf(ordinal).damaged { // The kubelet keeps only the end of a stack trace.
			state.LastTerminationState.Terminated.Message = "go.etcd.io/bbolt/db.go:1251 +0x1e5"
		}
		if l.diskOf(ordinal).full {
			state.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
				ExitCode: 1, Message: `{"level":"fatal","msg":"failed to save Raft hard state and entries","error":"write /var/lib/etcd/data/member/wal/0.tmp: no space left on device"}`,
			}
		}
	}
	setPod(l, pod, func(s *corev1.PodStatus) {
		s.Phase = corev1.PodRunning
		s.ContainerStatuses = []corev1.ContainerStatus{state}
		status := corev1.ConditionFalse
		if isReady {
			status = corev1.ConditionTrue
		}
		if len(s.Conditions) == 0 || s.Conditions[0].Type != corev1.PodReady && diagnose.IsPrepared(pod) || s.Conditions[0].Type == corev1.PodReady && s.Conditions[0].Status != status {
			s.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: status, LastTransitionTime: metav1.NewTime(l.clock.Now())}}
		}
	})
}
