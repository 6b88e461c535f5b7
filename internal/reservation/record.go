// Package reservation makes the disruptions of an Etcd's members take turns, so that those which are
// admitted at the same moment cannot add up to a lost quorum.
//
// Whoever wants to disrupt a member reads the Record, then reads the pods and the PVCs, decides, and
// reserves the disruption with a compare-and-swap. After a conflict it starts again. The order of the reads
// matters: a reservation ends once its object is Terminating, so a later Record could miss a disruption
// that earlier pods do not show.
//
// The Record is in two objects:
//
//   - The status of the Etcd's PodDisruptionBudget has the pods in disruptedPods. The eviction API
//     reserves there too, which is how evictions take part without calling a webhook.
//   - A Lease has the deletions and the controller's own disruptions, with the UIDs of their objects. An Etcd may have
//     no PDB, and Kubernetes drops an entry from the PDB if the pod is missing. The Lease also remembers unused reservations.
//
// An ExternalEtcd has only the Lease, because its PDB belongs to a chart. The webhook reserves its evictions too.
package reservation

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/cel"
)

const (
	// Lifetime is how long a reservation lasts at most. Kubernetes' disruption controller has the same limit.
	Lifetime = 2 * time.Minute
	// renewAfter is the age from which a repeated request needs a new reservation. What is left of Lifetime covers the
	// minute for which the API server lets a request run, and clocks that differ by 30 seconds.
	renewAfter = 30 * time.Second

	// The webhook cannot tell a forged review from a deletion that fails later. Both leave an unused reservation, and
	// those may hold an Etcd for maxUnused within any unusedWindow.
	maxUnused    = 3 * Lifetime
	unusedWindow = 2 * maxUnused

	annotation = "quorate.dev/reservations"
)

// Action is what a reservation is for.
type Action string

// The webhook reserves what it admits.
const (
	DeletePod    Action = "DeletePod"
	DeletePVC    Action = "DeletePVC"
	DeleteVolume Action = "DeleteVolume"
	DeleteNode   Action = "DeleteNode"
	TaintNode    Action = "TaintNode"
	EvictPod     Action = "EvictPod"
	ScaleDown    Action = "ScaleDown"
)

// The controller reserves its own disruptions, and a pod whose toleration of a taint is running out.
const (
	Restart       Action = "Restart"
	Remove        Action = "Remove"
	AwaitEviction Action = "AwaitEviction"
)

// Entry is one reservation in the Lease.
type Entry struct {
	// Member is the name of the member's pod. It is empty for a member of another side of a shared cluster.
	Member string `json:"member,omitempty"`
	Action Action `json:"action"`
	// UID is that of the PVC for DeletePVC and DeleteVolume, and otherwise that of the pod.
	UID types.UID `json:"uid"`
	At  time.Time `json:"at"`
}

func (e Entry) isDeletion() bool {
	return !slices.Contains([]Action{Restart, Remove, AwaitEviction}, e.Action)
}

func (e Entry) isForVolume() bool { return e.Action == DeletePVC || e.Action == DeleteVolume }

func (e Entry) describe() string {
	what := "A disruption of pod " + e.Member // An eviction, unless a webhook died before it wrote the Lease.
	switch e.Action {
	case DeletePod:
		what = "The deletion of pod " + e.Member
	case DeletePVC:
		what = "The deletion of the PVC of " + e.Member
	case DeleteVolume:
		what = "The deletion of the PersistentVolume of " + e.Member
	case DeleteNode:
		what = "The deletion of the Node of " + e.Member
	case TaintNode:
		what = "A taint of the Node of " + e.Member
	case EvictPod:
		what = "The eviction of pod " + e.Member
	case ScaleDown:
		what = "A scale-down that stops pod " + e.Member
	case AwaitEviction:
		return fmt.Sprintf("Pod %s will be evicted when its toleration of a taint ends.", e.Member)
	case Restart:
		what = "The restart of pod " + e.Member
	case Remove:
		what = "The removal of member " + e.Member
	}
	return fmt.Sprintf("%s was admitted, and is reserved until it is done or until %s.", what, e.At.Add(Lifetime).UTC().Format(time.RFC3339))
}

// isWithin is false for a time that far in the future too, so that a clock which was wrong once holds nothing for long.
func isWithin(limit time.Duration, at, now time.Time) bool { return now.Sub(at).Abs() < limit }

// Present has the UIDs of the Etcd's pods and PVCs that exist and are not Terminating.
type Present map[types.UID]bool

