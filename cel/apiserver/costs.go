package apiserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	schemacel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/yamlfile"
)

// CheckCosts fails where an API server would refuse CRDs, into which the catalogue's rules were
// injected, for the estimated cost of their rules. Errors are joined; one about a rule of the
// catalogue is a *SourceError with its file.
func CheckCosts(c *cel.Catalogue, injected []*apiextensionsv1.CustomResourceDefinition) error {
	env := expr.BaseEnvSet()
	var problems []error
	for _, crd := range injected {
		for _, problem := range checkCRD(crd, env) {
			cost, ok := errors.AsType[*costError](problem)
			if !ok {
				continue
			}
			if rule, ok := c.Rule(cost.rule); ok {
				problem = &yamlfile.SourceError{File: rule.File, Problem: cost.text}
			}
			problems = append(problems, problem)
		}
	}
	return errors.Join(problems...)
}

// costError says that a rule costs too much, or all of a CRD where rule is empty.
type costError struct{ rule, text string }

func (e *costError) Error() string { return e.text }

func (c *crdCheck) cost(schema *apiextensions.JSONSchemaProps, v apiextensions.ValidationRule, what string, cost uint64) {
	c.total += min(cost, math.MaxUint64-c.total)
	if cost <= validation.StaticEstimatedCostLimit {
		return
	}
	way := "lower maxItems and maxLength of the fields that it reads"
	if cost > unboundedCost {
		way = "avoid passing on the result of a function, whose size no limit in the CRD bounds"
	}
	if missing := unbounded(schema, "self", words.FindAllString(v.Rule+" "+v.MessageExpression, -1)); len(missing) > 0 {
		way = "set these limits in the CRD: " + strings.Join(missing, ", ")
	}
	c.problems = append(c.problems, &costError{crdschema.IDIn(v.Message), fmt.Sprintf(
		"%s: estimated cost of its %s is %d, limit is %d (exceeded by a factor of %.3g in Kubernetes 1.%d); simplify it, or %s",
		named(v), what, cost, validation.StaticEstimatedCostLimit, float64(cost)/validation.StaticEstimatedCostLimit, slices.Max(cel.SupportedMinors), way)})
}

// unboundedCost is exceeded only if the estimate assumes the largest integer as some value's size.
const unboundedCost = math.MaxUint64 / 1000

var words = regexp.MustCompile(`\w+`)

// unbounded names the bounds that are missing in those parts of a schema that a rule names.
func unbounded(s *apiextensions.JSONSchemaProps, at string, named []string) (missing []string) {
	switch {
	case s.Type == "string" && s.MaxLength == nil && len(s.Enum) == 0:
		missing = append(missing, "maxLength of "+at)
	case s.Items != nil && s.Items.Schema != nil:
		if s.MaxItems == nil {
			missing = append(missing, "maxItems of "+at)
		}
		missing = append(missing, unbounded(s.Items.Schema, at+"[*]", named)...)
	case s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil:
		if s.MaxProperties == nil {
			missing = append(missing, "maxProperties of "+at)
		}
		missing = append(missing, unbounded(s.AdditionalProperties.Schema, at+"[*]", named)...)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if property := s.Properties[name]; slices.Contains(named, name) {
			missing = append(missing, unbounded(&property, at+"."+name, named)...)
		}
	}
	return missing
}

// checkCRD compiles the rules of every schema node for one version.
func checkCRD(crd *apiextensionsv1.CustomResourceDefinition, env *environment.EnvSet) []error {
	var problems []error
	for _, schema := range crdschema.OfVersions(crd) {
		internal := &apiextensions.JSONSchemaProps{}
		if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(schema, internal, nil); err != nil {
			return []error{fmt.Errorf("convert schema of %s: %w", crd.Name, err)}
		}
		check := crdCheck{env: env}
		check.node(internal, validation.RootCELContext(internal))
		if check.total > validation.StaticEstimatedCRDCostLimit {
			check.problems = append(check.problems, &costError{text: fmt.Sprintf("all rules of %s: estimated cost is %d, limit is %d", crd.Name, check.total, validation.StaticEstimatedCRDCostLimit)})
		}
		problems = append(problems, check.problems...)
	}
	return problems
}

// crdCheck walks a schema as the API server's CRD validation does.
type crdCheck struct {
	env      *environment.EnvSet
	total    uint64
	problems []error
}

func (c *crdCheck) add(format string, args ...any) {
	c.problems = append(c.problems, fmt.Errorf(format, args...))
}

func (c *crdCheck) node(schema *apiextensions.JSONSchemaProps, at *validation.CELSchemaContext) {
	if len(schema.XValidations) > 0 {
		c.rules(schema, at)
	}
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		property := schema.Properties[name]
		c.node(&property, at.ChildPropertyContext(&property, name))
	}
	if schema.Items != nil && schema.Items.Schema != nil {
		c.node(schema.Items.Schema, at.ChildItemsContext(schema.Items.Schema))
	}
	if a := schema.AdditionalProperties; a != nil && a.Schema != nil {
		c.node(a.Schema, at.ChildAdditionalPropertiesContext(a.Schema))
	}
}

func (c *crdCheck) rules(schema *apiextensions.JSONSchemaProps, at *validation.CELSchemaContext) {
	results, err := compileNode(at, c.env)
	if err != nil {
		c.add("%s: %w", named(schema.XValidations[0]), err)
	}
	for i, result := range results {
		c.result(schema, schema.XValidations[i], result, at.MaxCardinality)
	}
}

func compileNode(at *validation.CELSchemaContext, env *environment.EnvSet) (_ []schemacel.CompilationResult, err error) {
	defer expr.Catch(func(cause error) { err = cause })
	info, err := at.TypeInfo()
	if err != nil {
		return nil, fmt.Errorf("find the schema node's type: %w", err)
	}
	return schemacel.Compile(info.Schema, info.DeclType, celconfig.PerCallLimit, env, schemacel.NewExpressionsEnvLoader())
}

// named: a rule that was not injected is known by its text.
func named(rule apiextensions.ValidationRule) string {
	return "rule " + cmp.Or(crdschema.IDIn(rule.Message), fmt.Sprintf("%q", rule.Rule))
}

func (c *crdCheck) result(schema *apiextensions.JSONSchemaProps, v apiextensions.ValidationRule, result schemacel.CompilationResult, cardinality *uint64) {
	rule := named(v)
	if result.Error != nil {
		c.add("%s: %w", rule, result.Error)
	}
	if result.MessageExpressionError != nil {
		c.add("%s: %w", rule, result.MessageExpressionError)
	}
	times := result.MaxCardinality
	if cardinality != nil {
		times = *cardinality
	}
	c.cost(schema, v, "expression", product(result.MaxCost, times))
	c.cost(schema, v, "messageExpression", result.MessageExpressionMaxCost)
}

func product(a, b uint64) uint64 {
	if high, low := bits.Mul64(a, b); high == 0 {
		return low
	}
	return math.MaxUint64
}
