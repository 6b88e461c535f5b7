package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNotices(t *testing.T) {
	module := t.TempDir()
	for _, name := range []string{"NOTICE", "copied/deep/license.go", "unused/LICENSE"} {
		write(t, filepath.Join(module, name), "text of "+name, 0o644)
	}
	listed := "example.com/m v1.0.0\t" + module + "\t" + filepath.Join(module, "copied", "deep") + "\n"
	if _, err := notices(listed); err == nil || !strings.Contains(err.Error(), "example.com/m v1.0.0 has no license file") {
		t.Errorf("for a module without a license, the error is %v", err)
	}
	for _, name := range []string{"LICENSE.md", "copied/COPYING"} {
		write(t, filepath.Join(module, name), "text of "+name, 0o644)
	}
	text, err := notices(listed + listed)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"LICENSE.md": 1, "NOTICE": 1, "copied/COPYING": 1, "copied/deep/license.go": 0, "unused/LICENSE": 0} {
		if got := strings.Count(text, "example.com/m v1.0.0: "+name+"\n\ntext of "+name+"\n"); got != want {
			t.Errorf("%s is there %d times, want %d:\n%s", name, got, want, text)
		}
	}
}

// Every module that a release links has a license.
func TestNoticesOfEachPlatform(t *testing.T) {
	for _, p := range platforms {
		out := t.TempDir()
		if err := writeNotices(t.Context(), "..", out, p, p.programs()); err != nil {
			t.Fatalf("%s: %v", p, err)
		}
		text, err := os.ReadFile(filepath.Join(out, noticesFile))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"== The Go standard library: LICENSE\n", "== go.etcd.io/etcd/client/v3 v", "Apache License"} {
			if !strings.Contains(string(text), want) {
				t.Errorf("the notices of %s lack %q", p, want)
			}
		}
	}
}
