// Package upgrade decides when another etcd release may enter the pod template, and drives etcd's
// downgrade procedure. Package rollout then restarts the pods.
package upgrade

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Memory has the time at which the logs were last padded.
type Memory struct{ paddedAt time.Time }

// Reconciler has the upgrade steps for one reconcile.
type Reconciler struct {
	State   *state.Observed
	Out     *state.Outcome
	Memory  *Memory
	Observe *observe.Observer
	Remote  *remote.Client
	Act     *act.Actor
}

// RecordDefaults records the release and the compaction that an Etcd is created with, so that a later
// manager with other defaults does not change them. An Etcd of an older manager keeps what its pods run.
func (r *Reconciler) RecordDefaults(context.Context) error {
	s, spec := r.State, r.State.Names.Settings()
	if r.Out.Status.Version != "" {
		return nil
	}
	releases := []guard.Release{
		guard.ReleaseOf(spec.Version), guard.ReleaseInImage(spec.Image), guard.ReleaseInImage(render.EtcdImageOf(s.Set)), guard.ReleaseOf(desired.DefaultRelease),
	}
	r.Out.Status.Version = v1alpha1.Release(releases[slices.IndexFunc(releases, guard.Release.Known)].String())
	// The clients of a cluster that this Etcd joins may rely on its history. Adopted volumes are those of an Etcd, which had the default too.
	if (s.Set == nil || !s.Owns(s.Set)) && !s.HasFormed() && s.JoiningSource() == nil {
		r.Out.Status.AutoCompaction = &v1alpha1.AutoCompaction{Mode: v1alpha1.CompactionPeriodic, Retention: "1h"}
	}
	return nil
}

// RecordVersions records etcd's cluster version, and the requested release once all members run it.
func (r *Reconciler) RecordVersions(context.Context) error {
	s, status := r.State, r.Out.Status
	if s.View == nil {
		return nil
	}
	if cluster := guard.ReleaseOf(s.View.ClusterVersion); cluster.Known() {
		status.ClusterVersion = v1alpha1.Release(cluster.String())
	}
	release := commonRelease(s)
	if !release.Known() {
		return nil
	}
	if spec := s.Names.Settings(); spec.Image != "" || spec.Version == release.String() {
		status.Version = v1alpha1.Release(release.String())
	}
	if release.Minor != guard.ReleaseOf(string(status.ClusterVersion)).Minor {
		r.Out.AgainWithin(state.RequeueWaiting) // etcd raises it within seconds.
	}
	return nil
}

// commonRelease returns the release that all members run, if they all report the same one.
func commonRelease(s *state.Observed) (common guard.Release) {
	for i := range s.Replicas() {
		m, _ := s.Member(i)
		release := guard.ReleaseOf(m.Version)
		if !release.Known() || i > 0 && release != common {
			return guard.Release{}
		}
		common = release
	}
	return common
}

func templateRelease(s *state.Observed) guard.Release {
	return cmp.Or(render.ReleaseOf(s.Set), guard.ReleaseOf(string(s.Etcd.Status.Version)))
}

// holdRelease keeps the current release in the template. A hibernating Etcd wakes with what it ran.
func (r *Reconciler) holdRelease(why string) {
	r.Out.ReleaseHeld = true
	if r.State.Replicas() > 0 {
		r.Out.AwaitRolling(why)
	}
}
