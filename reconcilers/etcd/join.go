package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// join records the source's cluster before anything of this Etcd starts: its ID, so
// that nothing else can be joined, and the listed members that it really has, so that
// they are known from the first own voter on.
func (c *etcdCycle) join(ctx context.Context) error {
	c.recordSource()
	source := c.joining()
	if source == nil {
		return nil
	}
	c.SetCondition(v1alpha1.ConditionBootstrappedWithExistingCluster, false, v1alpha1.ReasonJoining, "Members have yet to join the source's cluster.")
	if c.etcd.Status.ClusterID != "" {
		return nil
	}
	view, err := c.listAt(ctx, urlsOf(source.ClientEndpoints))
	if err != nil {
		code := v1alpha1.ErrListMembers
		if errors.Is(err, errTLS) {
			code = v1alpha1.ErrReadTLS
		}
		c.fail(code, "the source does not answer, and nothing is started before it does: "+oneLine(err))
		c.AgainWithin(busy)
		return nil
	}
	if err := c.fits(view); err != nil {
		c.fail(v1alpha1.ErrVersion, "nothing is started: "+oneLine(err)+". Correct "+c.releaseField())
		c.AgainWithin(blocked)
		return nil
	}
	c.etcd.Status.ClusterID = v1alpha1.HexID(strconv.FormatUint(view.ClusterID, 16))
	c.etcd.Status.BootstrapWithExistingClusterMembers = joined(c.etcd.Status.BootstrapWithExistingClusterMembers, source.Members, view, c.places())
	return c.WriteStatus(ctx)
}

// fits says why the release that spec asks for would not start in the source's cluster. Where
// the release of new clusters would not, the source's own runs unless spec names one.
func (c *etcdCycle) fits(source *etcdclient.View) error {
	s := &c.etcd.Status
	s.ClusterVersion = v1alpha1.Release(guard.ReleaseOf(source.ClusterVersion).String())
	running := guard.Running{Cluster: guard.ReleaseOf(source.ClusterVersion)}
	newest := guard.Release{}
	for _, m := range source.Members {
		release := guard.ReleaseOf(m.Version)
		running.Members = append(running.Members, release)
		if release.Compare(newest) > 0 {
			newest = release
		}
	}
	if newest.Known() && running.Allows(guard.ReleaseOf(string(s.Version))) != nil {
		s.Version = v1alpha1.Release(newest.String())
	}
	if _, asked := c.askedImage(); running.Allows(asked) != nil {
		return fmt.Errorf("etcd %s does not fit the source's cluster: %w", asked, running.Allows(asked))
	}
	return nil
}

// recordSource keeps the way to the source in status: spec may lose it while the source's
// members still are the quorum.
func (c *etcdCycle) recordSource() {
	s := &c.etcd.Status
	if b := c.names.settings().BootstrapWithExistingCluster; b != nil {
		s.SourceEndpoints = slices.Clone(b.ClientEndpoints)
	} else if len(s.BootstrapWithExistingClusterMembers) == 0 {
		s.SourceEndpoints = nil
	}
}

// sourceUnknown holds the pods back until the source has answered once.
func (c *etcdCycle) sourceUnknown() bool { return c.joining() != nil && c.etcd.Status.ClusterID == "" }

// joined adds the listed source members that the live list has, by name and peer URL,
// to those that are recorded. An own member is none of them.
func joined(recorded, listed []v1alpha1.BootstrapMember, view *etcdclient.View, own []guard.Own) []v1alpha1.BootstrapMember {
	out := slices.Clone(recorded)
	for _, m := range listed {
		known := slices.ContainsFunc(out, func(r v1alpha1.BootstrapMember) bool { return r.Name == m.Name })
		if known || len(guard.BootstrapCandidates(view.Members, []guard.Source{sourceOf(m)}, nil, own)) == 0 {
			continue
		}
		out = append(out, *m.DeepCopy())
	}
	return out
}

func sourceOf(m v1alpha1.BootstrapMember) guard.Source {
	return guard.Source{Name: m.Name, PeerURLs: urlsOf(m.PeerURLs)}
}

func urlsOf(urls []v1alpha1.URL) []string {
	var out []string
	for _, u := range urls {
		out = append(out, string(u))
	}
	return out
}
