package manifestcheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/suite/syntax"
)

// addPolicy adds a judge for each binding of a policy, so that what one binding lacks does not
// disable another. An unbound policy among the inputs has no effect, as in a cluster.
func (c *checker) addPolicy(m manifestfile.Manifest, definitions []manifestfile.Manifest) error {
	policy := &admissionv1.ValidatingAdmissionPolicy{}
	if err := m.Decode(policy); err != nil {
		return err
	}
	bindings, err := suite.BindingsOf(m.Name(), definitions)
	if err != nil {
		return err
	}
	var inputs []*subject
	switch kind := policy.Spec.ParamKind; {
	case len(bindings) == 0 && !c.isGiven[m.Place()]:
		return nil
	case len(bindings) == 0: // This binding selects every object of the parameters' kind, and most inputs are no parameters.
		bindings = append(bindings, suite.DenyEverywhere())
	case kind != nil:
		inputs = c.validSubjects(func(s *subject) bool { return s.Is(kind.APIVersion, kind.Kind) && !c.isGiven[s.Place()] })
	}
	common := policyJudge{checker: c, policy: policy, reads: syntax.ReadsOf(decidingExpressions(policy)...)}
	if policy.Spec.ParamKind != nil {
		if err := common.readParams(m); err != nil {
			return err
		}
	}
	for _, binding := range bindings {
		c.judges = append(c.judges, common.boundBy(binding, inputs).judge)
	}
	return nil
}

// readParams finds the kind that the policy's manifest names, and its objects among the rules.
func (j *policyJudge) readParams(m manifestfile.Manifest) (err error) {
	if j.paramKind, err = j.library.Resolve(manifestfile.Manifest{File: m.File, Node: m.Field("spec", "paramKind")}); err != nil {
		_, problem := manifestfile.PositionOf(err, manifestfile.Position{})
		return m.Errorf([]string{"spec", "paramKind"}, "spec.paramKind: %s", strings.TrimPrefix(strings.TrimPrefix(problem, "kind: "), "apiVersion: "))
	}
	kind := j.policy.Spec.ParamKind
	isOther := func(m manifestfile.Manifest) bool { return !m.Is(kind.APIVersion, kind.Kind) }
	j.givenParams, err = j.library.ReadByPolicy(slices.DeleteFunc(slices.Clone(j.given), isOther), kind)
	return err
}

// decidingExpressions leaves out those that only word a message or an annotation.
func decidingExpressions(p *admissionv1.ValidatingAdmissionPolicy) (all []string) {
	for _, c := range p.Spec.MatchConditions {
		all = append(all, c.Expression)
	}
	for _, v := range p.Spec.Variables {
		all = append(all, v.Expression)
	}
	for _, v := range p.Spec.Validations {
		all = append(all, v.Expression)
	}
	return all
}

// policyJudge is a policy with one of its bindings.
type policyJudge struct {
	*checker
	policy  *admissionv1.ValidatingAdmissionPolicy
	binding *admissionv1.ValidatingAdmissionPolicyBinding
	compile func() (*apiserver.BoundPolicy, error)
	reads   syntax.Reads
	// paramKind is nil if the policy has no parameters.
	paramKind *standin.Kind
	// givenParams are the objects of that kind among the rules.
	givenParams []map[string]any
	// inputParams are those among the inputs that the binding refers to, by namespace. isInput has the namespace and name of all.
	inputParams map[string][]map[string]any
	isInput     map[[2]string]bool
	// policyByName and bindingByName select namespaces only by name. readsLabels is true if that differs.
	policyByName  *admissionv1.ValidatingAdmissionPolicy
	bindingByName *admissionv1.ValidatingAdmissionPolicyBinding
	readsLabels   bool
}

