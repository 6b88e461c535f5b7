package remote

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"unicode"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Whoever edits an Etcd chooses its image, and so the client URLs in its member list. They could lead
// the manager to the etcd of another namespace. This file decides where a member is called instead.

// etcdsOf returns the Etcds that have recorded a cluster ID, or have one of the members and are about to record it.
func (c *Client) etcdsOf(ctx context.Context, cluster v1alpha1.HexID, members []guard.Member) ([]*v1alpha1.Etcd, error) {
	return c.findEtcds(ctx, func(e *v1alpha1.Etcd) bool {
		id := e.Status.ClusterID
		return id != "" && id == cluster || id == "" && len(guard.OwnMembers(members, render.Names{Etcd: e}.Slots(render.MaxOrdinals))) > 0
	})
}

// findEtcds returns the cache's own objects, which must not be changed.
func (c *Client) findEtcds(ctx context.Context, matches func(*v1alpha1.Etcd) bool) (out []*v1alpha1.Etcd, _ error) {
	var all v1alpha1.EtcdList
	if err := c.Cache.List(ctx, &all, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list the Etcds: %w", err)
	}
	for i := range all.Items {
		if e := &all.Items[i]; matches(e) {
			out = append(out, e)
		}
	}
	return out, nil
}

// WhyNotJoin returns a problem if a cluster belongs to an Etcd of another namespace that has not
// allowed this Etcd to join. It goes by the cluster, because any DNS name or IP address may lead there.
func (c *Client) WhyNotJoin(ctx context.Context, cluster v1alpha1.HexID, members []guard.Member) (*v1alpha1.Problem, error) {
	owners, err := c.etcdsOf(ctx, cluster, members)
	namespace := c.State.Etcd.Namespace
	for _, owner := range owners {
		allowed := strings.FieldsFunc(owner.Annotations[v1alpha1.AnnotationAllowJoinFrom], func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
		if owner.Namespace != namespace && !slices.Contains(allowed, namespace) {
			allow := shell.Command("kubectl", "-n", owner.Namespace, "annotate", "etcd", owner.Name, v1alpha1.AnnotationAllowJoinFrom+"="+namespace)
			return &v1alpha1.Problem{
				Cause: "The existing cluster belongs to an Etcd in another namespace, which has not allowed the join.",
				Steps: conditions.Run("No pod starts until its owner runs", allow),
			}, nil
		}
	}
	return nil, err
}

// HasDoubtfulData reports whether the Etcd that has a cluster has found different data on its members.
func (c *Client) HasDoubtfulData(ctx context.Context, cluster v1alpha1.HexID) (bool, error) {
	etcds, err := c.etcdsOf(ctx, cluster, nil)
	return slices.ContainsFunc(etcds, state.HasDoubtfulData), err
}

// FindPartner reports whether another Etcd that is not decommissioned has this Etcd's cluster, and
// whether such an Etcd says that it shares the cluster. One that has finished its migration no longer does.
func (c *Client) FindPartner(ctx context.Context) (exists, isSharing bool, _ error) {
	cluster := c.State.Etcd.Status.ClusterID
	etcds, err := c.findEtcds(ctx, func(e *v1alpha1.Etcd) bool {
		// A partner that was recovered alone must not count as deleted, or this side would be recovered too.
		return e.Status.ClusterID == cluster || e.Status.Lineage != nil && slices.Contains(e.Status.Lineage.Replaced, cluster)
	})
	for _, e := range etcds {
		ready := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady)
		if e.UID != c.State.Etcd.UID && (ready == nil || ready.Reason != v1alpha1.ReasonDecommissioned) {
			exists, isSharing = true, isSharing || meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionClusterShared)
		}
	}
	return exists, isSharing, err
}

