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

func TestChooseSlices(t *testing.T) {
	all := []tiers.Slice{{Number: 1, Name: "part 1 of 2"}, {Number: 2, Name: "suite, TestMatrix"}}
	for _, word := range []string{"2", "Matrix"} {
		if chosen, err := chooseSlices(all, []string{word}); err != nil || len(chosen) != 1 || chosen[0].Number != 2 {
			t.Errorf("%s: got %v, %v; want slice 2", word, chosen, err)
		}
	}
	for _, number := range []string{"0", "3", "two"} {
		if _, err := chooseSlices(all, []string{number}); err == nil || !strings.Contains(err.Error(), "give a number from 1 to 2") {
			t.Errorf("slice %s: error is %v", number, err)
		}
	}
}
