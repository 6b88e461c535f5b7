package etcd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/testing/edits"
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
	// policyRand makes the policy change at random, if it is set.
	policyRand *rand.Rand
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
	e.Status.PeerTLS = render.Names{Etcd: e}.PeerTLS() // The simulated members have TLS only if the spec names it.
	put(l.apiStore, e)
	l.names = render.Names{Etcd: e}
	l.r = &Reconciler{
		Client: l.apiStore, Live: l.apiStore, Events: l, Clock: l.clock, Log: logr.Discard(), Images: Images{Agent: "agent:1", Etcd: "etcd:{version}"},
		Dial: l.dial, agents: l, ReserveDisruptions: true,
	}
	l.oldEntries = func(context.Context, string) (rejoin.Witness, error) { return rejoin.Witness{Answer: rejoin.No}, nil }
	return l
}

// declareOpen keeps the plain HTTP of the simulated members from being a problem of its own, with its own commands.
func (l *life) declareOpen() { l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Insecure = true }) }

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
