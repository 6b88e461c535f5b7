package manual

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

const root = "../../.."

func readPages(t *testing.T) map[string]Page {
	t.Helper()
	pages, err := ReadAll(root)
	if err != nil {
		t.Fatal(err)
	}
	byPath := map[string]Page{}
	for _, page := range pages {
		byPath[page.Path] = page
	}
	return byPath
}

// resolve returns the file that a link leads to, or "" for a link to another site.
func resolve(from Page, link string) (file, anchor string) {
	file, anchor, _ = strings.Cut(link, "#")
	switch {
	case strings.Contains(file, ":"):
		return "", ""
	case file == "":
		return from.Path, anchor
	}
	return path.Join(path.Dir(from.Path), file), anchor
}

func TestLinksResolve(t *testing.T) {
	pages := readPages(t)
	for _, page := range pages {
		for _, link := range page.Links {
			file, anchor := resolve(page, link)
			if file == "" {
				continue
			}
			if _, err := os.Stat(filepath.Join(root, file)); err != nil {
				t.Errorf("%s links to %s, which does not exist", page.Path, link)
			} else if anchor != "" && !pages[file].Anchors[anchor] {
				t.Errorf("%s links to %s, but %s has no such heading", page.Path, link, file)
			}
		}
	}
}

func TestEveryAlertLinksToASection(t *testing.T) {
	rules, err := os.ReadFile(filepath.Join(root, "manifests", "chart", "files", "alerts.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	pages := readPages(t)
	for _, alert := range strings.Split(string(rules), "- alert: ")[1:] {
		name, _, _ := strings.Cut(alert, "\n")
		_, link, _ := strings.Cut(alert, "runbook_url: https://github.com/quorate/quorate/blob/main/")
		link, _, _ = strings.Cut(link, "\n")
		if file, anchor, _ := strings.Cut(link, "#"); !pages[file].Anchors[anchor] {
			t.Errorf("alert %s links to %q, which is not a section of the manual", name, link)
		}
	}
}

func TestIndexLinksToEveryPage(t *testing.T) {
	pages := readPages(t)
	index := pages["docs/README.md"]
	delete(pages, "README.md")
	delete(pages, index.Path)
	for _, link := range index.Links {
		file, _ := resolve(index, link)
		delete(pages, file)
	}
	for file := range pages {
		t.Errorf("docs/README.md does not link to %s", file)
	}
}

// Messages, samples and comments name pages too.
func TestNamedPagesExist(t *testing.T) {
	grep := exec.CommandContext(t.Context(), "git", "grep", "-IoE", `docs/[a-z/-]+\.md`, "--", ".",
		":!test/checklist/checklist_test.go", ":!test/suites/released/testdata")
	grep.Dir = root
	out, err := grep.Output()
	if err != nil {
		t.Skipf("git cannot search this tree: %v", err)
	}
	pages := readPages(t)
	for line := range strings.Lines(string(out)) {
		file, named, _ := strings.Cut(strings.TrimSpace(line), ":")
		if _, ok := pages[named]; !ok {
			t.Errorf("%s names %s, which does not exist", file, named)
		}
	}
}
