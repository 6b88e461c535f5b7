package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Installed alerts link to the main branch, whichever release they are from.
func TestReleasedLinksResolve(t *testing.T) {
	links, err := os.ReadFile(filepath.Join("testdata", "released-links.txt"))
	if err != nil {
		t.Fatal(err)
	}
	pages := readPages(t)
	for line := range strings.Lines(string(links)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		file, anchor, _ := strings.Cut(strings.TrimSpace(line), "#")
		if page, exists := pages[file]; !exists || anchor != "" && !page.Anchors[anchor] {
			t.Errorf("the manual lacks what a release links to: %s", line)
		}
	}
}

func TestChartHasTheNewestRelease(t *testing.T) {
	newest := regexp.MustCompile("`v([0-9.]+)`").FindStringSubmatch(readSections(t, "docs/operate/upgrade.md")["releases"])
	if newest == nil {
		t.Fatal("the table of releases has no version")
	}
	chart, err := os.ReadFile(filepath.Join(root, "manifests", "chart", "Chart.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(chart), "\nversion: "+newest[1]+"\n") {
		t.Errorf("the chart's version is not %s", newest[1])
	}
}
