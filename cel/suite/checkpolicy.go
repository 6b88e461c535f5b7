package suite

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/cel"
)

// addPolicy adds a judge for each binding of a policy, so that what one binding lacks does not
// disable another. An unbound policy among the inputs has no effect, as in a cluster.
func (c *checker) addPolicy(m manifest, definitions []manifest, inputs []*subject) error {
	policy := &admissionv1.ValidatingAdmissionPolicy{}
	if err := m.decode(policy); err != nil {
		return err
	}
	bindings, err := bindingsOf(m.name(), definitions)
	if err != nil {
		return err
	}
	if len(bindings) == 0 && c.isGiven(m) {
		bindings = append(bindings, denyEverywhere())
	}
	common := policyJudge{checker: c, policy: policy, reads: readsOf(decidingExpressions(policy)...)}
	if kind := policy.Spec.ParamKind; kind != nil {
		isOther := func(m manifest) bool { return !m.is(kind.APIVersion, kind.Kind) }
		if common.params, err = c.library.readByPolicy(slices.DeleteFunc(slices.Clone(c.given), isOther), kind); err != nil {
			return err
		}
		gvk := schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind)
		if common.paramKind, err = c.library.kindOf(gvk.GroupVersion(), gvk.Kind); err != nil {
			return err
		}
		common.hasGivenParams = len(common.params) > 0
		for _, s := range inputs {
			if !isOther(s.manifest) {
				common.params = append(common.params, s.request.Object)
			}
		}
	}
	for _, binding := range bindings {
		c.judges = append(c.judges, common.boundBy(binding).judge)
	}
	return nil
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
	compile func() (*cel.BoundPolicy, error)
	reads   reads
	params  []map[string]any
	// paramKind is nil if there is none, or its CRD is not known.
	paramKind *kind
	// hasGivenParams is true if the rules, and not only the inputs, have objects of the parameters' kind.
	hasGivenParams bool
	// policyByName and bindingByName select namespaces only by name. readsLabels is true if that differs.
	policyByName  *admissionv1.ValidatingAdmissionPolicy
	bindingByName *admissionv1.ValidatingAdmissionPolicyBinding
	readsLabels   bool
}

func (j policyJudge) boundBy(binding *admissionv1.ValidatingAdmissionPolicyBinding) *policyJudge {
	j.binding, j.policyByName, j.bindingByName = binding, j.policy.DeepCopy(), binding.DeepCopy()
	for _, match := range []*admissionv1.MatchResources{j.policyByName.Spec.MatchConstraints, j.bindingByName.Spec.MatchResources} {
		if match != nil {
			byName, readsLabels := onlyByName(match.NamespaceSelector)
			match.NamespaceSelector, j.readsLabels = byName, j.readsLabels || readsLabels
		}
	}
	j.compile = sync.OnceValues(func() (*cel.BoundPolicy, error) {
		return cel.NewBoundPolicy(j.policy, []*admissionv1.ValidatingAdmissionPolicyBinding{binding})
	})
	return &j
}

func (j *policyJudge) judge(ctx context.Context, s *subject) cel.Verdict {
	request := *s.request
	if s.is("v1", "Namespace") {
		request.Namespace = request.Name
	}
	in := cel.PolicyInput{Request: &request, Resource: s.of.resource, Objects: j.params}
	if namespace, ok := j.namespaces[request.Namespace]; ok {
		in.Objects = append(slices.Clip(in.Objects), namespace)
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
	for i := range v.Findings {
		v.Findings[i].Message += " (policy " + j.policy.Name + ")"
	}
	return v
}

// scopeError returns the API server's refusal of a binding that looks for parameters in the wrong scope.
func (j *policyJudge) scopeError(namespace string) error {
	switch ref := j.binding.Spec.ParamRef; {
	case ref == nil, j.paramKind == nil, j.binding.Name == "", ptr.Deref(j.policy.Spec.FailurePolicy, "") == admissionv1.Ignore:
	case !j.paramKind.namespaced && ref.Namespace != "":
		return fmt.Errorf("binding %s: paramRef.namespace must not be set, because the parameters are cluster-scoped", j.binding.Name)
	case j.paramKind.namespaced && ref.Namespace == "" && namespace == "":
		return fmt.Errorf("binding %s: paramRef.namespace must be set, because the object is cluster-scoped", j.binding.Name)
	}
	return nil
}

// lacks reports whether a cluster could apply the policy to the request, and what is missing to evaluate it.
func (j *policyJudge) lacks(s *subject, in cel.PolicyInput) (applies bool, missing []need) {
	policy, binding := j.policy, j.binding
	_, knowsNamespace := j.namespaceLabels(s.request.Namespace)
	if !knowsNamespace {
		policy, binding = j.policyByName, j.bindingByName
	}
	matches, hasParams := cel.MatchPolicy(policy, binding, in)
	if !matches {
		if j.matchesAnotherVersion(policy, binding, in) {
			return true, []need{needsVersion}
		}
		return false, nil
	}
	if !knowsNamespace && (j.readsLabels || j.reads.variable("namespaceObject")) {
		missing = append(missing, needsNamespace)
	}
	if ref := binding.Spec.ParamRef; !hasParams && ref != nil {
		// If the rules have such parameters, a missing one refuses the request or exempts its namespace.
		isIntended := j.hasGivenParams && (ptr.Deref(ref.ParameterNotFoundAction, "") == admissionv1.DenyAction || ref.Namespace == "")
		if !isIntended {
			missing = append(missing, needsParams)
		}
	}
	if j.User == nil && j.reads.user() {
		missing = append(missing, needsUser)
	}
	return true, missing
}

// matchesAnotherVersion reports whether the API server would convert the object for the policy.
func (j *policyJudge) matchesAnotherVersion(policy *admissionv1.ValidatingAdmissionPolicy, binding *admissionv1.ValidatingAdmissionPolicyBinding, in cel.PolicyInput) bool {
	own := in.Resource.Version
	return slices.ContainsFunc(j.library.versionsOf(in.Resource.GroupResource()), func(version string) bool {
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
		matches, _ := cel.MatchPolicy(policy, binding, in)
		return matches
	})
}
