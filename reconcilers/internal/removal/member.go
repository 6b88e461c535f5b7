package removal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// ErrNotListed means that the node that was to make the call no longer lists the member.
var ErrNotListed = errors.New("the member is no longer listed")

// RemoveTimeout is the time for which a lock is still held after it was checked.
const RemoveTimeout = lease.DefaultDuration / 3

// Node is the Talos API of a control plane node that removes another node's member.
type Node interface {
	VerifyCluster(context.Context) error
	Members(context.Context) ([]talos.Member, error)
	RemoveMember(context.Context, uint64) error
	Close() error
}

// Survivors are the machines and members of a cluster, as they were read under its lock.
type Survivors struct {
	Machines []v1alpha1.TalosMachine
	Members  []guard.Member
	Dial     func(*v1alpha1.TalosMachine) (Node, error)
	// ReadTimeout bounds the reads from one node that precede the removal.
	ReadTimeout time.Duration
}

// RemoveThroughSurvivor has a remaining control plane node remove a member, and returns that node's
// name and error. It stops at the first call that may have reached etcd, because only the next member
// list shows its effect. If no node got that far, through is empty and skipped has each "name: error".
func (a *Actor) RemoveThroughSurvivor(ctx context.Context, hold cycle.Hold, s Survivors, id uint64) (through string, skipped []string, err error) {
	for _, m := range a.candidates(s) {
		final, err := a.removeThrough(ctx, hold, s, m, id)
		if final {
			return m.Name, nil, err
		}
		skipped = append(skipped, m.Name+": "+conditions.OneLine(err))
	}
	return "", skipped, nil
}

// Staying returns the approved control plane nodes that are not being deleted.
func Staying(machines []v1alpha1.TalosMachine) []*v1alpha1.TalosMachine {
	return slices.DeleteFunc(controlplane.Among(machines), func(m *v1alpha1.TalosMachine) bool { return !m.DeletionTimestamp.IsZero() })
}

// candidates returns the nodes with a healthy member first.
func (a *Actor) candidates(s Survivors) []*v1alpha1.TalosMachine {
	var healthy, others []*v1alpha1.TalosMachine
	for _, m := range Staying(s.Machines) {
		switch {
		case a.Machine != nil && m.UID == a.Machine.UID:
		case slices.ContainsFunc(guard.MembersOf(s.Members, controlplane.Describe(m), nil), func(m guard.Member) bool { return m.Healthy }):
			healthy = append(healthy, m)
		default:
			others = append(others, m)
		}
	}
	return append(healthy, others...)
}

// removeThrough sets final if no other node may be tried.
func (a *Actor) removeThrough(ctx context.Context, hold cycle.Hold, s Survivors, m *v1alpha1.TalosMachine, id uint64) (final bool, err error) {
	node, err := s.Dial(m)
	if err != nil {
		return false, err
	}
	defer func() { _ = node.Close() }()
	reading, cancel := context.WithTimeout(ctx, s.ReadTimeout)
	defer cancel()
	if err := node.VerifyCluster(reading); err != nil {
		return false, err
	}
	if err := checkListed(reading, node, id); err != nil {
		return errors.Is(err, ErrNotListed), err
	}
	if err := a.CheckInterlock(ctx); err != nil {
		return true, err
	}
	if err := hold.Check(ctx); err != nil { // It follows the interlock, which may be slow.
		return true, err
	}
	ctx, cancel = context.WithTimeout(ctx, RemoveTimeout)
	defer cancel()
	err = node.RemoveMember(ctx, id)
	return !IsRejection(err), err
}

func checkListed(ctx context.Context, node Node, id uint64) error {
	members, err := node.Members(ctx)
	if err == nil && !slices.ContainsFunc(members, func(m talos.Member) bool { return m.ID == id }) {
		return ErrNotListed
	}
	return err
}

var rejections = []error{talos.ErrOtherCluster, talos.ErrNoCluster, talos.ErrWrongCA, talos.ErrWrongCertificate, talos.ErrExpired, talos.ErrDenied, talos.ErrNotControlPlane}

// IsRejection reports whether the host is not a control plane node of the cluster, or does not accept
// the credentials. Such a call has not reached etcd.
func IsRejection(err error) bool {
	return slices.ContainsFunc(rejections, func(kind error) bool { return errors.Is(err, kind) })
}

// Confirm returns a cluster's ledger with the removals confirmed that the member list shows, and those entries.
func Confirm(cluster *v1alpha1.TalosCluster, members []guard.Member, now time.Time) (ledger guard.Ledger, confirmed []v1alpha1.RemovedMember) {
	var listed []v1alpha1.HexID
	for _, m := range members {
		listed = append(listed, etcd.FormatID(m.ID))
	}
	ledger = guard.Ledger(cluster.Status.RemovedMembers).Confirm(cluster.Status.ClusterID, listed, now)
	for i, entry := range ledger {
		if entry.State != cluster.Status.RemovedMembers[i].State {
			confirmed = append(confirmed, entry)
		}
	}
	return ledger, confirmed
}

// CheckVoters returns the verdict on a member's removal, which is unsafe while another member has the wrong voters.
// That member could become the leader, or be left as the only voter that it counts, even if the target is down.
// A learner counts for no quorum, and the removal of an affected member is a cure.
func CheckVoters(verdict guard.Removal, target guard.Member, members []guard.Member, machines []v1alpha1.TalosMachine) guard.Removal {
	if !verdict.Safe || target.Learner {
		return verdict
	}
	var affected []string
	for _, m := range controlplane.Among(machines) {
		if !meta.IsStatusConditionTrue(m.Status.Conditions, v1alpha1.ConditionWrongVoters) {
			continue
		}
		switch machine := controlplane.Describe(m); {
		case machine.Has(target):
			return verdict
		case slices.ContainsFunc(members, machine.Has): // A deleted machine keeps its condition after its member has left.
			affected = append(affected, m.Name)
		}
	}
	if len(affected) > 0 {
		verdict.Safe = false
		verdict.Why = fmt.Sprintf("etcd has the wrong voters on %s, and could lose acknowledged writes without %s; "+
			"first follow the remedy in the TalosMachine's condition WrongVoters, or save the affected member's data as described there and "+
			"delete that TalosMachine, which may require a replacement or a lower spec.controlPlane.count", strings.Join(affected, ", "), target.Label())
	}
	return verdict
}
