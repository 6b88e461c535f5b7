package external

import (
	"context"
	"slices"
	"strings"
	"testing"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/internal/etcd"
)

// tunnel reaches the host a of a remote network as t. Every other host is of the local network.
type tunnel struct{ remote, local hosts }

func (n tunnel) read(ctx context.Context, o etcd.Options) (etcd.Progress, error) {
	if strings.HasPrefix(o.Endpoints[0], "http://t") {
		return n.remote.read(ctx, etcd.Options{Endpoints: urlsAt("a")})
	}
	return n.local.read(ctx, o)
}

func TestAnotherClusterAtAdvertisedURLsIsNeverUsed(t *testing.T) {
	for name, c := range map[string]struct {
		members string
		differ  func(*outsideCluster)
	}{
		"one member in the same position": {"a", func(*outsideCluster) {}},
		"a higher revision":               {"a b c", func(c *outsideCluster) { c.index, c.revision = c.index+9, c.revision+9 }},
		"a higher term":                   {"a b c", func(c *outsideCluster) { c.term++ }},
		"a longer log":                    {"a b c", func(c *outsideCluster) { c.index++ }},
		"a shorter log":                   {"a b c", func(c *outsideCluster) { c.index-- }},
	} {
		// An earlier process may have left the URLs, or a new one finds them.
		for _, left := range [][]string{nil, urlsAt(strings.Fields(c.members)...)} {
			own, other, network := newOutsideCluster(1), newOutsideCluster(1), tunnel{hosts{}, hosts{}}
			for member := range strings.FieldsSeq(c.members) {
				network.remote[member], network.local[member] = own, other
			}
			c.differ(other)
			following := NewTracker(Known{Endpoints: urlsAt("t"), MemberURLs: left}, network.read, clock.RealClock{})
			survey := func() Source { return following.Survey(t.Context(), urlsAt("t"), Credentials{}) }
			first := survey()
			if s := survey(); !slices.Equal(s.cluster.usable, urlsAt("t")) || len(s.MemberURLs()) > 0 || s.OutdatedProblem().Cause != "" {
				t.Errorf("%s: while the endpoint responds, the tracker has %+v", name, s.cluster)
			}
			other.index, other.revision = other.index+100, other.revision+100
			delete(network.remote, "a")
			if s := survey(); s.CheckAvailable(t.Context()) == nil {
				t.Errorf("%s: while the endpoint is down, the tracker uses %q", name, s.cluster.usable)
			}
			network.remote["a"] = own
			if s := survey().cluster; s.history.id != first.cluster.history.id || !slices.Equal(s.usable, urlsAt("t")) {
				t.Errorf("%s: after the outage, the tracker has %+v", name, s)
			}
		}
	}
}

func TestConfirmedURLsStandInForAnEndpoint(t *testing.T) {
	c := newOutsideCluster(1)
	network := hosts{"a": c, "b": c, "c": c}
	following := network.track(t, "a")
	first := following.get()
	delete(network, "a")
	following.Refresh(t.Context())
	if s := following.get(); s.history.id != first.history.id || !slices.Equal(s.usable, urlsAt("b", "c")) {
		t.Errorf("without the endpoint, the tracker has %+v", s)
	}
	network["a"] = newOutsideCluster(2)
	following.Refresh(t.Context())
	if s := following.get(); s.history.clusterID != 2 || !slices.Equal(s.usable, urlsAt("a")) {
		t.Errorf("with a new cluster at the endpoint, the tracker has %+v", s)
	}
}

func TestMemberThatHasLostRevisionsDoesNotReplaceTheOthers(t *testing.T) {
	healthy := newOutsideCluster(1)
	healthy.index, healthy.revision = 103, 100
	network := hosts{"a": healthy, "b": healthy, "c": healthy}
	following := network.track(t, "a", "b")
	first := following.get()
	network["a"] = new(*healthy)
	network["a"].revision = 90
	delete(network, "b")
	s := following.survey(t.Context(), func(*tracked) {})
	if s.history.id != first.history.id || !slices.Equal(s.usable, urlsAt("c")) || !slices.Equal(s.strangers, urlsAt("a")) {
		t.Errorf("while the healthy endpoint does not respond, the tracker has %+v", s)
	}
}
