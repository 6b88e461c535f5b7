package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
)

// sift takes the unexplained members whose grace is over, and tells of each once. A
// list that cannot be read says nothing of how long somebody has been on it.
func (c *clusterCycle) sift(context.Context) error {
	if c.view == nil {
		return nil
	}
	seen, first := c.seen.of(c.cluster, c.audit.Unknown, c.clock.Now())
	for _, m := range c.audit.Unknown {
		s := seen[m.ID]
		if first && c.toldBefore(m) {
			s.told, s.rejoined = true, true
		}
		if !s.told && c.clock.Since(s.first) < c.grace {
			continue
		}
		c.unknown = append(c.unknown, m)
		c.warnOnce(v1alpha1.EventUnknownEtcdMember, fmt.Sprintf("etcd member %s does not match any approved TalosMachine.", where(m)), &s.told)
	}
	return nil
}

// toldBefore tells whether a process before this one told of the member, so that a
// restart tells nobody twice, and takes back no condition.
func (c *clusterCycle) toldBefore(m guard.Member) bool {
	ready := meta.FindStatusCondition(c.Stored.Status.Conditions, v1alpha1.ConditionReady)
	return ready != nil && ready.Reason == v1alpha1.ReasonUnknownMember &&
		slices.ContainsFunc(c.Stored.Status.Members, func(r v1alpha1.EtcdMember) bool { return r.ID == etcd.FormatID(m.ID) })
}

// overdue are the unknown members that this process itself has seen for the whole
// grace: what was told before says too little of when it came.
func (c *clusterCycle) overdue() []guard.Member {
	seen, _ := c.seen.of(c.cluster, c.audit.Unknown, c.clock.Now())
	return slices.DeleteFunc(slices.Clone(c.audit.Unknown), func(m guard.Member) bool {
		return c.clock.Since(seen[m.ID].first) < c.grace
	})
}

// where is a member's name and place.
func where(m guard.Member) string {
	if m.Name == "" || len(m.PeerURLs) == 0 {
		return m.Label()
	}
	return m.Name + " at " + m.PeerURLs[0]
}

// sighting is when an unexplained member was first seen, and which events told of it.
type sighting struct {
	first          time.Time
	told, rejoined bool
}

// sightings are those of all clusters. A cluster has one reconcile at a time, so its
// own sightings need no lock.
type sightings struct {
	mu    sync.Mutex
	rolls map[types.NamespacedName]roll
}

// roll is that of one cluster, by member ID.
type roll struct {
	uid  types.UID
	seen map[uint64]*sighting
}

// of are the cluster's, with an entry for each of these members and for no other; first
// is set if this process sees the cluster for the first time.
func (s *sightings) of(cluster *v1alpha1.TalosCluster, unknown []guard.Member, now time.Time) (seen map[uint64]*sighting, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := client.ObjectKeyFromObject(cluster)
	r, ok := s.rolls[key]
	if !ok || r.uid != cluster.UID {
		r, first = roll{cluster.UID, map[uint64]*sighting{}}, true
		if s.rolls == nil {
			s.rolls = map[types.NamespacedName]roll{}
		}
		s.rolls[key] = r
	}
	for _, m := range unknown {
		if r.seen[m.ID] == nil {
			r.seen[m.ID] = &sighting{first: now}
		}
	}
	for id := range r.seen {
		if !slices.ContainsFunc(unknown, func(m guard.Member) bool { return m.ID == id }) {
			delete(r.seen, id)
		}
	}
	return r.seen, first
}

func (s *sightings) drop(key types.NamespacedName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.rolls, key)
}

// forget drops what is kept of a cluster that is gone.
func (r *Reconciler) forget(key types.NamespacedName) {
	r.seen.drop(key)
	r.Metrics.forget(key)
}
