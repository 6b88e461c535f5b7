//go:build crash

package talosrestore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
)

// TestCrashMatrixOfReplacedPods restores snapshots that are older than the manager's pod, as a
// nightly one is. The rewound API does not know that pod, so its kubelet ends it in the middle of
// the restore. The next one must not wait until the hold of the first has run out.
func TestCrashMatrixOfReplacedPods(t *testing.T) {
	// A takeover is a matter of chance, so the restores go on until there have been enough.
	const enough, restores = 2, 10
	n, takeovers := 0, 0
	for ; takeovers < enough && n < restores; n++ {
		ctx, cancel := context.WithCancel(within(t))
		seen := make(chan handover, 1)
		go func() { seen <- watchHandover(ctx) }()
		restoreLive(t, fmt.Sprint("replaced-", n), play{before: func() { replacePod(t) }})
		cancel()
		if h := <-seen; !h.takenAt.IsZero() {
			takeovers++
			t.Logf("restore %d was taken over with %s of the hold left; given up: %t", n, h.heldUntil.Sub(h.takenAt).Round(time.Second), h.givenUp)
			if !h.givenUp && !h.takenAt.Before(h.heldUntil) {
				t.Errorf("restore %d was taken over at %s, after the hold had run out at %s", n, h.takenAt, h.heldUntil)
			}
		}
	}
	t.Logf("%d restores, %d of them taken over by another pod", n, takeovers)
	if takeovers < enough {
		t.Error("too few pods were ended before their job was done")
	}
}

func replacePod(t *testing.T) {
	old, _, kubelet, err := shared.Manager()
	must(t, err)
	kubelet.Warns.Store(true)
	t.Cleanup(func() { kubelet.Warns.Store(false) })
	must(t, shared.DeletePod(within(t)))
	until(t, "another pod", func() bool { now, _, _, err := shared.Manager(); return err == nil && now != old })
	must(t, shared.ManagerReady(within(t)))
	must(t, shared.Reconciles(within(t), "worker-1"))
}

// handover is what the marker showed of its first owner's end.
type handover struct {
	heldUntil, takenAt time.Time
	givenUp            bool
}

func watchHandover(ctx context.Context) (h handover) {
	_ = cluster.Until(ctx, "a takeover", func(context.Context) error { // there need be none
		m, err := markerInStore()
		switch {
		case err != nil:
		case m.Fence > 1:
			h.takenAt = time.Now()
			return nil
		case m.Owner.Expires.Before(h.heldUntil):
			h.givenUp = true
		default:
			h.heldUntil = m.Owner.Expires
		}
		return errNotYet
	})
	return h
}
