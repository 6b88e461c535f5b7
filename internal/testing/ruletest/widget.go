package ruletest

import (
	"reflect"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
)

// widgetCRDText is a resource with each kind of schema node that rules treat apart.
const widgetCRDText = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  names: {plural: widgets, kind: Widget}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        x-kubernetes-validations:
        - rule: "!has(self.spec) || !has(self.spec.size) || self.spec.size != 13"
          message: thirteen is not ours to allow
        properties:
          metadata: {type: object}
          spec:
            type: object
            properties:
              size: {type: integer}
              name: {type: string, maxLength: 64}
              port: {x-kubernetes-int-or-string: true}
              parts:
                type: array
                maxItems: 32
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [name]
                items:
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, maxLength: 64}
                    size: {type: integer}
              notes: {type: object, maxProperties: 8, additionalProperties: {type: string, maxLength: 8}}
              blob: {x-kubernetes-preserve-unknown-fields: true}
              inner:
                type: object
                properties:
                  value: {type: integer}
          status:
            type: object
            properties:
              phase: {type: string, maxLength: 64}
`

// WidgetCRD returns the CRD of widgets, without injected rules.
func WidgetCRD(t testing.TB) *apiextensionsv1.CustomResourceDefinition {
	t.Helper()
	crd := &apiextensionsv1.CustomResourceDefinition{}
	if err := yaml.UnmarshalStrict([]byte(widgetCRDText), crd); err != nil {
		t.Fatal(err)
	}
	return crd
}

// NewWidget reads the rest of a widget from YAML; no text is no widget.
func NewWidget(t testing.TB, text string) map[string]any {
	t.Helper()
	if text == "" {
		return nil
	}
	widget := map[string]any{}
	if err := yaml.Unmarshal([]byte(text), &widget); err != nil {
		t.Fatal(err)
	}
	integers(widget)
	widget["apiVersion"], widget["kind"] = "example.com/v1", "Widget"
	widget["metadata"] = map[string]any{"name": "w", "namespace": "ns"}
	return widget
}

// integers makes whole numbers what the API server's decoder makes of them.
func integers(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key := range v {
			v[key] = integers(v[key])
		}
	case []any:
		for i := range v {
			v[i] = integers(v[i])
		}
	case float64:
		if v == float64(int64(v)) {
			return int64(v)
		}
	}
	return v
}

// WidgetRule is a rule of all three layers, to be changed by a test.
func WidgetRule(id, path, expression string) *cel.Rule {
	field := map[string]string{"": ".spec", "spec": ".size", "spec.inner": ".value", "status": ".phase"}[path]
	return &cel.Rule{
		ID: id, Doc: "Refuses.", Resource: "widgets", Path: path, Expression: expression,
		Message: "Refused by " + id + ". Do otherwise. (" + id + ")",
		Reason:  "FieldValueForbidden", FieldPath: field,
		Layers: []cel.Layer{cel.LayerCRD, cel.LayerWebhook, cel.LayerVAP}, Binds: cel.BindsEveryone,
	}
}

// Gate turns a rule into one without the CRD layer.
func Gate(r *cel.Rule, operations ...cel.Operation) *cel.Rule {
	r.Layers, r.Operations = []cel.Layer{cel.LayerWebhook, cel.LayerVAP}, operations
	return r
}

// WidgetRules makes a catalogue.
func WidgetRules(rules ...*cel.Rule) *cel.Catalogue {
	c := &cel.Catalogue{Group: "example.com", Rules: rules}
	c.Sort()
	return c
}

// WidgetEngine compiles rules on the widget CRD, those of the CRD layer injected.
func WidgetEngine(t testing.TB, rules ...*cel.Rule) *cel.Engine {
	t.Helper()
	c := WidgetRules(rules...)
	injected, err := generate.Inject(c, []*apiextensionsv1.CustomResourceDefinition{WidgetCRD(t)})
	if err != nil {
		t.Fatal(err)
	}
	return NewEngine(t, c, injected...)
}

// WebhookRule is a gate rule of the webhook alone.
func WebhookRule(id, path, expression string, change func(*cel.Rule)) *cel.Rule {
	r := WidgetRule(id, path, expression)
	r.Layers = []cel.Layer{cel.LayerWebhook}
	if change != nil {
		change(r)
	}
	return r
}

// WidgetRequest is a creation without an old widget, a deletion without a new one.
func WidgetRequest(t testing.TB, old, new string) *cel.Request {
	t.Helper()
	r := &cel.Request{Operation: cel.Update, Resource: "widgets", Namespace: "ns", Name: "w", Object: NewWidget(t, new), OldObject: NewWidget(t, old)}
	switch {
	case old == "":
		r.Operation = cel.Create
	case new == "":
		r.Operation = cel.Delete
	}
	return r
}

// Controller is a user name that needs quoting in CEL.
const Controller = "system:serviceaccount:widgets:it's"

// PoliciesOf writes the rules as policies, and checks their bindings.
func PoliciesOf(t testing.TB, rules ...*cel.Rule) []*admissionregistrationv1.ValidatingAdmissionPolicy {
	t.Helper()
	policies, bindings, err := generate.Policies(WidgetRules(rules...), Controller)
	if err != nil {
		t.Fatal(err)
	}
	for i, b := range bindings {
		want := admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: policies[i].Name, ValidationActions: []admissionregistrationv1.ValidationAction{"Deny"}}
		if b.Name != policies[i].Name || !reflect.DeepEqual(b.Spec, want) || b.Kind != "ValidatingAdmissionPolicyBinding" {
			t.Errorf("binding of %s: %+v", policies[i].Name, b)
		}
	}
	if len(bindings) != len(policies) {
		t.Errorf("%d bindings of %d policies", len(bindings), len(policies))
	}
	return policies
}

// RuleWithVariables returns a rule on the spec of widgets. Each variable is written as "name: expression".
func RuleWithVariables(id, expression string, variables ...string) *cel.Rule {
	r := Gate(WidgetRule(id, "spec", expression), cel.Update)
	for _, text := range variables {
		name, value, _ := strings.Cut(text, ": ")
		r.Variables = append(r.Variables, cel.Variable{Name: name, Expression: value})
	}
	return r
}
