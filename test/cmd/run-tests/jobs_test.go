package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/tiers"
)

// A failure must reach the exit code, and only the selected tests may run.
func TestRunJob(t *testing.T) {
	module := t.TempDir()
	for name, content := range map[string]string{
		"go.mod":    "module example.com/m\n\ngo 1.26\n",
		"m_test.go": "package m\n\nimport \"testing\"\n\nfunc TestGood(t *testing.T) {}\n\nfunc TestGoodButNot(t *testing.T) { t.Fail() }\n",
	} {
		if err := os.WriteFile(filepath.Join(module, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for test, fails := range map[string]bool{"TestGood": false, "TestGoodButNot": true} {
		var events strings.Builder
		err := runJob(t.Context(), tiers.Job{Module: module, Packages: []string{"./"}, Tests: []string{test}}, nil, &lineWriter{out: &events})
		if (err != nil) != fails || strings.Count(events.String(), `"Action":"run"`) != 1 {
			t.Errorf("%s: error %v, events:\n%s", test, err, &events)
		}
	}
}
