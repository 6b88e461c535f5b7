package maintenance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// A member serves nothing while it defragments, and its clients stay connected even if it leaves the
// Service. A member that shuts down sends its clients to the others. So a member with a large database
// is restarted, and etcd defragments before it serves again.

const (
	// spareRoom is for the next WAL segment, which etcd may create while it defragments.
	spareRoom = 64 << 20
	// onlineTimeout leaves the reconcile time to write the status.
	onlineTimeout = 75 * time.Second
	// pdbDelay is how long a PDB may take to count a pod that has become ready.
	pdbDelay = 30 * time.Second
)

// isQuick reports whether a running member would defragment in about a tenth of a second.
func isQuick(m guard.Member) bool { return m.DatabaseInUse <= 16<<20 && m.DatabaseSize <= 256<<20 }

// defragmentError names the member that could not be defragmented.
type defragmentError struct {
	error
	member string
}

func (e defragmentError) Unwrap() error { return e.error }

func (r *Reconciler) defragment(ctx context.Context, action *act.Action, m guard.Member, full bool) error {
	s := r.State
	ordinal, _ := s.Names.Ordinal(m.Name)
	// The copy that defragmenting writes must not fill the volume, which would stop the member.
	if report, _ := r.Remote.DiskReport(ctx, ordinal); report.Free > 0 && report.Free < m.DatabaseInUse+spareRoom { // Older agents do not report it.
		return defragmentError{fmt.Errorf("its volume has only %s free; increase spec.storage.size", format.Bytes(report.Free)), m.Label()}
	}
	pod := s.Pod(ordinal)
	online := isQuick(m) || r.Memory.defragmentsOnline || pod == nil || guard.CountOf(s.View.Members).Margin() < 1 || s.HoldsNeededData(ordinal) || r.Out.RestartBlocked
	if !online {
		// Nobody has asked for this restart, so waiting for it leaves the Etcd Ready. A full database cannot wait.
		obstacle := r.Act.RestartObstacle(ctx, pod)
		if online = obstacle != nil; online && !full {
			obstacle.Cause = "A defragmentation is due. " + obstacle.Cause
			r.Out.ReportActivity(*obstacle)
			return nil
		}
	}
	// A leader that defragments stalls the writes of all members. In a dispute, the others may have wrong data.
	if m.Leader && !s.Etcd.Status.Repair.DataDisputed && action.TransferLeadership(ctx, m) {
		return nil
	}
	r.Out.AgainWithin(state.RequeueWaiting)
	if online {
		return r.defragmentOnline(ctx, m)
	}
	switch refusal, err := r.Restart(ctx, action, pod); {
	case errors.Is(err, act.ErrDisrupted):
		return nil
	case err != nil:
		return defragmentError{err, m.Label()}
	case refusal == "":
	case s.Clock.Since(r.Memory.defragmentedAt) < pdbDelay:
		return nil
	case full:
		return r.defragmentOnline(ctx, m)
	default:
		return defragmentError{errors.New(strings.TrimSuffix(refusal, ".")), m.Label()}
	}
	// A manager that forgets this only causes another restart.
	r.Memory.Defragmenting, r.Memory.evictedPod, r.Memory.evictedAt = &m, pod.UID, s.Clock.Now()
	r.Out.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Restarting pod %s to defragment its database.", pod.Name))
	r.awaitDefragmentation()
	if _, err := r.Apply.ApplyConfigMap(ctx); err != nil { // The next reconcile applies it too.
		r.Out.Log.Info("cannot update the agents' configuration", "why", err.Error())
	}
	return nil
}

// awaitDefragmentation follows the member that has been restarted. A member that does not return is left to the repair.
func (r *Reconciler) awaitDefragmentation() {
	s, before := r.State, r.Memory.Defragmenting
	ordinal, _ := s.Names.Ordinal(before.Name)
	pod := s.Pod(ordinal)
	m, _ := s.Member(ordinal)
	switch {
	case ordinal >= s.Replicas(), s.View != nil && m.ID != before.ID:
	case m.Healthy && pod != nil && pod.UID != r.Memory.evictedPod && conditions.IsPodReady(pod):
		r.Memory.defragmentsOnline = m.DatabaseSize >= before.DatabaseSize
		if !r.Memory.defragmentsOnline {
			r.reportDefragmented(*before, r.Memory.evictedAt)
		}
	case s.Clock.Since(r.Memory.evictedAt) < s.ProgressDeadline():
		r.Out.AwaitRolling(strings.TrimSpace(fmt.Sprintf("Pod %s is restarting to defragment its database of %s. %s",
			before.Name, format.Bytes(before.DatabaseSize), r.Out.Activity.Message)))
		return
	}
	r.Memory.Defragmenting, r.Memory.defragmentedAt = nil, s.Clock.Now()
	r.Out.AgainWithin(state.RequeueImmediate)
}

func (r *Reconciler) defragmentOnline(ctx context.Context, member guard.Member) error {
	ctx, cancel := context.WithTimeout(ctx, onlineTimeout)
	defer cancel()
	began := r.State.Clock.Now()
	switch err := r.Remote.Maintain(ctx, member, func(m remote.Maintainer) error { return m.Defragment(ctx) }); {
	case err == nil:
		r.reportDefragmented(member, began)
	case ctx.Err() != nil:
		r.Memory.failedAt, r.Memory.Failure = r.State.Clock.Now(), fmt.Sprintf("Member %s is still defragmenting.", member.Label())
	default:
		return defragmentError{err, member.Label()}
	}
	return nil
}

func (r *Reconciler) reportDefragmented(m guard.Member, began time.Time) {
	r.Out.Inform(v1alpha1.EventDefragmented, fmt.Sprintf("Defragmented member %s in %s; %s of %s were in use.",
		m.Label(), r.State.Clock.Since(began).Round(time.Millisecond), format.Bytes(m.DatabaseInUse), format.Bytes(m.DatabaseSize)))
}
