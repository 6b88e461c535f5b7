package standin

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

var (
	// The validation works on a type that has these fields only once if all versions agree.
	versionPaths = strings.NewReplacer("spec.validation.", "spec.versions[0].schema.", "spec.subresources", "spec.versions[0].subresources",
		"spec.additionalPrinterColumns", "spec.versions[0].additionalPrinterColumns", "spec.selectableFields", "spec.versions[0].selectableFields")
	// The validation tells errors about costs from the others in its text alone.
	ruleCost = regexp.MustCompile(`^estimated \w+ cost exceeds budget by factor of [^(]*x`)
	anyCost  = regexp.MustCompile(`estimated .*cost`)
)

// crdFaults is the API server's validation of a new CRD.
func crdFaults(written *apiextensionsv1.CustomResourceDefinition) (faults []manifestfile.Fault) {
	defer expr.Catch(func(cause error) {
		faults = []manifestfile.Fault{{Path: []string{"spec"}, Problem: "spec: " + cause.Error(), Class: field.ErrorTypeInvalid}}
	})
	if err := checkSizes(written); err != nil {
		return []manifestfile.Fault{{Path: []string{"spec", "versions"}, Problem: err.Error(), Class: field.ErrorTypeInvalid}}
	}
	crd, internal := written.DeepCopy(), &apiextensions.CustomResourceDefinition{}
	crd.Status = apiextensionsv1.CustomResourceDefinitionStatus{}
	apiextensionsv1.SetObjectDefaults_CustomResourceDefinition(crd)
	if err := apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(crd, internal, nil); err != nil {
		return []manifestfile.Fault{{Path: []string{"spec"}, Problem: "spec: " + err.Error(), Class: field.ErrorTypeInvalid}}
	}
	var invalid field.ErrorList
	var costlyRules, costlyTotal []manifestfile.Fault
	for _, e := range validation.ValidateCustomResourceDefinition(context.Background(), internal) {
		e.Field = versionPaths.Replace(e.Field)
		if kind := reflect.ValueOf(e.BadValue).Kind(); kind == reflect.Struct || kind == reflect.Slice || kind == reflect.Pointer {
			e.BadValue = field.OmitValueType{} // It would be printed as a Go value, with the whole schema.
		}
		switch excess := ruleCost.FindString(e.Detail); {
		case excess != "":
			costlyRules = append(costlyRules, costFault(e.Field, excess+"; simplify it, or set maxItems, maxProperties and maxLength on what it reads. "+
				"If those are set, avoid passing on the result of a function, whose size no limit bounds"))
		case e.Type == field.ErrorTypeForbidden && anyCost.MatchString(e.Detail):
			costlyTotal = append(costlyTotal, costFault(e.Field, e.Detail))
		case !strings.HasPrefix(e.Field, "status."): // That only repeats an error in spec.versions.
			invalid = append(invalid, e)
		}
	}
	costs := costlyRules
	if len(costs) == 0 {
		costs = costlyTotal
	}
	slices.SortFunc(costs, func(a, b manifestfile.Fault) int { return strings.Compare(a.Problem, b.Problem) })
	return append(manifestfile.FaultsIn(invalid), costs...)
}

// checkSizes refuses a CRD with a rule that would keep the compiler busy.
func checkSizes(crd *apiextensionsv1.CustomResourceDefinition) (excess error) {
	limits := expr.Limits{PerExpression: true}
	for _, version := range crd.Spec.Versions {
		if version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
			continue
		}
		crdschema.EachNode(version.Schema.OpenAPIV3Schema.DeepCopy(), "", func(path string, node *apiextensionsv1.JSONSchemaProps) {
			for _, rule := range node.XValidations {
				if err := cmp.Or(limits.Add("", rule.Rule), limits.Add("", rule.MessageExpression)); err != nil && excess == nil {
					excess = fmt.Errorf("spec.versions: a rule at %q of version %s: %w", path, version.Name, err)
				}
			}
		})
	}
	return excess
}

// costFault names the version of Kubernetes, because each estimates costs differently.
func costFault(path, detail string) manifestfile.Fault {
	return manifestfile.Fault{Path: manifestfile.SplitPath(path), Problem: fmt.Sprintf("%s: Kubernetes 1.%d refuses this: %s", path, slices.Max(cel.SupportedMinors), detail), Class: manifestfile.TooCostly}
}
