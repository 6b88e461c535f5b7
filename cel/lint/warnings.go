package lint

import (
	"cmp"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
)

// Warnings returns the likely mistakes of a rule that Check accepts, such as the read of an optional
// field without a guard. They are no reason to refuse the rule. The time that it takes is bounded.
func (c RuleChecker) Warnings(a *v1alpha1.AdmissionRule) []cel.RuleProblem {
	return cel.InSpec(Warnings(cel.FromAdmissionRule(a), v1alpha1.Group, c.CRDs))
}

// Warnings is RuleChecker.Warnings for any rule of an API group. The fields are those of a rule
// file. Reads are checked only for the resources that have one of the CRDs.
func Warnings(r *cel.Rule, group string, crds []*apiextensionsv1.CustomResourceDefinition) []cel.RuleProblem {
	var all []cel.RuleProblem
	for _, resource := range r.AppliesTo() {
		all = append(all, unguardedReads(r, resource, func(resource string) *schemaNode { return storedSchema(group, resource, crds) })...)
	}
	slices.SortFunc(all, func(a, b cel.RuleProblem) int {
		return cmp.Or(cmp.Compare(a.Field, b.Field), a.Line-b.Line, a.Column-b.Column, cmp.Compare(a.Message, b.Message))
	})
	// One read can lack several fields on its path.
	all = slices.CompactFunc(all, func(a, b cel.RuleProblem) bool { return a.Field == b.Field && a.Line == b.Line && a.Column == b.Column })
	return append(all, r.ZoneWarnings()...)
}

// The steps of evaluation that the search for one absent field, and for all of them, may take. A
// search that ends early reports less, and never more.
const (
	stepsPerField = 30_000
	stepsPerRule  = 600_000
)

// unguardedReads takes each optional field that the rule reads to be absent, and looks for outcomes
// of the rule's other conditions with which that read decides the result. So it does not matter how a guard is written.
func unguardedReads(r *cel.Rule, resource string, schemaOf func(resource string) *schemaNode) (found []cel.RuleProblem) {
	p := newProbe(r, resource, schemaOf)
	if p == nil {
		return nil
	}
	left := stepsPerRule
	for _, operation := range r.RunsOn() {
		if operation == cel.Create && r.In(cel.LayerCRD) && r.Mentions(expr.OldSelf) {
			continue
		}
		survey := &scenario{probe: p, operation: operation, isSurvey: true, steps: stepsPerField}
		survey.run()
		for _, absent := range append([]string{""}, survey.optional...) {
			s := &scenario{probe: p, operation: operation, absent: absent, steps: min(left, stepsPerField)}
			for left -= s.steps; s.steps > 0; {
				for _, problem := range s.run() {
					if s.steps > 0 && !s.isVoid && !slices.Contains(found, problem) {
						found = append(found, problem)
					}
				}
				if !s.next() {
					break
				}
			}
			left += s.steps
		}
	}
	return found
}

// scenario is a request of which little is known: its operation, one absent field, and the outcomes
// of the conditions that the evaluation has met so far.
type scenario struct {
	*probe
	operation cel.Operation
	absent    string
	// choices are the outcomes of those conditions, in the order in which they are met.
	choices []bool
	met     int
	chosen  map[string]bool
	// isVoid is true if the evaluation has read another field that it takes to be absent. That field has a search of its own.
	isVoid bool
	// A survey evaluates all operands, to list the optional fields that are read.
	isSurvey bool
	optional []string
	steps    int
	// field is the expression that is being evaluated, and values has those of the variables.
	field  string
	values map[string]symbol
}

// run returns the reads that keep the rule from giving its verdict or its message.
func (s *scenario) run() []cel.RuleProblem {
	s.met, s.isVoid, s.chosen, s.values = 0, false, map[string]bool{}, map[string]symbol{}
	verdict := s.valueOf("expression")
	if verdict.failures != nil || !s.isSurvey && s.isTrue(verdict) {
		return verdict.failures
	}
	var failures []cel.RuleProblem
	for _, failure := range s.valueOf("messageExpression").failures {
		if failure.Field == "messageExpression" { // A variable's read is reported if the verdict depends on it.
			failures = append(failures, failure)
		}
	}
	return failures
}

// next moves on to the next combination of outcomes, depth first, and reports whether there is one.
func (s *scenario) next() bool {
	for i, choice := range slices.Backward(s.choices) {
		if choice {
			s.choices = append(s.choices[:i], false)
			return true
		}
	}
	return false
}

// choose returns the outcome of a condition that is not known. It is the same wherever the condition occurs.
func (s *scenario) choose(condition string) bool {
	outcome, ok := s.chosen[condition]
	if !ok {
		if s.met == len(s.choices) {
			s.choices = append(s.choices, true)
		}
		outcome = s.choices[s.met]
		s.met, s.chosen[condition] = s.met+1, outcome
	}
	return outcome
}

// expressionsOf returns the text of each of the rule's expressions by its field.
func expressionsOf(r *cel.Rule) map[string]string {
	all := map[string]string{"expression": r.Expression, "messageExpression": r.MessageExpression}
	for i, v := range r.Variables {
		all[cel.VariableField(i)] = v.Expression
	}
	for name, read := range r.Live {
		all[read.Field(name)] = cmp.Or(read.Name, read.Selector)
	}
	return all
}
