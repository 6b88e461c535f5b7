package expr

import (
	"slices"
	"testing"
)

func TestVariableNamesAgreeWithTheParser(t *testing.T) {
	for _, expression := range []string{
		"variables.a + variables .\n b.c", "self.variables.a + self.?variables.b + myvariables.c",
		"'variables.a' + variables.b // variables.c",
		`"\"variables.a" + variables.b`, `r'\' + variables.a + R"\" + variables.b`, `'''it's variables.a''' + variables.b`,
		`'//' + variables.a`, "// it's\nvariables.a + ''", "1.0 + variables.a",
	} {
		var want []string
		for _, found := range References(expression) {
			want = append(want, found.Name)
		}
		if got := VariableNames(expression); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", expression, got, want)
		}
	}
}
