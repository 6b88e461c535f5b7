package webhooks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// fixedRules finds a problem in every new AdmissionRule.
type fixedRules struct{ cel.OwnRules }

func (fixedRules) Check(*v1alpha1.AdmissionRule) []cel.RuleProblem {
	return []cel.RuleProblem{{Field: "spec.expression", Line: 2, Column: 7, Message: "undefined field"}}
}

func withOwnRule(t *testing.T, action v1alpha1.RuleAction, expression string) *fixture {
	t.Helper()
	rule := &v1alpha1.AdmissionRule{Spec: v1alpha1.AdmissionRuleSpec{Resource: "etcds", Action: action, Expression: expression, Message: "No."}}
	rule.Name = "own"
	f := newFixture(t)
	f.options.Own = fixedRules{cel.OwnRules{cel.CompileOwnRule(rule)}}
	return f
}

func TestOwnRulesOnlyAddRefusals(t *testing.T) {
	const mayScale = "authorizer.group('quorate.dev').resource('etcds').check('scale').allowed()"
	for _, tt := range []struct {
		name             string
		action           v1alpha1.RuleAction
		expression, user string
		builtInDenies    bool
		want             string
	}{
		{"deny", v1alpha1.RuleDeny, "false", "alice", false, "false rules=own violations= []"},
		{"warn", v1alpha1.RuleWarn, "false", "alice", false, "true rules= violations= [No. (own)]"},
		{"audit", v1alpha1.RuleAudit, "false", "alice", false, "true rules= violations=own []"},
		{"the controller", v1alpha1.RuleDeny, "false", controller, false, "true rules= violations= []"},
		{"a built-in refusal stays", v1alpha1.RuleDeny, "true", "alice", true, "false rules=built-in violations= []"},
		{"both refuse", v1alpha1.RuleDeny, "false", "alice", true, "false rules=built-in,own violations= []"},
		{"a failed review refuses", v1alpha1.RuleDeny, mayScale, "alice", false, "false rules=own violations= []"},
		{"also if the rule would allow", v1alpha1.RuleDeny, "!" + mayScale, "alice", false, "false rules=own violations= []"},
		{"but not for a warning", v1alpha1.RuleWarn, mayScale, "alice", false, "true rules= violations= [A rule could not be evaluated: "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := withOwnRule(t, tt.action, tt.expression)
			f.reviewer.answer = func(context.Context) (authorizationv1.SubjectAccessReviewStatus, error) {
				return authorizationv1.SubjectAccessReviewStatus{}, errors.New("timeout")
			}
			if tt.builtInDenies {
				f.judge.verdict = denying(cel.Finding{Rule: "built-in", Outcome: cel.Deny})
			}
			r := f.ask(t, reviewOf(fields{"userInfo": fmt.Sprintf(`{"username":%q}`, tt.user)}))
			if got := fmt.Sprintf("%t rules=%s violations=%s %s", r.Allowed, r.AuditAnnotations[auditRules], r.AuditAnnotations[auditViolations], r.Warnings); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestBadRuleIsRefusedButCanBeDeleted(t *testing.T) {
	f := withOwnRule(t, v1alpha1.RuleDeny, "false")
	definition := crd("AdmissionRule", "admissionrules", nil)
	definition.Spec.Scope = apiextensionsv1.ClusterScoped
	var err error
	if f.options.Resources, err = ResourcesOf(append(crds(), definition)); err != nil {
		t.Fatal(err)
	}
	const rule = `{"apiVersion":"quorate.dev/v1alpha1","kind":"AdmissionRule","metadata":{"name":"a","finalizers":[%s]},"spec":{"expression":"bad"}}`
	request := fields{
		"resource": `{"group":"quorate.dev","version":"v1alpha1","resource":"admissionrules"}`, "namespace": `""`,
		"object": fmt.Sprintf(rule, ""), "oldObject": fmt.Sprintf(rule, `"foregroundDeletion"`),
	}
	if r := f.ask(t, reviewOf(request)); !r.Allowed {
		t.Errorf("removing a finalizer is refused: %s", r.Result.Message)
	}
	request["operation"], request["oldObject"] = `"CREATE"`, "null"
	const want = "spec.expression: Invalid value: line 2, column 7: undefined field (invalid-rule)"
	if r := f.ask(t, reviewOf(request)); r.Allowed || !strings.HasSuffix(r.Result.Message, want) {
		t.Errorf("got %+v, want the refusal %q", r, want)
	}
}
