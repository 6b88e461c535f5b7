package explain_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/explain"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// outline prints an explanation, a line a sub-expression; * marks what decided.
func outline(x *explain.Explanation, indent string) string {
	mark := ""
	if x.Decided {
		mark = " *"
	}
	at := ""
	if x.Field != "" {
		at = x.Field + ": "
	}
	out := indent + at + x.Source + " => " + x.Value + mark + "\n"
	for _, child := range x.Children {
		out += outline(child, indent+"  ")
	}
	return out
}

func TestExplain(t *testing.T) {
	for name, tc := range map[string]struct {
		rule     *cel.Rule
		old, new string
		want     []string
	}{
		"a conjunction stops at what is false": {
			ruletest.WidgetRule("r", "spec", "self.size > 1 && self.size < oldSelf.size && self.name == 'a'"),
			"spec: {size: 3}", "spec: {size: 5, name: a}", []string{
				`spec: self.size > 1 && self.size < oldSelf.size && self.name == "a" => false`,
				`  self.size > 1 => true`,
				`    self.size => 5`,
				`  self.size < oldSelf.size => false *`,
				`    self.size => 5`,
				`    oldSelf.size => 3`,
				`  self.name == "a" => `,
			}},
		"a conjunction that holds": {
			ruletest.WidgetRule("r", "spec", "self.size > 1 && (has(self.name) || self.size == 5)"),
			"spec: {}", "spec: {size: 5}", []string{
				`spec: self.size > 1 && (has(self.name) || self.size == 5) => true`,
				`  self.size > 1 => true *`,
				`    self.size => 5`,
				`  has(self.name) || self.size == 5 => true`,
				`    has(self.name) => false`,
				`    self.size == 5 => true *`,
				`      self.size => 5`,
			}},
		"a negation": {
			ruletest.WidgetRule("r", "spec", "!(self.size > 1 && self.size < 9)"),
			"spec: {}", "spec: {size: 5}", []string{
				`spec: !(self.size > 1 && self.size < 9) => false`,
				`  self.size > 1 && self.size < 9 => true`,
				`    self.size > 1 => true *`,
				`      self.size => 5`,
				`    self.size < 9 => true *`,
				`      self.size => 5`,
			}},
		"a loop stops at the item that settles it": {
			ruletest.WidgetRule("r", "spec", "!self.parts.exists(p, p.size > 1)"),
			"spec: {}", "spec: {parts: [{name: a, size: 1}, {name: b, size: 2}, {name: c, size: 3}]}", []string{
				`spec: !self.parts.exists(p, p.size > 1) => false`,
				`  self.parts.exists(p, p.size > 1) => true`,
				`    p = {"name":"a","size":1} => false`,
				`      p.size > 1 => false`,
				`        p.size => 1`,
				`    p = {"name":"b","size":2} => true`,
				`      p.size > 1 => true *`,
				`        p.size => 2`,
			}},
		"a loop in a loop": {
			ruletest.WidgetRule("r", "spec", "self.parts.all(p, oldSelf.parts.exists(o, o.name == p.name))"),
			"spec: {parts: [{name: a}]}", "spec: {parts: [{name: b}]}", []string{
				`spec: self.parts.all(p, oldSelf.parts.exists(o, o.name == p.name)) => false`,
				`  p = {"name":"b"} => false`,
				`    oldSelf.parts.exists(o, o.name == p.name) => false`,
				`      o = {"name":"a"} => false`,
				`        o.name == p.name => false *`,
				`          o.name => "a"`,
				`          p.name => "b"`,
			}},
		"a filter shows its items and decides as a whole": {
			ruletest.WidgetRule("r", "spec", "self.parts.filter(p, p.size > 1).size() > 1"),
			"spec: {}", "spec: {parts: [{name: a, size: 1}, {name: b, size: 2}]}", []string{
				`spec: self.parts.filter(p, p.size > 1).size() > 1 => false *`,
				`  self.parts.filter(p, p.size > 1).size() => 1`,
				`    self.parts.filter(p, p.size > 1) => [{"name":"b","size":2}]`,
				`      p = {"name":"a","size":1} => false`,
				`        p.size > 1 => false`,
				`          p.size => 1`,
				`      p = {"name":"b","size":2} => true`,
				`        p.size > 1 => true`,
				`          p.size => 2`,
			}},
		"a map by two variables": {
			ruletest.WidgetRule("r", "spec", "self.notes.all(k, v, k != v)"),
			"spec: {}", "spec: {notes: {b: b, a: x}}", []string{
				`spec: self.notes.all(k, v, k != v) => false`,
				`  k = "a", v = "x" => true`,
				`    k != v => true`,
				`      k => "a"`,
				`      v => "x"`,
				`  k = "b", v = "b" => false`,
				`    k != v => false *`,
				`      k => "b"`,
				`      v => "b"`,
			}},
		"a list by two variables": {
			ruletest.WidgetRule("r", "spec", "self.parts.all(i, p, p.size > i)"),
			"spec: {}", "spec: {parts: [{name: a, size: 0}]}", []string{
				`spec: self.parts.all(i, p, p.size > i) => false`,
				`  i = 0, p = {"name":"a","size":0} => false`,
				`    p.size > i => false *`,
				`      p.size => 0`,
				`      i => 0`,
			}},
		"the branch that was taken": {
			ruletest.WidgetRule("r", "spec", "has(self.name) ? self.name == 'a' : self.size == 1"),
			"spec: {}", "spec: {size: 2}", []string{
				`spec: has(self.name) ? (self.name == "a") : (self.size == 1) => false`,
				`  has(self.name) => false`,
				`  self.name == "a" => `,
				`  self.size == 1 => false *`,
				`    self.size => 2`,
			}},
		"an error": {
			ruletest.WidgetRule("r", "spec", "self.size > 1 && self.inner.value > 1"),
			"spec: {}", "spec: {size: 2}", []string{
				`spec: self.size > 1 && self.inner.value > 1 => error: no such key: inner`,
				`  self.size > 1 => true`,
				`    self.size => 2`,
				`  self.inner.value > 1 => error: no such key: inner *`,
				`    self.inner.value => error: no such key: inner`,
			}},
		"a gate rule": {
			ruletest.WebhookRule("r", "status", "self == null || request.operation != 'UPDATE' || self.?phase.orValue('x') == 'x'", nil),
			"", "spec: {}", []string{
				`status: self == null || request.operation != "UPDATE" || self.?phase.orValue("x") == "x" => true`,
				`  self == null => true *`,
				`    self => null`,
				`  request.operation != "UPDATE" => `,
				`  self.?phase.orValue("x") == "x" => `,
			}},
		"a rule that is not judged": {
			ruletest.WidgetRule("r", "status", "self.phase == 'x'"), "", "spec: {}", []string{`self.phase == "x" => not applicable`}},
		"a long value is cut": {
			ruletest.WidgetRule("r", "spec", "self.name == 'x'"), "", "spec: {name: " + strings.Repeat("é", 150) + "}", []string{
				`spec: self.name == "x" => false *`,
				`  self.name => "` + strings.Repeat("é", 99) + "…",
			}},
	} {
		t.Run(name, func(t *testing.T) {
			tc.rule.Operations = nil
			x, err := explain.Rule(context.Background(), ruletest.WidgetEngine(t, tc.rule), "r", ruletest.WidgetRequest(t, tc.old, tc.new))
			if err != nil {
				t.Fatal(err)
			}
			ruletest.WantText(t, outline(x, ""), ruletest.Lines(tc.want...)+"\n")
		})
	}
}

