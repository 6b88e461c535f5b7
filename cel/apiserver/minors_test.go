package apiserver

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func checkWidgets(t testing.TB, rules ...*cel.Rule) error {
	t.Helper()
	return checkMinors(ruletest.WidgetRules(rules...), []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)})
}

func TestCheckMinorsAcceptsPortableRules(t *testing.T) {
	r := ruletest.WidgetRule("portable", "spec", "self.size >= oldSelf.size")
	r.MessageExpression = "'From %d to %d is refused. (portable)'.format([oldSelf.size, self.size])"
	if err := checkWidgets(t, r, ruletest.Gate(ruletest.WidgetRule("gate", "", "self.?spec.?size.orValue(0) == 0"))); err != nil {
		t.Error(err)
	}
}

func TestCheckMinorsAcceptsSemver(t *testing.T) {
	if err := checkWidgets(t, ruletest.WidgetRule("semver", "spec", "isSemver('1.2.3')")); err != nil {
		t.Error(err)
	}
}

// TestCheckMinorsFindsNewerFunctions: sortBy came with 1.34, and this version's
// server would run it.
func TestCheckMinorsFindsNewerFunctions(t *testing.T) {
	sorted := "self.parts.sortBy(p, p.size).size() > 0"
	err := checkWidgets(t, ruletest.WidgetRule("in-crd", "spec", sorted), ruletest.Gate(ruletest.WidgetRule("in-policy", "spec", sorted)))
	var got []string
	for _, line := range strings.Split(ruletest.ErrorText(err), "\n") {
		if strings.HasPrefix(line, "layer") {
			got = append(got, line)
		}
	}
	ruletest.WantText(t, strings.Join(got, "\n"), ruletest.Lines(
		"layer crd, compatibility version 1.33: rule in-crd: compilation failed: ERROR: <input>:1:18: undeclared reference to 'sortBy' (in container '')",
		"layer vap, compatibility version 1.33: rule in-crd: compilation failed: ERROR: <input>:2:28: undeclared reference to 'sortBy' (in container '')",
		"layer vap, compatibility version 1.33: rule in-policy: compilation failed: ERROR: <input>:2:28: undeclared reference to 'sortBy' (in container '')"))
}

func TestCheckMinorsFindsEachLayersErrors(t *testing.T) {
	typo := ruletest.WidgetRule("typo", "spec", "self.sizes > 1")
	message := ruletest.WidgetRule("message", "spec", "self.size > 1")
	message.MessageExpression = "self.size"
	asks := ruletest.Gate(ruletest.WidgetRule("asks", "", "true"))
	asks.MessageExpression = "authorizer.path('/').check('get').reason()"
	for _, c := range []struct {
		rule *cel.Rule
		want string
	}{
		{typo, "layer crd, compatibility version 1.%d: rule typo: compilation failed: ERROR: <input>:1:5: undefined field 'sizes'"},
		{message, "layer crd, compatibility version 1.%d: rule message: messageExpression must evaluate to a string"},
		{asks, "layer vap, compatibility version 1.%d: rule asks: messageExpression: compilation failed: ERROR: <input>:1:1: undeclared reference to 'authorizer' (in container '')"},
	} {
		got := ruletest.ErrorText(checkWidgets(t, c.rule))
		for _, minor := range []string{"33", "34", "35", "36", "37"} {
			if want := strings.Replace(c.want, "%d", minor, 1); !strings.Contains(got, want) {
				t.Errorf("%s is not in %s", want, got)
			}
		}
	}
}

