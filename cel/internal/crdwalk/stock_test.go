package crdwalk

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	schemacel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/warning"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel/internal/crdschema"
)

func readSchema(t testing.TB, data []byte) *schema.Structural {
	t.Helper()
	validation := &apiextensionsv1.CustomResourceValidation{}
	if err := yaml.UnmarshalStrict(data, &validation.OpenAPIV3Schema); err != nil {
		t.Fatal(err)
	}
	s, err := crdschema.Structural(apiextensionsv1.CustomResourceDefinitionVersion{Schema: validation})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// widgetSchema has rules at each kind of node.
func widgetSchema(t testing.TB) *schema.Structural {
	t.Helper()
	data, err := os.ReadFile("testdata/widgets.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(data, &crd); err != nil {
		t.Fatal(err)
	}
	s, err := crdschema.Structural(crd.Spec.Versions[0])
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// newTree makes findings name each rule by its own key.
func newTree(t testing.TB, s *schema.Structural) *Tree {
	t.Helper()
	tree, err := New(s, func(apiextensionsv1.ValidationRule, string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range tree.rules {
		for i := range node {
			node[i].id = node[i].key
		}
	}
	return tree
}

// stock is the API server's own validator, as its registry calls it.
type stock struct {
	schema    *schema.Structural
	validator *schemacel.Validator
}

func newStock(s *schema.Structural) stock {
	return stock{s, schemacel.NewValidator(s, true, celconfig.PerCallLimit)}
}

type recorder struct{ texts []string }

func (r *recorder) AddWarning(_, text string) { r.texts = append(r.texts, text) }

// said lists what the API server prints, sorted, since its order is random.
func (s stock) said(ctx context.Context, self, old map[string]any) (refusals, warnings []string) {
	warned := &recorder{}
	ctx = warning.WithWarningRecorder(ctx, warned)
	var oldObject any
	var options []schemacel.Option
	if old != nil {
		oldObject = old
		options = append(options, schemacel.WithRatcheting(common.NewCorrelatedObject(self, old, &model.Structural{Structural: s.schema})))
	}
	errs, _ := s.validator.Validate(ctx, nil, s.schema, self, oldObject, celconfig.RuntimeCELCostBudget, options...)
	for _, e := range errs {
		refusals = append(refusals, fmt.Sprintf("%s|%s|%s", string(e.Type), e.Field, e.Detail))
	}
	slices.Sort(refusals)
	slices.Sort(warned.texts)
	return refusals, warned.texts
}

// asAPIServer words findings as the API server does.
func asAPIServer(tree *Tree, findings []Finding) (refusals []string) {
	for _, f := range findings {
		reason, text := f.Reason, f.Message
		if f.IsError {
			reason, text = "FieldValueInvalid", errorAsAPIServer(tree, f)
		}
		refusals = append(refusals, fmt.Sprintf("%s|%s|%s", reason, cmp.Or(f.Field, "<nil>"), text))
	}
	slices.Sort(refusals)
	return refusals
}

func errorAsAPIServer(tree *Tree, f Finding) string {
	if f.Rule == "" {
		return f.Message
	}
	rule, _ := tree.Rule(f.Rule)
	switch said := nameInErrors(rule.Source); {
	case strings.HasPrefix(f.Message, "no such overload"):
		return "'" + f.Message + "': call arguments did not match a supported operator, function or macro signature for rule: " + said
	case strings.HasPrefix(f.Message, "operation cancelled: actual cost limit exceeded"):
		return "'" + f.Message + "': no further validation rules will be run due to call cost exceeds limit for rule: " + said
	default:
		return f.Message + " evaluating rule: " + said
	}
}

func nameInErrors(r apiextensionsv1.ValidationRule) string {
	return strings.TrimSpace(cmp.Or(r.Message, r.Rule))
}
