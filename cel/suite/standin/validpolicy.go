package standin

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/matchconditions"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// The API server's validation of policies and bindings is in no library. This file has the
// constraints of their API reference, and test/suites/parity compares it with a server.

// objections collects the errors of one object.
type objections struct{ field.ErrorList }

func (o *objections) add(errs ...*field.Error) { o.ErrorList = append(o.ErrorList, errs...) }

// require reports whether the field is set.
func (o *objections) require(at *field.Path, isSet bool) bool {
	if !isSet {
		o.add(field.Required(at, ""))
	}
	return isSet
}

func (o *objections) refuseIf(refused bool, at *field.Path, why string) {
	if refused {
		o.add(field.Invalid(at, field.OmitValueType{}, why))
	}
}

// name checks a required string.
func (o *objections) name(at *field.Path, value string, validate func(string) []string) {
	if o.require(at, value != "") {
		for _, why := range validate(value) {
			o.add(field.Invalid(at, value, why))
		}
	}
}

// oneOf checks an enumeration, if it is set.
func oneOf[T ~string](o *objections, at *field.Path, value *T, allowed ...T) {
	if value != nil && !slices.Contains(allowed, *value) {
		o.add(field.NotSupported(at, *value, allowed))
	}
}

func (o *objections) unique(at *field.Path, value string, seen map[string]bool) {
	if seen[value] {
		o.add(field.Duplicate(at, value))
	}
	seen[value] = true
}

func (o *objections) selector(at *field.Path, s *metav1.LabelSelector) {
	o.add(metavalidation.ValidateLabelSelector(s, metavalidation.LabelSelectorValidationOptions{}, at)...)
}

func policyFaults(p *admissionv1.ValidatingAdmissionPolicy) []manifestfile.Fault {
	o, spec := &objections{}, field.NewPath("spec")
	oneOf(o, spec.Child("failurePolicy"), p.Spec.FailurePolicy, admissionv1.Fail, admissionv1.Ignore)
	if kind, at := p.Spec.ParamKind, spec.Child("paramKind"); kind != nil {
		o.name(at.Child("apiVersion"), kind.APIVersion, isAPIVersion)
		o.name(at.Child("kind"), strings.ToLower(kind.Kind), validation.IsDNS1035Label)
	}
	if match, at := p.Spec.MatchConstraints, spec.Child("matchConstraints"); o.require(at, match != nil) {
		o.require(at.Child("resourceRules"), len(match.ResourceRules) > 0)
		o.match(at, match)
	}
	o.refuseIf(len(p.Spec.Validations)+len(p.Spec.AuditAnnotations) == 0, spec.Child("validations"), "a policy needs a validation or an audit annotation")
	o.refuseIf(len(p.Spec.MatchConditions) > 64, spec.Child("matchConditions"), "must have at most 64 items")
	o.refuseIf(len(p.Spec.AuditAnnotations) > 20, spec.Child("auditAnnotations"), "must have at most 20 items")
	o.expressions(spec, p)
	return manifestfile.FaultsIn(o.ErrorList)
}

var (
	policyEnv = sync.OnceValue(func() *environment.EnvSet {
		return environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())
	})
	// conditionCompiler does not know the policy's variables, which a match condition cannot read.
	conditionCompiler = sync.OnceValue(func() admissioncel.Compiler { return admissioncel.NewCompiler(policyEnv()) })
)

