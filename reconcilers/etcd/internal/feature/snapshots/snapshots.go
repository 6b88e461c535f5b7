// Package snapshots requests a snapshot before a risky change, and reports the snapshots of disputed data.
package snapshots

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the steps for one reconcile.
type Reconciler struct {
	State *state.Observed
	Out   *state.Outcome
	Live  client.Reader
	// Enabled is false if the manager cannot read EtcdBackups.
	Enabled bool
}

// SnapshotBeforeChange holds back hibernation, a scale-in or a new release until each EtcdBackup has a snapshot.
func (r *Reconciler) SnapshotBeforeChange(ctx context.Context) error {
	s := r.State
	var own []v1alpha1.EtcdBackup
	change, isNewRelease := riskyChange(s, r.Out.ReleaseHeld)
	if change != "" {
		var err error
		if own, err = r.listBackups(ctx); err != nil {
			return err
		}
	}
	if len(own) == 0 {
		r.Out.Status.SnapshotRequest = nil
		return nil
	}
	request := r.requestSnapshot(change)
	if request.Done {
		return nil
	}
	if change == beforeHibernation {
		change = "hibernation"
	}
	var skipped []string
	isReleaseHeld := false
	for _, b := range own {
		// Another image may be what heals a cluster whose current one does not start.
		holdsRelease := b.Spec.HoldChanges == nil && isNewRelease && s.IsImageVerified()
		waiver := fmt.Sprintf("To continue without one, set spec.holdChanges of EtcdBackup %s to false.", b.Name)
		// A scale-in needs a snapshot too, and a hibernated Etcd would wake with the new release.
		holdsAll := ptr.Deref(b.Spec.HoldChanges, false) || holdsRelease && (s.IsScalingIn() || s.Replicas() == 0)
		switch why := guard.SnapshotFailure(&b, s.Clock.Since(request.Since.Time), s.ProgressDeadline()); {
		case guard.Answered(request, b.Status.Snapshots, s.Clock.Now()):
		case why == "":
			r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, conditions.Plain(fmt.Sprintf(
				"Waiting for EtcdBackup %s to take a snapshot before %s.", b.Name, change)))
		case holdsAll:
			r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, conditions.Plain("The change is waiting for a snapshot. "+waiver))
			r.Out.Fail(v1alpha1.ErrSnapshotBefore, fmt.Sprintf("The snapshot before %s has not been taken yet. %s", change, why))
		case holdsRelease: // Repairs and maintenance go on, because nobody may fix the backup for days.
			isReleaseHeld = true
			r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrSnapshotBefore,
				fmt.Sprintf("Quorate waits for a snapshot before %s. %s %s", change, waiver, why))
		default:
			skipped = append(skipped, why)
		}
	}
	r.Out.ReleaseHeld = r.Out.ReleaseHeld || isReleaseHeld
	request.Done = !r.Out.ChangesHeld && !isReleaseHeld
	if request.Done && len(skipped) > 0 {
		r.Out.Warn(v1alpha1.EventSnapshotSkipped, fmt.Sprintf("Continuing with %s without a snapshot. %s", change, strings.Join(skipped, " ")))
	}
	return r.Out.WriteStatus(ctx)
}

func (r *Reconciler) listBackups(ctx context.Context) ([]v1alpha1.EtcdBackup, error) {
	if !r.Enabled {
		return nil, nil
	}
	own, err := observe.BackupsOf(ctx, r.Live, r.State.Etcd)
	return slices.DeleteFunc(own, func(b v1alpha1.EtcdBackup) bool { return !b.DeletionTimestamp.IsZero() }), err
}

// ReportSavedVersions copies the condition VersionsSaved from one of the Etcd's backups. Nothing waits for those snapshots.
func (r *Reconciler) ReportSavedVersions(ctx context.Context) error {
	if found := r.Out.Status.Repair; found.DataDisputed || !found.OverwrittenDispute.IsZero() {
		backups, err := r.listBackups(ctx)
		if err != nil { // The rest of the status must still be written.
			r.Out.Log.Info("cannot report the snapshots of the disputed data", "why", err.Error())
			return nil
		}
		for _, b := range backups {
			if saved := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionVersionsSaved); saved != nil {
				p := conditions.ProblemOf(b.Status.Problems, *saved)
				p.Severity = v1alpha1.SeverityWarning
				r.Out.Report(saved.Type, saved.Status, saved.Reason, p)
				return nil
			}
		}
	}
	r.Out.RemoveConditions(v1alpha1.ConditionVersionsSaved)
	return nil
}

// beforeHibernation is a stored value of status.snapshotRequest.before.
const beforeHibernation = "sleep"

// riskyChange names the imminent change that a snapshot should precede, or is empty.
func riskyChange(s *state.Observed, releaseHeld bool) (change string, isNewRelease bool) {
	if !s.HasFormed() || s.SetReplicas() == 0 || diagnose.IsDecommissioned(s) {
		return "", false
	}
	image, release := desired.RequestedImage(s)
	changes := image != render.EtcdImageOf(s.Set) && (!release.Known() || release != render.ReleaseOf(s.Set))
	isNewRelease = changes && !releaseHeld && s.Running().Reaches(release) == nil
	switch {
	case s.Replicas() == 0:
		return beforeHibernation, isNewRelease
	case isNewRelease:
		// A downgrade gets two snapshots, because only the second can be restored into the older release.
		if s.Running().Downgrades(release) {
			return "the downgrade for " + image, true
		}
		return "the change to " + image, true
	case s.IsScalingIn():
		return fmt.Sprintf("the scale-in to %d members", s.Etcd.Status.ScaleOperation.To), false
	}
	return "", false
}

// requestSnapshot returns status.snapshotRequest, which the backup controller answers. It replaces a
// request for another change.
func (r *Reconciler) requestSnapshot(before string) *v1alpha1.SnapshotRequest {
	status := r.Out.Status
	if status.SnapshotRequest == nil || status.SnapshotRequest.Before != before {
		status.SnapshotRequest = &v1alpha1.SnapshotRequest{Before: before, Since: r.State.Now()}
	}
	return status.SnapshotRequest
}
