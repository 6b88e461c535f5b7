package guard

import "testing"

//
func TestCompareScaling(t *testing.T) {
	for _, c := range []struct {
		name     string
		sizes    Sizes
		leftover bool
		want     Outcome
	}{
		{"lower than the StatefulSet", Sizes{3, 5}, false, Proceed},
		{"lower, with members beyond", Sizes{3, 5}, true, Proceed},
		{"equal", Sizes{3, 3}, false, Finish},
		{"equal, with members beyond", Sizes{3, 3}, true, Proceed},
		{"higher", Sizes{5, 3}, false, Recompute},
		{"higher, with members beyond", Sizes{5, 3}, true, Recompute},
		{"hibernating", Sizes{0, 3}, true, Rest},
		{"hibernated", Sizes{0, 0}, false, Rest},
	} {
		if got := CompareScaleIn(c.sizes, c.leftover); got != c.want {
			t.Errorf("%s: a scale-in is to %s, not to %s", c.name, c.want, got)
		}
	}
}

//
func TestCompareBootstrapRemoval(t *testing.T) {
	for _, c := range []struct {
		name           string
		sizes          Sizes
		joined, listed []string
		want           Outcome
	}{
		{"one left the list", Sizes{3, 3}, []string{"s0", "s1"}, []string{"s0"}, Proceed},
		{"unset", Sizes{3, 3}, []string{"s0"}, nil, Proceed},
		{"put back", Sizes{3, 3}, []string{"s0", "s1"}, []string{"s1", "s0"}, Finish},
		{"all removed", Sizes{3, 3}, nil, nil, Finish},
		{"hibernating", Sizes{0, 3}, []string{"s0"}, nil, Rest},
	} {
		if got := CompareBootstrapRemoval(c.sizes, c.joined, c.listed); got != c.want {
			t.Errorf("%s: %s, not %s", c.name, got, c.want)
		}
	}
}
