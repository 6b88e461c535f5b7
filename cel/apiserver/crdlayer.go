// Package apiserver judges requests with the API server's own code for CRD rules and ValidatingAdmissionPolicies, without a server.
// The policy tools and the tests compare the engine with it.
package apiserver

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	schemacel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/common"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
)

// Layered judges a request as one layer of the API server does. It is safe for
// concurrent use.
type Layered interface {
	// Judge gives the layer's verdict. What the layer is not asked about, it
	// allows.
	Judge(ctx context.Context, r *cel.Request) cel.Verdict
}

// crdLayer is the API server's own validator of CRD rules, as it comes.
type crdLayer struct {
	order cel.Order
	// schemas are by resource, then apiVersion.
	schemas map[string]map[string]compiledSchema
}

type compiledSchema struct {
	structural *structuralschema.Structural
	validator  *schemacel.Validator
	names      []ruleName
}

// ruleName is what the validator calls a rule by when it fails: its message, or
// its expression where it has none.
type ruleName struct{ text, id string }

// NewCRDLayer judges by the rules in the (generated) CRDs, with the API server's
// validator and its ratcheting. The catalogue gives the findings their order.
func NewCRDLayer(c *cel.Catalogue, crds []*apiextensionsv1.CustomResourceDefinition) (Layered, error) {
	layer := &crdLayer{order: c.Order(), schemas: map[string]map[string]compiledSchema{}}
	for _, crd := range crds {
		versions := map[string]compiledSchema{}
		for _, version := range crd.Spec.Versions {
			compiled, err := compileSchema(version)
			if err != nil {
				return nil, fmt.Errorf("compile version %s of CRD %s: %w", version.Name, crd.Name, err)
			}
			versions[crd.Spec.Group+"/"+version.Name] = compiled
		}
		layer.schemas[crd.Spec.Names.Plural] = versions
	}
	return layer, nil
}

func compileSchema(version apiextensionsv1.CustomResourceDefinitionVersion) (_ compiledSchema, err error) {
	defer expr.Catch(func(cause error) { err = cause })
	structural, err := crdschema.Structural(version)
	if err != nil {
		return compiledSchema{}, err
	}
	compiled := compiledSchema{structural: structural, validator: schemacel.NewValidator(structural, true, celconfig.PerCallLimit)}
	crdschema.EachNode(version.Schema.OpenAPIV3Schema, "", func(path string, node *apiextensionsv1.JSONSchemaProps) {
		for _, rule := range node.XValidations {
			text := strings.TrimSpace(cmp.Or(rule.Message, rule.Rule))
			compiled.names = append(compiled.names, ruleName{text: text, id: crdschema.RuleID(rule, path)})
		}
	})
	return compiled, nil
}

func (l *crdLayer) Judge(ctx context.Context, r *cel.Request) cel.Verdict {
	apiVersion, _ := r.Object["apiVersion"].(string) // a deletion has no object
	schema, ok := l.schemas[r.Resource][apiVersion]
	if !ok || schema.validator == nil {
		return cel.VerdictOf(nil)
	}
	var old any
	var options []schemacel.Option
	if r.Operation == cel.Update {
		old = r.OldObject
		correlated := common.NewCorrelatedObject(r.Object, old, &model.Structural{Structural: schema.structural})
		options = append(options, schemacel.WithRatcheting(correlated))
	}
	errs, _ := schema.validator.Validate(ctx, nil, schema.structural, r.Object, old, celconfig.RuntimeCELCostBudget, options...)
	var findings []cel.Finding
	for _, err := range errs {
		findings = append(findings, schema.finding(err))
	}
	l.order.Sort(findings) // The validator visits properties in random order.
	return cel.VerdictOf(findings)
}

// The validator says in text alone what became of a rule. A failed one has a
// sentence between the error and the rule's own text, one that could not run has
// a text of its own (apiextensions-apiserver, pkg/apiserver/schema/cel/validation.go).
var (
	ruleErrorSentences = []string{
		" evaluating rule: ",
		": call arguments did not match a supported operator, function or macro signature for rule: ",
		": no further validation rules will be run due to call cost exceeds limit for rule: ",
	}
	notRun = regexp.MustCompile(`^(rule compile error|rule compiler initialization error|runtime cost could not be calculated|validation failed due to running out of cost budget|messageExpression evaluation failed due to running out|no further validation rules will be run)`)
)

// CutRuleError splits the text of a CRD rule that could not be evaluated, as the API
// server prints it, into the cause and the rule's own text: its message, or its
// expression where it has none.
func CutRuleError(detail string) (cause, rule string, failed bool) {
	for _, sentence := range ruleErrorSentences {
		if cause, rule, failed = strings.Cut(detail, sentence); failed {
			return cause, rule, true
		}
	}
	return "", "", false
}

func (s compiledSchema) finding(err *field.Error) cel.Finding {
	f := cel.Finding{Outcome: cel.Deny, Message: err.Detail, Field: err.Field, Reason: string(err.Type)}
	if f.Field == "<nil>" {
		f.Field = ""
	}
	for _, name := range s.names {
		for _, sentence := range ruleErrorSentences {
			if cause, ok := strings.CutSuffix(err.Detail, sentence+name.text); ok {
				return cel.Finding{Rule: name.id, Outcome: cel.RuleError, Message: unquote(cause), Field: f.Field}
			}
		}
	}
	if notRun.MatchString(err.Detail) {
		return cel.Finding{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: err.Detail, Field: f.Field}
	}
	f.Rule = s.ruleBehind(err.Detail)
	return f
}

func (s compiledSchema) ruleBehind(message string) string {
	if id := crdschema.IDIn(message); id != "" {
		return id
	}
	for _, name := range s.names {
		if name.text == strings.TrimPrefix(message, "failed rule: ") {
			return name.id
		}
	}
	return crdschema.ForeignID
}

func unquote(s string) string {
	if len(s) > 1 && s[0] == '\'' && s[len(s)-1] == '\'' {
		return s[1 : len(s)-1]
	}
	return s
}
