package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	celgo "github.com/google/cel-go/cel"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/generic"
	"k8s.io/apiserver/pkg/admission/plugin/policy/matching"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
)

// BoundPolicy is any ValidatingAdmissionPolicy with its bindings. It uses the API server's matcher
// and validator. The API server's dispatcher needs informers and returns only the first denial
// as text, so Judge takes its place.
type BoundPolicy struct {
	policy    *admissionregistrationv1.ValidatingAdmissionPolicy
	bindings  []*admissionregistrationv1.ValidatingAdmissionPolicyBinding
	validator validating.Validator
}

// NewBoundPolicy compiles a policy. The options add functions to the CEL environment.
func NewBoundPolicy(
	p *admissionregistrationv1.ValidatingAdmissionPolicy,
	bindings []*admissionregistrationv1.ValidatingAdmissionPolicyBinding,
	options ...celgo.EnvOption,
) (*BoundPolicy, error) {
	if p.Spec.MatchConstraints == nil || len(p.Spec.MatchConstraints.ResourceRules) == 0 {
		return nil, errors.New("spec.matchConstraints.resourceRules is required")
	}
	b := bind(p, bindings...)
	env := expr.BaseEnvSet()
	if len(options) > 0 {
		var err error
		if env, err = env.Extend(environment.VersionedOptions{IntroducedVersion: version.MajorMinor(1, 0), EnvOptions: options}); err != nil {
			return nil, fmt.Errorf("extend the CEL environment: %w", err)
		}
	}
	var problems []error
	b.validator, problems = compilePolicy(b.policy, env, environment.StoredExpressions)
	return b, errors.Join(problems...)
}

// bind copies a policy and its bindings, and fills in their defaults.
func bind(p *admissionregistrationv1.ValidatingAdmissionPolicy, bindings ...*admissionregistrationv1.ValidatingAdmissionPolicyBinding) *BoundPolicy {
	b := &BoundPolicy{policy: p.DeepCopy()}
	defaultSelectors(b.policy.Spec.MatchConstraints)
	for _, binding := range bindings {
		binding = binding.DeepCopy()
		defaultSelectors(binding.Spec.MatchResources)
		b.bindings = append(b.bindings, binding)
	}
	return b
}

func defaultSelectors(m *admissionregistrationv1.MatchResources) {
	if m != nil {
		m.NamespaceSelector, m.ObjectSelector = cmp.Or(m.NamespaceSelector, &metav1.LabelSelector{}), cmp.Or(m.ObjectSelector, &metav1.LabelSelector{})
	}
}

// PolicyInput is a request with what a policy reads from the cluster.
type PolicyInput struct {
	// Request has the objects as they are sent. For the scale subresource those are Scales.
	Request  *cel.Request
	Resource schema.GroupVersionResource
	// Objects are searched for parameters and for the request's Namespace. A parameter without a
	// namespace is found from any namespace.
	Objects []map[string]any
}

// Judge returns all denials, each with the policy's name as its rule. The messages of bindings with
// the action Warn or Audit are the warnings. applied is false if the policy does not match the request.
func (b *BoundPolicy) Judge(ctx context.Context, in PolicyInput) (_ cel.Verdict, applied bool) {
	run := &policyRun{BoundPolicy: b, in: in}
	if err := run.dispatch(func(binding *admissionregistrationv1.ValidatingAdmissionPolicyBinding, param runtime.Object, namespace *corev1.Namespace) {
		run.record(binding, b.validator.Validate(ctx, in.Resource, run.attributes, param, namespace, celconfig.RuntimeCELCostBudget, in.Request.Authorizer))
	}); err != nil {
		run.misconfigured("policy", err)
	}
	v := cel.VerdictOf(run.findings)
	v.Warnings, v.AuditAnnotations = run.warnings, run.annotations
	return v, run.applied
}

// MatchPolicy reports whether the resource rules and selectors of a policy and its binding select a
// request, and whether the binding then finds the parameters that it needs. It evaluates no
// expression. An invalid selector matches, so that Judge reports it.
func MatchPolicy(
	p *admissionregistrationv1.ValidatingAdmissionPolicy,
	binding *admissionregistrationv1.ValidatingAdmissionPolicyBinding,
	in PolicyInput,
) (matches, hasParams bool) {
	constraints := &admissionregistrationv1.ValidatingAdmissionPolicy{}
	constraints.Spec.MatchConstraints, constraints.Spec.ParamKind = p.Spec.MatchConstraints, p.Spec.ParamKind
	run := &policyRun{BoundPolicy: bind(constraints, binding), in: in}
	err := run.dispatch(func(*admissionregistrationv1.ValidatingAdmissionPolicyBinding, runtime.Object, *corev1.Namespace) {
		hasParams = true
	})
	return run.matched || run.applied || err != nil, hasParams
}

// policyRun collects the results for one request.
type policyRun struct {
	*BoundPolicy
	in         PolicyInput
	attributes *admission.VersionedAttributes

	matched, applied bool
	findings         []cel.Finding
	warnings         []string
	annotations      map[string]string
}

