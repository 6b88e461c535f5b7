package external

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
)

// outsideCluster is the position of an external cluster.
type outsideCluster struct {
	id, term        uint64
	index, revision int64
	version         string
	isCorrupt       bool
}

func newOutsideCluster(id uint64) *outsideCluster {
	return &outsideCluster{id: id, term: 2, index: 4, revision: 1, version: "3.6.16"}
}

// hosts has the cluster that responds at each host. A host's name is one letter, and a is the leader.
type hosts map[string]*outsideCluster

func urlsAt(names ...string) (urls []string) {
	for _, name := range names {
		urls = append(urls, "http://"+name+":2379")
	}
	return urls
}

func (h hosts) read(_ context.Context, o etcd.Options) (etcd.Progress, error) {
	name := strings.TrimPrefix(o.Endpoints[0], "http://")[:1]
	c := h[name]
	if c == nil {
		return etcd.Progress{}, etcd.ErrUnreached
	}
	p := etcd.Progress{Version: c.version, Quota: 8 << 30, IsCorrupt: c.isCorrupt, Term: c.term, MinOffset: c.index - c.revision, MaxOffset: c.index - c.revision}
	p.ProbeResult = etcd.ProbeResult{ClusterID: c.id, MemberID: uint64(name[0]), Leader: 'a', Revision: c.revision}
	for _, member := range slices.Sorted(maps.Keys(h)) {
		if h[member] == c {
			p.Members = append(p.Members, etcd.Listed{ID: uint64(member[0]), ClientURLs: urlsAt(member)})
		}
	}
	return p, nil
}

func (h hosts) track(t *testing.T, endpoints ...string) *Tracker {
	following := &Tracker{read: h.read, clock: clock.RealClock{}}
	following.mayHaveV2Keys = func(context.Context, etcd.Options) bool { return false }
	following.survey(t.Context(), func(s *tracked) { s.endpoints = urlsAt(endpoints...) })
	return following
}

func TestTrackerFollowsReplacedMembers(t *testing.T) {
	c := newOutsideCluster(1)
	network := hosts{"a": c, "b": c, "c": c}
	following := network.track(t, "a")
	first := following.get()
	if following.Refresh(t.Context()) || !slices.Equal(following.get().usable, urlsAt("a", "b", "c")) {
		t.Errorf("without a change, the tracker has %+v", following.get())
	}
	for removed, added := range map[string]string{"a": "d", "b": "e", "c": "f"} {
		delete(network, removed)
		network[added] = c
		if !following.Refresh(t.Context()) {
			t.Errorf("the replacement of %s starts no reconcile", removed)
		}
	}
	last := following.get()
	if last.history.id != first.history.id || !slices.Equal(slices.Sorted(slices.Values(last.usable)), urlsAt("d", "e", "f")) || !last.hasLeftEndpoints {
		t.Errorf("after the replacements, the tracker has %+v", last)
	}

	*c = *newOutsideCluster(2)
	following.Refresh(t.Context())
	if s := following.get(); s.history.id != first.history.id || !errors.Is(s.failure, errReplaced) {
		t.Errorf("another cluster at the advertised addresses gives %+v", s)
	}
}

func TestTrackerDoesNotMixClusters(t *testing.T) {
	network := hosts{"a": newOutsideCluster(1), "b": newOutsideCluster(2)}
	if s := network.track(t, "a", "b").get(); s.history.id != "" || !errors.Is(s.failure, errTwoClusters) {
		t.Errorf("two clusters give %+v", s)
	}

	following := network.track(t, "a")
	s := following.survey(t.Context(), func(s *tracked) { s.endpoints = urlsAt("b", "a") })
	if s.history.clusterID != 1 || !slices.Equal(s.usable, urlsAt("a")) || !slices.Equal(s.strangers, urlsAt("b")) {
		t.Errorf("a second cluster beside the known one gives %+v", s)
	}
	if _, err := following.verify(t.Context(), s.history.id, urlsAt("b")[0]); !errors.Is(err, errReplaced) {
		t.Errorf("the second cluster may be read: %v", err)
	}
}

func TestTrackerRefusesOldVersions(t *testing.T) {
	for version, isRefused := range map[string]bool{"3.4.37": true, "3.5.0": false, "3.7.3": false, "3.10.0": false} {
		c := newOutsideCluster(1)
		c.version = version
		if failure := (hosts{"a": c}).track(t, "a").get().failure; (failure != nil) != isRefused {
			t.Errorf("etcd %s gives %v", version, failure)
		}
	}
}

