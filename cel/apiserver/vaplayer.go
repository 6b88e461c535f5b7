package apiserver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/resources"
)

// vapLayer is the API server's own evaluation of ValidatingAdmissionPolicies.
type vapLayer struct {
	group    string
	rules    map[string]*cel.Rule
	order    cel.Order
	policies []evaluator
}

type evaluator struct {
	policy    *admissionregistrationv1.ValidatingAdmissionPolicy
	validator validating.Validator
}

// NewVAPLayer judges by policies, each as if it were bound with action Deny to
// all namespaces. The API server reports its first denial alone; all are kept
// here, in the catalogue's order. A request's namespace object is not known.
func NewVAPLayer(c *cel.Catalogue, policies []*admissionregistrationv1.ValidatingAdmissionPolicy) (Layered, error) {
	layer := &vapLayer{group: c.Group, rules: map[string]*cel.Rule{}, order: c.Order()}
	for _, r := range c.Rules {
		layer.rules[r.ID] = r
	}
	env := expr.BaseEnvSet()
	for _, p := range policies {
		if p.Spec.ParamKind != nil {
			return nil, fmt.Errorf("compile policy %s: policies with parameters are not supported", p.Name)
		}
		validator, problems := compilePolicy(p, env, environment.StoredExpressions)
		if len(problems) > 0 {
			return nil, joined("compile policy "+p.Name, problems)
		}
		layer.policies = append(layer.policies, evaluator{policy: p, validator: validator})
	}
	return layer, nil
}

func (l *vapLayer) Judge(ctx context.Context, r *cel.Request) cel.Verdict {
	var findings []cel.Finding
	attributes, err := l.attributes(r)
	if err != nil {
		return cel.VerdictOf([]cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: err.Error()}})
	}
	for _, e := range l.policies {
		if matches(e.policy.Spec.MatchConstraints, attributes.GetResource().GroupResource(), r) {
			result := e.validator.Validate(ctx, attributes.GetResource(), attributes, nil, nil, celconfig.RuntimeCELCostBudget, r.Authorizer)
			findings = append(findings, l.findings(e.policy, result.Decisions)...)
		}
	}
	l.order.Sort(findings)
	return cel.VerdictOf(findings)
}

func (l *vapLayer) attributes(r *cel.Request) (*admission.VersionedAttributes, error) {
	return attributesOf(r, resources.Resolve(r.Resource, schema.GroupVersion{Group: l.group, Version: kindOf(r).Version}))
}

func attributesOf(r *cel.Request, resource schema.GroupVersionResource) (*admission.VersionedAttributes, error) {
	kind := kindOf(r)
	attributes := admission.NewAttributesRecord(expr.Object(r.Object), expr.Object(r.OldObject), kind, r.Namespace, r.Name, resource,
		r.Subresource, admission.Operation(r.Operation), expr.Object(r.Options), r.DryRun, expr.User(r.User))
	versioned, err := admission.NewVersionedAttributes(attributes, kind, nil)
	if err != nil {
		return nil, fmt.Errorf("prepare request for policies: %w", err)
	}
	return versioned, nil
}

func kindOf(r *cel.Request) schema.GroupVersionKind {
	for _, o := range []runtime.Object{expr.Object(r.Object), expr.Object(r.OldObject)} {
		if o != nil {
			return o.GetObjectKind().GroupVersionKind()
		}
	}
	return schema.GroupVersionKind{}
}

// matches reads the constraints that Policies writes: group, operation, resource
// with subresource. Versions, selectors and wildcards of resources are not read.
func matches(m *admissionregistrationv1.MatchResources, of schema.GroupResource, r *cel.Request) bool {
	resource := strings.TrimSuffix(of.Resource+"/"+r.Subresource, "/")
	return m != nil && slices.ContainsFunc(m.ResourceRules, func(rule admissionregistrationv1.NamedRuleWithOperations) bool {
		return slices.Contains(rule.APIGroups, of.Group) && slices.Contains(rule.Resources, resource) &&
			slices.Contains(rule.Operations, admissionregistrationv1.OperationType(r.Operation))
	})
}

// findings reads decisions, one a validation in the policy's order.
func (l *vapLayer) findings(p *admissionregistrationv1.ValidatingAdmissionPolicy, decisions []validating.PolicyDecision) []cel.Finding {
	if couldNotRun(p, decisions) {
		return []cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: decisions[0].Message}}
	}
	var out []cel.Finding
	for i, decision := range decisions {
		if decision.Action != validating.ActionAdmit {
			out = append(out, l.finding(p.Spec.Validations[i], decision))
		}
	}
	return out
}

// couldNotRun: a policy that could not has a single decision for all validations,
// and an error that does not begin with the expression.
func couldNotRun(p *admissionregistrationv1.ValidatingAdmissionPolicy, decisions []validating.PolicyDecision) bool {
	return len(decisions) == 1 && decisions[0].Evaluation == validating.EvalError &&
		!strings.HasPrefix(decisions[0].Message, "expression '"+p.Spec.Validations[0].Expression+"' ")
}

func (l *vapLayer) finding(v admissionregistrationv1.Validation, decision validating.PolicyDecision) cel.Finding {
	id := crdschema.IDIn(strings.TrimSpace(v.Message))
	if decision.Evaluation == validating.EvalError {
		text := strings.TrimPrefix(decision.Message, fmt.Sprintf("expression '%s' resulted in error: ", v.Expression))
		return cel.Finding{Rule: id, Outcome: cel.RuleError, Message: text, Field: l.field(id, false)}
	}
	f := cel.Finding{Rule: id, Outcome: cel.Deny, Message: decision.Message, Field: l.field(id, true)}
	if rule, ok := l.rules[id]; ok {
		f.Reason = rule.Reason
	}
	return f
}

// field: a policy knows no fields, so it is the rule's own; of a rule error the
// node, as the CRD validator has it.
func (l *vapLayer) field(id string, denied bool) string {
	rule, ok := l.rules[id]
	if !ok {
		return ""
	}
	if denied {
		return strings.TrimPrefix(rule.Path+rule.FieldPath, ".")
	}
	return rule.Path
}
