package cel_test

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/cel"
)

// Two requests can be admitted on the same live state, so the manual has to say what then happens for each such rule.
func TestEachLiveRuleHasItsRace(t *testing.T) {
	const page = "docs/development/races.md"
	text, err := os.ReadFile("../" + page)
	if err != nil {
		t.Fatal(err)
	}
	var firstColumn string
	for line := range strings.Lines(string(text)) {
		if row, isRow := strings.CutPrefix(line, "|"); isRow {
			cell, _, _ := strings.Cut(row, "|")
			firstColumn += cell
		}
	}
	for _, folder := range []string{".", "components"} {
		catalogue, err := cel.Load(os.DirFS("rules"), folder)
		if err != nil {
			t.Fatal(err)
		}
		for _, rule := range catalogue.Rules {
			if len(rule.Live) > 0 && !strings.Contains(firstColumn, "`"+rule.ID+"`") {
				t.Errorf("the rule %s reads live state, and has no row in %s", rule.ID, page)
			}
		}
	}
}
