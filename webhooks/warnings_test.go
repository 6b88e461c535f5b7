package webhooks

import (
	"slices"
	"testing"
)

// A rule's warning reaches the user, on scale requests too.
func TestWarningsOfTheBuiltInRules(t *testing.T) {
	want := []string{"spec.replicas: 4 members have a failure tolerance of 1, the same as 3: use 3 or 5 (replicas-even)"}
	f := newFixture(t)
	f.lives(3, "7")
	f.options.Judge = newProduct(t).engine
	for name, body := range map[string]string{"update": reviewOf(fields{"object": etcd(4)}), "scale": reviewOf(scaling(`{"replicas":4}`))} {
		if got := f.ask(t, body); !got.Allowed || !slices.Equal(got.Warnings, want) {
			t.Errorf("%s: got %v, want an admission with the warnings %q", name, got, want)
		}
	}
}
