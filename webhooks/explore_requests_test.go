package webhooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/reservation"
)

// This file runs the product's code for TestExplorationOfDisruptions. A request is a function of what it has read,
// so it is run from its start with those answers, and shows what it does next.

type requestKind uint8

const (
	deletePod requestKind = iota
	deletePVC
	evictPod
	// The controller restarts a pod in a way that does not reserve in the PDB by itself, or removes a member.
	restartPod
	removeMember
	taintNode
	deleteNode
	// These two take effect only on a pod whose kubelet is silent.
	deleteSilentPod
	evictSilentPod
)

type disruption struct {
	kind   requestKind
	member int
}

func isOfController(d disruption) bool { return d.kind == restartPod || d.kind == removeMember }

func (d disruption) String() string {
	return fmt.Sprint([]string{
		"delete pod ", "delete PVC ", "evict ", "restart ", "remove ", "taint Node ", "delete Node ", "delete silent pod ", "evict silent pod ",
	}[d.kind], d.member)
}

// sources is a set of the things that a request can read.
type sources uint8

const (
	fromPDB sources = 1 << iota
	fromLease
	fromStatus
	fromPods
	fromPVCs
	// fromEtcd is the controller's member list, with the PVCs in its cache.
	fromEtcd
)

type memberList struct{ voters, healthy, deletedPVCs ordinals }

func (s stored) list() memberList { return memberList{s.voters, s.running(), s.deletedPVCs} }

// knowledge is what a request has read in its current attempt.
type knowledge struct {
	read   sources
	values stored
	list   memberList
}

func (k *knowledge) learn(what sources, s stored) {
	k.read |= what
	for source, copyValue := range [...]func(){
		func() { k.values.pdb = s.pdb }, func() { k.values.lease = s.lease }, func() { k.values.status = s.status },
		func() { k.values.pods = s.pods }, func() { k.values.deletedPVCs = s.deletedPVCs },
		func() { k.list = s.list() },
	} {
		if what&(1<<source) != 0 {
			copyValue()
		}
	}
}

// write is a compare-and-swap of the PDB or the Lease.
type write struct {
	to    sources
	pdb   pdbState
	lease leaseState
}

// plan is what a request does next: the reads that it has in progress, or else its writes and its verdict.
type plan struct {
	reads      sources
	writes     []write
	isAdmitted bool
}

var errNotAnswered = errors.New("this read has no answer yet")

// replay is an API server that answers from a request's knowledge, and notes all other calls.
type replay struct {
	client.Client
	*explorer
	knowledge
	mu   sync.Mutex
	plan plan
}

func (r *replay) knows(source sources) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.plan.reads |= source &^ r.read
	return r.read&source != 0
}

func (r *replay) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	notFound := apierrors.NewNotFound(corev1.Resource("any"), key.Name)
	switch object := into.(type) {
	case *policyv1.PodDisruptionBudget:
		if !r.hasPDB {
			return notFound
		}
		if r.knows(fromPDB) {
			*object = *r.values.pdb.object()
			return nil
		}
	case *coordinationv1.Lease:
		if r.knows(fromLease) && r.values.lease == 0 {
			return notFound
		}
		if r.knows(fromLease) {
			*object = *r.leases.object(r.values.lease)
			return nil
		}
	case *corev1.Node:
		object.Name, object.UID = key.Name, types.UID("uid-"+key.Name)
		return nil
	case *v1alpha1.Etcd:
		if r.knows(fromStatus) {
			*object = *r.etcd(r.values.status)
			return nil
		}
	}
	return errNotAnswered
}

func (r *replay) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	pods, isPods := into.(*corev1.PodList)
	if !r.knows(map[bool]sources{true: fromPods, false: fromPVCs}[isPods]) {
		return errNotAnswered
	}
	for i, pod := range r.values.pods[:r.pods] {
		if pvcs, ok := into.(*corev1.PersistentVolumeClaimList); ok {
			pvcs.Items = append(pvcs.Items, *memberPVC(i, r.values.deletedPVCs.has(i)))
		} else if pod != podMissing {
			pods.Items = append(pods.Items, *pod.object(i))
		}
	}
	return nil
}

// PodsOnNode only tells the webhook which Etcd to judge, and there is only one.
func (*replay) PodsOnNode(_ context.Context, _, _, selector string) ([]any, error) {
	if selector != reservation.MemberSelector {
		return nil, nil
	}
	pod, err := runtime.DefaultUnstructuredConverter.ToUnstructured(readyPod(0))
	return []any{pod}, err
}

