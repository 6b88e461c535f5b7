package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
)

// judgeInvalid runs a case that expects a refusal by the schema. Such a case covers no condition and
// kills no mutant, since its verdict does not depend on a rule.
func judgeInvalid(ctx context.Context, name string, t *trial) results.CaseResult {
	var faults []manifestfile.Fault
	if r := t.request; r.Object != nil {
		_, faults = t.of.Admit(r.Object, r.OldObject, r.Subresource)
		if r.OldObject != nil {
			faults = t.of.WithoutOmissions(faults, r.OldObject)
		}
	}
	var said []string
	for _, f := range faults {
		said = append(said, f.Problem)
	}
	layer := results.LayerResult{Layer: results.SchemaLayer, Verdict: cel.Allow}
	if len(faults) > 0 {
		layer.Verdict = casefile.SchemaRefusal
		if !manifestfile.BlocksRules(faults) { // The API server then adds the objections of the CRD's rules.
			for _, f := range t.of.JudgeByCRD(ctx, t.request).Findings {
				said = append(said, f.Message)
			}
		}
	}
	if want := t.c.Expect.Common; !slices.ContainsFunc(said, want.Accepts) {
		layer.Failures = []string{fmt.Sprintf("the verdict differs\nwant: %s\ngot:  %s",
			want.DescribeWithMessage(), cmp.Or(strings.Join(said, "\n      "), "the schema accepts the object"))}
	}
	return results.CaseResult{Rule: name, Name: t.c.Name, At: t.c.At, Layers: []results.LayerResult{layer}, Passed: len(layer.Failures) == 0}
}
