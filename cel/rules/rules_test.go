package rules

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"
)

// A rule in a folder that policy.yaml does not list passes its own cases, but is never enforced.
func TestEachRuleIsInAListedFolder(t *testing.T) {
	var settings struct{ Folders []string }
	decode(t, "policy.yaml", &settings)
	known := append(settings.Folders, Components, "samples")
	err := fs.WalkDir(os.DirFS("."), ".", func(file string, _ fs.DirEntry, err error) error {
		if path.Ext(file) == ".yaml" && file != "policy.yaml" && file != "protocols.yaml" && !slices.Contains(known, path.Dir(file)) {
			t.Errorf("%s: move the file into one of the folders that policy.yaml lists, or list its folder there", file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func decode(t *testing.T, file string, into any) {
	t.Helper()
	data, err := FS.ReadFile(file)
	if err == nil {
		err = yaml.Unmarshal(data, into)
	}
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}
