package changes

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

func TestChainMixesCompressedAndUncompressedObjects(t *testing.T) {
	w := newWorld(t)
	w.compresses = true
	base := w.take(10)
	w.begin(10)
	compressed := w.record(500)[0]
	w.compresses = false
	w.record(510)
	w.compresses = true
	w.record(520)
	if base.Size > base.PlainSize/2 || compressed.Size > compressed.PlainSize()/2 {
		t.Errorf("stored %d of %d bytes, and %d of %d", base.Size, base.PlainSize, compressed.Size, compressed.PlainSize())
	}
	point, err := w.Resolve(t.Context(), toLatest)
	must(t, err)
	if got := sizeOf(point.Segments); got < compressed.PlainSize() {
		t.Errorf("the replay reserves room for %d bytes, and its first segment has %d", got, compressed.PlainSize())
	}
	derived, err := w.Derive(t.Context(), point, Derivation{Now: func() time.Time { return at(600) }})
	must(t, err)
	if want := w.take(520); derived.Digest != want.Digest || !derived.Compressed {
		t.Errorf("derived %+v, want a compressed snapshot with the digest %s", derived, want.Digest)
	}

	larger := store.Info{Name: strings.Replace(compressed.Name, "-"+compressedMark, "-"+compressedMark+"1", 1), Size: compressed.Size}
	if _, err := parseSegment(larger, w.Owner.Prefix(), w.Key); !errors.Is(err, snapshot.ErrSignature) {
		t.Errorf("a name with another size gives %v, want %v", err, snapshot.ErrSignature)
	}
	must(t, w.Withdraw(t.Context(), compressed))
	if l, err := w.ListSegments(t.Context()); err != nil || len(l.Segments) != 2 || len(l.Rejected) > 0 {
		t.Errorf("after a withdrawal, got %+v, %v; want two segments", l, err)
	}
}
