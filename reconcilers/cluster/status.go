package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// status says how the cluster is, from the live list alone. What decides removals is
// never read from here.
func (c *clusterCycle) status(ctx context.Context) error {
	s := &c.cluster.Status
	s.ObservedGeneration = c.cluster.Generation
	c.report()
	if err := c.locked(ctx); err != nil {
		return err
	}
	c.quorate()
	c.ready()
	c.metrics.observe(c.cluster, c.view, len(c.unknown), len(c.withWrongVoters()))
	return c.writeStatus(ctx)
}

// report is status.members. Of a cluster that was not asked the last report stays, with
// Quorate Unknown beside it: that a Secret is gone makes nobody ill.
func (c *clusterCycle) report() {
	s, now := &c.cluster.Status, metav1.NewTime(c.clock.Now())
	if c.view != nil {
		s.Members = etcd.Continued(etcd.StatusOf(c.view.Members, maxMembers), s.Members, now)
		return
	}
	if is, _, _ := quorum(false, nil, c.viewErr); is == metav1.ConditionUnknown {
		return
	}
	s.Members = etcd.Unheard(s.Members, now)
}

// maxMembers is what the API allows.
const maxMembers = 16

// quorate sets the condition Quorate, and tells of its change.
func (c *clusterCycle) quorate() {
	before := c.Condition(v1alpha1.ConditionQuorate)
	was := metav1.ConditionUnknown
	if before != nil {
		was = before.Status
	}
	is, reason, p := quorum(c.view != nil, c.members(), c.viewErr)
	message := c.Report(v1alpha1.ConditionQuorate, is, reason, p)
	switch {
	case is == metav1.ConditionTrue && was != is:
		c.Inform(v1alpha1.EventQuorate, message)
	case is == metav1.ConditionFalse && was == metav1.ConditionTrue:
		c.Warn(v1alpha1.EventQuorumLost, message)
	}
}

// quorum is the condition Quorate. It is Unknown where the right cluster was not asked.
func quorum(seen bool, members []guard.Member, err error) (is metav1.ConditionStatus, reason string, p v1alpha1.Problem) {
	if seen {
		n := guard.CountOf(members)
		if n.Quorate() {
			return metav1.ConditionTrue, v1alpha1.ReasonQuorate, v1alpha1.Problem{Cause: n.String() + "."}
		}
		return metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, v1alpha1.Problem{Cause: n.String() + "."}
	}
	p = v1alpha1.Problem{Cause: "Cannot check the quorum", Detail: conditions.OneLine(err)}
	switch {
	case errors.Is(err, talos.ErrBundle):
		return metav1.ConditionUnknown, v1alpha1.ReasonBundleUnusable, p
	case errors.Is(err, etcd.ErrOtherCluster):
		return metav1.ConditionUnknown, v1alpha1.ReasonOtherCluster, p
	case errors.Is(err, controlplane.ErrNoControlPlane):
		return metav1.ConditionUnknown, v1alpha1.ReasonCountDiffers, p
	}
	return metav1.ConditionFalse, v1alpha1.ReasonNoQuorum, controlplane.DiagnoseView(err)
}

func (c *clusterCycle) members() []guard.Member {
	if c.view == nil {
		return nil
	}
	return c.view.Members
}

// ready sets the condition Ready.
func (c *clusterCycle) ready() {
	is, reason, p := verdict(c.facts())
	c.AgainWithin(usual)
	if !is || len(c.audit.Unknown) > 0 {
		c.AgainWithin(unwell)
	}
	c.Report(v1alpha1.ConditionReady, conditions.StatusOf(is), reason, p)
	if c.waiting == "" {
		c.RemoveConditions(v1alpha1.ConditionReconciling)
		return
	}
	// The work continues by itself after the restore.
	c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonRestoreInProgress, c.waiting)
}