func (r *replay) Create(ctx context.Context, lease client.Object, _ ...client.CreateOption) error {
	return r.Update(ctx, lease)
}

func (r *replay) Update(_ context.Context, lease client.Object, _ ...client.UpdateOption) error {
	r.plan.writes = append(r.plan.writes, write{to: fromLease, lease: r.leases.stateOf(lease.GetAnnotations()[reservationsAnnotation])})
	return nil
}

func (r *replay) Status() client.SubResourceWriter { return replayedStatus{replay: r} }

type replayedStatus struct {
	client.SubResourceWriter
	replay *replay
}

func (s replayedStatus) Update(_ context.Context, pdb client.Object, _ ...client.SubResourceUpdateOption) error {
	s.replay.plan.writes = append(s.replay.plan.writes, write{to: fromPDB, pdb: pdbStateOf(pdb.(*policyv1.PodDisruptionBudget))})
	return nil
}

type question struct {
	disruption
	knowledge
}

func (x *explorer) planOf(d disruption, k knowledge) *plan {
	if known := x.plans[question{d, k}]; known != nil {
		return known
	}
	r := &replay{explorer: x, knowledge: k}
	switch d.kind {
	case deletePod, deletePVC, taintNode, deleteNode, deleteSilentPod:
		r.review(d)
	case evictPod:
		r.evict(d.member)
	case evictSilentPod:
		// The eviction API reserves nothing for an unready pod.
		r.plan.isAdmitted = r.knows(fromPods) && r.values.pods[d.member] == podSilent && r.knows(fromPDB) && !r.values.pdb.isShort
	default:
		r.stop(d)
	}
	x.plans[question{d, k}] = &r.plan
	return &r.plan
}

// review is the webhook.
func (r *replay) review(d disruption) {
	g := r.newGate(r)
	g.pods = r
	if r.hasLeaseFailed && d.member == 0 {
		g.reservations.LeaseFailedAt.Store(client.ObjectKey{Namespace: "ns", Name: "orders"}, noon)
	}
	if d.kind == taintNode {
		r.plan.isAdmitted = askToTaint(r.t.Context(), r.t, g, memberNode(d.member)).Allowed
		return
	}
	object := map[requestKind]client.Object{
		deletePod: readyPod(d.member), deletePVC: memberPVC(d.member, false),
		deleteNode: memberNode(d.member), deleteSilentPod: silentPod(d.member),
	}[d.kind]
	r.plan.isAdmitted = askToDelete(r.t.Context(), r.t, g, Path, object, false).Allowed
}

// evict is the eviction API for a ready pod.
func (r *replay) evict(member int) {
	if pdb := r.values.pdb; r.knows(fromPDB) && pdb.allowed > 0 {
		pdb.allowed, pdb.disrupted[member] = pdb.allowed-1, recentEntry
		r.plan.writes, r.plan.isAdmitted = []write{{to: fromPDB, pdb: pdb}}, true
	}
}

// stop is the controller, which decides on a member list before it reserves.
func (r *replay) stop(d disruption) {
	if !r.knows(fromEtcd) {
		return
	}
	stop := reservation.Stop{Etcd: ordersEtcd(r.replicas), Member: uint64(d.member + 1), Action: reservation.Restart}
	stop.Members, stop.Pods = membersIn(r.list)
	stop.IsEviction = d.kind == restartPod && !r.hasPDB
	isSafe, _ := guard.MayRestart(stop.Members, stop.Member)
	if d.kind == removeMember {
		// A scale-in waits while a member that stays has a Terminating PVC.
		stop.Action, isSafe = reservation.Remove, guard.MayRemove(stop.Members, stop.Member).Safe && r.list.deletedPVCs&^(1<<d.member) == 0
	}
	for i := range maxMembers {
		if r.list.deletedPVCs.has(i) {
			stop.LosingVolumes = append(stop.LosingVolumes, podName(i))
		}
	}
	// An unhealthy member needs no reservation.
	r.plan.isAdmitted = isSafe && slices.ContainsFunc(stop.Members, func(m guard.Member) bool { return m.ID == stop.Member })
	if r.plan.isAdmitted && r.list.healthy.has(d.member) {
		obstacle, err := (&reservation.Book{Live: r, Writer: r}).ReserveStop(r.t.Context(), stop, noon)
		r.plan.isAdmitted = obstacle == "" && err == nil
	}
}
