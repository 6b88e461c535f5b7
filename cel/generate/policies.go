// Package generate writes a catalogue's rules in the forms that the API server runs: validation rules in CRDs,
// ValidatingAdmissionPolicies, and the match conditions of webhooks.
package generate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/resources"
)

// ErrNotForPolicy says that a rule asks for what no ValidatingAdmissionPolicy can
// do: read the live world, or see the parent behind a scale request.
var ErrNotForPolicy = errors.New("not supported in a ValidatingAdmissionPolicy")

const (
	policyPrefix    = "quorate-"
	statusSuffix    = "-status"
	exemptSuffix    = "-for-users"
	exemptCondition = "not-the-controller"
)

// Policies writes the rules of the VAP layer as policies and their bindings, by
// name: quorate-RESOURCE for the rules on the object itself, -status for those
// on its status alone, and -for-users for those that leave out the
// controller, which is known by its exact user name. A policy matches no more
// operations and subresources than its rules need, and never scale requests. All
// errors are joined; see ErrNotForPolicy.
func Policies(c *cel.Catalogue, controller string) ([]*admissionregistrationv1.ValidatingAdmissionPolicy, []*admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
	drafts := map[string]*draft{}
	var problems []error
	for _, r := range c.Rules {
		if !r.In(cel.LayerVAP) {
			continue
		}
		clause, err := newClause(r)
		if err == nil && c.Group == v1alpha1.Group {
			clause.unchanged, err = unchangedVariables(r)
		}
		if err == nil && clause.exempt && controller == "" {
			err = errors.New("the rule exempts the controller, but no controller user name is set")
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("write rule %s as a policy: %w", r.ID, err))
			continue
		}
		for _, resource := range r.AppliesTo() {
			// Every version of a CRD has the same rules.
			gvr := resources.Resolve(resource, schema.GroupVersion{Group: c.Group, Version: "*"})
			name := clause.policy(gvr.Resource)
			if drafts[name] == nil {
				drafts[name] = &draft{name: name, resource: gvr, limits: c.Match.For(resource)}
			}
			if drafts[name].resource != gvr {
				problems = append(problems, fmt.Errorf("write rule %s as a policy: a built-in and a custom resource are both called %s; put their rules in separate directories", r.ID, gvr.Resource))
			}
			drafts[name].clauses = append(drafts[name].clauses, clause)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, nil, err
	}
	policies, bindings := render(drafts, controller)
	return policies, bindings, nil
}

func render(drafts map[string]*draft, controller string) (policies []*admissionregistrationv1.ValidatingAdmissionPolicy, bindings []*admissionregistrationv1.ValidatingAdmissionPolicyBinding) {
	for _, name := range slices.Sorted(maps.Keys(drafts)) {
		policies = append(policies, drafts[name].render(controller))
		bindings = append(bindings, drafts[name].binding())
	}
	return policies, bindings
}

// draft is a policy while its rules are gathered.
type draft struct {
	name     string
	resource schema.GroupVersionResource
	limits   *cel.Match
	clauses  []clause
}

func (d *draft) render(controller string) *admissionregistrationv1.ValidatingAdmissionPolicy {
	spec := admissionregistrationv1.ValidatingAdmissionPolicySpec{
		FailurePolicy:    ptr.To(admissionregistrationv1.Fail),
		MatchConstraints: d.match(),
		MatchConditions:  conditionsOf(d.limits),
		Variables:        d.variables(),
	}
	if d.clauses[0].exempt {
		spec.MatchConditions = append(spec.MatchConditions, notTheController(controller))
	}
	for _, clause := range d.clauses {
		spec.Validations = append(spec.Validations, clause.validation(d.operations(), d.subresources()))
	}
	return &admissionregistrationv1.ValidatingAdmissionPolicy{
		TypeMeta:   typeMeta("ValidatingAdmissionPolicy"),
		ObjectMeta: metav1.ObjectMeta{Name: d.name},
		Spec:       spec,
	}
}

func (d *draft) match() *admissionregistrationv1.MatchResources {
	rule := admissionregistrationv1.Rule{
		APIGroups:   []string{d.resource.Group},
		APIVersions: []string{d.resource.Version},
		Scope:       ptr.To(admissionregistrationv1.AllScopes),
	}
	for _, subresource := range d.subresources() {
		resource := strings.TrimSuffix(d.resource.Resource+"/"+subresource, "/")
		rule.Resources = append(rule.Resources, resource)
	}
	operations := []admissionregistrationv1.OperationType{}
	for _, op := range d.operations() {
		operations = append(operations, admissionregistrationv1.OperationType(op))
	}
	return &admissionregistrationv1.MatchResources{
		MatchPolicy: ptr.To(admissionregistrationv1.Equivalent),
		ResourceRules: []admissionregistrationv1.NamedRuleWithOperations{{
			RuleWithOperations: admissionregistrationv1.RuleWithOperations{Operations: operations, Rule: rule},
		}},
	}
}

func (d *draft) operations() []cel.Operation {
	return inAnyClause([]cel.Operation{cel.Create, cel.Update, cel.Delete}, func(c clause, op cel.Operation) bool {
		return slices.Contains(c.operations, op)
	}, d.clauses)
}

func (d *draft) subresources() []string {
	return inAnyClause([]string{cel.Main, cel.Status, cel.Resize}, func(c clause, s string) bool {
		return slices.Contains(c.subresources, s)
	}, d.clauses)
}

// inAnyClause keeps the values that at least one clause has, in the order given.
func inAnyClause[T any](values []T, has func(clause, T) bool, clauses []clause) []T {
	return slices.DeleteFunc(slices.Clone(values), func(v T) bool {
		return !slices.ContainsFunc(clauses, func(c clause) bool { return has(c, v) })
	})
}

// variables declares each schema node once, where its rules stand first.
func (d *draft) variables() []admissionregistrationv1.Variable {
	var out []admissionregistrationv1.Variable
	for _, clause := range d.clauses {
		for _, v := range clause.variables() {
			if !slices.Contains(out, v) {
				out = append(out, v)
			}
		}
	}
	return out
}

// binding has the object selector. The API server parses a policy's selector for every request in the cluster, but a binding's
// only for the policy's resources.
func (d *draft) binding() *admissionregistrationv1.ValidatingAdmissionPolicyBinding {
	b := &admissionregistrationv1.ValidatingAdmissionPolicyBinding{
		TypeMeta:   typeMeta("ValidatingAdmissionPolicyBinding"),
		ObjectMeta: metav1.ObjectMeta{Name: d.name},
		Spec: admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName:        d.name,
			ValidationActions: []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny},
		},
	}
	if selector := objectSelector(d.limits); selector != nil {
		b.Spec.MatchResources = &admissionregistrationv1.MatchResources{ObjectSelector: selector}
	}
	return b
}

func typeMeta(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: admissionregistrationv1.SchemeGroupVersion.String(), Kind: kind}
}

// literal writes a CEL string.
func literal(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\n", `\n`).Replace(s) + "'"
}
