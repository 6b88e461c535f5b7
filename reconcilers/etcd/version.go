package etcd

import (
	"context"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/agent"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// version records the release and the compaction that this Etcd is made with, so that a later
// manager with other defaults does not change them. One that an older manager made keeps what its pods
// run.
func (c *etcdCycle) version(context.Context) error {
	if c.etcd.Status.Version == "" {
		c.etcd.Status.Version = firstRelease(c.names.settings(), c.set)
		// A cluster that exists already may have clients that count on its history.
		if c.set == nil && c.etcd.Status.ClusterID == "" && c.joining() == nil && c.etcd.Spec.Storage.AdoptClusterID == "" {
			c.etcd.Status.AutoCompaction = &v1alpha1.AutoCompaction{Mode: v1alpha1.CompactionPeriodic, Retention: "1h"}
		}
	}
	return nil
}

func firstRelease(spec v1alpha1.EtcdConfig, set *appsv1.StatefulSet) v1alpha1.Release {
	for _, known := range []guard.Release{
		guard.ReleaseOf(spec.Version), guard.ReleaseInImage(spec.Image), guard.ReleaseInImage(etcdImageOf(set)),
	} {
		if known.Known() {
			return v1alpha1.Release(known.String())
		}
	}
	return initialVersion
}

// etcdImageOf is the image with etcd in it that a StatefulSet has; empty without one.
func etcdImageOf(set *appsv1.StatefulSet) string {
	if set != nil {
		for _, container := range set.Spec.Template.Spec.Containers {
			if container.Name == etcdContainer {
				return container.Image
			}
		}
	}
	return ""
}

// image is what the members run, and the release in it if that is known. Admission has
// judged it, but by a status that may have been old, or before a restore brought an older
// spec back: where the live cluster forbids the release, the StatefulSet keeps the image that
// it has, and a new one gets that of the recorded release. So it does while a step holds the
// release back.
func (c *etcdCycle) image() (string, guard.Release) {
	asked, release := c.askedImage()
	now, has := etcdImageOf(c.set), releaseOf(c.set)
	if now == "" {
		has = guard.ReleaseOf(or(string(c.etcd.Status.Version), initialVersion))
		now = c.managersImage(has.String())
	}
	if now == asked {
		return asked, release
	}
	if c.releaseHeld || c.changesHeld {
		return now, has
	}
	if err := c.running().Allows(release); err != nil {
		c.fail(v1alpha1.ErrVersion, fmt.Sprintf("etcd %s is not rolled out: %s. Correct %s", release, oneLine(err), c.releaseField()))
		return now, has
	}
	return asked, release
}

// releaseOf is the release of etcd that a StatefulSet runs; none if that is not known.
func releaseOf(set *appsv1.StatefulSet) guard.Release {
	if release := agentVariable(set, agent.ReleaseVariable); release != "" {
		return guard.ReleaseOf(release)
	}
	return guard.ReleaseInImage(etcdImageOf(set))
}

// releaseField is what a person corrects to get another release.
func (c *etcdCycle) releaseField() string {
	if c.names.settings().Image != "" {
		return "spec.etcd.image"
	}
	return "spec.etcd.version"
}

// managersImage is the manager's own image of a release.
func (c *etcdCycle) managersImage(release string) string {
	return strings.ReplaceAll(c.Images.Etcd, "{version}", release)
}

// askedImage is the image that spec asks for, and the release in it if that is known. An
// image wins over a version; a version picks the manager's image of that release.
func (c *etcdCycle) askedImage() (string, guard.Release) {
	s := c.names.settings()
	if s.Image == "" {
		version := or(s.Version, or(string(c.etcd.Status.Version), initialVersion))
		return c.managersImage(version), guard.ReleaseOf(version)
	}
	if tagged := guard.ReleaseInImage(s.Image); tagged.Known() {
		return s.Image, tagged
	}
	return s.Image, guard.ReleaseOf(s.Version)
}

// running is what the members run, as they say now or said last.
func (c *etcdCycle) running() guard.Running {
	r := guard.Running{Cluster: guard.ReleaseOf(string(c.etcd.Status.ClusterVersion))}
	if c.view != nil && guard.ReleaseOf(c.view.ClusterVersion).Known() {
		r.Cluster = guard.ReleaseOf(c.view.ClusterVersion)
	}
	members := c.etcd.Status.Members
	if c.view != nil {
		members = etcdclient.Continued(etcdclient.StatusOf(c.view.Members, maxMembers), members, metav1.Time{}) // only versions are read
	}
	for _, m := range members {
		if release := guard.ReleaseOf(string(m.Version)); release.Known() {
			r.Members = append(r.Members, release)
		}
	}
	return r
}

// versioned records etcd's own cluster version, and the release that spec asked for once
// all own members run it.
func (c *etcdCycle) versioned() {
	if c.view == nil {
		return
	}
	s := &c.etcd.Status
	if cluster := guard.ReleaseOf(c.view.ClusterVersion); cluster.Known() {
		s.ClusterVersion = v1alpha1.Release(cluster.String())
	}
	release := c.ownRelease()
	if !release.Known() {
		return
	}
	if spec := c.names.settings(); spec.Image != "" || spec.Version == release.String() {
		s.Version = v1alpha1.Release(release.String())
	}
	if release.Minor != guard.ReleaseOf(string(s.ClusterVersion)).Minor {
		c.AgainWithin(busy) // etcd raises it in a few seconds
	}
}

// ownRelease is what all own members in range run; none if they differ or do not say.
func (c *etcdCycle) ownRelease() (all guard.Release) {
	for i := range c.replicas() {
		m, _ := c.own(i)
		release := guard.ReleaseOf(m.Version)
		if !release.Known() || i > 0 && release != all {
			return guard.Release{}
		}
		all = release
	}
	return all
}
