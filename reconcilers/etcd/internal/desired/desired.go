// Package desired decides the settings that depend on both the spec and the live cluster, such as
// the etcd image and the quota, and passes them to package render. It does no I/O.
package desired

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// DefaultRelease is the etcd release of a new Etcd whose spec names none.
const DefaultRelease = "3.6.16"

// Params returns the inputs of the pod template. It reports a requested release that the cluster cannot run.
func Params(s *state.Observed, out *state.Outcome) render.Params {
	p := render.Params{Names: s.Names, AgentImage: s.AgentImage, Quota: Quota(s), TrustedCAs: s.TrustedCAs, TokenKeyHash: s.TokenKeyHash, Options: options(s)}
	p.HostsFile, p.Defaults = mountsHostsFile(s), Defaults(s)
	p.EtcdImage, p.Release = RequestedImage(s)
	image, release := render.EtcdImageOf(s.Set), render.ReleaseOf(s.Set)
	if image == "" {
		release = guard.ReleaseOf(cmp.Or(string(s.Etcd.Status.Version), DefaultRelease))
		image = managerImage(s, release.String())
	}
	if image == p.EtcdImage {
		return p
	}
	// A restored cluster starts with the spec's image, which may be the correction of one that does not start.
	if !out.ReleaseHeld && (!out.ChangesHeld || s.IsRejoining()) {
		// Admission has checked this too, but against a status that may have been out of date, or
		// before a restore of Kubernetes brought an older spec back.
		err := s.Running().Allows(p.Release)
		if err == nil {
			return p
		}
		out.Fail(v1alpha1.ErrVersion, fmt.Sprintf("Cannot roll out etcd %s: %s. Correct %s.", p.Release, conditions.OneLine(err), ReleaseField(s)))
	}
	p.EtcdImage, p.Release = image, release
	return p
}

// Defaults returns the defaults that the pods get. Only the status says which ones are omitted, so the pod
// template does not depend on what a check finds in this reconcile, or on what this process remembers.
func Defaults(s *state.Observed) []render.Default {
	return slices.DeleteFunc(render.ApplicableDefaults(s.Names), func(d render.Default) bool { return s.IsTrue(d.Condition()) })
}

// mountsHostsFile needs proof that the agent writes the file, because --agent-image may name an older release.
// An image that has staged a restore does. The mount stays until that image changes, so its removal restarts no pod.
func mountsHostsFile(s *state.Observed) bool {
	switch status := s.Etcd.Status; {
	case status.Lineage == nil || len(status.Lineage.Replaced) == 0:
		return false
	case status.Recovery != nil && status.Recovery.Staged != nil:
		return true
	case s.Set != nil:
		return render.MountsHostsFileOf(s.Set.Spec.Template.Annotations, &s.Set.Spec.Template.Spec, s.AgentImage)
	}
	return slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return render.MountsHostsFileOf(p.Annotations, &p.Spec, s.AgentImage) })
}

// options returns the spec's options, or the last verified ones if those of the spec do not work.
func options(s *state.Observed) render.Options {
	wanted, status := s.Names.Options(), s.Etcd.Status.Options
	if wanted.Check() != nil || status.Rejected != "" && status.Rejected == wanted.Hash() {
		return status.Verified
	}
	return wanted
}

// RequestedImage returns the etcd image that the spec asks for, and its release if that is known.
// spec.etcd.image takes precedence over spec.etcd.version.
func RequestedImage(s *state.Observed) (string, guard.Release) {
	spec := s.Names.Settings()
	if spec.Image == "" {
		version := cmp.Or(spec.Version, string(s.Etcd.Status.Version), DefaultRelease)
		return managerImage(s, version), guard.ReleaseOf(version)
	}
	if tagged := guard.ReleaseInImage(spec.Image); tagged.Known() {
		return spec.Image, tagged
	}
	return spec.Image, guard.ReleaseOf(spec.Version)
}

func managerImage(s *state.Observed, release string) string {
	return strings.ReplaceAll(s.EtcdImage, "{version}", release)
}

// ReleaseField names the field that a person changes to get another release.
func ReleaseField(s *state.Observed) string {
	if s.Names.Settings().Image != "" {
		return "spec.etcd.image"
	}
	return "spec.etcd.version"
}

// Quota returns the database quota. All members share it, so the default rises only once every
// volume has grown. The default never falls, because the database may have used it.
func Quota(s *state.Observed) int64 {
	spec := s.Names.Settings()
	switch {
	case spec.Quota != nil:
		return spec.Quota.Value()
	case spec.QuotaBackendBytes != nil:
		return *spec.QuotaBackendBytes
	}
	size := new(render.VolumeSize(s.Etcd)).Value()
	if smallest := s.SmallestVolume(); smallest != nil {
		size = min(size, smallest.Value())
	}
	switch recorded := s.Etcd.Status.Space.Quota; {
	case s.HasFormed() && recorded != nil:
		return max(guard.FittingQuota(size), recorded.Value())
	case s.HasFormed(), spec.BootstrapWithExistingCluster != nil, s.Etcd.Spec.Storage.AdoptClusterID != "":
		return guard.QuotaFor(size) // The cluster has run with etcd's default so far.
	case spec.RestoreFrom != nil:
		// A snapshot is restored if it fits the volume twice, and must not raise the alarm then.
		return min(guard.QuotaFor(size), max(size/2, guard.FittingQuota(size)))
	}
	return guard.FittingQuota(size)
}

// RunsWithQuota reports whether every existing pod has the options hash for a quota and the current spec. It does
// not compare with the StatefulSet, which keeps its old template while an update is paused, held or refused.
func RunsWithQuota(s *state.Observed, quota int64) bool {
	wanted := render.StatefulSet(render.Params{Names: s.Names, Quota: quota}, 0).Spec.Template.Annotations[render.OptionsAnnotation]
	return !slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return p.Annotations[render.OptionsAnnotation] != wanted })
}
