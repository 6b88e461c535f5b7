package webhooks

import (
	"fmt"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/reservation"
)

// This file is the model of Kubernetes and etcd for TestExplorationOfDisruptions.

const maxMembers = 5

// podPhase is the life of an ordinal's pod. It is replaced at most once.
type podPhase uint8

const (
	podReady podPhase = iota
	podTerminating
	podMissing
	podReplaced // and ready again, on another node
	// podSilent is not ready because its kubelet is silent. Its member votes.
	podSilent
)

func (p podPhase) isReady() bool   { return p == podReady || p == podReplaced }
func (p podPhase) isRunning() bool { return p.isReady() || p == podSilent }

type podPhases [maxMembers]podPhase

// ordinals is a set of members.
type ordinals uint8

func firstOrdinals(count int) ordinals { return 1<<count - 1 }
func (s ordinals) has(i int) bool      { return s&(1<<i) != 0 }

func (s ordinals) count() (n int) {
	for i := range maxMembers {
		if s.has(i) {
			n++
		}
	}
	return n
}

type entryAge uint8

const (
	noEntry entryAge = iota
	recentEntry
	expiredEntry
)

type pdbState struct {
	allowed int8
	// isShort is set if fewer pods are healthy than the PDB needs. It matters only to silent pods.
	isShort   bool
	disrupted [maxMembers]entryAge
}

// leaseState is the annotation of the Lease, as its position in explorer.leases. 0 means that there is no Lease.
type leaseState uint16

// statusState is the Etcd's status.
type statusState struct{ voters, healthy, intended ordinals }

// stored is what the API server and etcd have. A request's reads are copies of its fields.
type stored struct {
	pdb         pdbState
	lease       leaseState
	status      statusState
	pods        podPhases
	deletedPVCs ordinals
	voters      ordinals
	// doomed are the members whose Nodes are deleted or tainted. Their pods stay until Kubernetes gets to them.
	doomed ordinals
}

func (s stored) running() (running ordinals) {
	for i, pod := range s.pods {
		if s.voters.has(i) && pod.isRunning() {
			running |= 1 << i
		}
	}
	return running
}

// syncPDB is the disruption controller, which sees the pods through its cache.
func (c scenario) syncPDB(s stored, cached podPhases) (pdb pdbState) {
	healthy := 0
	for i, pod := range cached[:c.pods] {
		// It drops an entry whose pod is Terminating or missing, or whose time is over.
		if s.pdb.disrupted[i] == recentEntry && pod.isRunning() {
			pdb.disrupted[i] = recentEntry
		}
		// Quorate's controller raises minAvailable for a deleted PVC and a removed member before an entry expires. Without
		// a manager, an eviction could then count on the member with the deleted PVC, which does still vote.
		isUnreliable := (s.deletedPVCs.has(i) || !s.voters.has(i)) && s.pdb.disrupted[i] == expiredEntry
		if isUnreliable && pod.isReady() {
			pdb.disrupted[i] = expiredEntry
		}
		if pod.isReady() && pdb.disrupted[i] == noEntry {
			healthy++
		}
	}
	spare := healthy - guard.Quorum(max(c.pods, c.replicas))
	pdb.allowed, pdb.isShort = int8(max(0, spare)), spare < 0 && c.silent != 0
	return pdb
}

// longAgo is the time of every expired entry.
var longAgo = noon.Add(-reservation.Lifetime)

func (p pdbState) object() *policyv1.PodDisruptionBudget {
	pdb := ordersPDB(int(p.allowed))
	if p.isShort {
		pdb.Status.DesiredHealthy = 1
	}
	pdb.Status.DisruptedPods = map[string]metav1.Time{}
	for i, age := range p.disrupted {
		if age != noEntry {
			pdb.Status.DisruptedPods[podName(i)] = metav1.NewTime(map[entryAge]time.Time{recentEntry: noon, expiredEntry: longAgo}[age])
		}
	}
	return pdb
}

func pdbStateOf(pdb *policyv1.PodDisruptionBudget) pdbState {
	p := pdbState{allowed: int8(pdb.Status.DisruptionsAllowed), isShort: pdb.Status.CurrentHealthy < pdb.Status.DesiredHealthy}
	for i := range p.disrupted {
		if at, ok := pdb.Status.DisruptedPods[podName(i)]; ok {
			p.disrupted[i] = map[bool]entryAge{true: recentEntry, false: expiredEntry}[at.Time.Equal(noon)]
		}
	}
	return p
}

const reservationsAnnotation = "quorate.dev/reservations"

// leases has the annotation of each leaseState but 0.
type leases []string

func (l *leases) stateOf(annotation string) leaseState {
	if !slices.Contains(*l, annotation) {
		*l = append(*l, annotation)
	}
	return leaseState(slices.Index(*l, annotation) + 1)
}

func (l *leases) object(state leaseState) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{reservationsAnnotation: (*l)[state-1]}}}
}

func (l *leases) expired(state leaseState) leaseState {
	if state == 0 {
		return 0
	}
	return l.stateOf(strings.ReplaceAll((*l)[state-1], noon.Format(time.RFC3339), longAgo.Format(time.RFC3339)))
}

func (p podPhase) object(ordinal int) *corev1.Pod {
	if p == podSilent {
		return silentPod(ordinal)
	}
	pod := memberPod(ordinal, true, p == podTerminating) // A Terminating pod stays ready for a while.
	if p == podReplaced {
		pod.UID, pod.Spec.NodeName = pod.UID+"-2", "spare"
	}
	return pod
}

func (c scenario) etcd(status statusState) *v1alpha1.Etcd {
	etcd := ordersEtcd(c.replicas)
	for i := range c.pods {
		m := healthyVoter(i)
		if m.Healthy = status.healthy.has(i); status.voters.has(i) {
			etcd.Status.Members = append(etcd.Status.Members, m)
		}
		if status.intended.has(i) {
			etcd.Status.RemovedMembers = append(etcd.Status.RemovedMembers, v1alpha1.RemovedMember{ID: m.ID})
		}
	}
	return etcd
}

func membersIn(list memberList) (members []guard.Member, pods map[uint64]string) {
	pods = map[uint64]string{}
	for i := range maxMembers {
		if list.voters.has(i) {
			members = append(members, guard.Member{ID: uint64(i + 1), Name: podName(i), Started: true, Healthy: list.healthy.has(i)})
			pods[uint64(i+1)] = podName(i)
		}
	}
	return members, pods
}

func (s stored) String() string {
	return fmt.Sprintf("pods %v, deleted PVCs %05b, voters %05b, doomed %05b, PDB %v, status %05b",
		s.pods, s.deletedPVCs, s.voters, s.doomed, s.pdb, s.status)
}