func (j policyJudge) boundBy(binding *admissionv1.ValidatingAdmissionPolicyBinding, params []*subject) *policyJudge {
	j.binding, j.policyByName, j.bindingByName = binding, j.policy.DeepCopy(), binding.DeepCopy()
	for _, match := range []*admissionv1.MatchResources{j.policyByName.Spec.MatchConstraints, j.bindingByName.Spec.MatchResources} {
		if match != nil {
			byName, readsLabels := onlyByName(match.NamespaceSelector)
			match.NamespaceSelector, j.readsLabels = byName, j.readsLabels || readsLabels
		}
	}
	j.inputParams, j.isInput = map[string][]map[string]any{}, map[[2]string]bool{}
	for _, s := range params {
		if r := s.request; !s.isDeletion() {
			if j.isInput[[2]string{r.Namespace, r.Name}] = true; j.refersTo(r.Object) {
				j.inputParams[r.Namespace] = append(j.inputParams[r.Namespace], r.Object)
			}
		}
	}
	j.compile = sync.OnceValues(func() (*apiserver.BoundPolicy, error) {
		return apiserver.NewBoundPolicy(j.policy, []*admissionv1.ValidatingAdmissionPolicyBinding{binding})
	})
	return &j
}

// exemptResources are those that the API server hides from all policies, so that a policy can always be removed.
var exemptResources = []string{"validatingadmissionpolicies", "validatingadmissionpolicybindings", "mutatingadmissionpolicies", "mutatingadmissionpolicybindings"}

func (j *policyJudge) judge(ctx context.Context, s *subject) cel.Verdict {
	if s.of.Resource.Group == admissionv1.GroupName && slices.Contains(exemptResources, s.of.Resource.Resource) {
		return cel.Verdict{}
	}
	request := *s.request
	if s.Is("v1", "Namespace") {
		request.Namespace = request.Name
	}
	in := apiserver.PolicyInput{Request: &request, Resource: s.of.Resource, Objects: j.paramsFor(request.Namespace)}
	if namespace, ok := j.namespaces[request.Namespace]; ok {
		in.Objects = append(in.Objects, namespace)
	}
	applies, missing := j.lacks(s, in)
	for _, n := range missing {
		j.skip(s, n, j.policy.Name)
	}
	if !applies || len(missing) > 0 {
		return cel.Verdict{}
	}
	bound, err := j.compile()
	if err = cmp.Or(err, j.scopeError(request.Namespace)); err != nil {
		return cel.VerdictOf([]cel.Finding{{Rule: j.policy.Name, Outcome: cel.RuleError, Message: err.Error()}})
	}
	v, readPermissions := withAnyPermissions(ctx, request, func(ctx context.Context, r *cel.Request) cel.Verdict {
		in.Request = r
		v, _ := bound.Judge(ctx, in)
		return v
	})
	j.notePartial(s, j.policy.Name, j.reads, readPermissions)
	j.noteUncertainParams(s, in)
	for i := range v.Findings {
		v.Findings[i].Message += " (policy " + j.policy.Name + ")"
	}
	return v
}

// paramNamespace returns where the binding looks for the parameters of a request in a namespace.
func (j *policyJudge) paramNamespace(namespace string) string {
	return cmp.Or(ptr.Deref(j.binding.Spec.ParamRef, admissionv1.ParamRef{}).Namespace, namespace)
}

// paramsFor returns the parameters that exist once the inputs are applied. One among the rules that
// has no namespace is taken to be where the binding looks.
func (j *policyJudge) paramsFor(namespace string) []map[string]any {
	kept := slices.DeleteFunc(slices.Clone(j.givenParams), func(given map[string]any) bool {
		givenIn, givenName := standin.Identity(given, nil)
		return j.isInput[[2]string{"", givenName}] || j.isInput[[2]string{cmp.Or(givenIn, j.paramNamespace(namespace)), givenName}]
	})
	if j.paramKind != nil && j.paramKind.Namespaced {
		return append(kept, j.inputParams[j.paramNamespace(namespace)]...)
	}
	return append(kept, j.inputParams[""]...)
}

// refersTo reports whether a parameter has the name or the labels that the binding looks for.
func (j *policyJudge) refersTo(param map[string]any) bool {
	ref, u := j.binding.Spec.ParamRef, &unstructured.Unstructured{Object: param}
	return ref != nil && u.GetKind() == j.paramKind.Name && (ref.Name != "" && u.GetName() == ref.Name || ref.Selector != nil && suite.Selects(ref.Selector, u.GetLabels()))
}