// expressions checks the lists that have CEL.
func (o *objections) expressions(spec *field.Path, p *admissionv1.ValidatingAdmissionPolicy) {
	defer expr.Catch(func(cause error) { o.refuseIf(true, spec, cause.Error()) })
	if o.isOversized(spec, p) {
		return
	}
	compiler, err := admissioncel.NewCompositedCompiler(policyEnv())
	if err != nil {
		o.add(field.InternalError(spec, err))
		return
	}
	const mode = environment.NewExpressions
	all := admissioncel.OptionalVariableDeclarations{HasParams: p.Spec.ParamKind != nil, HasAuthorizer: true}
	conditions, keys := map[string]bool{}, map[string]bool{}
	for i, c := range p.Spec.MatchConditions {
		at := spec.Child("matchConditions").Index(i)
		o.name(at.Child("name"), c.Name, content.IsLabelKey)
		o.unique(at.Child("name"), c.Name, conditions)
		o.compiled(at.Child("expression"), conditionCompiler().CompileCELExpression((*matchconditions.MatchCondition)(&c), all, mode))
	}
	for i, v := range p.Spec.Variables {
		at := spec.Child("variables").Index(i)
		o.name(at.Child("name"), v.Name, isIdentifier)
		o.compiled(at.Child("expression"), compiler.CompileAndStoreVariable(&validating.Variable{Name: v.Name, Expression: v.Expression}, all, mode))
	}
	for i, v := range p.Spec.Validations {
		at, message := spec.Child("validations").Index(i), strings.TrimSpace(v.Message)
		o.compiled(at.Child("expression"), compiler.CompileCELExpression(&validating.ValidationCondition{Expression: v.Expression}, all, mode))
		if v.MessageExpression != "" {
			o.compiled(at.Child("messageExpression"), compiler.CompileCELExpression(&validating.MessageExpressionCondition{MessageExpression: v.MessageExpression},
				admissioncel.OptionalVariableDeclarations{HasParams: all.HasParams}, mode))
		}
		o.refuseIf(v.Message != "" && message == "" || strings.ContainsAny(message, "\r\n"), at.Child("message"), "must be one line of text")
		oneOf(o, at.Child("reason"), v.Reason, metav1.StatusReasonForbidden, metav1.StatusReasonInvalid, metav1.StatusReasonRequestEntityTooLarge)
	}
	for i, a := range p.Spec.AuditAnnotations {
		at := spec.Child("auditAnnotations").Index(i)
		o.name(at.Child("key"), a.Key, func(key string) []string { return content.IsLabelKey(p.Name + "/" + key) })
		o.unique(at.Child("key"), a.Key, keys)
		o.refuseIf(len(strings.TrimSpace(a.ValueExpression)) > 5<<10, at.Child("valueExpression"), "must have at most 5120 bytes")
		o.compiled(at.Child("valueExpression"), compiler.CompileCELExpression(&validating.AuditAnnotationCondition{ValueExpression: a.ValueExpression}, all, mode))
	}
}

// isOversized reports the first expression that would keep the compiler busy.
func (o *objections) isOversized(spec *field.Path, p *admissionv1.ValidatingAdmissionPolicy) (found bool) {
	limits := expr.Limits{PerExpression: true}
	add := func(at *field.Path, name, expression string) {
		if err := limits.Add(name, expression); err != nil && !found {
			found = true
			o.refuseIf(true, at, err.Error())
		}
	}
	for i, c := range p.Spec.MatchConditions {
		add(spec.Child("matchConditions").Index(i).Child("expression"), "", c.Expression)
	}
	for i, v := range p.Spec.Variables {
		add(spec.Child("variables").Index(i).Child("expression"), v.Name, v.Expression)
	}
	for i, v := range p.Spec.Validations {
		add(spec.Child("validations").Index(i).Child("expression"), "", v.Expression)
		add(spec.Child("validations").Index(i).Child("messageExpression"), "", v.MessageExpression)
	}
	for i, a := range p.Spec.AuditAnnotations {
		add(spec.Child("auditAnnotations").Index(i).Child("valueExpression"), "", a.ValueExpression)
	}
	return found
}

func (o *objections) compiled(at *field.Path, result admissioncel.CompilationResult) {
	if result.Error != nil && o.require(at, strings.TrimSpace(result.ExpressionAccessor.GetExpression()) != "") {
		o.refuseIf(true, at, result.Error.Detail)
	}
}

var (
	identifier    = regexp.MustCompile(`^[_a-zA-Z][_a-zA-Z0-9]*$`)
	reservedWords = strings.Fields("as break const continue else false for function if import in let loop namespace null package return true var void while")
)

func isIdentifier(name string) []string {
	if !identifier.MatchString(name) || slices.Contains(reservedWords, name) {
		return []string{"must be a CEL identifier: letters, digits and underscores, and no reserved word"}
	}
	return nil
}

func isAPIVersion(text string) []string {
	version, err := schema.ParseGroupVersion(text)
	if err != nil {
		return []string{err.Error()}
	}
	problems := validation.IsDNS1035Label(version.Version)
	if version.Group != "" {
		problems = append(problems, validation.IsDNS1123Subdomain(version.Group)...)
	}
	return problems
}

