package parity

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/cel"
)

func TestShrinkKeepsOnlyWhatIsNeeded(t *testing.T) {
	g := productGenerator(t)
	hasVersion := func(p Pair) bool { return at(p.Request.Object, "spec", "etcd", "version") != nil }
	isCandidate := func(p Pair) bool {
		return p.Request.Subresource == cel.Main && hasVersion(p) && at(p.Request.Object, "spec", "etcd", "image") != nil
	}
	for p := range g.Pairs(20, isCandidate) {
		small := g.Shrink(p, hasVersion)
		if !hasVersion(small) || at(small.Request.Object, "spec", "etcd", "image") != nil || at(small.Request.OldObject, "spec", "etcd", "image") != nil {
			t.Errorf("pair %d shrinks to %v, want a version and no image", p.Number, small.Request.Object["spec"])
		}
		if !reflect.DeepEqual(p, g.Pair(p.Number)) {
			t.Errorf("shrinking has changed pair %d", p.Number)
		}
	}
}
