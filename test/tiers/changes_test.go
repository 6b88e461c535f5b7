package tiers

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

func TestNeeds(t *testing.T) {
	root := repository(suiteConfig + "targets: [{make: test-fuzz, minutes: 2}]")
	root[ChangesFile] = &fstest.MapFile{Data: []byte(`
- {paths: [guard/], suites: [test/suite], slices: [Matrix]}
- {paths: [webhooks/, guard/steps], slices: [test-fuzz, suite/TestMatrix]}`)}
	plan, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	for files, want := range map[string]string{
		"README.md guardian/a.go guard/a_test.go": "",
		"guard/deep/a.go":                         "test/suite for guard/deep/a.go; suite/TestMatrix for guard/deep/a.go; ",
		"webhooks/a.go guard/steps.go":            "test/suite for guard/steps.go; suite/TestMatrix for guard/steps.go; test-fuzz for webhooks/a.go; ",
		"test/suite/a_test.go":                    "test/suite for test/suite/a_test.go; ",
		"test/suite/deleted_test.go":              "test/suite for test/suite/deleted_test.go; ",
		"test/suite/tagged_test.go":               "test/suite for test/suite/tagged_test.go; suite/TestMatrix for test/suite/tagged_test.go; ",
	} {
		needs, err := plan.Needs(root, strings.Fields(files))
		var got string
		for _, need := range needs {
			got += fmt.Sprintf("%s for %s; ", need.Name, need.File)
		}
		if err != nil || got != want {
			t.Errorf("%s: got %q and the error %v, want %q", files, got, err, want)
		}
	}
	for entry, want := range map[string]string{
		"- {slices: [Gone]}":      `there is no slice "Gone"`,
		"- {suites: [test/gone]}": "test/gone is not a package with tests",
		"- {path: [guard/]}":      `unknown field "path"`,
	} {
		root[ChangesFile].Data = []byte(entry)
		if _, err := plan.Needs(root, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %s", entry, err, want)
		}
	}
}

// A path that was moved would select nothing, and nobody would notice.
func TestChangesNameWhatExists(t *testing.T) {
	root := os.DirFS("../..")
	plan, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	changes, err := readChanges(root)
	if err != nil {
		t.Fatal(err)
	}
	targets := makeTargets(t, root)
	for _, c := range changes {
		for _, prefix := range c.Paths {
			if found, err := fs.Glob(root, prefix+"*"); len(found) == 0 {
				t.Errorf("%s: no file begins with %s (%v)", ChangesFile, prefix, err)
			}
		}
		chosen, err := plan.slicesOf(c)
		if len(chosen) == 0 || err != nil {
			t.Errorf("%s: the entry for %v selects %d slices, with the error %v", ChangesFile, c.Paths, len(chosen), err)
		}
		for _, s := range chosen {
			if _, exists := targets[s.Make]; s.Make != "" && !exists {
				t.Errorf("%s: the Makefile has no target %s", ChangesFile, s.Make)
			}
		}
	}
}

func TestHelpFitsOnAScreenAndTheREADMEHasTheOtherTargets(t *testing.T) {
	const lines, columns, frame = 24, 120, 3 // The frame is an empty line, the pointer to the README, and the next prompt.
	root := os.DirFS("../..")
	readme, err := fs.ReadFile(root, "test/README.md")
	if err != nil {
		t.Fatal(err)
	}
	shown := 0
	for target, help := range makeTargets(t, root) {
		if help != "" {
			shown++
		} else if !strings.Contains(string(readme), "`"+target+"`") {
			t.Errorf("neither make help nor test/README.md lists the target %s", target)
		}
		if line := fmt.Sprintf("make %-13s %s", target, help); len(line) > columns {
			t.Errorf("this line of make help has %d columns, want at most %d: %s", len(line), columns, line)
		}
	}
	if shown+frame > lines {
		t.Errorf("make help lists %d targets, want at most %d: describe the others in test/README.md", shown, lines-frame)
	}
}

// makeTargets returns the Makefile's targets, each with its line of help, if it has one.
func makeTargets(t *testing.T, root fs.FS) map[string]string {
	t.Helper()
	makefile, err := fs.ReadFile(root, "Makefile")
	if err != nil {
		t.Fatal(err)
	}
	targets := map[string]string{}
	for _, phony := range regexp.MustCompile(`(?m)^\.PHONY: (.*)`).FindAllSubmatch(makefile, -1) {
		for target := range strings.FieldsSeq(string(phony[1])) {
			targets[target] = ""
		}
	}
	for _, help := range regexp.MustCompile(`(?m)^([a-z0-9-]+):.*## (.*)`).FindAllSubmatch(makefile, -1) {
		targets[string(help[1])] = string(help[2])
	}
	return targets
}
