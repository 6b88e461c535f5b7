package changes

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
)

// Each revision is followed by a lease with that revision as its ID. The result lists each entry's kind and number.
func TestExtractionEndsExactlyAtTheBaseAndTheTarget(t *testing.T) {
	w := newWorld(t)
	w.begin(10)
	var segments []Segment
	for revision := int64(11); revision <= 14; revision++ {
		segments = append(segments, w.record(revision)[0], w.recordLease(revision, 60))
	}
	for _, c := range []struct {
		base, target int64
		want         string
	}{
		{10, 10, "L11 L12 L13 L14"},
		{10, 11, "p11 l11 L12 L13 L14"},
		{10, 14, "p11 l11 p12 l12 p13 l13 p14 l14"},
		{12, 12, "l11 p12 l12 L13 L14"},
		{12, 13, "l11 p12 l12 p13 l13 L14"},
	} {
		var stream bytes.Buffer
		must(t, w.extract(t.Context(), Point{Base: snapshot.Meta{Revision: c.base}, Segments: segments, Revision: c.target}, &stream))
		var entries []string
		for e, err := range snapshot.Entries(&stream, int64(stream.Len())) {
			must(t, err)
			entries = append(entries, fmt.Sprintf("%c%d", e.Kind, e.Number))
		}
		if got := strings.Join(entries, " "); got != c.want {
			t.Errorf("from revision %d to %d: got %s, want %s", c.base, c.target, got, c.want)
		}
	}
}
