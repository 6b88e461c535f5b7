package webhooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// checkedRules finds these problems in every new AdmissionRule, and warns of it.
type checkedRules struct{ problems []cel.RuleProblem }

func (r checkedRules) Check(context.Context, *v1alpha1.AdmissionRule) []cel.RuleProblem {
	return r.problems
}

func (checkedRules) Warnings(*v1alpha1.AdmissionRule) []cel.RuleProblem {
	return []cel.RuleProblem{{Field: "spec.expression", Message: "is always\n\ttrue"}}
}

func (checkedRules) NamespaceLabels(context.Context, string) (map[string]string, error) {
	return nil, nil
}

// withUserRule returns a fixture with an AdmissionRule beside a built-in rule that has the given expression.
func withUserRule(t *testing.T, builtIn string, spec v1alpha1.AdmissionRuleSpec) *fixture {
	t.Helper()
	rule := &v1alpha1.AdmissionRule{Spec: spec}
	rule.Name, rule.Spec.Resource, rule.Spec.Message = "own", "etcds", "No."
	f := newFixture(t)
	f.options.Judge = engineOf(t, &cel.Rule{ID: "built-in", Expression: builtIn}).WithUserRules(cel.CompileUserRule(rule))
	return f
}

func TestUserRulesOnlyAddRefusals(t *testing.T) {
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
			f := withUserRule(t, strconv.FormatBool(!tt.builtInDenies), v1alpha1.AdmissionRuleSpec{Action: tt.action, Expression: tt.expression})
			f.reviewer.answer = func(context.Context) (authorizationv1.SubjectAccessReviewStatus, error) {
				return authorizationv1.SubjectAccessReviewStatus{}, errors.New("timeout")
			}
			r := f.ask(t, reviewOf(fields{"userInfo": fmt.Sprintf(`{"username":%q}`, tt.user)}))
			if got := fmt.Sprintf("%t rules=%s violations=%s %s", r.Allowed, r.AuditAnnotations[auditRules], r.AuditAnnotations[auditViolations], r.Warnings); !strings.HasPrefix(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// withRuleKind returns a fixture whose gate knows the kind AdmissionRule.
func withRuleKind(t *testing.T, problems ...cel.RuleProblem) *fixture {
	t.Helper()
	f, definition := newFixture(t), crd("AdmissionRule", "admissionrules", nil)
	f.options.UserRules, definition.Spec.Scope = checkedRules{problems}, apiextensionsv1.ClusterScoped
	var err error
	if f.options.Resources, err = ResourcesOf(append(crds(), definition)); err != nil {
		t.Fatal(err)
	}
	return f
}

const ruleResource = `{"group":"quorate.dev","version":"v1alpha1","resource":"admissionrules"}`

func TestBadRuleIsRefusedButCanBeDeleted(t *testing.T) {
	f := withRuleKind(t, cel.RuleProblem{Field: "spec.expression", Line: 2, Column: 7, Message: "undefined field"})
	const rule = `{"apiVersion":"quorate.dev/v1alpha1","kind":"AdmissionRule","metadata":{"name":"a","finalizers":[%s]},"spec":{"expression":"bad"}}`
	request := fields{
		"resource": ruleResource, "namespace": `""`,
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

func TestOnlyAValidRuleGetsWarnings(t *testing.T) {
	const rule = `{"apiVersion":"quorate.dev/v1alpha1","kind":"AdmissionRule","metadata":{"name":"a"},
		"spec":{"exceptions":[{"name":"launch","expires":"2030-01-01T00:00:00Z"}]}}`
	review := reviewOf(fields{"resource": ruleResource, "namespace": `""`, "operation": `"CREATE"`, "object": rule, "oldObject": "null"})
	for _, tt := range []struct {
		name     string
		problems []cel.RuleProblem
		want     []string
	}{
		{"valid", nil, []string{
			"spec.expression: is always true",
			"spec.exceptions[0]: launch has no effect, because it expired at 2030-01-01T00:00:00Z; " +
				"the time of the request is 2030-01-02T12:00:00Z",
		}},
		{"invalid", []cel.RuleProblem{{Field: "spec.message", Message: "is empty"}}, nil},
	} {
		g := withRuleKind(t, tt.problems...).gate(t)
		g.now = func() time.Time { return noon }
		var answer envelope
		if err := json.Unmarshal(send(g, "application/json", []byte(review)).Body.Bytes(), &answer); err != nil {
			t.Fatal(err)
		}
		if r := answer.Response; r.Allowed != (tt.problems == nil) || !slices.Equal(r.Warnings, tt.want) {
			t.Errorf("%s: got %+v, want the warnings %q", tt.name, r, tt.want)
		}
	}
}
