package generate_test

import (
	"errors"
	"reflect"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestPolicyExpressions(t *testing.T) {
	for _, c := range []struct {
		name string
		rule *cel.Rule
		want string
	}{
		{"transition at the root", ruletest.WidgetRule("r", "", "self.spec.size >= oldSelf.spec.size"),
			ruletest.Lines("oldObject == null || (", "object.spec.size >= oldObject.spec.size", ")")},
		{"static at the root", ruletest.WidgetRule("r", "", "self.spec.size > 0"), "object.spec.size > 0"},
		{"transition at a node", ruletest.WidgetRule("r", "spec.inner", "self.value >= oldSelf.value // up\n"),
			ruletest.Lines("variables.specInner == null || variables.oldSpecInner == null || (", "variables.specInner.value >= variables.oldSpecInner.value // up", ")")},
		{"static at a node", ruletest.WidgetRule("r", "spec", "self.size > 0"),
			ruletest.Lines("variables.spec == null || (", "variables.spec.size > 0", ") ? true : variables.spec == variables.oldSpec")},
		{"a mention is a transition", ruletest.WidgetRule("r", "spec", "self.parts.all(oldSelf, oldSelf.size > 0)"),
			ruletest.Lines("variables.spec == null || variables.oldSpec == null || (", "variables.spec.parts.all(oldSelf, oldSelf.size > 0)", ")")},
		{"gate rule", ruletest.Gate(ruletest.WidgetRule("r", "", "self != null && oldSelf == null"), cel.Create, cel.Update), "object != null && oldObject == null"},
		{"gate rule at a node", ruletest.Gate(ruletest.WidgetRule("r", "spec", "self == null"), cel.Create, cel.Update), "variables.spec == null"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ruletest.WantText(t, ruletest.PoliciesOf(t, c.rule)[0].Spec.Validations[0].Expression, c.want)
		})
	}
}

func TestPolicyHoldsARuleWhole(t *testing.T) {
	r := ruletest.WidgetRule("r", "spec.inner", "self.value > 0")
	r.MessageExpression, r.Reason = "\n'no %d (r)'.format([self.value])\n", "FieldValueRequired"
	p := ruletest.PoliciesOf(t, r, ruletest.WidgetRule("s", "", "oldSelf == self"))[0]
	ruletest.WantText(t, p.Spec.Validations[0].Message, "Refused by r. Do otherwise. (r)")
	ruletest.WantText(t, p.Spec.Validations[0].MessageExpression, "'no %d (r)'.format([variables.specInner.value])")
	ruletest.WantText(t, string(*p.Spec.Validations[0].Reason), "Invalid")
	ruletest.WantText(t, string(*p.Spec.Validations[1].Reason), "Forbidden")
	ruletest.WantText(t, string(*p.Spec.FailurePolicy), "Fail")
	ruletest.WantText(t, p.Kind, "ValidatingAdmissionPolicy")
	want := []admissionregistrationv1.Variable{
		{Name: "specInner", Expression: "object.?spec.?inner.orValue(null)"},
		{Name: "oldSpecInner", Expression: "oldObject.?spec.?inner.orValue(null)"},
	}
	if !reflect.DeepEqual(p.Spec.Variables, want) {
		t.Errorf("variables %+v", p.Spec.Variables)
	}
}

// matched gives what a policy matches, and its conditions.
func matched(p *admissionregistrationv1.ValidatingAdmissionPolicy) [3][]string {
	rule := p.Spec.MatchConstraints.ResourceRules[0]
	var operations, conditions []string
	for _, op := range rule.Operations {
		operations = append(operations, string(op))
	}
	for _, condition := range p.Spec.MatchConditions {
		conditions = append(conditions, condition.Expression)
	}
	return [3][]string{operations, rule.Resources, conditions}
}

