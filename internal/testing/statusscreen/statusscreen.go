// Package statusscreen checks the output of quorate status NAME.
package statusscreen

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/base/screen"
)

// Check fails the test unless the output has at most 30 lines of 100 columns, has the texts wherever its lines break,
// and has a command with the given beginning on lines of its own. It returns that command as a shell reads it.
func Check(t testing.TB, output, beginning string, texts ...string) (command string) {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(output, "\n"), "\n")
	t.Logf("the status has %d lines:\n%s", len(lines), output)
	if len(lines) > 30 || slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > 100 }) {
		t.Error("the status does not fit into 30 lines of 100 columns")
	}
	pasted := strings.ReplaceAll(output, "\\\n", "")
	for _, text := range texts {
		if !strings.Contains(words(pasted), words(text)) {
			t.Errorf("the status lacks %q", text)
		}
	}
	for line := range strings.Lines(pasted) {
		if strings.HasPrefix(line, "    ") && strings.HasPrefix(screen.Line(line), beginning) {
			return screen.Line(line)
		}
	}
	t.Errorf("the status has no command that begins with %q", beginning)
	return ""
}

// words drops the punctuation that changes when a command is taken out of its sentence.
func words(text string) string {
	return screen.Line(strings.NewReplacer("(", "", ")", "", ":", "", ".", "", ",", "").Replace(text))
}