// TestCheckMinorsChecksForeignRules: they share the CRD's budget.
func TestCheckMinorsChecksForeignRules(t *testing.T) {
	foreign := map[string]string{"spec.parts[*]": "self.nam == ''", "spec.notes[*]": "self.nom == ''", "spec.blob": "true"}
	crd := ruletest.WidgetCRD(t)
	crdschema.EachNode(crd.Spec.Versions[0].Schema.OpenAPIV3Schema, "", func(path string, node *apiextensionsv1.JSONSchemaProps) {
		if rule, ok := foreign[path]; ok {
			node.XValidations = apiextensionsv1.ValidationRules{{Rule: rule}}
		}
	})
	got := ruletest.ErrorText(checkMinors(ruletest.WidgetRules(), []*apiextensionsv1.CustomResourceDefinition{crd}))
	for _, want := range []string{
		`layer crd, compatibility version 1.37: rule "self.nom == ''": compilation failed: ERROR: <input>:1:5: type 'string' does not support field selection`,
		`layer crd, compatibility version 1.37: rule "self.nam == ''": compilation failed: ERROR: <input>:1:5: undefined field 'nam'`,
		`layer crd, compatibility version 1.37: rule "true": find the schema node's type: unable to convert structural schema to CEL declarations`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is not in %s", want, got)
		}
	}
}

func TestCheckMinorsHoldsTheCostLimits(t *testing.T) {
	pairs := "self.parts.all(a, self.parts.all(b, self.parts.all(c, self.parts.all(d, a.name != b.name || c.name != d.name))))"
	got := ruletest.ErrorText(checkWidgets(t, ruletest.WidgetRule("costly", "spec", pairs)))
	for _, want := range []string{
		"layer crd, compatibility version 1.33: rule costly: estimated cost of its expression is ",
		", limit is 10000000 (exceeded by a factor of 6.63 in Kubernetes 1.37); simplify it, or lower maxItems and maxLength of the fields that it reads",
		"validate CRD widgets.example.com: spec.validation.openAPIV3Schema.properties[spec].x-kubernetes-validations[0].rule: Forbidden: estimated rule cost exceeds budget",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in %s", want, got)
		}
	}
	pairs = "self.parts.all(a, self.parts.all(b, self.parts.all(c, self.parts.all(d, true))))"
	var rules []*cel.Rule
	for n := range 30 {
		rules = append(rules, ruletest.WidgetRule(strings.Repeat("x", n+1), "spec", pairs))
	}
	got = ruletest.ErrorText(checkWidgets(t, rules...))
	want := "layer crd, compatibility version 1.33: all rules of widgets.example.com: estimated cost "
	if !strings.Contains(got, want) || strings.Contains(got, "rule x: estimated cost") {
		t.Errorf("%q is not in %s", want, got)
	}
}