func TestPoliciesMatchWhatTheirRulesNeed(t *testing.T) {
	exempt := func(r *cel.Rule) *cel.Rule { r.Binds = cel.BindsAllButController; return r }
	onStatus := ruletest.Gate(ruletest.WidgetRule("on-status", "", "true"), cel.Update)
	onStatus.Subresources = []string{cel.Status}
	policies := ruletest.PoliciesOf(t, ruletest.WidgetRule("static", "", "true"), ruletest.WidgetRule("transition", "", "self == oldSelf"),
		ruletest.Gate(ruletest.WidgetRule("on-delete", "", "oldSelf == null"), cel.Delete), onStatus,
		exempt(ruletest.Gate(ruletest.WidgetRule("exempt", "", "true"), cel.Update, cel.Delete)))
	conditions := []string{`request.userInfo.username != 'system:serviceaccount:widgets:it\'s'`}
	want := map[string][3][]string{
		"quorate-widgets":           {{"CREATE", "UPDATE", "DELETE"}, {"widgets", "widgets/status"}, nil},
		"quorate-widgets-for-users": {{"UPDATE", "DELETE"}, {"widgets"}, conditions},
		"quorate-widgets-status":    {{"UPDATE"}, {"widgets/status"}, nil},
	}
	got := map[string][3][]string{}
	for _, p := range policies {
		got[p.Name] = matched(p)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	ruletest.WantText(t, policies[0].Spec.Validations[0].Expression, ruletest.Lines(
		"request.operation != 'DELETE' || request.?subResource.orValue('') != '' || (", "oldObject == null", ")"))
	ruletest.WantText(t, policies[0].Spec.Validations[1].Expression, ruletest.Lines("object == null || (", "true", ")"))
	ruletest.WantText(t, policies[0].Spec.Validations[2].Expression, ruletest.Lines("object == null || oldObject == null || (", "object == oldObject", ")"))
	transitions := ruletest.PoliciesOf(t, ruletest.WidgetRule("transition", "", "self == oldSelf"))[0]
	if got, want := matched(transitions), [3][]string{{"UPDATE"}, {"widgets", "widgets/status"}, nil}; !reflect.DeepEqual(got, want) {
		t.Errorf("transitions only: got %q, want %q", got, want)
	}
}

func TestPoliciesRefuseWhatTheyCannotDo(t *testing.T) {
	change := func(r *cel.Rule, how func(*cel.Rule)) *cel.Rule { how(r); return r }
	for _, c := range []struct {
		name string
		rule *cel.Rule
		want string
		is   error
	}{
		{"live", ruletest.Gate(ruletest.WidgetRule("r", "", "live.x == null")),
			"write rule r as a policy: variable live: not supported in a ValidatingAdmissionPolicy", generate.ErrNotForPolicy},
		{"live in the message", change(ruletest.Gate(ruletest.WidgetRule("r", "", "true")), func(r *cel.Rule) { r.MessageExpression = "live.x + '(r)'" }),
			"write rule r as a policy: variable live: not supported in a ValidatingAdmissionPolicy", generate.ErrNotForPolicy},
		{"scale", change(ruletest.Gate(ruletest.WidgetRule("r", "", "true")), func(r *cel.Rule) { r.Subresources = []string{cel.Main, cel.Scale} }),
			"write rule r as a policy: subresource scale: not supported in a ValidatingAdmissionPolicy", generate.ErrNotForPolicy},
		{"oldSelf in the message alone", change(ruletest.WidgetRule("r", "spec", "self.size > 0"), func(r *cel.Rule) { r.MessageExpression = "oldSelf.name + '(r)'" }),
			"write rule r as a policy: messageExpression uses oldSelf but expression does not: a CRD provides oldSelf only if expression uses it", nil},
		{"path", ruletest.WidgetRule("r", "spec.with-dash", "true"),
			`write rule r as a policy: path "spec.with-dash": "with-dash" is not a CEL identifier, which a policy variable requires`, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, _, err := generate.Policies(ruletest.WidgetRules(c.rule), ruletest.Controller)
			ruletest.WantText(t, ruletest.ErrorText(err), c.want)
			if c.is != nil && !errors.Is(err, c.is) {
				t.Error("the error does not wrap its sentinel")
			}
		})
	}
	exempt := ruletest.Gate(ruletest.WidgetRule("r", "", "true"))
	exempt.Binds = cel.BindsAllButController
	_, _, err := generate.Policies(ruletest.WidgetRules(exempt), "")
	ruletest.WantText(t, ruletest.ErrorText(err), "write rule r as a policy: the rule exempts the controller, but no controller user name is set")
}