func (c *Client) locator(ctx context.Context) func(guard.Member, []string) []string {
	sharing := sync.OnceValue(func() []*v1alpha1.Etcd {
		etcds, _ := c.etcdsOf(ctx, c.State.Etcd.Status.ClusterID, nil) // After an error their members count as unhealthy, which is safe.
		return etcds
	})
	return func(m guard.Member, published []string) []string {
		if ordinal, own := ordinalOf(c.State.Names, m); own {
			return []string{c.State.ClientURL(ordinal)}
		}
		return locateForeign(c.State, sharing(), m, published)
	}
}

func ordinalOf(n render.Names, m guard.Member) (int, bool) {
	for i, slot := range n.Slots(render.MaxOrdinals) {
		if len(guard.OwnMembers([]guard.Member{m}, []guard.Own{slot})) > 0 {
			return i, true
		}
	}
	return 0, false
}

// locateForeign returns the client URLs of a member of a shared cluster that does not belong to this
// Etcd. sharing are the Etcds with the same cluster ID.
func locateForeign(s *state.Observed, sharing []*v1alpha1.Etcd, m guard.Member, published []string) []string {
	named, isJoiner := hostsOf(sourceURLs(s.Etcd)), s.HasSource() || s.IsTrue(v1alpha1.ConditionBootstrappedWithExistingCluster)
	for _, other := range sharing {
		n := render.Names{Etcd: other}
		// The other Etcd has agreed to the calls by joining this one, or to the join by which this one got the ID.
		if ordinal, own := ordinalOf(n, m); own && (isJoiner || hasJoined(other, s.Names)) {
			named = append(named, n.Host(n.Pod(ordinal)))
		}
	}
	urls := slices.DeleteFunc(slices.Clone(published), func(u string) bool { return !slices.Contains(named, hostOf(u)) })
	if s.Names.HasAdditionalPeerURLs() { // Node ports share a host, so only a member's answer shows which endpoint is its own.
		urls = append(urls, render.Strings(s.Etcd.Status.SourceEndpoints)...)
	}
	if len(urls) > 0 {
		return urls
	}
	// A member may publish another name than that of its peer URL, which is the one that the spec has.
	for _, host := range hostsOf(m.PeerURLs) {
		if at, err := url.Parse(published[0]); err == nil && hostOf(published[0]) != "" && slices.Contains(named, host) {
			urls = append(urls, at.Scheme+"://"+net.JoinHostPort(host, at.Port()))
		}
	}
	return urls
}

// sourceURLs returns the client and peer URLs that an Etcd's spec names, or has named, for its source.
func sourceURLs(e *v1alpha1.Etcd) []string {
	urls, members := render.Strings(e.Status.SourceEndpoints), e.Status.BootstrapWithExistingClusterMembers
	if spec := (render.Names{Etcd: e}).Settings().BootstrapWithExistingCluster; spec != nil {
		urls, members = append(urls, render.Strings(spec.ClientEndpoints)...), slices.Concat(members, spec.Members)
	}
	for _, m := range members {
		urls = append(urls, render.Strings(m.PeerURLs)...)
	}
	return urls
}

// hasJoined reports whether an Etcd names the Service or a pod of another one as its source.
func hasJoined(e *v1alpha1.Etcd, source render.Names) bool {
	return slices.ContainsFunc(hostsOf(sourceURLs(e)), func(host string) bool {
		pod, _, _ := strings.Cut(host, ".")
		return isFormOf(host, source.ServiceHost()) || isFormOf(host, source.Host(pod))
	})
}

// isFormOf reports whether a host means a name that ends with .svc. The host may have the cluster's domain, or end with the namespace.
func isFormOf(host, name string) bool {
	return strings.HasPrefix(host+".", name+".") || host+".svc" == name
}

func hostsOf(urls []string) (hosts []string) {
	for _, u := range urls {
		if host := hostOf(u); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// hostOf is empty unless the URL is one of HTTP. The etcd client also accepts Unix sockets.
func hostOf(text string) string {
	if u, err := url.Parse(text); err == nil && (u.Scheme == "http" || u.Scheme == "https") {
		return u.Hostname()
	}
	return ""
}
