package webhooks

import (
	"context"
	"reflect"
	"regexp"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// UserRules is what the gate needs for AdmissionRules, beside their verdicts.
type UserRules interface {
	// Check returns the reasons to refuse a new or changed rule.
	Check(context.Context, *v1alpha1.AdmissionRule) []cel.RuleProblem
	// Warnings returns the mistakes that do not keep a rule from being stored.
	Warnings(*v1alpha1.AdmissionRule) []cel.RuleProblem
	// NamespaceLabels returns the labels that a rule's namespaceSelector is compared with.
	NamespaceLabels(ctx context.Context, name string) (map[string]string, error)
}

// audited is the verdict in the decision metric for a finding of a rule with the action Audit.
const audited cel.Outcome = "audit"

// invalidRule ends the message that refuses an AdmissionRule.
const invalidRule = "invalid-rule"

// checkRule admits whatever leaves the spec as it is, so that a bad rule can always be deleted.
func (g *Gate) checkRule(ctx context.Context, review *reviewRequest, r *cel.Request, res resource) (*admissionv1.AdmissionResponse, error) {
	if g.userRules == nil {
		return nil, refuse(unknownResource, "AdmissionRules are refused because this webhook does not enforce them")
	}
	var findings []cel.Finding
	var warnings []string
	if r.Object != nil && !reflect.DeepEqual(r.Object["spec"], r.OldObject["spec"]) {
		rule := &v1alpha1.AdmissionRule{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(r.Object, rule); err != nil {
			return nil, refuse(badObject, "the AdmissionRule cannot be decoded: %v", err)
		}
		for _, p := range g.userRules.Check(ctx, rule) {
			findings = append(findings, cel.Finding{Rule: invalidRule, Outcome: cel.Deny, Field: p.Field, Message: text(invalidRule, "%s", p.Detail())})
		}
		if len(findings) == 0 {
			warnings = g.ruleWarnings(rule)
		}
	}
	verdict := cel.VerdictOf(findings)
	verdict.Warnings = warnings
	g.record(review, r, verdict)
	return respondTo(r, res, verdict), nil
}

var lineBreak = regexp.MustCompile(`\s*[\n\r\t]\s*`)

// ruleWarnings returns the warnings for a valid rule.
func (g *Gate) ruleWarnings(rule *v1alpha1.AdmissionRule) (warnings []string) {
	for _, p := range append(g.userRules.Warnings(rule), cel.ExpiredExceptions(rule, g.now())...) {
		// The API server drops a warning with a line break.
		warnings = append(warnings, p.Field+": "+lineBreak.ReplaceAllString(p.Detail(), " "))
	}
	return warnings
}
