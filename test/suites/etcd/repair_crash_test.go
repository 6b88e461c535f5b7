//go:build crash

package etcd

import (
	"fmt"
	"testing"
)

// TestCrashMatrixOfRepairs kills the controller before and after each call with which it replaces a
// member whose data is wrong. Its successor finishes the repair, and replaces no other member.
func TestCrashMatrixOfRepairs(t *testing.T) {
	withoutControllers(t, func() {
		t.Run("lanes", func(t *testing.T) {
			for _, aim := range []string{
				"record a corrupt member", "record a repair", "remove a member", "delete *v1.PersistentVolumeClaim data-main-1", "delete *v1.Pod main-1", "disarm",
			} {
				t.Run(aim, func(t *testing.T) {
					t.Parallel()
					p, reign := mortalPlant(t)
					p.create(3)
					p.settled(3)
					for _, after := range []bool{false, true} {
						p.put(fmt.Sprint(after))
						first, _ := p.at(0)
						last, _ := p.at(2)
						victim := &mortal{at: -1, aim: aim, after: after}
						reign(victim)
						// One status write can record both the finding and the repair. The finding only gets
						// a write of its own while the repair has to wait.
						p.change(fmt.Sprintf(`{"autoRepair":%t}`, aim != "record a corrupt member"))
						id := p.editDatabase(1, alterValue)
						p.raiseCorrupt(id)
						p.diesAt(victim)
						p.change(`{"autoRepair":true}`)
						reign(&mortal{at: -1})
						p.repaired(id)
						if a, _ := p.at(0); a.ID != first.ID {
							t.Error("main-0 was replaced")
						}
						if b, _ := p.at(2); b.ID != last.ID {
							t.Error("main-2 was replaced")
						}
					}
				})
			}
		})
	})
}
