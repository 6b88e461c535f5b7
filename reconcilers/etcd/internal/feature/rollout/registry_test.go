package rollout

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"
)

func TestDecide(t *testing.T) {
	me, other := types.NamespacedName{Namespace: "a", Name: "me"}, types.NamespacedName{Namespace: "b", Name: "other"}
	agent, own := change{image: "agent:2"}, change{"a", "etcd:2"}
	healthy, unhealthy, lost := rolloutRequest{allReady: true, canBeCanary: true}, rolloutRequest{canBeCanary: true}, rolloutRequest{canBeCanary: true, unavailable: true}
	edited, done := rolloutRequest{allReady: true, canBeCanary: true, edited: true}, rolloutRequest{allReady: true, canBeCanary: true, done: true}
	full := claims{}
	var all []types.NamespacedName
	for _, name := range []string{"1", "2", "3", "4"} {
		all = append(all, types.NamespacedName{Namespace: "b", Name: name})
		full[all[len(all)-1]] = []change{agent}
	}
	full[me] = []change{own}
	both := []string{"agent:2", "etcd:2"}
	for _, c := range []struct {
		name    string
		request rolloutRequest
		proved  []string
		tried   claims
		tries   []change
		waits   []types.NamespacedName
	}{
		{"nobody has run it", healthy, nil, nil, []change{agent, own}, nil},
		{"a ready member runs one of them", healthy, []string{"etcd:2"}, nil, []change{agent}, nil},
		{"another one tries", healthy, nil, claims{other: {agent}}, nil, []types.NamespacedName{other}},
		{"another namespace tries an image that spec names there", done, []string{"agent:2"}, claims{other: {{"b", "etcd:2"}}}, []change{own}, nil},
		{"it goes on trying though its pod is not ready", unhealthy, nil, claims{me: {agent, own}}, []change{agent, own}, nil},
		{"a node is missing for its pod", rolloutRequest{}, nil, claims{me: {agent, own}}, nil, nil},
		{"a budget keeps its pods as they are", rolloutRequest{allReady: true}, nil, nil, nil, nil},
		{"a member is unhealthy, and nobody tries", unhealthy, nil, nil, nil, nil},
		{"a member is unhealthy, and another one tries", unhealthy, nil, claims{other: {agent}}, nil, []types.NamespacedName{other}},
		{"nothing is left to lose", lost, nil, claims{other: {agent}}, nil, nil},

		{"the agent is verified, and one gets it", healthy, both, claims{other: {agent}}, []change{agent}, nil},
		{"the agent is verified, and four get it", healthy, both, full, nil, all},
		{"four get it, and a member is unhealthy", unhealthy, both, full, nil, nil},
		{"four get it, and spec was edited", edited, both, full, nil, nil},
		{"not all members have it yet", unhealthy, both, claims{me: {agent}}, []change{agent}, nil},
		{"all members have it", done, both, claims{me: {agent}}, nil, nil},
	} {
		proved := map[string]bool{}
		for _, image := range c.proved {
			proved[image] = true
		}
		c.request.changes, c.request.operatorImages = []change{agent, own}, []string{agent.image}
		if v := decide(me, c.request, proved, c.tried); !slices.Equal(v.claimed, c.tries) || !slices.Equal(v.waitsFor, c.waits) {
			t.Errorf("%s: %+v, want it to try %v and to wait for %v", c.name, v, c.tries, c.waits)
		}
	}
}