// The cluster keeps its ID throughout. Any event may be followed by many writes before the tracker sees it.
func TestHistoryEndsExactlyAtARestore(t *testing.T) {
	restore := func(c *outsideCluster, revision int64) { c.term, c.index, c.revision = 2, 4, revision }
	events := []struct {
		name  string
		ends  bool
		apply func(*outsideCluster)
	}{
		{"lease", false, func(c *outsideCluster) { c.index++ }},
		{"election", false, func(c *outsideCluster) { c.term, c.index = c.term+1, c.index+1 }},
		{"restore", true, func(c *outsideCluster) { restore(c, c.revision-1) }},
		{"bumped restore", true, func(c *outsideCluster) { restore(c, c.revision+snapshot.RevisionBump) }},
	}
	var explore func(before outsideCluster, known tracked, path []string)
	explore = func(before outsideCluster, known tracked, path []string) {
		for _, event := range events {
			for _, writes := range []int64{2, 1000} {
				c, steps := before, append(slices.Clip(path), fmt.Sprint(event.name, " and ", writes, " writes"))
				event.apply(&c)
				c.index, c.revision = c.index+writes, c.revision+writes
				following := &Tracker{read: hosts{"a": &c}.read, clock: clock.RealClock{}, state: known}
				_, err := following.verify(t.Context(), known.history.id, known.usable[0])
				following.Refresh(t.Context())
				if hasEnded := following.get().history.id != known.history.id; hasEnded != event.ends || (err != nil) != event.ends {
					t.Fatalf("after %q, the history has ended: %t, and a read gives %v", steps, hasEnded, err)
				}
				if len(steps) < 4 {
					explore(c, following.get(), steps)
				}
			}
		}
	}
	c := newOutsideCluster(1)
	c.index, c.revision = 13, 10
	explore(*c, hosts{"a": c}.track(t, "a").get(), nil)
}

func TestVoterURLsKeepTLS(t *testing.T) {
	members := []etcd.Listed{
		{ClientURLs: []string{"http://a:2379", "https://a:2379", "unix://a:2379"}},
		{ClientURLs: []string{"https://b:2379"}, Learner: true},
	}
	if got := voterURLs(members, "https://c:2379"); !slices.Equal(got, []string{"https://a:2379"}) {
		t.Errorf("got %q", got)
	}
}

func TestMemberThatHasLostRevisionsEndsNoHistory(t *testing.T) {
	healthy, damaged := newOutsideCluster(1), newOutsideCluster(1)
	healthy.index, healthy.revision = 103, 100
	damaged.index, damaged.revision = 103, 90
	following := hosts{"a": damaged, "b": healthy}.track(t, "a", "b")
	first := following.get()
	if s := following.survey(t.Context(), func(*tracked) {}); s.history.id != first.history.id || !slices.Equal(s.usable, urlsAt("b")) {
		t.Errorf("the second survey gives %+v", s)
	}
}

func TestRecordingLearnsOfTheQuotaAndOfCorruption(t *testing.T) {
	c := newOutsideCluster(1)
	c.isCorrupt = true
	following := hosts{"a": c}.track(t, "a")
	c.isCorrupt = false
	following.Refresh(t.Context())
	if w, _ := following.Source().Cluster(); w.Mismatch.IsZero() || w.Quota != 8<<30 {
		t.Errorf("the last mismatch is at %s, and the quota is %d", w.Mismatch, w.Quota)
	}
}

func TestMemberThatIsGoneIsReported(t *testing.T) {
	c := newOutsideCluster(1)
	network, isGone := hosts{"a": c, "b": c, "c": c}, false
	following := network.track(t, "a", "b", "c")
	following.read = func(ctx context.Context, o etcd.Options) (etcd.Progress, error) {
		if isGone && o.Endpoints[0] == urlsAt("c")[0] {
			return etcd.Progress{}, etcd.ErrUnreached
		}
		return network.read(ctx, o)
	}
	for _, isGone = range []bool{true, false} {
		hasChanged := false
		for range network {
			hasChanged = following.Refresh(t.Context()) || hasChanged
		}
		got := Source{cluster: following.get()}.UnreachableProblem().Cause
		if !hasChanged || strings.Contains(got, "http://c:2379") != isGone {
			t.Errorf("gone: %t, but a cycle is needed: %t, and the problem is %q", isGone, hasChanged, got)
		}
	}
}
