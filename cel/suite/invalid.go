package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
)

// judgeInvalid runs a case that expects a refusal by the schema. Such a case covers no condition and
// kills no mutant, since its verdict does not depend on a rule.
func judgeInvalid(ctx context.Context, name string, t *trial) CaseResult {
	var faults []fault
	if r := t.request; r.Object != nil {
		_, faults = t.of.admit(r.Object, r.OldObject, r.Subresource)
		if r.OldObject != nil {
			faults = t.of.withoutOmissions(faults, r.OldObject)
		}
	}
	var said []string
	for _, f := range faults {
		said = append(said, f.problem)
	}
	layer := LayerResult{Layer: schemaLayer, Verdict: cel.Allow}
	if len(faults) > 0 {
		layer.Verdict = SchemaRefusal
		if !blocksRules(faults) { // The API server then adds the objections of the CRD's rules.
			for _, f := range t.of.judgeByCRD(ctx, t.request).Findings {
				said = append(said, f.Message)
			}
		}
	}
	if want := t.c.Expect.Common; !slices.ContainsFunc(said, want.accepts) {
		layer.Failures = []string{fmt.Sprintf("the verdict differs\nwant: %s\ngot:  %s",
			want.describeWithMessage(), cmp.Or(strings.Join(said, "\n      "), "the schema accepts the object"))}
	}
	return CaseResult{Rule: name, Name: t.c.Name, At: t.c.At, Layers: []LayerResult{layer}, Passed: len(layer.Failures) == 0}
}
