package plan

import (
	"slices"
	"strings"
	"testing"
)

// Whoever agrees is warned of a backup that cannot be read in the snapshot.
func TestUnreadableBackup(t *testing.T) {
	b := known()
	b.found.Backups[0].Spec = nil
	p, err := planned(t, b, Request{}, world()...)
	if err != nil || len(p.Blocked) != 0 {
		t.Fatalf("%v, blocked %v", err, p.Blocked)
	}
	told := func(w string) bool {
		return strings.HasPrefix(w, "The spec of backup nightly in the snapshot could not be read")
	}
	if !slices.ContainsFunc(p.Warnings, told) {
		t.Errorf("got %q", p.Warnings)
	}
}
