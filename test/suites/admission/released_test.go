package admission

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/manual"
)

// releasedManual is the commit of release 0.7, whose manual must keep working.
const releasedManual = "f23834e8"

// TestManifestsInTheReleasedManual creates the manifests of the released user pages and samples. None needs an upgrade step for that.
func TestManifestsInTheReleasedManual(t *testing.T) {
	count := 0
	for path, manifests := range releasedManifests(t, extractReleasedManual(t)) {
		for _, manifest := range manifests {
			if manifest["apiVersion"] != "cert-manager.io/v1" { // cert-manager is not installed.
				count++
				createWithReferences(t, path, namespace(t), manifest)
			}
		}
	}
	if want := 66; count != want {
		t.Errorf("found %d manifests, want %d", count, want)
	}
}

// extractReleasedManual returns a directory with the released user pages and samples.
func extractReleasedManual(t *testing.T) (root string) {
	t.Helper()
	archive, err := exec.CommandContext(t.Context(), "git", "-C", shared.Root, "archive", releasedManual,
		"README.md", "docs", ":!docs/development", "manifests/samples", "cel/rules/samples").Output()
	if err != nil {
		t.Skipf("NOT TESTED: the manual of %s, which this clone does not have; git fetch --unshallow brings it: %v", releasedManual, err)
	}
	root = t.TempDir()
	tar := exec.CommandContext(t.Context(), "tar", "-C", root, "-xf", "-")
	tar.Stdin = bytes.NewReader(archive)
	must(t, tar.Run())
	return root
}

// releasedManifests returns the manifests under root, by the path of their page or sample.
func releasedManifests(t *testing.T, root string) map[string][]map[string]any {
	t.Helper()
	manifests := map[string][]map[string]any{}
	must(t, fs.WalkDir(os.DirFS(root), ".", func(path string, _ fs.DirEntry, err error) error {
		switch {
		case strings.HasSuffix(path, ".md"):
			page, err := manual.Read(root, path)
			must(t, err)
			for _, block := range page.Blocks {
				manifests[path] = append(manifests[path], manifestsIn(t, root, path, block)...)
			}
		case strings.HasSuffix(path, ".yaml") && !strings.HasSuffix(path, "_test.yaml"):
			text, err := os.ReadFile(filepath.Join(root, path))
			must(t, err)
			for document := range strings.SplitSeq(string(text), "\n---\n") {
				manifests[path] = append(manifests[path], decode(t, document))
			}
		}
		return err
	}))
	return manifests
}
