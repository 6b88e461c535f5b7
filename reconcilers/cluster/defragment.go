package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// Maintainer is a connection to one etcd member.
type Maintainer interface {
	Compact(context.Context) (revision int64, err error)
	Defragment(context.Context) error
	Disarm(ctx context.Context, member uint64, alarm etcdserverpb.AlarmType) error
	MoveLeader(ctx context.Context, to uint64) error
	Close() error
}

const (
	// defragmentTimeout has room for a compaction and the defragmentation of one member, per started GiB.
	defragmentTimeout = 3 * time.Minute
	// fullBackoff keeps a database that is full of live keys from being defragmented without end.
	fullBackoff = 30 * time.Minute
)

func isRunning(d v1alpha1.DefragmentationStatus) bool {
	return !d.StartedAt.IsZero() && d.EndedAt.IsZero()
}

func requestOf(cluster *v1alpha1.TalosCluster) string {
	return conditions.Request(cluster, v1alpha1.AnnotationDefragmentRequested)
}

// isDefragmentationDue reports whether a defragmentation is running or should start. A schedule also
// permits one as soon as the database is full.
func isDefragmentationDue(cluster *v1alpha1.TalosCluster, now time.Time) (bool, error) {
	last, schedule := cluster.Status.Defragmentation, cluster.Spec.Defragmentation.Schedule
	if request := requestOf(cluster); isRunning(last) || request != "" && request != last.ObservedRequest {
		return true, nil
	}
	if schedule == "" {
		return false, nil
	}
	if _, err := snapshot.Due(schedule, now); err != nil {
		return false, fmt.Errorf("spec.defragmentation.schedule %q is invalid or never matches a date", schedule)
	}
	full := slices.Contains(cluster.Status.Alarms, etcdserverpb.AlarmType_NOSPACE.String())
	return !last.NextAt.IsZero() && !last.NextAt.After(now) || full && now.Sub(last.EndedAt.Time) >= fullBackoff, nil
}

// nextToDefragment returns the followers that are not done, and then the leader.
func nextToDefragment(members []guard.Member, done []v1alpha1.HexID) (guard.Member, bool) {
	return guard.FirstWithLeaderLast(members, func(m guard.Member) bool { return !slices.Contains(done, etcd.FormatID(m.ID)) })
}

// defragmenter defragments one member per reconcile.
type defragmenter struct {
	cycle    *clusterCycle
	maintain func(context.Context, etcd.Options) (Maintainer, error)
	lock     cycle.Lock
	// ready is set if the next step of a defragmentation may run now.
	ready bool
}

// plan records when the schedule is next due, and why a due defragmentation waits.
func (d *defragmenter) plan(ctx context.Context) error {
	status, now := &d.cycle.cluster.Status.Defragmentation, d.cycle.clock.Now()
	due, invalid := isDefragmentationDue(d.cycle.cluster, now)
	if !due {
		next, _ := snapshot.Due(d.cycle.cluster.Spec.Defragmentation.Schedule, now) // It is zero without a valid schedule.
		status.NextAt, status.Waiting, d.cycle.invalidSchedule = metav1.NewTime(next), "", invalid
		return nil
	}
	var err error
	status.Waiting, err = d.whyNot(ctx)
	d.ready = err == nil && status.Waiting == ""
	d.cycle.AgainWithin(unwell)
	return err
}

// whyNot insists on a complete cluster, because a member serves nothing while it is defragmented.
func (d *defragmenter) whyNot(ctx context.Context) (string, error) {
	switch {
	case d.cycle.view == nil || slices.ContainsFunc(d.cycle.view.Members, func(m guard.Member) bool { return !m.Healthy || m.Learner }):
		return "Waiting until every etcd member is a healthy voter.", nil
	case len(d.cycle.withWrongVoters()) > 0: // The leadership could move to such a member.
		return "Waiting until no etcd member has the wrong voters.", nil
	case d.cycle.view.Frozen:
		return "Waiting until etcd accepts the writes that a restore has stopped.", nil
	case len(d.cycle.audit.Unknown) > 0:
		return "Waiting until every etcd member has an approved TalosMachine.", nil
	}
	return d.cycle.actor.AwaitedRestore(ctx)
}

