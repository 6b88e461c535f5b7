package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// figurePattern matches a number, with its unit if it has one.
	figurePattern = regexp.MustCompile(`\d+(?:[.,]\d+)*(?: (?:s|ms|µs|MiB|GiB|million)\b)?`)
	// performanceLink captures the anchor of a link to the page on performance.
	performanceLink = regexp.MustCompile(`\(docs/operate/performance\.md#([^)]+)\)`)
)

// readSections returns the text under each second-level heading of a page, by the heading's anchor.
func readSections(t *testing.T, path string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	sections := map[string]string{}
	for _, section := range strings.Split(string(text), "\n## ")[1:] {
		heading, body, _ := strings.Cut(section, "\n")
		sections[anchorOf(heading)] = body
	}
	return sections
}

// A line of the README that has a measured figure links to the section that has the same figure.
func TestREADMEFiguresAreOnThePerformancePage(t *testing.T) {
	readme, page := readSections(t, "README.md"), readSections(t, "docs/operate/performance.md")
	if !figurePattern.MatchString(readme["performance"]) {
		t.Fatal("README.md has no figure under the heading Performance")
	}
	for anchor, section := range readme {
		for line := range strings.Lines(section) {
			figures, link := figurePattern.FindAllString(line, -1), performanceLink.FindStringSubmatch(line)
			if link == nil {
				// Elsewhere, a number without a unit is a version or a count.
				if slices.ContainsFunc(figures, func(figure string) bool { return anchor == "performance" || strings.Contains(figure, " ") }) {
					t.Errorf("this line of README.md has figures, but no link to a section of the page on performance: %s", line)
				}
				continue
			}
			measured := figurePattern.FindAllString(page[link[1]], -1)
			for _, figure := range figures {
				if !slices.Contains(measured, figure) {
					t.Errorf("README.md has the figure %s, but performance.md#%s does not", figure, link[1])
				}
			}
		}
	}
}
