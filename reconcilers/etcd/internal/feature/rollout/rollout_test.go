package rollout

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// The first pod with a template proves it; until then nobody else is restarted for it
// who could be missed later.
func TestNextToHeal(t *testing.T) {
	const (
		founding = iota
		quorate
		lost
	)
	all := map[int]clusterState{founding: {}, quorate: {formed: true, quorate: true}, lost: {formed: true}}
	old := diagnose.PodState{Ready: true, Serving: true, Running: true}
	idle, stuck := diagnose.PodState{Running: true}, diagnose.PodState{Running: true, UnreadyFor: diagnose.StartTimeout}
	down := diagnose.PodState{Down: true}
	fresh := func(s diagnose.PodState) diagnose.PodState { s.UpToDate = true; return s }
	waiting := fresh(diagnose.PodState{AwaitsPeers: true})
	trying, runs, proved := fresh(diagnose.PodState{}), fresh(diagnose.PodState{Running: true}), fresh(old)
	for _, c := range []struct {
		name   string
		all    int
		states []diagnose.PodState
		next   int
		waits  string
	}{
		{"all serve", quorate, []diagnose.PodState{old, old, old}, -1, ""},
		{"one is dead and goes first", quorate, []diagnose.PodState{old, old, idle}, 2, ""},
		{"the dead one did not heal", quorate, []diagnose.PodState{old, old, runs}, -1, "2"},
		{"a second dead one waits for the first", quorate, []diagnose.PodState{old, old, old, down, runs}, -1, "4"},
		{"a second dead one of a template that is proved", quorate, []diagnose.PodState{proved, old, old, down, runs}, 3, "4"},

		{"a new member joins only once the dead one is back", quorate, []diagnose.PodState{old, waiting, down, old}, 2, "1"},
		{"a new member joins by itself", quorate, []diagnose.PodState{old, waiting, old, old}, -1, "1"},

		{"the image exists nowhere, and no list is to be had", lost, []diagnose.PodState{trying, stuck, stuck}, -1, "0"},
		{"the image exists nowhere, and the others are down too", lost, []diagnose.PodState{trying, down, down}, -1, "0"},
		{"it runs, but never becomes Ready: the last good ones stay", lost, []diagnose.PodState{runs, stuck, stuck}, -1, "0"},
		{"no list for a moment", lost, []diagnose.PodState{idle, idle, idle}, -1, ""},
		{"no quorum for long", lost, []diagnose.PodState{idle, stuck, stuck}, 1, ""},
		{"the correction goes to one that is down", lost, []diagnose.PodState{stuck, down, down}, 1, ""},
		{"and to the next one before there is a quorum", lost, []diagnose.PodState{stuck, runs, down}, 2, "1"},
		{"all are down for an older template", lost, []diagnose.PodState{down, down, down}, 0, ""},

		{"nothing has formed", founding, []diagnose.PodState{idle, idle, idle}, 0, ""},
		{"nothing has formed, and the first has yet to start", founding, []diagnose.PodState{trying, idle, down}, -1, "0"},
		{"nothing has formed, and the first runs", founding, []diagnose.PodState{runs, idle, down}, 2, "0"},
		{"nothing has formed, and two run", founding, []diagnose.PodState{runs, idle, runs}, 1, "2"},
		{"all have it", founding, []diagnose.PodState{runs, runs, runs}, -1, "2"},
	} {
		for i := range c.states {
			c.states[i].Name = string(rune('0' + i))
		}
		if next, waits := nextToHeal(c.states, all[c.all]); next != c.next || waits != c.waits {
			t.Errorf("%s: restart %d and wait for %q, want %d and %q", c.name, next, waits, c.next, c.waits)
		}
	}
}

func TestNextToTrust(t *testing.T) {
	var (
		cutOff   = diagnose.PodState{Running: true, DistrustsPeers: true}
		serving  = diagnose.PodState{Running: true, Ready: true, Serving: true, DistrustsPeers: true}
		trusting = diagnose.PodState{Running: true, Ready: true, Serving: true}
		starting = diagnose.PodState{UpToDate: true}
		running  = diagnose.PodState{UpToDate: true, Running: true, UnreadyFor: diagnose.StartTimeout}
		stuck    = diagnose.PodState{UpToDate: true, Running: true, UnreadyFor: 10 * diagnose.StartTimeout}
		ready    = diagnose.PodState{UpToDate: true, Running: true, Ready: true, Serving: true}
	)
	for name, c := range map[string]struct {
		states []diagnose.PodState
		want   int
	}{
		"nobody serves":                      {[]diagnose.PodState{cutOff, cutOff, cutOff}, 0},
		"one pod at a time":                  {[]diagnose.PodState{starting, cutOff, cutOff}, -1},
		"the second pod brings the quorum":   {[]diagnose.PodState{running, serving, cutOff}, 2},
		"the first pod may still join":       {[]diagnose.PodState{running, serving, serving}, -1},
		"the first pod cannot join":          {[]diagnose.PodState{stuck, serving, serving}, 1},
		"the CA is not why it cannot join":   {[]diagnose.PodState{stuck, trusting, trusting}, -1},
		"a renewed CA that has the same key": {[]diagnose.PodState{ready, serving, serving}, -1},
	} {
		if got := nextToTrust(c.states, 10*diagnose.StartTimeout); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// Only a detail can be moved below the steps if it is long.
func TestEvidenceOfTheAwaitedPodIsADetail(t *testing.T) {
	e := &v1alpha1.Etcd{}
	e.Name = "main"
	p := awaitedProblem(&state.Observed{Etcd: e, Names: render.Names{Etcd: e}, PodCreationFailure: "exceeded quota"}, "main-1")
	if p.Cause != "The rolling update is waiting for pod main-1" || p.Detail != "pod does not exist: exceeded quota" {
		t.Errorf("got the cause %q and the detail %q", p.Cause, p.Detail)
	}
}
