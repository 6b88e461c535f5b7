package admission

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"github.com/quorate/quorate/cel/suite/manifestcheck"
	"github.com/quorate/quorate/test/harness/manual"
)

// TestManualPassesStrictCheck gives each block's manifests to policy check --strict.
func TestManualPassesStrictCheck(t *testing.T) {
	pages, err := manual.ReadAll(shared.Root)
	must(t, err)
	passed := 0
	for _, page := range pages {
		for i, block := range page.Blocks {
			manifests := manifestsIn(t, shared.Root, page.Path, block)
			if len(manifests) == 0 {
				continue
			}
			data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": manifests})
			must(t, err)
			inputs := []manifestcheck.Input{{Name: fmt.Sprintf("%s, block %d", page.Path, i+1), Data: data}}
			report, err := manifestcheck.Check(t.Context(), fstest.MapFS{}, inputs, manifestcheck.CheckOptions{Strict: true, Now: time.Now()})
			must(t, err)
			if passed += report.Summary.Passed; report.Failed() {
				t.Errorf("%+v\n%+v", report.Problems, report.Cases)
			}
		}
	}
	t.Logf("%d manifests", passed)
	if passed == 0 {
		t.Error("found no manifest")
	}
}
