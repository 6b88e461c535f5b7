// Package ruletest has the objects, rules and assertions that the tests of the packages in cel share.
package ruletest

import (
	"reflect"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/diff"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/manifests"
)

// Lines joins the lines of a text.
func Lines(text ...string) string { return strings.Join(text, "\n") }

// WantText reports the difference between two texts.
func WantText(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("unexpected text:\n%s", diff.Diff(want, got))
	}
}

// ErrorText is empty for no error.
func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// Denied is the finding of a rule that objects.
func Denied(id, message, field string) []cel.Finding {
	return []cel.Finding{{Rule: id, Outcome: cel.Deny, Message: message, Field: field, Reason: "FieldValueForbidden"}}
}

// Failed is the finding of a rule that could not be evaluated.
func Failed(id, message, field string) []cel.Finding {
	return []cel.Finding{{Rule: id, Outcome: cel.RuleError, Message: message, Field: field}}
}

// WantFindings checks a layer's verdict.
func WantFindings(t *testing.T, layer string, got cel.Verdict, want []cel.Finding) {
	t.Helper()
	if !reflect.DeepEqual(got, cel.VerdictOf(want)) {
		t.Errorf("%s: got  %+v\nwant %+v", layer, got, cel.VerdictOf(want))
	}
}

// RealRules are the product's own rules and CRDs, the rules injected.
func RealRules(t testing.TB) (*cel.Catalogue, []*apiextensionsv1.CustomResourceDefinition) {
	t.Helper()
	c, err := cel.Load(rules.FS, ".")
	if err != nil {
		t.Fatal(err)
	}
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	crds, err = generate.Inject(c, crds)
	if err != nil {
		t.Fatal(err)
	}
	return c, crds
}

// Object reads an object from YAML.
func Object(t testing.TB, text string) map[string]any {
	t.Helper()
	var out map[string]any
	if err := yamlfile.DecodeStrict("object", []byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

// NewEngine compiles an engine.
func NewEngine(t testing.TB, c *cel.Catalogue, crds ...*apiextensionsv1.CustomResourceDefinition) *cel.Engine {
	t.Helper()
	e, err := cel.New(c, crds)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// AdmissionRule is a rule for Etcds, with the fields of spec replaced.
func AdmissionRule(t *testing.T, name, spec string) *v1alpha1.AdmissionRule {
	t.Helper()
	rule := &v1alpha1.AdmissionRule{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.AdmissionRuleSpec{Resource: "etcds", Expression: "false", Message: "No."}}
	if err := yaml.UnmarshalStrict([]byte(spec), &rule.Spec); err != nil {
		t.Fatal(err)
	}
	return rule
}
