package cel_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/traits"
	"github.com/google/cel-go/interpreter"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestWithRuleChangesOneRule(t *testing.T) {
	small := func() *cel.Rule { return ruletest.WidgetRule("small", "spec", "self.size < 5") }
	gate := func() *cel.Rule {
		return ruletest.WebhookRule("gate", "spec", "self.size < 6", func(r *cel.Rule) { r.Live = map[string]cel.LiveRead{"all": {Resource: "widgets"}} })
	}
	e := ruletest.WidgetEngine(t, small(), ruletest.WidgetRule("odd", "spec", "self.size % 2 == 1"), gate())
	verdict := func(e *cel.Engine, size int) string {
		var ids []string
		for _, f := range e.Judge(context.Background(), ruletest.WidgetRequest(t, "spec: {size: 1}", fmt.Sprintf("spec: {size: %d}", size))).Findings {
			ids = append(ids, f.Rule+" "+string(f.Outcome))
		}
		return strings.Join(ids, ", ")
	}
	change := func(e *cel.Engine, r *cel.Rule, expression, message string) *cel.Engine {
		r.Expression, r.MessageExpression = expression, message
		out, err := e.WithRule(r)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	looser := change(e, small(), "self.size < 8", "")
	transition := change(looser, small(), "self.size < oldSelf.size", "'x (small)'")
	broken := change(looser, gate(), "live.all.size() > 0", "")
	for _, tc := range []struct {
		name, got, want string
	}{
		{"before", verdict(e, 7), "gate deny, small deny"},
		{"looser", verdict(looser, 7), "gate deny"},
		{"the others stay", verdict(looser, 8), "gate deny, odd deny, small deny"},
		{"the first engine stays", verdict(e, 5), "small deny"},
		{"a transition rule", verdict(transition, 3), "small deny"},
		{"a gate rule", verdict(broken, 7), "gate error"},
	} {
		t.Run(tc.name, func(t *testing.T) { ruletest.WantText(t, tc.got, tc.want) })
	}
}

func TestWithRuleRefuses(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("small", "spec", "self.size < 5"), ruletest.WebhookRule("gate", "spec", "true", nil))
	for name, tc := range map[string]struct {
		rule *cel.Rule
		want string
	}{
		"an unknown rule": {ruletest.WidgetRule("big", "spec", "true"), "unknown rule: big"},
		"a typo":          {ruletest.WidgetRule("small", "spec", "self.sise < 5"), "version v1: compile rule small at \"spec\": ERROR: <input>:1:5: undefined field 'sise'\n | self.sise < 5\n | ....^"},
		"another type":    {ruletest.WidgetRule("small", "spec", "self.size"), `version v1: compile rule small at "spec": expression has the wrong type: want bool, got int`},
		"a message's type": {func() *cel.Rule {
			r := ruletest.WidgetRule("small", "spec", "true")
			r.MessageExpression = "1"
			return r
		}(), `version v1: compile rule small at "spec": messageExpression: expression has the wrong type: want string, got int`},
		"a field that is not":   {func() *cel.Rule { r := ruletest.WidgetRule("small", "spec", "true"); r.FieldPath = ".sise"; return r }(), `version v1: compile rule small at "spec": fieldPath .sise: does not refer to a valid field`},
		"a gate rule's typo":    {ruletest.WebhookRule("gate", "spec", "sself", nil), "compile rule gate: ERROR: <input>:1:1: undeclared reference to 'sself' (in container '')\n | sself\n | ^"},
		"a mutant of no result": {ruletest.WebhookRule("gate", "spec", "", nil), "compile rule gate: ERROR: <input>:1:0: Syntax error: mismatched input '<EOF>' expecting {'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := e.WithRule(tc.rule)
			ruletest.WantText(t, ruletest.ErrorText(err), tc.want)
		})
	}
	if _, err := e.WithRule(ruletest.WidgetRule("big", "spec", "true")); !errors.Is(err, cel.ErrUnknownRule) {
		t.Error("no sentinel")
	}
}