func (c *clusterCycle) facts() facts {
	stay := removal.Staying(c.machines)
	twins := controlplane.Twins(stay)
	f := facts{err: c.viewErr, restoring: c.waiting, members: c.members(), approved: len(stay) - len(twins), count: int(c.cluster.Spec.ControlPlane.Count), twins: twins}
	f.alarms, f.invalidSchedule, f.wrongVoters = c.cluster.Status.Alarms, c.invalidSchedule, c.withWrongVoters()
	f.namespace = c.cluster.Namespace
	f.uncheckedVoters, f.hosts = whereWrongVotersIs(metav1.ConditionUnknown, c.machines), reachableHosts(stay)
	if c.view != nil {
		f.complaints = c.view.Complaints
		f.onlyFrozen = c.view.Frozen && len(alarmed(c.view, etcdserverpb.AlarmType_CORRUPT)) == 0
	}
	for _, m := range stay {
		if slices.ContainsFunc(c.audit.Without, func(w guard.Machine) bool { return w.Name == m.Name }) {
			f.without = append(f.without, m.Name)
		}
	}
	for _, m := range c.unknown {
		f.unknown = append(f.unknown, stranger{m, len(c.rejoinedAmong([]guard.Member{m})) > 0, c.hindered[m.ID]})
	}
	return f
}

// withWrongVoters names the approved control planes whose condition WrongVoters is True.
func (c *clusterCycle) withWrongVoters() []string {
	return whereWrongVotersIs(metav1.ConditionTrue, c.machines)
}

func whereWrongVotersIs(status metav1.ConditionStatus, machines []v1alpha1.TalosMachine) (names []string) {
	for _, m := range controlplane.Among(machines) {
		if meta.IsStatusConditionPresentAndEqual(m.Status.Conditions, v1alpha1.ConditionWrongVoters, status) {
			names = append(names, m.Name)
		}
	}
	return names
}

// reachableHosts returns the addresses of the machines that responded to their last inspection, by their member ID.
func reachableHosts(machines []*v1alpha1.TalosMachine) map[uint64]string {
	hosts := map[uint64]string{}
	for _, m := range machines {
		ready := meta.FindStatusCondition(m.Status.Conditions, v1alpha1.ConditionReady)
		if ready == nil || m.Status.EtcdMember == nil {
			continue
		}
		if ready.Status == metav1.ConditionTrue || ready.Reason == v1alpha1.ReasonMemberUnhealthy || ready.Reason == v1alpha1.ReasonNodeNotReady {
			hosts[controlplane.Describe(m).MemberID] = controlplane.Address(m)
		}
	}
	return hosts
}

// locked records who holds the cluster's lock, for people alone.
func (c *clusterCycle) locked(ctx context.Context) error {
	l := &coordinationv1.Lease{}
	err := c.live.Get(ctx, lease.Name(c.key(), c.home), l)
	switch {
	case apierrors.IsNotFound(err):
		c.cluster.Status.Lock = nil
	case err != nil:
		return fmt.Errorf("read the lock: %w", err)
	default:
		c.cluster.Status.Lock = lockOf(l, c.clock.Now())
	}
	return nil
}

// maxLock is what the API allows for each text, in bytes.
const maxLock = 316

// lockOf is the lock as a Lease has it; nil while nobody holds it.
func lockOf(l *coordinationv1.Lease, now time.Time) *v1alpha1.ClusterLock {
	holder, seconds := ptr.Deref(l.Spec.HolderIdentity, ""), ptr.Deref(l.Spec.LeaseDurationSeconds, 0)
	if holder == "" || l.Spec.AcquireTime == nil || l.Spec.RenewTime == nil ||
		!now.Before(l.Spec.RenewTime.Add(time.Duration(seconds)*time.Second)) {
		return nil
	}
	return &v1alpha1.ClusterLock{
		Holder: conditions.Cut(holder, maxLock), Operation: conditions.Cut(l.Annotations[lease.OperationAnnotation], maxLock),
		AcquiredAt: metav1.NewTime(l.Spec.AcquireTime.Truncate(time.Second)),
	}
}
