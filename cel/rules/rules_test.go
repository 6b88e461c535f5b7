package rules

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// A rule in a folder that policy.yaml does not list passes its own cases, but is never enforced.
func TestEachRuleIsInAListedFolder(t *testing.T) {
	var settings struct{ Folders []string }
	decode(t, "policy.yaml", &settings)
	known := append([]string{Components, "samples"}, settings.Folders...)
	err := fs.WalkDir(os.DirFS("."), ".", func(file string, _ fs.DirEntry, err error) error {
		if path.Ext(file) == ".yaml" && file != "policy.yaml" && file != "shared.yaml" && !slices.Contains(known, path.Dir(file)) {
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

var (
	comment = regexp.MustCompile(`(?m)^ *//.*\n`)
	quoted  = regexp.MustCompile(`'(\\.|[^'\\])*'`)
)

// A longer expression cannot be read aloud. A CRD's rule cannot have variables, so comments divide it instead.
func TestExpressionsAreShort(t *testing.T) {
	const limit = 400
	files, err := fs.Glob(FS, "*/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d files, with the error %v", len(files), err)
	}
	for _, file := range append(files, "shared.yaml") {
		if strings.HasSuffix(file, "_test.yaml") {
			continue
		}
		var rule struct {
			Expression, MessageExpression string
			Variables                     []struct{ Name, Expression string }
			Layers                        []string
		}
		decode(t, file, &rule)
		// The sentences of a message do not count.
		expressions := map[string]string{"expression": rule.Expression, "messageExpression": quoted.ReplaceAllString(rule.MessageExpression, "")}
		for _, v := range rule.Variables {
			expressions["variables."+v.Name] = v.Expression
		}
		for name, expression := range expressions {
			parts, remedy := []string{expression}, "name its parts with variables"
			if slices.Contains(rule.Layers, "crd") {
				parts, remedy = comment.Split(expression, -1), "divide it with // comments"
			}
			for _, part := range parts {
				if len(part) > limit {
					t.Errorf("%s: %s has %d characters in one piece, want at most %d: %s", file, name, len(part), limit, remedy)
				}
			}
		}
	}
}
