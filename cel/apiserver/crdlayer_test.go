package apiserver

import (
	"context"
	"reflect"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestCRDLayerAllowsWhatItIsNotAskedAbout(t *testing.T) {
	crd, _ := widgetLayers(t, ruletest.WidgetRules(ruletest.WidgetRule("never", "", "false")))
	deletion := ruletest.WidgetRequest(t, "spec: {size: 1}", "")
	other := ruletest.WidgetRequest(t, "", "spec: {size: 1}")
	other.Resource = "gadgets"
	for name, r := range map[string]*cel.Request{"deletion": deletion, "resource without CRD": other} {
		ruletest.WantFindings(t, name, crd.Judge(context.Background(), r), nil)
	}
	for _, subresource := range []string{cel.Main, cel.Status, cel.Scale} {
		r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 1}")
		r.Subresource = subresource
		ruletest.WantFindings(t, subresource, crd.Judge(context.Background(), r), ruletest.Denied("never", "Refused by never. Do otherwise. (never)", "spec"))
	}
}

func TestCRDLayerOrdersFindings(t *testing.T) {
	crd, _ := widgetLayers(t, ruletest.WidgetRules(
		ruletest.WidgetRule("b-inner", "spec.inner", "false"), ruletest.WidgetRule("d-root", "", "self.spec.size == 1"), ruletest.WidgetRule("a-status", "status", "false"), ruletest.WidgetRule("c-spec", "spec", "self.name == ''")))
	for range 20 { // the validator's own order is random
		v := crd.Judge(context.Background(), ruletest.WidgetRequest(t, "", "{spec: {size: 13, inner: {value: 1}}, status: {phase: a}}"))
		var got []string
		for _, f := range v.Findings {
			got = append(got, f.Rule+" "+string(f.Outcome))
		}
		if want := []string{"a-status deny", "b-inner deny", "c-spec error", "d-root deny", "crd deny"}; !reflect.DeepEqual(got, want) || v.Outcome != cel.RuleError {
			t.Fatalf("%s: got %q, want %q", v.Outcome, got, want)
		}
	}
}

func TestCRDLayerNamesForeignRules(t *testing.T) {
	crd := ruletest.WidgetCRD(t)
	spec := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	spec.XValidations = []apiextensionsv1.ValidationRule{{Rule: "self.name == ''"}, {Rule: "self.size > 20", Message: "too small"}, {Rule: "has(self.inner)"}}
	crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"] = spec
	layer, err := NewCRDLayer(ruletest.WidgetRules(), []*apiextensionsv1.CustomResourceDefinition{crd})
	if err != nil {
		t.Fatal(err)
	}
	got := layer.Judge(context.Background(), ruletest.WidgetRequest(t, "", "spec: {size: 13}"))
	ruletest.WantFindings(t, "crd", got, []cel.Finding{
		{Rule: "crd", Outcome: cel.Deny, Message: "thirteen is not ours to allow", Reason: "FieldValueInvalid"},
		{Rule: "crd.spec", Outcome: cel.RuleError, Message: "no such key: name", Field: "spec"},
		{Rule: "crd.spec", Outcome: cel.Deny, Message: "too small", Field: "spec", Reason: "FieldValueInvalid"},
		{Rule: "crd.spec", Outcome: cel.Deny, Message: "failed rule: has(self.inner)", Field: "spec", Reason: "FieldValueInvalid"},
	})
}

// TestCRDLayerTellsWhatDidNotRun covers the texts that are no rule's verdict.
func TestCRDLayerTellsWhatDidNotRun(t *testing.T) {
	for _, c := range []struct{ name, expression, rule, message string }{
		{"typo", "self.sizes > 1", cel.EngineRule, "rule compile error: compilation failed: ERROR: <input>:1:5: undefined field 'sizes'"},
		{"cost of a call", "self.name.matches('^(a|b)*$') || [1,2,3,4,5,6,7,8,9,10].all(a, [1,2,3,4,5,6,7,8,9,10].all(b, [1,2,3,4,5,6,7,8,9,10].all(c, [1,2,3,4,5,6,7,8,9,10].all(d, [1,2,3,4,5,6,7,8,9,10].all(e, [1,2,3,4,5,6,7,8,9,10].all(f, a+b+c+d+e+f > 0))))))",
			"costly", "operation cancelled: actual cost limit exceeded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			rules := ruletest.WidgetRules(ruletest.WidgetRule("costly", "spec", c.expression))
			injected, err := generate.Inject(rules, []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)})
			if err != nil {
				t.Fatal(err)
			}
			layer, err := NewCRDLayer(rules, injected)
			if err != nil {
				t.Fatal(err)
			}
			v := layer.Judge(context.Background(), ruletest.WidgetRequest(t, "", "spec: {size: 1, name: xx}"))
			if len(v.Findings) != 1 || v.Outcome != cel.RuleError || v.Findings[0].Rule != c.rule || !strings.HasPrefix(v.Findings[0].Message, c.message) {
				t.Errorf("got %+v", v)
			}
		})
	}
}

func TestCRDLayerNeedsASchema(t *testing.T) {
	crd := ruletest.WidgetCRD(t)
	crd.Spec.Versions[0].Schema = nil
	_, err := NewCRDLayer(ruletest.WidgetRules(), []*apiextensionsv1.CustomResourceDefinition{crd})
	ruletest.WantText(t, ruletest.ErrorText(err), "compile version v1 of CRD widgets.example.com: no such schema node")
}
