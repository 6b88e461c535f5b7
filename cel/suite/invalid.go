package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/quorate/quorate/cel"
)

// schemaLayer stands in a report for the API server's validation, which precedes all rules.
const schemaLayer cel.Layer = "schema"

func (c *Case) expectsInvalid() bool { return c.Expect.Common.Verdict == SchemaRefusal }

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

// withoutOmissions leaves out the required fields that the old object lacks too, because cases are brief.
func (k *kind) withoutOmissions(faults []fault, old map[string]any) []fault {
	omitted := only(k.valueFaults(old, nil), field.ErrorTypeRequired)
	return slices.DeleteFunc(faults, func(f fault) bool {
		return slices.ContainsFunc(omitted, func(other fault) bool { return other.problem == f.problem })
	})
}

// removedFields returns the required fields that an update removes.
func (k *kind) removedFields(object, old map[string]any) []fault {
	if object == nil || old == nil {
		return nil
	}
	return slices.DeleteFunc(only(k.valueFaults(object, old), field.ErrorTypeRequired), func(f fault) bool { return !hasPath(old, f.path) })
}

// hasPath follows only mappings, because an index need not mean the same item in two lists.
func hasPath(value any, path []string) bool {
	for _, step := range path {
		fields, _ := value.(map[string]any)
		value = fields[step]
	}
	return value != nil
}
