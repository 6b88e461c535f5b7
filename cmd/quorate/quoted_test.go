package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// unquoted is a command within a format that takes an argument as it comes.
var unquoted = regexp.MustCompile(`(kubectl|quorate|talosctl|etcdctl)( [-a-zA-Z0-9/=]+)* [-a-zA-Z0-9/=]*%[-+#0-9]*[a-z]`)

// A command that people are told to paste is written by shell.Command, which quotes.
func TestCommandsToPasteAreQuoted(t *testing.T) {
	if !unquoted.MatchString(`let it go on: quorate operation release %s/%s -n %s`) {
		t.Fatal("a command that takes its arguments as they come is not found")
	}
	root := os.DirFS("../..")
	for _, folder := range []string{"api", "cel", "guard", "certs", "manifests", "internal", "webhooks", "reconcilers", "cmd"} {
		err := fs.WalkDir(root, folder, func(file string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, file)
			for i, line := range strings.Split(string(source), "\n") {
				if found := unquoted.FindString(line); found != "" && !strings.Contains(found, "talosctl gen secrets") { // that one is a sentence
					t.Errorf("%s:%d: %q: write it with shell.Command", file, i+1, found)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