func TestRuleEnv(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("typed", "spec", "true"), ruletest.WebhookRule("gate", "spec", "true", nil))
	for name, tc := range map[string]struct{ rule, expression, want string }{
		"a field of the node":   {"typed", "self.size > oldSelf.size", ""},
		"a field that is not":   {"typed", "self.sise > 1", "ERROR: <input>:1:5: undefined field 'sise'\n | self.sise > 1\n | ....^"},
		"no request in the CRD": {"typed", "request.name", "ERROR: <input>:1:1: undeclared reference to 'request' (in container '')\n | request.name\n | ^"},
		"a gate's request":      {"gate", "request.name == self.anything", ""},
	} {
		t.Run(name, func(t *testing.T) {
			env, err := e.RuleEnv(tc.rule)
			if err != nil {
				t.Fatal(err)
			}
			_, issues := env.Compile(tc.expression)
			ruletest.WantText(t, ruletest.ErrorText(issues.Err()), tc.want)
		})
	}
	_, err := e.RuleEnv("none")
	ruletest.WantText(t, ruletest.ErrorText(err), "unknown rule: none")
}

// partText shows self and oldSelf.
func partText(a interpreter.Activation) string {
	var words []string
	for _, name := range []string{expr.Self, expr.OldSelf} {
		switch v, _ := a.ResolveName(name); part := v.(type) {
		case traits.Mapper:
			words = append(words, fmt.Sprint(part.Get(types.String("name")).Value(), " ", part.Get(types.String("size")).Value()))
		case types.Null:
			words = append(words, "null")
		}
	}
	return strings.Join(words, " ")
}

func TestActivationsAreThoseOfTheVerdict(t *testing.T) {
	crd := ruletest.WidgetCRD(t)
	spec := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	spec.Properties["parts"].Items.Schema.XValidations = []apiextensionsv1.ValidationRule{
		{Rule: "self.size >= oldSelf.size", Message: "shrinks (part)"}, {Rule: "self.size > 0"}, {Rule: "self.size > 1"}}
	e := ruletest.NewEngine(t, ruletest.WidgetRules(ruletest.WebhookRule("gate", "spec.inner", "true", func(r *cel.Rule) { r.Binds = cel.BindsAllButController })), crd)
	update := ruletest.WidgetRequest(t, "spec: {parts: [{name: a, size: 1}, {name: b, size: 2}]}", "spec: {parts: [{name: c, size: 3}, {name: b, size: 4}]}")
	create, del := *update, *update
	create.Operation, create.OldObject = cel.Create, nil
	del.Operation, del.Object = cel.Delete, nil
	for name, tc := range map[string]struct {
		rule, want string
		r          cel.Request
	}{
		"a transition rule needs the old item": {"part", "b 4 b 2", *update},
		"not on create":                        {"part", "", create},
		"a foreign rule":                       {"crd.spec.parts[*]", "c 3; b 4 b 2", *update},
		"its neighbour":                        {"crd.spec.parts[*]#2", "c 3; b 4 b 2", *update},
		"on create":                            {"crd.spec.parts[*]", "c 3; b 4", create},
		"not on delete":                        {"crd.spec.parts[*]", "", del},
		"a gate rule":                          {"gate", "null null", *update},
		"a gate rule on delete":                {"gate", "", del},
		"another resource":                     {"part", "", cel.Request{Resource: "gadgets"}},
	} {
		t.Run(name, func(t *testing.T) {
			activations, err := e.Evaluations(tc.rule, &tc.r)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, a := range activations {
				got = append(got, partText(a.Vars))
			}
			ruletest.WantText(t, strings.Join(got, "; "), tc.want)
		})
	}
	_, err := e.Evaluations("none", update)
	ruletest.WantText(t, ruletest.ErrorText(err), "unknown rule: none")
	_, err = e.Evaluations("part", &cel.Request{Resource: "widgets", Operation: cel.Create})
	ruletest.WantText(t, ruletest.ErrorText(err), "the request cannot be evaluated: CREATE without object")
}
