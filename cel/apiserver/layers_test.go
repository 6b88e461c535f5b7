package apiserver

import (
	"context"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// widgetLayers are the two reference layers over the same rules.
func widgetLayers(t testing.TB, c *cel.Catalogue) (crd, vap Layered) {
	t.Helper()
	injected, err := generate.Inject(c, []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)})
	if err != nil {
		t.Fatal(err)
	}
	if crd, err = NewCRDLayer(c, injected); err != nil {
		t.Fatal(err)
	}
	policies, _, err := generate.Policies(c, ruletest.Controller)
	if err != nil {
		t.Fatal(err)
	}
	if vap, err = NewVAPLayer(c, policies); err != nil {
		t.Fatal(err)
	}
	return crd, vap
}

// TestLayersAgree holds that the guards of a policy mean what the CRD means.
func TestLayersAgree(t *testing.T) {
	grows := func(r *cel.Rule) *cel.Rule {
		if r.Path != "spec" {
			return r
		}
		r.MessageExpression = "'From %d to %d is refused. (grows)'.format([oldSelf.size, self.size])"
		return r
	}
	for _, c := range []struct {
		name, path, expression string
		old, new               string
		want                   []cel.Finding
	}{
		{"transition denies", "spec", "self.size >= oldSelf.size", "spec: {size: 3}", "spec: {size: 1}", ruletest.Denied("grows", "From 3 to 1 is refused. (grows)", "spec.size")},
		{"transition allows", "spec", "self.size >= oldSelf.size", "spec: {size: 1}", "spec: {size: 3}", nil},
		{"transition at creation", "spec", "self.size >= oldSelf.size", "", "spec: {size: 1}", nil},
		{"transition without the old node", "spec", "self.size >= oldSelf.size", "status: {phase: a}", "spec: {size: 1}", nil},
		{"transition with a null old node", "spec.inner", "self.value >= oldSelf.value", "spec: {inner: null}", "spec: {inner: {value: 1}}", nil},
		{"transition without the node", "spec", "self.size >= oldSelf.size", "spec: {size: 1}", "status: {phase: a}", nil},
		{"transition without what is around the node", "spec.inner", "self.value >= oldSelf.value", "spec: {inner: {value: 1}}", "status: {phase: a}", nil},
		{"transition is not forgiven", "spec", "oldSelf.size > 0 && self.size > 5", "spec: {size: 3}", "spec: {size: 3}", ruletest.Denied("grows", "From 3 to 3 is refused. (grows)", "spec.size")},
		{"transition at the root", "", "self.spec.size >= oldSelf.spec.size", "spec: {size: 3}", "spec: {size: 1}", ruletest.Denied("grows", "Refused by grows. Do otherwise. (grows)", "spec")},
		{"transition fails", "spec", "self.size >= oldSelf.size", "spec: {name: a}", "spec: {size: 1}", ruletest.Failed("grows", "no such key: size", "spec")},
		{"transition fails on the same", "spec", "self.size >= oldSelf.size", "spec: {name: a}", "spec: {name: a}", ruletest.Failed("grows", "no such key: size", "spec")},
		{"the message fails, the text remains", "spec", "has(self.name) || oldSelf.size > 9", "spec: {size: 1}", "spec: {port: 1}", ruletest.Denied("grows", "Refused by grows. Do otherwise. (grows)", "spec.size")},
	} {
		t.Run(c.name, func(t *testing.T) {
			crd, vap := widgetLayers(t, ruletest.WidgetRules(grows(ruletest.WidgetRule("grows", c.path, c.expression))))
			r := ruletest.WidgetRequest(t, c.old, c.new)
			ruletest.WantFindings(t, "crd", crd.Judge(context.Background(), r), c.want)
			ruletest.WantFindings(t, "vap", vap.Judge(context.Background(), r), c.want)
		})
	}
}

// TestLayersForgiveAlike is about rules without oldSelf, which are ratcheted.
func TestLayersForgiveAlike(t *testing.T) {
	message := "Refused by small. Do otherwise. (small)"
	for _, c := range []struct {
		name, path, expression string
		old, new               string
		want                   []cel.Finding
	}{
		{"at creation", "spec", "self.size < 5", "", "spec: {size: 7}", ruletest.Denied("small", message, "spec.size")},
		{"unchanged", "spec", "self.size < 5", "spec: {size: 7}", "{spec: {size: 7}, status: {phase: b}}", nil},
		{"another change of the node", "spec", "self.size < 5", "spec: {size: 7}", "spec: {size: 7, name: b}", ruletest.Denied("small", message, "spec.size")},
		{"a node that was not there", "spec.inner", "self.value < 5", "spec: {size: 1}", "spec: {inner: {value: 7}}", ruletest.Denied("small", message, "spec.inner.value")},
		{"an unchanged node below a changed one", "spec.inner", "self.value < 5", "spec: {inner: {value: 7}}", "spec: {inner: {value: 7}, size: 1}", nil},
		{"the root is never forgiven", "", "self.spec.size < 5", "spec: {size: 7}", "spec: {size: 7}", ruletest.Denied("small", message, "spec")},
		{"an absent node", "spec.inner", "self.value < 5", "spec: {size: 7}", "spec: {size: 7}", nil},
		{"a null node", "spec.inner", "self.value < 5", "", "spec: {inner: null}", nil},
		{"an error is not forgiven", "spec", "self.size < 5", "spec: {name: a}", "spec: {name: a}", ruletest.Failed("small", "no such key: size", "spec")},
		{"an error of types", "spec", "self.port > 5", "", "spec: {port: http}", ruletest.Failed("small", "no such overload", "spec")},
		{"the same list", "spec", "self.parts.size() < 2", "spec: {parts: [{name: a}, {name: b}]}", "spec: {parts: [{name: a}, {name: b}]}", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			crd, vap := widgetLayers(t, ruletest.WidgetRules(ruletest.WidgetRule("small", c.path, c.expression)))
			r := ruletest.WidgetRequest(t, c.old, c.new)
			ruletest.WantFindings(t, "crd", crd.Judge(context.Background(), r), c.want)
			ruletest.WantFindings(t, "vap", vap.Judge(context.Background(), r), c.want)
		})
	}
}

// TestReorderedMapListIsForgivenByTheCRDAlone is the difference that clause's
// comment names.
func TestReorderedMapListIsForgivenByTheCRDAlone(t *testing.T) {
	crd, vap := widgetLayers(t, ruletest.WidgetRules(ruletest.WidgetRule("few", "spec", "self.parts.size() < 2")))
	r := ruletest.WidgetRequest(t, "spec: {parts: [{name: a}, {name: b}]}", "spec: {parts: [{name: b}, {name: a}]}")
	ruletest.WantFindings(t, "crd", crd.Judge(context.Background(), r), nil)
	ruletest.WantFindings(t, "vap", vap.Judge(context.Background(), r), ruletest.Denied("few", "Refused by few. Do otherwise. (few)", "spec.size"))
}
