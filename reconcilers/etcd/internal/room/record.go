package room

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// measureInterval is how often the volumes are measured. An agent reads its log for each answer.
	measureInterval = 5 * time.Minute
	// deletionInterval applies while old data is being deleted, because a user may be waiting for the room.
	deletionInterval = 15 * time.Second
)

// Sizes in bytes.
const (
	walSegment = 64 << 20
	// fullWAL is the five segments that etcd keeps by default, and the one that it allocates in advance.
	fullWAL = 6 * walSegment
)

// Memory is kept from one reconcile to the next.
type Memory struct {
	measuredAt time.Time
	// measured is what the last measurement of a settled cluster was made of.
	measured volumes
}

// volumes has what makes a measurement out of date when it changes.
type volumes struct {
	cluster         v1alpha1.HexID
	replicas        int
	capacity, quota int64
}

// Reconciler has the steps of one reconcile that concern the volumes' space.
type Reconciler struct {
	State  *state.Observed
	Out    *state.Outcome
	Memory *Memory
	Remote *remote.Client
	Act    *act.Actor
	Live   client.Reader
	// CanReadBackups is false if the manager cannot read EtcdBackups. Old data then does not expire.
	CanReadBackups bool
}

// Record measures the volumes when that is due, and records their free space and their old data. It also does so
// for an unhealthy cluster, because a full volume may be the cause.
func (r *Reconciler) Record(ctx context.Context) error {
	s, status := r.State, r.Out.Status
	status.Space.SinglePod = HasSinglePodPVC(s)
	if s.Replicas() == 0 {
		r.Out.RemoveConditions(v1alpha1.ConditionVolumeSpaceLow)
		return nil
	}
	isWriteStop := s.IsReplacingCluster() || s.View != nil && s.View.Frozen
	if isWriteStop || !s.HasFormed() { // An agent that does not answer would prolong the write stop.
		return nil
	}
	interval := measureInterval
	if slices.ContainsFunc(oldDataOf(status), func(d v1alpha1.OldData) bool { return d.Deleting }) {
		interval = deletionInterval
		r.Out.AgainWithin(interval)
	}
	isSettled := s.View != nil && !r.Out.Activity.InProgress && status.ScaleOperation == nil && len(s.Pods) > 0 &&
		!slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return !conditions.IsPodReady(&p) })
	r.Memory.measuredAt = cmp.Or(r.Memory.measuredAt, s.Clock.Now())
	hasChanged := isSettled && r.Memory.measured != volumesOf(s)
	if !hasChanged && s.Clock.Since(r.Memory.measuredAt) < interval {
		return nil
	}
	reports := readReports(ctx, s, r.Remote, func(*corev1.Pod) bool { return true })
	*r.Memory = Memory{measuredAt: s.Clock.Now()}
	if isSettled {
		r.Memory.measured = volumesOf(s)
		if free := LeastFree(reports); free > 0 {
			status.Space.Free = etcdclient.RoundSize(free, status.Space.Free)
		}
	}
	setOldData(status, mergeOldData(s, reports))
	r.recordLowSpace(reports)
	return nil
}

func volumesOf(s *state.Observed) volumes {
	v := volumes{cluster: s.Etcd.Status.ClusterID, replicas: s.Replicas(), quota: desired.Quota(s)}
	if capacity := s.SmallestVolume(); capacity != nil {
		v.capacity = capacity.Value()
	}
	return v
}

func hasAllReports(s *state.Observed, reports []agent.DiskReport) bool {
	return !slices.ContainsFunc(reports[:min(s.Replicas(), len(reports))], func(r agent.DiskReport) bool { return r.Free == 0 })
}

// recordLowSpace keeps the condition until every volume is known to have room.
func (r *Reconciler) recordLowSpace(reports []agent.DiskReport) {
	s := r.State
	switch worst := worstGrowth(s, reports); {
	case worst.missing() > 0:
		text := fmt.Sprintf("The volume of %s has %d MiB free, and its database and WAL can still grow by %d MiB. "+
			"A full volume stops the member without a NOSPACE alarm. To make room, %s.",
			worst.report.Name, worst.free>>20, worst.needed>>20, remedy(s, worst))
		if !s.IsTrue(v1alpha1.ConditionVolumeSpaceLow) {
			r.Out.Warn(v1alpha1.ConditionVolumeSpaceLow, text)
		}
		r.Out.SetCondition(v1alpha1.ConditionVolumeSpaceLow, true, v1alpha1.ReasonQuotaDoesNotFit, text)
	case hasAllReports(s, reports):
		r.Out.RemoveConditions(v1alpha1.ConditionVolumeSpaceLow)
	}
}

// worstGrowth returns the volume that lacks the most for a database at its quota and a full WAL. It is zero if all have room.
func worstGrowth(s *state.Observed, reports []agent.DiskReport) (worst demand) {
	var largest int64
	if size := s.Etcd.Status.Space.Size; size != nil {
		largest = size.Value()
	}
	for _, report := range reports {
		database, wal := cmp.Or(report.Database, largest), cmp.Or(report.WAL, fullWAL) // Older agents report neither.
		// etcd allocates the next segment before it deletes the oldest.
		d := demand{report: report, free: report.Free, needed: max(0, desired.Quota(s)-database) + max(walSegment, fullWAL-wal)}
		if report.Free > 0 && d.missing() > worst.missing() {
			worst = d
		}
	}
	return worst
}
