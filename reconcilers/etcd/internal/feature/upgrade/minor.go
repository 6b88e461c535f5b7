package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// HoldMinorChange holds another minor release back until the cluster is healthy, and during a downgrade
// until every database is converted. Going back before the cluster version has risen is how a failed
// upgrade is undone, so that waits for nothing.
func (r *Reconciler) HoldMinorChange(context.Context) error {
	s := r.State
	_, requested := desired.RequestedImage(s)
	current, running, target := templateRelease(s), s.Running(), guard.ReleaseOf(string(s.Etcd.Status.Downgrade))
	reachable := requested.Known() && running.Cluster.Known() && running.Reaches(requested) == nil
	if !reachable || requested.Minor == current.Minor && !running.Downgrades(requested) {
		return nil
	}
	var why string
	switch {
	case running.Downgrades(requested) && requested.Minor == target.Minor:
		// The downgrade was checked before it was recorded, and a scale-out now waits for it.
	case running.Downgrades(requested):
		why = cmp.Or(whyUnhealthy(s), whyMixed(s, running.Cluster))
		// Waiting helps neither a shared cluster nor an image that does not start.
		isDown := func(p diagnose.PodState) bool { return p.Down }
		if why != "" && (len(s.ForeignMembers()) > 0 || !s.IsTemplateVerified() && slices.ContainsFunc(diagnose.PodStates(s), isDown)) {
			text := fmt.Sprintf("etcd %s requires a downgrade, which cannot start. Correct %s to a 3.%d version", requested, desired.ReleaseField(s), running.Cluster.Minor)
			if s.View == nil && !s.MayShareCluster() {
				text += fmt.Sprintf(", or restore a snapshot of etcd 3.%d", requested.Minor)
			}
			r.Out.Fail(v1alpha1.ErrVersion, text+".")
		}
	case requested.Minor == target.Minor:
		why = whyUnconverted(s, target)
	case requested.Minor > max(current.Minor, running.Cluster.Minor) && !target.Known() && s.IsImageVerified():
		// If no member serves with the current image, another image may be what heals the cluster.
		why = whyUnhealthy(s)
	}
	if why != "" {
		r.holdRelease(fmt.Sprintf("Waiting to roll out etcd %s: %s", requested, diagnose.WithPeriod(why)))
	}
	return nil
}

const noAnswer = "the members do not respond"

func whyUnhealthy(s *state.Observed) string {
	if s.View == nil {
		return noAnswer
	}
	return cmp.Or(strings.Join(diagnose.UnhealthyMembers(s), "; "), diagnose.Alarms(s))
}

// whyMixed is empty if all members belong to this Etcd and run the given minor release.
func whyMixed(s *state.Observed, release guard.Release) string {
	if len(s.ForeignMembers()) > 0 {
		return "a downgrade affects the entire cluster, which is shared with other members"
	}
	for _, m := range s.OwnMembers(0) {
		if guard.ReleaseOf(m.Version).Minor != release.Minor {
			return fmt.Sprintf("%s does not run 3.%d; finish that change first", m.Label(), release.Minor)
		}
	}
	return ""
}

// whyUnconverted is empty if the older minor release would start on every member's disk.
func whyUnconverted(s *state.Observed, target guard.Release) string {
	if s.View == nil {
		return noAnswer
	}
	for _, m := range s.View.Members {
		if m.Started && guard.ReleaseOf(cmp.Or(m.StorageVersion, m.Version)).Minor != target.Minor {
			return fmt.Sprintf("%s has not converted its database to 3.%d yet", m.Label(), target.Minor)
		}
	}
	return ""
}

// StartDowngrade starts etcd's downgrade procedure. It is recorded before it starts, because a
// downgrade that nobody ends keeps the cluster version from ever rising again.
func (r *Reconciler) StartDowngrade(ctx context.Context) error {
	s := r.State
	_, requested := desired.RequestedImage(s)
	if s.View == nil || s.Replicas() == 0 || !s.Running().Downgrades(requested) || r.Out.ReleaseHeld {
		return nil
	}
	r.holdRelease(fmt.Sprintf("Lowering the cluster version for the downgrade to etcd %s. This requires all members to respond.", requested))
	if blocked, err := r.Act.IsBlocked(ctx); blocked {
		return err
	}
	target := v1alpha1.Release(guard.Release{Major: requested.Major, Minor: requested.Minor}.String())
	if r.Out.Status.Downgrade != target {
		r.Out.Status.Downgrade = target
		r.Out.Inform(v1alpha1.EventDowngrade, r.Out.Activity.Message)
	}
	if err := r.Out.WriteStatus(ctx); err != nil {
		return err
	}
	if err := r.Remote.Maintain(ctx, s.Leader(), func(m remote.Maintainer) error { return m.Downgrade(ctx, string(target)) }); err != nil {
		r.Out.Log.Info("cannot start the downgrade", "why", err.Error())
		r.Out.Fail(v1alpha1.ErrVersion, fmt.Sprintf("Cannot start the downgrade to etcd %s: %s. Quorate will retry. "+
			"Correct %s to cancel the downgrade.", requested, diagnose.CallFailure(err.Error()), desired.ReleaseField(s)))
	}
	return nil
}

// EndDowngrade ends a downgrade that is complete or was canceled.
func (r *Reconciler) EndDowngrade(ctx context.Context) error {
	s, target := r.State, guard.ReleaseOf(string(r.Out.Status.Downgrade))
	if s.View == nil || s.Replicas() == 0 || !target.Known() || !isDowngradeOver(s, target) {
		return nil
	}
	r.holdRelease("Ending the etcd downgrade.")
	err := r.Remote.Maintain(ctx, r.State.Leader(), func(m remote.Maintainer) error { return m.EndDowngrade(ctx) })
	if err != nil {
		r.Out.Log.Info("cannot end the downgrade", "why", err.Error())
		r.Out.Fail(v1alpha1.ErrVersion, "Cannot end the downgrade: "+diagnose.CallFailure(err.Error())+". Quorate will retry.")
		return nil
	}
	r.Out.Status.Downgrade = ""
	r.Out.Inform(v1alpha1.EventDowngrade, fmt.Sprintf("The downgrade to 3.%d has ended.", target.Minor))
	return r.Out.WriteStatus(ctx)
}

func isDowngradeOver(s *state.Observed, target guard.Release) bool {
	_, requested := desired.RequestedImage(s)
	done := s.Running().Cluster.Minor == target.Minor && whyMixed(s, target) == ""
	// As long as the template has the older release, a member may still start with it.
	return done || requested.Minor != target.Minor && templateRelease(s).Minor != target.Minor
}
