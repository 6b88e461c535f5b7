package generate_test

import (
	"errors"
	"reflect"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// messagesAt lists the messages of a node's rules, the node found by its path.
func messagesAt(crd *apiextensionsv1.CustomResourceDefinition, at string) []string {
	var out []string
	crdschema.EachNode(crd.Spec.Versions[0].Schema.OpenAPIV3Schema, "", func(path string, node *apiextensionsv1.JSONSchemaProps) {
		for _, rule := range node.XValidations {
			if path == at {
				out = append(out, rule.Message)
			}
		}
	})
	return out
}

func TestInjectWritesEachRuleAtItsNode(t *testing.T) {
	b := ruletest.WidgetRule("b-rule", "spec.inner", " self.value > 0 // why\n")
	b.MessageExpression, b.FieldPath, b.Reason = "\n'no %d (b-rule)'.format([self.value])\n", ".value", "FieldValueInvalid"
	hidden := ruletest.Gate(ruletest.WidgetRule("gate-rule", "spec", "true"))
	c := ruletest.WidgetRules(ruletest.WidgetRule("c-rule", "", "true"), b, hidden, ruletest.WidgetRule("a-rule", "", "self == oldSelf"))
	original := ruletest.WidgetCRD(t)
	injected, err := generate.Inject(c, []*apiextensionsv1.CustomResourceDefinition{original})
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(original, ruletest.WidgetCRD(t)) {
		t.Error("the CRD that was given has changed")
	}
	want := []string{"thirteen is not ours to allow", "Refused by a-rule. Do otherwise. (a-rule)", "Refused by c-rule. Do otherwise. (c-rule)"}
	if got := messagesAt(injected[0], ""); !reflect.DeepEqual(got, want) {
		t.Errorf("root: got %q\nwant %q", got, want)
	}
	if got := messagesAt(injected[0], "spec"); got != nil {
		t.Errorf("a rule without the CRD layer is there: %q", got)
	}
	reason := apiextensionsv1.FieldValueInvalid
	wantRule := apiextensionsv1.ValidationRules{{
		Rule: "self.value > 0 // why", Message: "Refused by b-rule. Do otherwise. (b-rule)",
		MessageExpression: "'no %d (b-rule)'.format([self.value])", Reason: &reason, FieldPath: ".value",
	}}
	spec := injected[0].Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
	if got := spec.Properties["inner"].XValidations; !reflect.DeepEqual(got, wantRule) {
		t.Errorf("spec.inner: got %+v\nwant %+v", got, wantRule)
	}
}

func TestInjectReplacesWhatItInjected(t *testing.T) {
	crds := []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)}
	before := ruletest.WidgetRules(ruletest.WidgetRule("moved", "spec", "self.size > 0"), ruletest.WidgetRule("gone", "spec.parts", "true"), ruletest.WidgetRule("single", "", "true"))
	first, err := generate.Inject(before, crds)
	if err != nil {
		t.Fatal(err)
	}
	after := ruletest.WidgetRules(ruletest.WidgetRule("moved", "spec.inner", "self.value > 0"))
	second, err := generate.Inject(after, first)
	if err != nil {
		t.Fatal(err)
	}
	fresh, err := generate.Inject(after, crds)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(second, fresh) {
		t.Errorf("injected twice: %+v\nonce: %+v", second[0].Spec.Versions[0].Schema, fresh[0].Spec.Versions[0].Schema)
	}
}

func TestInjectNamesRuleAndPath(t *testing.T) {
	namesake := ruletest.WidgetCRD(t)
	namesake.Spec.Group = "example.org"
	crd := ruletest.WidgetCRD(t)
	crd.Spec.Versions = append(crd.Spec.Versions, apiextensionsv1.CustomResourceDefinitionVersion{Name: "v2"})
	stray := ruletest.WidgetRule("stray", "", "true")
	stray.Resource = "gadgets"
	_, err := generate.Inject(ruletest.WidgetRules(ruletest.WidgetRule("lost", "spec.outer.value", "true"), stray), []*apiextensionsv1.CustomResourceDefinition{namesake, crd})
	ruletest.WantText(t, ruletest.ErrorText(err), ruletest.Lines(
		"inject rule stray: no such CustomResourceDefinition: gadgets.example.com",
		`inject rule lost: no such schema node: path "spec.outer.value" in version v1 of widgets`,
		`inject rule lost: no such schema node: path "spec.outer.value" in version v2 of widgets`))
	if !errors.Is(err, crdschema.ErrNoCRD) || !errors.Is(err, crdschema.ErrNoSchemaNode) {
		t.Error("the errors cannot be told apart")
	}
}
