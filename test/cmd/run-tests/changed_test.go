package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/tiers"
)

func TestPlanOfChanges(t *testing.T) {
	r := newRepository(t)
	r.write("edited.go", "")
	r.write("old/moved.go", "package moved")
	r.commit(tiers.ChangesFile, "[{paths: [old/], suites: [suite]}]")
	r.must(r.git(t.Context(), "checkout", "-b", "base"))
	r.commit("only-on-base.go", "")
	r.must(r.git(t.Context(), "checkout", "-"))
	r.must(r.git(t.Context(), "mv", "old", "new"))
	r.commit("committed.go", "")
	r.write("edited.go", "package edited")
	r.write("ä new.go", "")
	r.write("bin/ignored", "")

	files, err := r.changedFiles(t.Context(), "base")
	if want := []string{"committed.go", "edited.go", "new/moved.go", "old/moved.go", "ä new.go"}; err != nil || !slices.Equal(files, want) {
		t.Errorf("got the files %q and the error %v, want %q", files, err, want)
	}
	var out strings.Builder
	needed, err := r.planChanged(t.Context(), &out, "base")
	want := "slice suite (about 2 min), for old/moved.go\n== files changed since base: 5. Slices that they need: 1, about 2 min\n"
	if err != nil || out.String() != want || len(needed) != 1 || needed[0].Command() != "make test-suite SUITE=suite" {
		t.Errorf("got %v, the error %v and the output\n%swant\n%s", needed, err, &out, want)
	}
	if _, err := r.planChanged(t.Context(), &out, "misspelt"); err == nil || !strings.HasPrefix(err.Error(), "compare with misspelt (BASE=") {
		t.Errorf("an unknown base gave the error %v", err)
	}
}
