package cel_test

import (
	"fmt"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestVariablesMeanTheSameInTheWebhookAndInAPolicy(t *testing.T) {
	// The policy calls the node variables.spec too, and both rules have a variable called growth.
	grows := ruletest.RuleWithVariables("grows", "variables.growth >= 0 || variables.fails",
		"spec: self", "growth: variables . spec.size - oldSelf.size", "fails: self.name == 'forced'")
	grows.MessageExpression = "'Shrunk by %d. (grows)'.format([-variables.growth])"
	slowly := ruletest.RuleWithVariables("slowly", "[1].all(variables, variables == 1) && variables.growth", "growth: self.size <= 2 * oldSelf.size")
	slowly.Variables = append(slowly.Variables, cel.Variable{Name: "spec", Expression: "self"})
	slowly.Expression += " && has(variables.spec.size)"
	engine := ruletest.WidgetEngine(t, grows, slowly)
	policy, err := apiserver.NewVAPLayer(ruletest.WidgetRules(grows, slowly), ruletest.PoliciesOf(t, grows, slowly))
	if err != nil {
		t.Fatal(err)
	}
	for spec, want := range map[string][]cel.Finding{
		"{size: 5}":               nil, // The variable that fails without a name is not read.
		"{size: 1, name: forced}": nil,
		"{size: 1, name: a}":      ruletest.Denied("grows", "Shrunk by 3. (grows)", "spec.size"),
		"{size: 9}":               ruletest.Denied("slowly", slowly.Message, "spec.size"),
	} {
		request := ruletest.WidgetRequest(t, "spec: {size: 4}", "spec: "+spec)
		ruletest.WantFindings(t, "webhook, "+spec, engine.Judge(t.Context(), request), want)
		ruletest.WantFindings(t, "policy, "+spec, policy.Judge(t.Context(), request), want)
	}
	request := ruletest.WidgetRequest(t, "spec: {size: 4}", "spec: {size: 1}")
	ruletest.WantFindings(t, "webhook", engine.Judge(t.Context(), request), ruletest.Failed("grows", "variables.fails: no such key: name", "spec"))
	if got := policy.Judge(t.Context(), request).Outcome; got != cel.RuleError {
		t.Errorf("the policy's verdict with a failing variable is %s, want %s", got, cel.RuleError)
	}
}

func TestVariablesCountOnceInTheCost(t *testing.T) {
	costly := costing(900_000, "self.name")
	var variables, each, same []string
	for i := range 12 {
		variables = append(variables, fmt.Sprintf("v%d: %s", i, costly))
		each, same = append(each, fmt.Sprintf("variables.v%d", i)), append(same, "variables.v0")
	}
	request := ruletest.WidgetRequest(t, "spec: {}", "spec: {name: "+long+"}")
	judge := func(terms []string) cel.Verdict {
		return ruletest.WidgetEngine(t, ruletest.RuleWithVariables("r", strings.Join(terms, " && "), variables...)).Judge(t.Context(), request)
	}
	ruletest.WantFindings(t, "one variable twelve times", judge(same), nil)
	ruletest.WantFindings(t, "twelve variables", judge(each), ruletest.Failed(cel.EngineRule, expr.OutOfBudget, "spec"))
}

func TestInvalidVariables(t *testing.T) {
	inCRD := ruletest.RuleWithVariables("r", "variables.a", "a: true")
	inCRD.Layers = []cel.Layer{cel.LayerCRD}
	asks := ruletest.RuleWithVariables("r", "true", "may: authorizer.path('/').check('get').allowed()")
	asks.MessageExpression = "string(variables.may) + ' (r)'"
	for want, rule := range map[string]*cel.Rule{
		"variables: a CRD's validation rules cannot have variables; remove the layer crd": inCRD,

		`variables[0].name: "a-b" must be a CEL identifier`:             ruletest.RuleWithVariables("r", "true", "a-b: 1"),
		`variables[0].name: "in" must be a CEL identifier`:              ruletest.RuleWithVariables("r", "true", "in: 1"),
		"variables[1].name: an earlier variable is also called a":       ruletest.RuleWithVariables("r", "true", "a: 1", "a: 2"),
		"variables[0].expression: a CEL expression is required":         ruletest.RuleWithVariables("r", "true", "a: "),
		"variables[0] (a): line 1, column 5: variables.b is not define": ruletest.RuleWithVariables("r", "true", "a: 1 + variables.b", "b: 1"),
		"variables[0] (a): line 1, column 1: variables.a is not define": ruletest.RuleWithVariables("r", "true", "a: variables.a"),
		"rule r: line 2, column 4: variables.c is not defined":          ruletest.RuleWithVariables("r", "true\n&& variables.c", "a: 1"),
		"a variable must be read as variables.NAME":                     ruletest.RuleWithVariables("r", "variables['a']", "a: true"),
		"without a leading dot":                                         ruletest.RuleWithVariables("r", ".variables.a", "a: true"),
		"so has() cannot test it":                                       ruletest.RuleWithVariables("r", "has(variables.a)", "a: true"),
		"variables[0] (a): an optional value is not supported":          ruletest.RuleWithVariables("r", "!has(variables.a.value)", "a: self.?inner"),
		"a message that reads the authorizer":                           asks,
		"found no matching overload for '_==_' applied to '(int, str":   ruletest.RuleWithVariables("r", "variables.a == 'x'", "a: 1"),
		"expression has the wrong type: want bool, got int":             ruletest.RuleWithVariables("r", "variables.a", "a: 1"),
	} {
		catalogue := ruletest.WidgetRules(rule)
		err := lint.Validate(catalogue)
		if err == nil {
			_, err = cel.New(catalogue, []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)})
		}
		if err == nil {
			_, _, err = generate.Policies(catalogue, ruletest.Controller)
		}
		if !strings.Contains(ruletest.ErrorText(err), want) {
			t.Errorf("got the error %q, want one with %q", ruletest.ErrorText(err), want)
		}
	}
}

func TestTheWebhookIsCalledForWhatVariablesRead(t *testing.T) {
	rule := ruletest.RuleWithVariables("r", "variables.kept", "before: oldSelf.metadata.labels.team",
		"kept: self.metadata.labels.team == variables.before",
		"unused: self.status")
	rule.Path = ""
	condition, err := generate.WebhookCondition(ruletest.WidgetRules(rule))
	if err != nil || !strings.Contains(condition, `object[?"metadata"][?"labels"][?"team"] != oldObject`) ||
		strings.Contains(condition, "status") {
		t.Errorf("got the condition %q and the error %v, want one that compares only the label", condition, err)
	}
}
