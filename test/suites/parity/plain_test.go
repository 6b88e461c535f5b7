package parity

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/internal/testing/parity"
)

type object = map[string]any

// objections runs case files beside manifests, and returns the messages of the denials and errors by
// case name. Each case expects an allowance, so that its failure lists them.
func objections(t *testing.T, files fstest.MapFS, caseFiles ...object) map[string][]string {
	t.Helper()
	for i, file := range caseFiles {
		file["defaults"] = object{"expect": "allow"}
		data, err := json.Marshal(file)
		must(t, err)
		files[fmt.Sprintf("cases-%d_test.yaml", i)] = &fstest.MapFile{Data: data}
	}
	report, err := suite.Run(t.Context(), files, []suite.Target{{Dir: "."}}, suite.Options{})
	must(t, err)
	if len(report.Problems) > 0 {
		t.Fatalf("the suite has %d problems, such as %+v", len(report.Problems), report.Problems[0])
	}
	found := map[string][]string{}
	for _, c := range report.Cases {
		found[c.Name] = append([]string{}, found[c.Name]...)
		for _, failure := range c.Layers[0].Failures {
			_, got, _ := strings.Cut(failure, "\ngot:  ")
			for line := range strings.SplitSeq(got, "\n      ") {
				_, message, _ := strings.Cut(line, ": ")
				found[c.Name] = append(found[c.Name], message)
			}
		}
	}
	return found
}

// agreesWithPlainPolicies gives the suite the shipped policies and bindings, without the rule files.
func (h *hearing) agreesWithPlainPolicies(t *testing.T) {
	paths, err := filepath.Glob(filepath.Join(shared.Root, "manifests", "policy", "quorate-*.yaml"))
	must(t, err)
	files := fstest.MapFS{}
	var caseFiles []object
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(t, err)
		files[filepath.Base(path)] = &fstest.MapFile{Data: data}
		policy := strings.TrimSuffix(filepath.Base(path), ".yaml")
		var cases []object
		for i, one := range h.trials {
			if strings.HasPrefix(policy+"-", "quorate-"+one.Request.Resource+"-") {
				cases = append(cases, caseOf(strconv.Itoa(i), one.Request))
			}
		}
		caseFiles = append(caseFiles, object{"policy": policy, "cases": cases})
	}
	offline, refused := objections(t, files, caseFiles...), 0
	for i, one := range h.trials {
		got, ran := offline[strconv.Itoa(i)]
		// The API server returns only the first denial.
		server := h.verdicts[cel.LayerVAP][one.Request].Findings
		if !ran || len(server) == 0 && len(got) > 0 || len(server) > 0 && !slices.Contains(got, server[0].Message) {
			t.Errorf("pair %d: the API server says %v, and the suite %q", one.Number, server, got)
		}
		refused += min(len(server), 1)
	}
	t.Logf("%d policies, %d requests, %d refused", len(paths), len(h.trials), refused)
}

func caseOf(name string, r *cel.Request) object {
	c := object{
		"name": name, "raw": true, "operation": r.Operation, "subresource": r.Subresource, "old": r.OldObject, "new": r.Object,
		"user": object{"name": r.User.Username}, "dryRun": true,
	}
	if r.User.Username == parity.Restorer {
		c["allow"] = []object{{"verb": "override", "resource": "etcds"}, {"verb": "override", "resource": "talosclusters"}}
	}
	return c
}
