//go:build crash

package etcd

import (
	"context"
	"fmt"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

const setPeerURLs = "set the peer URLs"

func (c mortalCluster) SetPeerURLs(ctx context.Context, id uint64, urls []string) error {
	return c.m.call(setPeerURLs, func() error { return c.Client.SetPeerURLs(ctx, id, urls) })
}

// TestCrashMatrixOfPeerTLS kills the controller before or after each step that adds TLS between members. In some
// lanes, a member loses its disk or the data is restored before the next controller starts.
func TestCrashMatrixOfPeerTLS(t *testing.T) {
	steps := []string{"record Preparing", "eviction", setPeerURLs, "record Switching", "eviction", "record Enabled", setPeerURLs}
	withoutControllers(t, func() {
		t.Run("lanes", func(t *testing.T) {
			for _, lane := range []struct {
				release   string
				size      int
				after     bool
				meanwhile map[int]func(*plant)
			}{
				{"3.5.35", 3, false, nil},
				{"3.5.35", 3, true, map[int]func(*plant){4: losesADisk}},
				{"3.6.16", 5, false, nil},
				{"3.6.16", 3, true, map[int]func(*plant){3: isRestored}},
				{"3.7.3", 3, false, map[int]func(*plant){2: losesADisk}},
				{"3.7.3", 3, true, map[int]func(*plant){1: isRestored}},
			} {
				t.Run(fmt.Sprint(lane.release, " ", lane.size, " ", lane.after), func(t *testing.T) {
					t.Parallel()
					p, reign := mortalPlant(t)
					p.create(lane.size, ofRelease(lane.release), open)
					p.settled(lane.size)
					p.put("before")
					w := p.write()
					for i, step := range steps {
						victim := &mortal{at: -1, aim: step, after: lane.after}
						reign(victim)
						p.change(`{"etcd":{"tls":{"clients":false}}}`)
						p.diesAt(victim)
						if lane.meanwhile[i] != nil {
							w.kept()
							reign(&mortal{at: -1})
							lane.meanwhile[i](p)
							w = p.write()
							break
						}
					}
					reign(&mortal{at: -1})
					p.isClosed(lane.size)
					w.kept()
					p.kept()
					if lane.meanwhile == nil {
						p.keptQuorum()
					}
				})
			}
		})
	})
}

func losesADisk(p *plant) {
	old := p.ids()
	up := p.down(1)
	must(p.t, shared.Nodes.LoseDisk(p.ns, p.claim(1)))
	up()
	p.replaced(1, old[p.pod(1)])
}

func isRestored(p *plant) {
	v := p.backUp()
	before := p.get().Status.ClusterID
	_, err := p.order(&v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: v.get().Name}, Snapshot: v1alpha1.SnapshotName(v.take())})
	must(p.t, err)
	p.until("the restore", func(e *v1alpha1.Etcd) error { return expect(e.Status.ClusterID != before && e.Status.Recovery == nil) })
}