// Record has the reservations of one Etcd, at the versions that were read.
type Record struct {
	// pdb and lease are nil if the Etcd has no such object.
	pdb     *policyv1.PodDisruptionBudget
	lease   *coordinationv1.Lease
	entries []Entry
}

func newRecord(pdb *policyv1.PodDisruptionBudget, lease *coordinationv1.Lease) *Record {
	r := &Record{pdb: pdb, lease: lease}
	// Whoever can damage the annotation can also delete the Lease, and a refusal would last for ever.
	if lease != nil && json.Unmarshal([]byte(lease.Annotations[annotation]), &r.entries) != nil {
		r.entries = nil
	}
	return r
}

// Open returns the disruptions that may still happen.
func (r *Record) Open(present Present, now time.Time) (open []cel.Reservation) {
	add := func(e Entry) {
		if isWithin(Lifetime, e.At, now) && !slices.ContainsFunc(open, func(o cel.Reservation) bool { return o.Member == e.Member }) {
			open = append(open, cel.Reservation{Member: e.Member, Description: e.describe()})
		}
	}
	for _, e := range slices.Backward(r.entries) {
		if present[e.UID] {
			add(e)
		}
	}
	if r.pdb == nil {
		return open
	}
	for _, member := range slices.Sorted(maps.Keys(r.pdb.Status.DisruptedPods)) {
		at := r.pdb.Status.DisruptedPods[member].Time
		switch i := slices.IndexFunc(r.entries, func(e Entry) bool { return e.Member == member && e.At.Equal(at) }); {
		case i < 0:
			add(Entry{Member: member, At: at})
		case r.entries[i].isForVolume(): // The entry may also stand for an eviction in the same second.
			add(r.entries[i])
		}
		// Otherwise the Lease has decided. Kubernetes keeps the entry if a new pod took the name before it saw the old one go.
	}
	return open
}

// ErrTooManyUnused refuses a deletion because the reservations of earlier ones were not used.
var ErrTooManyUnused = errors.New("several recent deletions were admitted but did not happen")

// with returns the reservations for a request, and the entries that the Lease then has. A recent one for the same object serves again.
func (r *Record) with(wanted []Entry, present Present, now time.Time) (reserved, entries []Entry, _ error) {
	var added []Entry
	for _, w := range wanted {
		isRecent := func(e Entry) bool { return e.UID == w.UID && e.Action == w.Action && isWithin(renewAfter, e.At, now) }
		if i := slices.IndexFunc(r.entries, isRecent); i >= 0 {
			w = r.entries[i]
		} else {
			w.At = now.UTC().Truncate(time.Second) // The PDB has whole seconds.
			added = append(added, w)
		}
		reserved = append(reserved, w)
	}
	if len(added) == 0 {
		return reserved, r.entries, nil
	}
	isUnused := func(e Entry) bool { return e.isDeletion() && present[e.UID] && isWithin(unusedWindow, e.At, now) }
	entries = slices.DeleteFunc(slices.Clone(r.entries), func(e Entry) bool { return !isWithin(Lifetime, e.At, now) && !isUnused(e) })
	entries = append(entries, added...)
	// A drain that a chart's PDB keeps refusing must not use up the allowance of other requests.
	isEviction := added[0].Action == EvictPod
	unused := slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return !isUnused(e) || (e.Action == EvictPod) != isEviction })
	slices.SortFunc(unused, func(a, b Entry) int { return a.At.Compare(b.At) })
	if added[0].isDeletion() && heldBy(unused) > maxUnused {
		next := unused[0].At.Add(unusedWindow)
		return nil, nil, fmt.Errorf("%w, so none is reserved before %s", ErrTooManyUnused, next.Format(time.RFC3339))
	}
	return reserved, entries, nil
}

// heldBy returns for how long at least one of the entries holds the Etcd. They are in the order of their times.
func heldBy(entries []Entry) time.Duration {
	held := Lifetime
	for i := 1; i < len(entries); i++ {
		held += min(entries[i].At.Sub(entries[i-1].At), Lifetime)
	}
	return held
}

// Counted returns the pods that a PDB takes for disrupted, and that it will take for disrupted for another minute unless they stop.
func Counted(pdb *policyv1.PodDisruptionBudget, now time.Time) (pods []string) {
	for name, at := range pdb.Status.DisruptedPods {
		if isWithin(Lifetime-time.Minute, at.Time, now) {
			pods = append(pods, name)
		}
	}
	return pods
}