func TestExplainAtSeveralPlaces(t *testing.T) {
	crd := ruletest.WidgetCRD(t)
	spec := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	spec.Properties["parts"].Items.Schema.XValidations = []apiextensionsv1.ValidationRule{{Rule: "self.size > 1", Message: "is small (part)"}}
	e := ruletest.NewEngine(t, ruletest.WidgetRules(), crd)
	r := ruletest.WidgetRequest(t, "", "spec: {parts: [{name: a, size: 1}, {name: b, size: 2}]}")
	x, err := explain.Rule(context.Background(), e, "part", r)
	if err != nil {
		t.Fatal(err)
	}
	ruletest.WantText(t, outline(x, ""), ruletest.Lines(
		`self.size > 1 => evaluated at 2 locations`,
		`  spec.parts[0]: self.size > 1 => false *`,
		`    self.size => 1`,
		`  spec.parts[1]: self.size > 1 => true *`,
		`    self.size => 2`)+"\n")
	data, err := json.Marshal(x.Children[0])
	ruletest.WantText(t, ruletest.ErrorText(err)+string(data), `{"source":"self.size \u003e 1","value":"false","field":"spec.parts[0]","decided":true,"children":[{"source":"self.size","value":"1"}]}`)
	_, err = explain.Rule(context.Background(), e, "none", r)
	ruletest.WantText(t, ruletest.ErrorText(err), "explain rule none: unknown rule: none")
	_, err = explain.Rule(context.Background(), e, "part", &cel.Request{Resource: "widgets", Operation: cel.Create})
	ruletest.WantText(t, ruletest.ErrorText(err), "explain rule part: the request cannot be evaluated: CREATE without object")
}

func TestExplainShowsEachVariableWhereItIsFirstRead(t *testing.T) {
	rule := ruletest.RuleWithVariables("r", "variables.sizes.all(s, s > 0) && variables.isLarge && variables.unread",
		"sizes: [self.size]", "isLarge: variables.sizes[0] > 5", "unread: true")
	got, err := explain.Rule(t.Context(), ruletest.WidgetEngine(t, rule), "r", ruletest.WidgetRequest(t, "spec: {}", "spec: {size: 2}"))
	if err != nil {
		t.Fatal(err)
	}
	ruletest.WantText(t, outline(got, ""), ruletest.Lines(
		"spec: variables.sizes.all(s, s > 0) && variables.isLarge && variables.unread => false",
		"  variables.sizes.all(s, s > 0) => true",
		"    variables.sizes => [2]",
		"      [self.size] => [2]",
		"    s = 2 => true",
		"      s > 0 => true",
		"        s => 2",
		"  variables.isLarge => false",
		"    variables.sizes[0] > 5 => false *",
		"      variables.sizes[0] => 2",
		"        variables.sizes => [2]",
		"  variables.unread => ",
		""))
}