// dispatch calls evaluate for each parameter of each binding that selects the request.
func (p *policyRun) dispatch(evaluate func(*admissionregistrationv1.ValidatingAdmissionPolicyBinding, runtime.Object, *corev1.Namespace)) (err error) {
	if p.attributes, err = attributesOf(p.in.Request, p.in.Resource); err != nil {
		return err
	}
	namespace, err := p.namespace()
	if err != nil {
		return err
	}
	namespaces := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	if err := namespaces.Add(namespace); err != nil {
		return fmt.Errorf("prepare the namespace: %w", err)
	}
	matcher := generic.NewPolicyMatcher(matching.NewMatcher(corelisters.NewNamespaceLister(namespaces), nil))
	// No other version is equivalent to the request's, because objects cannot be converted here.
	versions := admission.NewObjectInterfacesFromScheme(runtime.NewScheme())
	if matches, _, _, err := matcher.DefinitionMatches(p.attributes, versions, validating.NewValidatingAdmissionPolicyAccessor(p.policy)); err != nil || !matches {
		return err
	}
	if p.in.Request.Namespace == "" || p.in.Resource.GroupResource() == corev1.Resource("namespaces") {
		namespace = nil
	}
	for _, binding := range p.bindings {
		matches, err := matcher.BindingMatches(p.attributes, versions, validating.NewValidatingAdmissionPolicyBindingAccessor(binding))
		var params []runtime.Object
		if matches && err == nil {
			p.matched = true
			params, err = p.params(binding.Spec.ParamRef)
		}
		if err != nil {
			p.misconfigured("binding", err)
		}
		for _, param := range params {
			evaluate(binding, param, namespace)
		}
	}
	return nil
}

func (p *policyRun) namespace() (*corev1.Namespace, error) {
	r := p.in.Request
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.Namespace}}
	for _, o := range p.in.Objects {
		if u := (&unstructured.Unstructured{Object: o}); u.GetKind() == "Namespace" && u.GetName() == r.Namespace {
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o, namespace); err != nil {
				return nil, fmt.Errorf("read Namespace %s: %w", r.Namespace, err)
			}
		}
	}
	namespace.Labels = labels.Merge(namespace.Labels, labels.Set{corev1.LabelMetadataName: r.Namespace})
	maps.Copy(namespace.Labels, r.NamespaceLabels)
	return namespace, nil
}

// errNoParams has the API server's text.
var errNoParams = errors.New("no params found for policy binding with `Deny` parameterNotFoundAction")

// params returns the parameter of each evaluation, which is nil for a policy without parameters.
func (p *policyRun) params(ref *admissionregistrationv1.ParamRef) ([]runtime.Object, error) {
	kind := p.policy.Spec.ParamKind
	if kind == nil || ref == nil {
		return []runtime.Object{nil}, nil
	}
	selector, err := metav1.LabelSelectorAsSelector(ref.Selector)
	if err != nil {
		return nil, fmt.Errorf("paramRef.selector: %w", err)
	}
	var params []runtime.Object
	for _, o := range p.in.Objects {
		u := &unstructured.Unstructured{Object: o}
		if u.GetAPIVersion() == kind.APIVersion && u.GetKind() == kind.Kind &&
			slices.Contains([]string{"", cmp.Or(ref.Namespace, p.in.Request.Namespace)}, u.GetNamespace()) &&
			(ref.Name != "" && u.GetName() == ref.Name || selector.Matches(labels.Set(u.GetLabels()))) {
			params = append(params, u)
		}
	}
	if len(params) == 0 && ptr.Deref(ref.ParameterNotFoundAction, "") == admissionregistrationv1.DenyAction {
		return nil, errNoParams
	}
	return params, nil
}

func (p *policyRun) misconfigured(what string, err error) {
	p.applied = true
	if ptr.Deref(p.policy.Spec.FailurePolicy, admissionregistrationv1.Fail) != admissionregistrationv1.Ignore {
		p.findings = append(p.findings, cel.Finding{Rule: p.policy.Name, Outcome: cel.RuleError, Message: fmt.Sprintf("failed to configure %s: %v", what, err)})
	}
}

func (p *policyRun) record(binding *admissionregistrationv1.ValidatingAdmissionPolicyBinding, result validating.ValidateResult) {
	p.applied = p.applied || len(result.Decisions)+len(result.AuditAnnotations) > 0
	for _, decision := range result.Decisions {
		if decision.Action != validating.ActionDeny {
			continue
		}
		f := cel.Finding{Rule: p.policy.Name, Outcome: cel.Deny, Message: decision.Message}
		if decision.Evaluation == validating.EvalError {
			f.Outcome, f.Message = cel.RuleError, withoutExpression(f.Message)
		}
		if slices.Contains(binding.Spec.ValidationActions, admissionregistrationv1.Deny) {
			p.findings = append(p.findings, f)
		} else {
			p.warnings = append(p.warnings, f.Message)
		}
	}
	for _, annotation := range result.AuditAnnotations {
		if annotation.Action == validating.AuditAnnotationActionPublish {
			p.annotations = labels.Merge(p.annotations, labels.Set{annotation.Key: annotation.Value})
		}
		if annotation.Action == validating.AuditAnnotationActionError {
			p.findings = append(p.findings, cel.Finding{Rule: p.policy.Name, Outcome: cel.RuleError, Message: withoutExpression(annotation.Error)})
		}
	}
}

// withoutExpression removes the expression that the API server puts before an evaluation error.
func withoutExpression(message string) string {
	if _, cause, ok := strings.Cut(message, "' resulted in error: "); ok && strings.HasPrefix(message, "expression '") {
		return cause
	}
	return message
}
