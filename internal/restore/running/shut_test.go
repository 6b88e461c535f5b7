package running

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/internal/restore"
)

// Where the machine API is reached and etcd's port is not, the target that has recovered is
// not wiped: a person is told, and it goes on once the port is open.
//
// covers: C-15, C-33
func TestPortThatIsShut(t *testing.T) {
	p := newPlay()
	p.prepare = func(w *world, _ *restore.Marker) {
		for _, n := range w.nodes {
			n.shut = true
		}
	}
	synctest.Test(t, func(t *testing.T) {
		p.begin()
		first, err := p.second("process-0", false).Run(context.Background())
		if err != nil || first.Outcome != Paused || p.w.wipes != 3 {
			t.Errorf("got %s, %v after %d wipes; want Paused after 3", first.Outcome, err, p.w.wipes)
		}
		says(t, "a shut port", first.Why, "Cannot verify that cp-a is running the recovered etcd: dial 192.0.2.1:2379: etcd cannot be reached: connection refused; the Talos API reports etcd as "+
			"Running and healthy, with members cp-a", "Make sure that port 2379 on cp-a is reachable", "quorate restore talos-offline")
		for _, n := range p.w.nodes {
			n.shut = false
		}
		if p.result, err = p.second("process-1", true).Run(context.Background()); err != nil {
			t.Error(err)
		}
		p.check(t)
		if p.w.wipes != 3 {
			t.Errorf("%d wipes, want no more than the first 3", p.w.wipes)
		}
	})
}