// noteUncertainParams records why a cluster could evaluate the policy with other parameters.
func (j *policyJudge) noteUncertainParams(s *subject, in apiserver.PolicyInput) {
	k := j.paramKind
	if k == nil {
		return
	}
	if k.BuiltIn == nil && k.Structural == nil && k.Resource.Group != standin.APIService.Group {
		j.skip(s, needsCRD, k.Name+"."+k.APIVersion)
	}
	// kubectl would put a parameter without a namespace into only one.
	isElsewhere := k.Namespaced && j.binding.Name != "" && j.paramNamespace(in.Request.Namespace) != cmp.Or(j.Namespace, corev1.NamespaceDefault)
	if isElsewhere && slices.ContainsFunc(in.Objects, func(param map[string]any) bool {
		namespace, _ := standin.Identity(param, nil)
		return namespace == "" && j.refersTo(param)
	}) {
		j.skip(s, needsParamNamespace, j.policy.Name)
	}
}

// scopeError returns the API server's refusal of a binding that looks for parameters in the wrong scope.
func (j *policyJudge) scopeError(namespace string) error {
	switch ref := j.binding.Spec.ParamRef; {
	case ref == nil, j.paramKind == nil, j.binding.Name == "", ptr.Deref(j.policy.Spec.FailurePolicy, "") == admissionv1.Ignore:
	case j.paramKind.BuiltIn == nil && j.paramKind.Structural == nil: // Only the CRD has the scope.
	case !j.paramKind.Namespaced && ref.Namespace != "":
		return fmt.Errorf("binding %s: paramRef.namespace must not be set, because the parameters are cluster-scoped", j.binding.Name)
	case j.paramKind.Namespaced && ref.Namespace == "" && namespace == "":
		return fmt.Errorf("binding %s: paramRef.namespace must be set, because the object is cluster-scoped", j.binding.Name)
	}
	return nil
}

// lacks reports whether a cluster could apply the policy to the request, and what is missing to evaluate it.
func (j *policyJudge) lacks(s *subject, in apiserver.PolicyInput) (applies bool, missing []need) {
	policy, binding := j.policy, j.binding
	_, knowsNamespace := j.namespaceLabels(s.request.Namespace)
	if !knowsNamespace {
		policy, binding = j.policyByName, j.bindingByName
	}
	matches, hasParams := apiserver.MatchPolicy(policy, binding, in)
	if !matches {
		if j.matchesAnotherVersion(policy, binding, in) {
			return true, []need{needsVersion}
		}
		return false, nil
	}
	if !knowsNamespace && (j.readsLabels || j.reads.Variable("namespaceObject")) {
		missing = append(missing, needsNamespace)
	}
	if ref := binding.Spec.ParamRef; !hasParams && ref != nil {
		// Its absence is a refusal if the rules have any parameter, but an exemption only if they have this one in another namespace.
		isIntended := ref.Namespace == "" && slices.ContainsFunc(j.givenParams, j.refersTo)
		if ptr.Deref(ref.ParameterNotFoundAction, "") == admissionv1.DenyAction {
			isIntended = len(j.givenParams) > 0
		}
		if !isIntended {
			missing = append(missing, needsParams)
		}
	}
	if j.User == nil && j.reads.User() {
		missing = append(missing, needsUser)
	}
	return true, missing
}

// matchesAnotherVersion reports whether the API server would convert the object for the policy.
func (j *policyJudge) matchesAnotherVersion(policy *admissionv1.ValidatingAdmissionPolicy, binding *admissionv1.ValidatingAdmissionPolicyBinding, in apiserver.PolicyInput) bool {
	own := in.Resource.Version
	return slices.ContainsFunc(j.library.VersionsOf(in.Resource.GroupResource()), func(version string) bool {
		if version == own {
			return false
		}
		policy, binding := policy.DeepCopy(), binding.DeepCopy()
		for _, match := range []*admissionv1.MatchResources{policy.Spec.MatchConstraints, binding.Spec.MatchResources} {
			if match == nil || ptr.Deref(match.MatchPolicy, admissionv1.Equivalent) == admissionv1.Exact {
				continue
			}
			for i, rule := range match.ResourceRules {
				if slices.Contains(rule.APIVersions, version) {
					match.ResourceRules[i].APIVersions = []string{own}
				}
			}
		}
		matches, _ := apiserver.MatchPolicy(policy, binding, in)
		return matches
	})
}
