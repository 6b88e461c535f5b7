//go:build crash

package etcd

import (
	"fmt"
	"slices"
	"testing"
)

// TestCrashMatrixOfUpgrades goes from 3.5 to 3.7 and back under writes. In each step the
// controller dies, and in some a node is lost or the Etcd is scaled before the next one starts.
func TestCrashMatrixOfUpgrades(t *testing.T) {
	const evict, begin, end = "eviction", "begin the downgrade", "end the downgrade"
	ways := [][4]death{
		{{aim: evict}, {aim: "pad the log"}, {aim: begin, meanwhile: "5"}, {aim: end, after: true}},
		{{aim: "move the leader", after: true}, {aim: "pad the log", after: true}, {aim: begin, after: true, meanwhile: "called off"}, {aim: end}},
		{{aim: evict, meanwhile: "a node is lost"}, {aim: evict, after: true, meanwhile: "a node is lost"}, {aim: begin, after: true, meanwhile: "a node is lost"}, {aim: evict, after: true, meanwhile: "called off"}},
		{{aim: evict, after: true}, {aim: evict, after: true, meanwhile: "5"}, {aim: evict, after: true, meanwhile: "3"}, {aim: begin, after: true, meanwhile: "5"}},
	}
	withoutControllers(t, func() {
		t.Run("lanes", func(t *testing.T) {
			for lane, deaths := range ways {
				t.Run(fmt.Sprint(lane), func(t *testing.T) {
					t.Parallel()
					p, reign := mortalPlant(t)
					// Of several founders one may be late. The cluster then begins at version 3.0, and
					// 3.6 writes a snapshot of the log by itself when it reads that.
					p.create(1, ofRelease("3.5.35"))
					p.arrives("3.5.35")
					p.scale(3)
					p.settled(3)
					// The agent of 3.6 writes a snapshot at the last membership change. Only a later entry of 3.5 needs padding.
					up := p.down(2)
					p.shows("main-2 is unhealthy")
					up()
					p.settled(3)
					ids := p.statusIDs()
					for i, release := range []string{"3.6.16", "3.7.3", "3.6.16", "3.5.35"} {
						w := p.write()
						p.changesDespite(deaths[i], reign, release)
						w.kept()
						if now := p.statusIDs(); !slices.Equal(now[:3], ids) {
							t.Errorf("the members were %v and are %v", ids, now)
						}
						t.Logf("whole: %s %+v", release, deaths[i])
					}
				})
			}
		})
	})
}

func (p *plant) changesDespite(d death, reign func(*mortal), release string) {
	victim, before := &mortal{at: -1, aim: d.aim, after: d.after}, p.get().Spec.Etcd.Version
	reign(victim)
	must(p.t, p.setVersion(release))
	p.diesAt(victim)
	then := func() {}
	switch d.meanwhile {
	case "3", "5":
		p.change(`{"replicas":` + d.meanwhile + `}`)
	case "called off":
		must(p.t, p.setVersion(before))
		then = func() {
			p.arrives(before)
			must(p.t, p.setVersion(release))
		}
	case "a node is lost":
		up := p.crash(2)
		then = func() {
			p.shows("main-2 is unhealthy")
			p.put("without main-2, towards " + release) // The quorum is kept.
			up()
		}
	}
	reign(&mortal{at: -1})
	then()
	p.arrives(release)
	p.kept()
}