func bindingFaults(b *admissionv1.ValidatingAdmissionPolicyBinding) []manifestfile.Fault {
	o, spec := &objections{}, field.NewPath("spec")
	o.name(spec.Child("policyName"), b.Spec.PolicyName, validation.IsDNS1123Subdomain)
	actions, seen := spec.Child("validationActions"), map[string]bool{}
	o.require(actions, len(b.Spec.ValidationActions) > 0)
	for i, action := range b.Spec.ValidationActions {
		oneOf(o, actions.Index(i), &action, admissionv1.Audit, admissionv1.Deny, admissionv1.Warn)
		o.unique(actions.Index(i), string(action), seen)
	}
	o.refuseIf(seen[string(admissionv1.Deny)] && seen[string(admissionv1.Warn)], actions, "must not have both Deny and Warn")
	if ref, at := b.Spec.ParamRef, spec.Child("paramRef"); ref != nil {
		o.refuseIf((ref.Name == "") == (ref.Selector == nil), at, "must have either name or selector")
		if ref.Name != "" {
			o.name(at.Child("name"), ref.Name, content.IsPathSegmentName)
		}
		o.selector(at.Child("selector"), ref.Selector)
		o.require(at.Child("parameterNotFoundAction"), ref.ParameterNotFoundAction != nil)
		oneOf(o, at.Child("parameterNotFoundAction"), ref.ParameterNotFoundAction, admissionv1.AllowAction, admissionv1.DenyAction)
	}
	if b.Spec.MatchResources != nil {
		o.match(spec.Child("matchResources"), b.Spec.MatchResources)
	}
	return manifestfile.FaultsIn(o.ErrorList)
}

func (o *objections) match(at *field.Path, m *admissionv1.MatchResources) {
	oneOf(o, at.Child("matchPolicy"), m.MatchPolicy, admissionv1.Equivalent, admissionv1.Exact)
	o.selector(at.Child("namespaceSelector"), m.NamespaceSelector)
	o.selector(at.Child("objectSelector"), m.ObjectSelector)
	for i, rule := range m.ResourceRules {
		o.resourceRule(at.Child("resourceRules").Index(i), rule)
	}
	for i, rule := range m.ExcludeResourceRules {
		o.resourceRule(at.Child("excludeResourceRules").Index(i), rule)
	}
}

func (o *objections) resourceRule(at *field.Path, r admissionv1.NamedRuleWithOperations) {
	listOrWildcard(o, at.Child("operations"), r.Operations)
	listOrWildcard(o, at.Child("apiGroups"), r.APIGroups)
	listOrWildcard(o, at.Child("apiVersions"), r.APIVersions)
	oneOf(o, at.Child("scope"), r.Scope, admissionv1.AllScopes, admissionv1.ClusterScope, admissionv1.NamespacedScope)
	for i, operation := range r.Operations {
		oneOf(o, at.Child("operations").Index(i), &operation, admissionv1.OperationAll, admissionv1.Connect, admissionv1.Create, admissionv1.Delete, admissionv1.Update)
	}
	for i, version := range r.APIVersions {
		o.require(at.Child("apiVersions").Index(i), version != "")
	}
	names := map[string]bool{}
	for i, name := range r.ResourceNames {
		o.refuseIf(len(content.IsPathSegmentName(name)) > 0, at.Child("resourceNames").Index(i), "must be the name of an object")
		o.unique(at.Child("resourceNames").Index(i), name, names)
	}
	o.require(at.Child("resources"), len(r.Resources) > 0)
	for i, name := range r.Resources {
		o.require(at.Child("resources").Index(i), name != "")
		o.refuseIf(isCovered(r.Resources, i), at.Child("resources").Index(i), "a wildcard in the list already covers "+name)
	}
}

func listOrWildcard[T ~string](o *objections, at *field.Path, list []T) {
	o.require(at, len(list) > 0)
	o.refuseIf(len(list) > 1 && slices.Contains(list, "*"), at, "must have no other item beside *")
}

// isCovered reports whether the API server refuses a resource as redundant. It overlooks most
// wildcards that come later in the list.
func isCovered(resources []string, i int) bool {
	resource, subresource, isSub := strings.Cut(resources[i], "/")
	switch before := resources[:i]; {
	case resources[i] == "*/*":
		return len(resources) > 1
	case isSub:
		return slices.Contains(before, resource+"/*") || slices.Contains(before, "*/"+subresource)
	default:
		isLast := !slices.ContainsFunc(resources[i+1:], func(name string) bool { return !strings.Contains(name, "/") })
		return isLast && resource != "*" && slices.Contains(before, "*")
	}
}