// TestCheckMinorsCountsItems: a rule of an item costs as often as there are items.
func TestCheckMinorsCountsItems(t *testing.T) {
	ten := "[1,2,3,4,5,6,7,8,9,10]"
	thousands := ten + ".all(a, " + ten + ".all(b, " + ten + ".all(c, " + ten + ".all(d, " + ten + ".all(e, true)))))"
	for name, c := range map[string]struct {
		rule   string
		change func(parts *apiextensionsv1.JSONSchemaProps)
	}{
		"as many as may be": {thousands, func(*apiextensionsv1.JSONSchemaProps) {}},
		"without limit":     {ten + ".all(a, " + ten + ".all(b, true))", func(parts *apiextensionsv1.JSONSchemaProps) { parts.MaxItems = nil }},
	} {
		crd := ruletest.WidgetCRD(t)
		crdschema.EachNode(crd.Spec.Versions[0].Schema.OpenAPIV3Schema, "", func(path string, node *apiextensionsv1.JSONSchemaProps) {
			if path == "spec.parts" {
				node.Items.Schema.XValidations = apiextensionsv1.ValidationRules{{Rule: c.rule}}
				c.change(node)
			}
		})
		got := ruletest.ErrorText(checkMinors(ruletest.WidgetRules(), []*apiextensionsv1.CustomResourceDefinition{crd}))
		want := "layer crd, compatibility version 1.33: rule \"" + c.rule + "\": estimated cost of its expression is "
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestCheckMinorsValidatesTheCRDWhole(t *testing.T) {
	r := ruletest.WidgetRule("r", "spec", "self.size > 0")
	r.FieldPath = ".nowhere"
	got := ruletest.ErrorText(checkWidgets(t, r))
	if want := "validate CRD widgets.example.com: spec.validation.openAPIV3Schema.properties[spec].x-kubernetes-validations[0].fieldPath: Invalid value"; !strings.HasPrefix(got, want) {
		t.Errorf("got %s\nwant %s…", got, want)
	}
	stray := ruletest.WidgetRule("stray", "spec.none", "true")
	ruletest.WantText(t, ruletest.ErrorText(checkWidgets(t, stray)), `inject rule stray: no such schema node: path "spec.none" in version v1 of widgets`)
	ruletest.WantText(t, ruletest.ErrorText(checkWidgets(t, ruletest.Gate(ruletest.WidgetRule("live", "", "live.x == 1")))),
		"write rule live as a policy: variable live: not supported in a ValidatingAdmissionPolicy")
}

// compatibilityVersions: a server compiles new expressions for the release
// before its own, so that it can be rolled back, or for its own where that is
// no longer wanted.
func compatibilityVersions() []*version.Version {
	versions := []*version.Version{version.MajorMinor(1, uint(cel.SupportedMinors[0]-1))}
	for _, minor := range cel.SupportedMinors {
		versions = append(versions, version.MajorMinor(1, uint(minor)))
	}
	return versions
}

// checkMinors compiles every rule as a new expression, as it is when a CRD or a
// policy is created, for each compatibility version of the supported minors:
// in the CRDs with the static cost limits (10M a rule, 100M a CRD), and in the
// policies. The CRDs are also validated whole, as this version's API server does
// it. Errors name rule, layer and version; all are joined.
func checkMinors(c *cel.Catalogue, crds []*apiextensionsv1.CustomResourceDefinition) error {
	injected, err := generate.Inject(c, crds)
	if err != nil {
		return err
	}
	policies, _, err := generate.Policies(c, "system:serviceaccount:default:controller")
	if err != nil {
		return err
	}
	var problems []error
	for _, v := range compatibilityVersions() {
		env := environment.MustBaseEnvSet(v)
		for _, crd := range injected {
			problems = append(problems, joined(fmt.Sprintf("layer crd, compatibility version %s", v), checkCRD(crd, env)))
		}
		for _, p := range policies {
			_, found := compilePolicy(p, env, environment.NewExpressions)
			problems = append(problems, joined(fmt.Sprintf("layer vap, compatibility version %s", v), found))
		}
	}
	for _, crd := range injected {
		problems = append(problems, validateCRD(crd))
	}
	return errors.Join(problems...)
}

// validateCRD is the API server's own check of a CRD that is created.
func validateCRD(crd *apiextensionsv1.CustomResourceDefinition) error {
	created := crd.DeepCopy()
	created.Status = apiextensionsv1.CustomResourceDefinitionStatus{}
	apiextensionsv1.SetDefaults_CustomResourceDefinition(created)
	internal := &apiextensions.CustomResourceDefinition{}
	if err := apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(created, internal, nil); err != nil {
		return fmt.Errorf("convert CRD %s: %w", crd.Name, err)
	}
	if errs := validation.ValidateCustomResourceDefinition(context.Background(), internal); len(errs) > 0 {
		return fmt.Errorf("validate CRD %s: %w", crd.Name, errs.ToAggregate())
	}
	return nil
}

// TestProductRulesCompileForEachMinor holds the product's rules and CRDs against
// every supported Kubernetes minor and its cost limits.
func TestProductRulesCompileForEachMinor(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	defer func(minors []int) { cel.SupportedMinors = minors }(cel.SupportedMinors)
	cel.SupportedMinors = cel.OperatorMinors()
	if err := checkMinors(ruletest.RealRules(t)); err != nil {
		t.Error(err)
	}
}
