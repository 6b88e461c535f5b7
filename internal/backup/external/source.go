// Package external is the source of a backup for an etcd that is known only by its endpoints. It follows the
// members, and notices when the cluster is restored, emptied or replaced.
package external

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// maxNamed is how many URLs a message names.
const maxNamed = 5

// Source is the cluster as one survey has found it. Later changes are left to the next cycle. It is an engine.Source.
type Source struct {
	engine.NoOperator
	tracker *Tracker
	cluster tracked
}

// Source returns the cluster as it was last seen.
func (t *Tracker) Source() Source { return Source{tracker: t, cluster: t.get()} }

// Survey applies the settings, and asks every endpoint and every known member.
func (t *Tracker) Survey(ctx context.Context, endpoints []string, access Credentials) Source {
	return Source{tracker: t, cluster: t.survey(ctx, func(s *tracked) {
		if !slices.Equal(s.endpoints, endpoints) { // The user may mean another cluster, while the previous one still runs.
			s.memberURLs, s.confirmed, s.usable = nil, nil, endpoints
		}
		s.endpoints, s.credentials = endpoints, access
	})}
}

// MemberURLs returns the client URLs that the voters advertise, as far as they were shown to lead to this cluster.
func (c Source) MemberURLs() []string { return slices.Clone(c.cluster.confirmed) }

// Since returns when the current history was first seen.
func (c Source) Since() time.Time { return c.cluster.history.Since }

// CheckAvailable implements engine.Source.
func (c Source) CheckAvailable(context.Context) error {
	switch failure := c.cluster.failure; {
	case login.IsDenied(failure):
		return c.cluster.credentials.AccessDenied()
	case failure != nil:
		remedy := remedyFor(failure, c.cluster.credentials.names())
		if c.cluster.credentials.hasDerivedEndpoints && !isAboutCertificates(failure) {
			remedy = "Check the conditions of the ExternalEtcd, and that the manager can resolve and reach its status.endpoints. " + engine.Retrying
		}
		return engine.Problem{Reason: v1alpha1.ReasonClusterUnavailable}.Because("No member can be used", failure, remedy)
	case c.cluster.isCorrupt:
		return engine.Problem{Reason: v1alpha1.ReasonClusterUnavailable, Stalls: true}.With(v1alpha1.Problem{
			Cause: "etcd has the CORRUPT alarm, so a member's data may be wrong.", Risk: "No snapshots are taken or deleted.",
			Steps: conditions.Do("Replace that member, and then run etcdctl alarm disarm"),
		})
	}
	return nil
}

// Members implements engine.Source.
func (c Source) Members(_ context.Context, meta *snapshot.Meta) (all []stored.Source, _ error) {
	h := c.cluster.history
	meta.EtcdUID, meta.External = h.id, &h.External
	for _, url := range c.cluster.usable {
		o := c.cluster.options(url)
		o.ClusterID = h.clusterID
		source := stored.MemberAt(url, o)
		standing := source.Standing
		source.Standing = func(ctx context.Context) (stored.Standing, error) { // It is called before and after the transfer.
			if _, err := c.tracker.verify(ctx, h.id, url); err != nil {
				return stored.Standing{}, err
			}
			return standing(ctx)
		}
		source.Quorum = func(ctx context.Context) (stored.Quorum, error) { // Unlike a probe, this works through a proxy.
			p, err := c.tracker.verify(ctx, h.id, url)
			return stored.QuorumOf(p.ProbeResult), err
		}
		all = append(all, source)
	}
	return all, nil
}

// Pinned returns nothing, because no operation restores an external cluster.
func (Source) Pinned(context.Context, *backup.Catalog) (map[string]bool, error) {
	return map[string]bool{}, nil
}

// Cluster implements engine.Source.
func (c Source) Cluster() (engine.Cluster, bool) {
	h, t := c.cluster.history, c.tracker
	if h.id == "" {
		return engine.Cluster{}, false
	}
	described := engine.Cluster{
		Source: changes.Source{EtcdUID: h.id, EtcdClusterID: string(etcd.FormatID(h.clusterID))}, Identity: h.id, IsExternal: true,
		IsConfirmed: c.cluster.failure == nil && len(c.cluster.usable) > 0, HasV2Keys: c.cluster.hasV2Keys,
		Quota: max(engine.DefaultQuota, c.cluster.quota), Mismatch: c.cluster.corruptAt.Truncate(time.Second),
	}
	described.OnReplaced = func() {
		t.update(func(s *tracked) { s.history.isContradicted = s.history.isContradicted || s.history.id == h.id })
	}
	described.Members = func(context.Context) (all []recorder.Source, _ error) {
		cluster := t.get()
		for _, url := range cluster.usable {
			all = append(all, recorder.Source{Name: url, Connect: func(ctx context.Context) (recorder.Member, error) {
				p, err := t.verify(ctx, h.id, url)
				if err == nil && p.IsProxy {
					err = etcd.CheckNoNamespace(ctx, cluster.options(url))
				}
				if err != nil {
					return nil, err
				}
				return recorder.MemberAt(url, cluster.options(url)).Connect(ctx)
			}})
		}
		return all, nil
	}
	return described, true
}

// IsTargeted is false, because no operation restores an external cluster.
func (Source) IsTargeted(context.Context) (bool, error) { return false, nil }

// OutdatedProblem explains why the endpoints need an update, or is zero.
func (c Source) OutdatedProblem() v1alpha1.Problem {
	s := c.cluster
	endpoints := s.credentials.names().endpoints
	remedy := "Set " + endpoints + " to the current members"
	if len(s.memberURLs) > 0 { // A proxy does not list them.
		remedy += ", which advertise " + conditions.List(s.memberURLs, maxNamed)
	}
	switch {
	case s.failure != nil: // Ready reports it.
	case len(s.strangers) > 0:
		return v1alpha1.Problem{
			Cause:  "Another cluster, or a member that has lost data, responds at an endpoint, and is not backed up",
			Detail: conditions.List(s.strangers, maxNamed), Steps: conditions.Do(remedy),
		}
	case s.hasLeftEndpoints:
		return v1alpha1.Problem{
			Cause: "No member responds at " + endpoints + ".", Risk: "Backups continue, but would stop after a restore.",
			Steps: conditions.Do(remedy),
		}
	}
	return v1alpha1.Problem{}
}

// UnreachableProblem names the endpoints that have failed while others respond, or is zero.
func (c Source) UnreachableProblem() v1alpha1.Problem {
	s := c.cluster
	if s.failure != nil || s.hasLeftEndpoints || len(s.silent) == 0 { // Ready and OutdatedProblem report the first two.
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause: "No healthy member responds at " + conditions.List(s.silent, maxNamed) + ".",
		Risk:  "Backups continue, but the cluster may lose its quorum with the next failure.",
		Steps: conditions.Do("Repair the member. If it was removed, remove its URL from " + s.credentials.names().endpoints),
	}
}
