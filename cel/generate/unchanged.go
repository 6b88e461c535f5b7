package generate

import (
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
)

// unchangedDepth is that of spec.etcd. Many rules share a comparison at this depth, while deeper ones would cost as much as the rules.
const unchangedDepth = 2

// unchangedVariables returns policy variables that are all true for an update that changes nothing that a rule reads. The Etcd's policy
// has over 50 rules, and an update, also of the status, concerns few of them.
//
// Skipping the others relies on what WebhookCondition requires of the webhook's rules: they allow an update that changes nothing.
// A rule that this does not hold for, or that reads a whole spec, gets no variables.
func unchangedVariables(r *cel.Rule) (variables []admissionregistrationv1.Variable, _ error) {
	if !r.In(cel.LayerWebhook) || !slices.Equal(r.AppliesTo(), []string{v1alpha1.ResourceEtcds}) ||
		!slices.Contains(r.RunsOn(), cel.Update) || refusesUnchanged(r) {
		return nil, nil
	}
	fields, err := decidingFields(r)
	if err != nil {
		return nil, err
	}
	for _, field := range fields {
		if len(field) < unchangedDepth || !expr.IsIdentifier(field[0]) || !expr.IsIdentifier(field[1]) {
			return nil, nil
		}
		v := admissionregistrationv1.Variable{
			Name:       fmt.Sprintf("unchanged_%s_%s", field[0], field[1]),
			Expression: fmt.Sprintf("object != null && oldObject != null && object.?%[1]s.?%[2]s == oldObject.?%[1]s.?%[2]s", field[0], field[1]),
		}
		if !slices.Contains(variables, v) {
			variables = append(variables, v)
		}
	}
	return variables, nil
}

// unlessUnchanged gives an expression another value while the rule's fields are unchanged. Messages need that too, because the API
// server evaluates them also for a request that it admits.
func (c clause) unlessUnchanged(value, expression string) string {
	if len(c.unchanged) == 0 || expression == "" {
		return expression
	}
	var all []string
	for _, v := range c.unchanged {
		all = append(all, "variables."+v.Name)
	}
	return fmt.Sprintf("%s ? %s :\n%s", strings.Join(all, " && "), value, expression)
}
