//go:build crash

package etcd

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// lanes is how many clusters are shrunk side by side.
const lanes = 8

// TestCrashMatrix kills the controller before and after each of its calls that change
// something, on the way from 5 to 3 with the leader at the highest ordinal. Dying at a
// read is dying between two of them. Whoever follows ends at three healthy members.
//
//
func TestCrashMatrix(t *testing.T) {
	withoutControllers(t, func() {
		t.Run("lanes", func(t *testing.T) {
			c := &crashes{seen: map[string]bool{}}
			for lane := range lanes {
				t.Run(fmt.Sprint(lane), func(t *testing.T) {
					t.Parallel()
					c.lane(t, lane)
				})
			}
			t.Cleanup(func() { c.report(t) })
		})
	})
}

type crashes struct {
	mu   sync.Mutex
	runs int
	seen map[string]bool
}

// irreversible has a call for each pair of lanes to aim at by name. Counting calls can miss one, since
// the number of status writes before it differs from run to run.
var irreversible = [lanes / 2]string{
	"remove a member", "move the leader", "delete *v1.PersistentVolumeClaim data-main-3", "delete *v1.PersistentVolumeClaim data-main-4",
}

func (c *crashes) report(t *testing.T) {
	t.Logf("%d deaths, at %d kinds of calls: %v", c.runs, len(c.seen), slices.Sorted(keysOf(c.seen)))
	for _, want := range append(irreversible[:], "apply StatefulSet", "patch status of *v1alpha1.Etcd main") {
		if !c.seen[want] && !t.Failed() {
			t.Errorf("no death at %q", want)
		}
	}
}

func keysOf(m map[string]bool) func(func(string) bool) {
	return func(yield func(string) bool) {
		for k := range m {
			if !yield(k) {
				return
			}
		}
	}
}

// misses is how many deaths in a row were never reached before a lane ends: one way
// from 5 to 3 takes some calls more than another.
const misses = 2

// lane takes every fourth call, with one cluster for all of them. Even lanes die before the call, and odd ones after it.
func (c *crashes) lane(t *testing.T, lane int) {
	p, reign := mortalPlant(t)
	p.create(3)
	shrink := func(victim *mortal) bool {
		p.scale(5)
		p.settled(5)
		p.lead(4)
		p.put(fmt.Sprint("before ", victim.at, victim.after))
		victim.uncounted = []string{"apply Service", "apply ServiceAccount"} // Each new controller applies them unchanged.
		reign(victim)
		p.scale(3)
		reached := p.diesOrSettles(victim)
		reign(&mortal{at: -1})
		p.settled(3)
		p.want(3)
		p.kept()
		if reached {
			c.met(victim)
		}
		return reached
	}
	shrink(&mortal{at: -1, aim: irreversible[lane/2], after: lane%2 == 1})
	for point, missed := lane, 0; missed < misses; point += lanes {
		if missed++; shrink(&mortal{at: point / 2, after: point%2 == 1}) {
			missed = 0
		}
	}
}

func (c *crashes) met(victim *mortal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.runs++
	c.seen[victim.calls[victim.at]] = true
}

// diesOrSettles tells which of both comes first.
func (p *plant) diesOrSettles(victim *mortal) (died bool) {
	p.t.Helper()
	p.until("the controller's death, or its end of work", func(e *v1alpha1.Etcd) error {
		if died = victim.dead(); died {
			return nil
		}
		return settledAt(e, 3)
	})
	return died
}
