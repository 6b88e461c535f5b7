package yamlfile

import (
	"fmt"
	"strings"
	"testing"
)

// repeated returns a document whose aliases repeat a value ten times on each level.
func repeated(value string, levels int) string {
	text := "l0: &l0 " + value + "\n"
	for i := range levels {
		text += fmt.Sprintf("l%d: &l%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*l%d, ", i), 10))
	}
	return text
}

func TestLimitOfAliases(t *testing.T) {
	const refusal = "YAML aliases add more than 4 MiB to the file; repeat less with them"
	long := strings.Repeat("x", 100_000)
	for _, c := range []struct{ name, text, want string }{
		{"a long string", repeated(long, 3), "f:3:25: " + refusal},
		{"a long string, a few times", repeated(long, 1), ""},
		{"empty values", repeated("''", 30), "f:7:10: " + refusal},
		{"documents that are each below the limit", strings.Repeat("---\n"+repeated("''", 4), 11), "f:66:35: " + refusal},
		{"a large file", strings.Repeat("---\n"+repeated(long[:10_000], 1), 50), ""},
		{"a cycle", "a: &a [*a]", "f:1:8: the alias *a refers to a value that contains it"},
	} {
		got := ""
		if _, problem := Documents("f", []byte(c.text)); problem != nil {
			got = problem.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
