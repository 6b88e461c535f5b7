package upgrade

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// paddingEntries is more than the entries after which etcd 3.6 snapshots its log, and more than a
	// leader keeps in memory for new members.
	paddingEntries = 10_100
	// paddingInterval gives the agents time to read their WALs again.
	paddingInterval = 2 * time.Minute
)

// FlushLegacyWALEntries holds back a release that would crash on WAL entries of etcd 3.5, until every
// agent reports that it has none. A member that is restarted earlier does not come back.
func (r *Reconciler) FlushLegacyWALEntries(ctx context.Context) error {
	s := r.State
	release, isLeaving := r.leavesEtcd36()
	if !isLeaving {
		return nil
	}
	if s.View == nil {
		r.holdRelease(fmt.Sprintf("Waiting to roll out etcd %s until the members respond: their WALs may have etcd 3.5 entries, on which it would crash.", release))
		return nil
	}
	for i := range s.SetReplicas() {
		switch legacy, err := r.Remote.Scan(ctx, i, agent.AskOldEntries); {
		case err != nil:
			r.Out.Log.Info("cannot check a WAL for etcd 3.5 entries", "member", s.Names.Pod(i), "why", err.Error())
			r.holdRelease(fmt.Sprintf("Waiting to roll out etcd %s: it would crash on etcd 3.5 entries, "+
				"and the WAL of %s cannot be checked for them: %s.", release, s.Names.Pod(i), diagnose.CallFailure(err.Error())))
			return nil
		case legacy.Answer == rejoin.Yes:
			r.padLogs(ctx, fmt.Sprintf("Waiting to roll out etcd %s: it would crash on the etcd 3.5 entries in the WAL of %s (%s).", release, s.Names.Pod(i), legacy.Why))
			return nil
		}
	}
	// A manual downgrade also makes etcd write a snapshot. It lowers the cluster version, and etcd 3.7 does
	// not start before that has risen again.
	r.Observe.RefreshMembers(ctx)
	r.Out.ReleaseHeld = s.View == nil
	return nil
}

// leavesEtcd36 returns the requested release, and whether the members' disks are about to run on a later etcd than 3.6 for the first time.
func (r *Reconciler) leavesEtcd36() (guard.Release, bool) {
	s := r.State
	image, release := desired.RequestedImage(s)
	// A restored cluster has new WALs, and those of a cluster in a downgrade have run on the newer release.
	return release, !r.Out.ReleaseHeld && !s.IsRejoining() && s.Etcd.Status.Downgrade == "" && dropsLegacyEntries(s, image, release)
}

// dropsLegacyEntries reports whether a release is the cluster's first that cannot read entries of
// etcd 3.5. It is false for a release that is refused anyway.
func dropsLegacyEntries(s *state.Observed, image string, release guard.Release) bool {
	current, running := render.EtcdImageOf(s.Set), s.Running()
	return s.HasFormed() && current != "" && current != image && running.Allows(release) == nil && rejoin.NeedsNewEntries(release.String()) &&
		!rejoin.NeedsNewEntries(render.ReleaseOf(s.Set).String()) && !rejoin.NeedsNewEntries(running.Cluster.String())
}

// padLogs makes every member snapshot its log past the legacy entries. A low snapshot count would do
// the same, but would cost a restart of each member.
func (r *Reconciler) padLogs(ctx context.Context, why string) {
	s := r.State
	r.holdRelease(why + " Quorate is flushing them with empty writes, and then starts the rolling update.")
	if s.Clock.Since(r.Memory.paddedAt) < paddingInterval {
		return
	}
	if err := r.Remote.Maintain(ctx, s.Leader(), func(m remote.Maintainer) error { return m.PadLog(ctx, paddingEntries) }); err != nil {
		r.Out.Log.Info("cannot flush the etcd 3.5 entries", "why", err.Error())
		r.Out.Fail(v1alpha1.ErrVersion, fmt.Sprintf("%s Flushing them failed: %s. Quorate will retry. "+
			"To cancel the upgrade, set spec.etcd.version to %s.", why, diagnose.CallFailure(err.Error()), templateRelease(s)))
		return
	}
	r.Memory.paddedAt = s.Clock.Now()
}
