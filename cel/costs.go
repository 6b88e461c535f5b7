package cel

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/yamlfile"
)

// CheckCosts fails where an API server would refuse CRDs, into which the catalogue's rules were
// injected, for the estimated cost of their rules. Errors are joined; one about a rule of the
// catalogue is a *SourceError with its file.
func CheckCosts(c *Catalogue, injected []*apiextensionsv1.CustomResourceDefinition) error {
	env := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())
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
		named(v), what, cost, validation.StaticEstimatedCostLimit, float64(cost)/validation.StaticEstimatedCostLimit, slices.Max(SupportedMinors), way)})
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
