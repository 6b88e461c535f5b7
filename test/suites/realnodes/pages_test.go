//go:build linux

package realnodes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// pageSection has the code blocks under one heading of a page.
type pageSection struct {
	heading string
	// commands are those of the sh blocks, in order.
	commands []string
	// yaml is the text of the yaml blocks.
	yaml string
}

// readSections returns the sections of a page in docs that have commands, in order.
func readSections(t *testing.T, page string) []pageSection {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(shared.Root(), "docs", page))
	must(t, err)
	sections := []pageSection{{}}
	var fence string // The line that opened the current code block.
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", "")) {
		section, trimmed := &sections[len(sections)-1], strings.TrimSpace(line)
		switch {
		case fence == "" && strings.HasPrefix(line, "#"):
			sections = append(sections, pageSection{heading: strings.TrimLeft(trimmed, "# ")})
		case fence == "" && strings.HasPrefix(trimmed, "```"):
			fence = trimmed
		case trimmed == "```":
			fence = ""
		case fence == "```sh":
			section.commands = append(section.commands, trimmed)
		case fence == "```yaml":
			section.yaml += line
		}
	}
	return slices.DeleteFunc(sections, func(s pageSection) bool { return len(s.commands) == 0 })
}