// defragment takes one step under the cluster's lock, so that no member is removed meanwhile.
func (d *defragmenter) defragment(ctx context.Context) error {
	if !d.ready {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout+defragmentTimeout*time.Duration(1+guard.Largest(d.cycle.view.Members).DatabaseSize>>30))
	defer cancel()
	hold, err := d.lock(ctx, d.cycle.key(), "defragment etcd")
	if errors.Is(err, lease.ErrHeld) {
		return nil // status.lock shows the holder.
	}
	if err != nil {
		return err
	}
	defer d.cycle.Unlock(ctx, hold)
	ctx, stop := cycle.KeepLock(ctx, hold)
	defer stop()
	if err := d.cycle.reread(ctx); err != nil {
		return err
	}
	d.ready = false
	if err := d.plan(ctx); err != nil || !d.ready {
		return err
	}
	d.cycle.AgainWithin(soonest)
	status := &d.cycle.cluster.Status.Defragmentation
	if !isRunning(*status) {
		*status = v1alpha1.DefragmentationStatus{ObservedRequest: requestOf(d.cycle.cluster), StartedAt: metav1.NewTime(d.cycle.clock.Now())}
	}
	member, found := nextToDefragment(d.cycle.view.Members, status.Members)
	if !found {
		return d.end(ctx, d.disarm(ctx))
	}
	// The record comes first. The call can stall this manager's API server and cost the manager its
	// leadership, and the next manager must not repeat that for ever.
	status.Members = append(status.Members, etcd.FormatID(member.ID))
	if err := d.cycle.writeStatus(ctx); err != nil {
		return err
	}
	if len(status.Members) == 0 {
		return errors.New("the API server dropped status.defragmentation: apply the CRDs of this version")
	}
	if err := d.defragmentMember(ctx, member); removal.IsRefusal(err) { // The member keeps its turn.
		status.Members = status.Members[:len(status.Members)-1]
		return errors.Join(err, d.cycle.writeStatus(ctx))
	} else if err != nil {
		return d.end(ctx, fmt.Errorf("member %s: %w", member.Label(), err))
	}
	return nil
}

func (d *defragmenter) defragmentMember(ctx context.Context, member guard.Member) error {
	conn, err := d.connect(ctx, member)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	// The API server compacts with a write, which a full database rejects. Each member is asked, because
	// the call returns once that member has compacted, and a defragmentation would keep the history until then.
	if len(alarmed(d.cycle.view, etcdserverpb.AlarmType_NOSPACE)) > 0 {
		revision, err := d.cycle.actor.CompactHistory(ctx, conn)
		if err != nil {
			return err
		}
		if revision > 0 {
			d.cycle.Warn(v1alpha1.EventCompacted, fmt.Sprintf("Compacted the history before revision %d, because the database is full.", revision))
		}
	}
	// A leader that defragments stalls the writes of all members.
	if heir := slices.IndexFunc(d.cycle.view.Members, func(m guard.Member) bool { return !m.Leader }); member.Leader && heir >= 0 {
		if err := d.cycle.actor.TransferLeadership(ctx, conn, d.cycle.view.Members[heir].ID); err != nil {
			return err
		}
	}
	began := d.cycle.clock.Now()
	if err := conn.Defragment(ctx); err != nil {
		return err
	}
	d.cycle.Inform(v1alpha1.EventDefragmented, fmt.Sprintf("Defragmented member %s in %s. Its database had %s.",
		member.Label(), d.cycle.clock.Since(began).Round(time.Millisecond), format.Bytes(member.DatabaseSize)))
	return d.cycle.writeStatus(ctx)
}

// disarm takes back NOSPACE. etcd raises it again with the next write if the database is still too large.
func (d *defragmenter) disarm(ctx context.Context) error {
	full := alarmed(d.cycle.view, etcdserverpb.AlarmType_NOSPACE)
	if len(full) == 0 {
		return nil
	}
	conn, err := d.connect(ctx, d.cycle.view.Members[0])
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	for _, id := range full {
		if err := conn.Disarm(ctx, id, etcdserverpb.AlarmType_NOSPACE); err != nil {
			return err
		}
	}
	d.cycle.Inform(v1alpha1.EventAlarmDisarmed, "Disarmed the NOSPACE alarm.")
	return nil
}

// end does not retry after a failure: the next request or scheduled time does.
func (d *defragmenter) end(ctx context.Context, failure error) error {
	status := &d.cycle.cluster.Status.Defragmentation
	status.EndedAt = metav1.NewTime(d.cycle.clock.Now())
	if failure != nil {
		status.Failure = conditions.Cut("Defragmentation stopped: "+conditions.OneLine(failure)+".", conditions.MaxNote)
		d.cycle.Warn(v1alpha1.EventUpkeepFailed, status.Failure)
	}
	return d.cycle.writeStatus(ctx)
}

// connect uses the address of the member's TalosMachine, not one that etcd has published.
func (d *defragmenter) connect(ctx context.Context, member guard.Member) (Maintainer, error) {
	for _, m := range controlplane.Among(d.cycle.machines) {
		if controlplane.Describe(m).Has(member) {
			options := controlplane.MemberOptions(d.cycle.bundle, m)
			if d.maintain != nil {
				return d.maintain(ctx, options)
			}
			return etcd.New(ctx, options)
		}
	}
	return nil, errors.New("no TalosMachine has the member's address")
}
