package changes

import (
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
)

func TestCloseChainBesideARestoredCopy(t *testing.T) {
	w := newWorld(t)
	w.describe(10)
	w.begin(10)
	w.record(12)
	w.source, w.position = Source{"uid", "copy"}, Position{Revision: snapshot.RevisionBump + 10, Time: at(13)}
	w.write(at(14), func(*Writer) {})

	must(t, w.CloseChain(t.Context(), Recorded{Revision: 12, Until: at(15)}))
	if got, want := w.ranges(), "10-15 r10-12"; got != want {
		t.Errorf("got the ranges %q, want %q", got, want)
	}
}
