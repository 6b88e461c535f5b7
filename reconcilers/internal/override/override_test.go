package override

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestUpdate(t *testing.T) {
	// Each letter is the UID of a pod with the same name.
	list := func(uids string) (out []v1alpha1.Override) {
		for _, uid := range uids {
			out = append(out, v1alpha1.Override{Kind: "Pod", Name: "main-0", UID: string(uid)})
		}
		return out
	}
	for name, c := range map[string]struct{ recorded, found, seen, inForce, unreported string }{
		"new":                    {"", "a", "a", "a", "a"},
		"unchanged":              {"a", "a", "", "a", ""},
		"seen after its report":  {"a", "", "a", "", ""},
		"ended before its check": {"", "", "a", "", "a"},
		"on a recreated object":  {"a", "b", "", "b", "b"},
	} {
		inForce, unreported := Update(list(c.recorded), list(c.found), list(c.seen))
		if fmt.Sprint(inForce, unreported) != fmt.Sprint(list(c.inForce), list(c.unreported)) {
			t.Errorf("%s: %v are in force, and %v unreported", name, inForce, unreported)
		}
	}
	if inForce, _ := Update(nil, make([]v1alpha1.Override, 100), nil); len(inForce) != Max {
		t.Errorf("the status would list %d overrides", len(inForce))
	}
}
