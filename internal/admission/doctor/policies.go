package doctor

import (
	"context"
	"fmt"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/manifests"
)

const updatePolicies = "Install the policies of this version: kubectl apply -k manifests/policy. If the installed ones are newer, upgrade the quorate CLI."

func checkPolicies(ctx context.Context, c Config) []Finding {
	policies, err := read(ctx, c, func(ctx context.Context) (*admissionregistrationv1.ValidatingAdmissionPolicyList, error) {
		return c.Kube.AdmissionregistrationV1().ValidatingAdmissionPolicies().List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return []Finding{c.unread("the policies", "list validatingadmissionpolicies.admissionregistration.k8s.io", err)}
	}
	bindings, err := read(ctx, c, func(ctx context.Context) (*admissionregistrationv1.ValidatingAdmissionPolicyBindingList, error) {
		return c.Kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return []Finding{c.unread("the policy bindings", "list validatingadmissionpolicybindings.admissionregistration.k8s.io", err)}
	}
	return judgePolicies(c.Expected, policies.Items, bindings.Items)
}

// judgePolicies: without any policy the other layers judge alone, which is well;
// with some of them it is an installation that has come apart.
func judgePolicies(e Expected, policies []admissionregistrationv1.ValidatingAdmissionPolicy, bindings []admissionregistrationv1.ValidatingAdmissionPolicyBinding) []Finding {
	var findings []Finding
	absent := 0
	for _, want := range e.Policies {
		i := slices.IndexFunc(policies, func(p admissionregistrationv1.ValidatingAdmissionPolicy) bool { return p.Name == want.Name })
		if i < 0 {
			absent++
			findings = append(findings, Finding{Failed, fmt.Sprintf("policy %s is missing", want.Name), updatePolicies})
			continue
		}
		findings = append(findings, JudgePolicy(want, &policies[i])...)
	}
	if absent > 0 && absent == len(e.Policies) {
		return []Finding{{Warning, "the admission policies are not installed, so only the CRD rules and the webhook validate changes", updatePolicies}}
	}
	findings = append(findings, judgeBindings(e.Bindings, bindings)...)
	return summed(findings, fmt.Sprintf("the %d policies and their bindings match this version", len(e.Policies)))
}

func judgeBindings(wanted []*admissionregistrationv1.ValidatingAdmissionPolicyBinding, live []admissionregistrationv1.ValidatingAdmissionPolicyBinding) []Finding {
	var findings []Finding
	for _, want := range wanted {
		i := slices.IndexFunc(live, func(b admissionregistrationv1.ValidatingAdmissionPolicyBinding) bool { return b.Name == want.Name })
		if i < 0 {
			findings = append(findings, Finding{Failed,
				fmt.Sprintf("policy binding %s is missing, so policy %s is not enforced", want.Name, want.Spec.PolicyName), updatePolicies})
			continue
		}
		if parts := partsThatDiffer(bindingWithDefaults(want), bindingWithDefaults(&live[i])); len(parts) > 0 {
			findings = append(findings, Finding{Failed, fmt.Sprintf("policy binding %s differs from this version's in %s", want.Name, list(parts)), updatePolicies})
		}
	}
	return findings
}

// JudgePolicy compares a live policy with this version's, rule by rule.
func JudgePolicy(want, live *admissionregistrationv1.ValidatingAdmissionPolicy) []Finding {
	var findings []Finding
	add := func(state State, seen string, names []string) {
		if len(names) > 0 {
			findings = append(findings, Finding{state, fmt.Sprintf("policy %s %s: %s", live.Name, seen, list(names)), updatePolicies})
		}
	}
	rules := compare(validations(want), validations(live))
	add(Failed, "lacks rules of this version", rules.missing)
	add(Failed, "has rules that differ from this version's", changes(rules.changed))
	add(Warning, "has rules that this version does not know", rules.foreign)
	add(Failed, "differs from this version's in", partsThatDiffer(withoutRules(want), withoutRules(live)))
	if len(findings) == 0 {
		return []Finding{{State: OK, Seen: fmt.Sprintf("policy %s has the rules of this version", live.Name)}}
	}
	return findings
}

func validations(p *admissionregistrationv1.ValidatingAdmissionPolicy) map[string]admissionregistrationv1.Validation {
	out := map[string]admissionregistrationv1.Validation{}
	for _, v := range p.Spec.Validations {
		out[ruleName(v.Message, v.Expression)] = v
	}
	return out
}

// withoutRules is the policy without its rules, with the API server's defaults.
func withoutRules(p *admissionregistrationv1.ValidatingAdmissionPolicy) admissionregistrationv1.ValidatingAdmissionPolicySpec {
	spec := withDefaults(p)
	spec.Validations = nil
	return spec
}

// withDefaults is the policy with the API server's defaults.
func withDefaults(p *admissionregistrationv1.ValidatingAdmissionPolicy) admissionregistrationv1.ValidatingAdmissionPolicySpec {
	spec := *p.Spec.DeepCopy()
	spec.FailurePolicy = orStandard(spec.FailurePolicy, admissionregistrationv1.Fail)
	setMatchDefaults(spec.MatchConstraints)
	return spec
}

func bindingWithDefaults(
	b *admissionregistrationv1.ValidatingAdmissionPolicyBinding,
) admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec {
	spec := *b.Spec.DeepCopy()
	setMatchDefaults(spec.MatchResources)
	return spec
}

func setMatchDefaults(m *admissionregistrationv1.MatchResources) {
	if m == nil {
		return
	}
	m.MatchPolicy = orStandard(m.MatchPolicy, admissionregistrationv1.Equivalent)
	m.NamespaceSelector = orStandard(m.NamespaceSelector, metav1.LabelSelector{})
	m.ObjectSelector = orStandard(m.ObjectSelector, metav1.LabelSelector{})
	for i := range m.ResourceRules {
		m.ResourceRules[i].Scope = orStandard(m.ResourceRules[i].Scope, admissionregistrationv1.AllScopes)
	}
}

func orStandard[T any](value *T, standard T) *T {
	if value != nil {
		return value
	}
	return new(standard)
}

// checkProtection looks for the policies that refuse to delete the CRDs, and the namespaces of protected Etcds.
func checkProtection(ctx context.Context, c Config) []Finding {
	const prevented = "deleting a CRD, which can delete every Etcd"
	findings := checkShippedPolicy(ctx, c, protectionOf(c.Names.Namespace), "protection", prevented)
	if len(findings) > 0 && len(checkShippedPolicy(ctx, c, protectionOf(DefaultNames().Namespace), "protection", prevented)) == 0 {
		findings = checkNamespaceLabel(ctx, c)
	}
	findings = append(findings,
		checkShippedPolicy(ctx, c, manifests.LoadNamespaceProtection, "protection", "deleting an Etcd's namespace, which deletes its data")...)
	return summed(findings, "deleting a CRD, which deletes every object of its kind, is refused unless the CRD is annotated to allow it")
}

func protectionOf(namespace string) policyLoader {
	return func() (*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
		return manifests.LoadProtection(namespace)
	}
}

// checkKeyProtection looks for the policies that refuse to delete the Secrets with the keys of backups.
func checkKeyProtection(ctx context.Context, c Config) (findings []Finding) {
	for _, kind := range []string{"EtcdBackup", "ExternalEtcdBackup", "TalosCluster"} {
		if kind == "ExternalEtcdBackup" || !c.confinement.externalBackupsOnly {
			findings = append(findings, checkShippedPolicy(ctx, c, keyProtectionOf(kind), "webhook", "deleting a backup's key")...)
		}
	}
	return summed(findings, "deleting the Secret with a backup's key is refused unless the Secret is annotated to allow it")
}

func keyProtectionOf(kind string) policyLoader {
	return func() (*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
		return manifests.LoadKeyProtection(kind)
	}
}

type policyLoader func() (
	*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error,
)

// checkShippedPolicy compares a policy and its binding with this version's. It returns nothing if they match.
func checkShippedPolicy(ctx context.Context, c Config, load policyLoader, folder, prevented string) []Finding {
	policy, binding, err := load()
	if err != nil {
		return []Finding{{Unknown, err.Error(), "This quorate binary is faulty. Use a different build."}}
	}
	name := policy.Name
	remedy := "Install it: kubectl apply -k manifests/" + folder + ", or helm upgrade."
	missing := func(what string) Finding {
		return Finding{Failed, fmt.Sprintf("%s %s is missing, so nothing prevents %s", what, name, prevented), remedy}
	}
	admission := c.Kube.AdmissionregistrationV1()
	live, problem := one(ctx, c, "policy "+name, "get validatingadmissionpolicies.admissionregistration.k8s.io", missing("policy"),
		func(ctx context.Context) (*admissionregistrationv1.ValidatingAdmissionPolicy, error) {
			return admission.ValidatingAdmissionPolicies().Get(ctx, name, metav1.GetOptions{})
		})
	if problem != nil {
		return []Finding{*problem}
	}
	bound, problem := one(ctx, c, "policy binding "+name, "get validatingadmissionpolicybindings.admissionregistration.k8s.io", missing("policy binding"),
		func(ctx context.Context) (*admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
			return admission.ValidatingAdmissionPolicyBindings().Get(ctx, name, metav1.GetOptions{})
		})
	if problem != nil {
		return []Finding{*problem}
	}
	parts := append(partsThatDiffer(withDefaults(policy), withDefaults(live)),
		partsThatDiffer(bindingWithDefaults(binding), bindingWithDefaults(bound))...)
	if len(parts) > 0 {
		return []Finding{{Failed, fmt.Sprintf("policy %s or its binding differs from this version's in %s", name, list(parts)), remedy}}
	}
	return nil
}

// checkNamespaceLabel is for an overlay of kustomize, which leaves the default namespace's name in the policy.
func checkNamespaceLabel(ctx context.Context, c Config) []Finding {
	name := c.Names.Namespace
	namespace, err := read(ctx, c, func(ctx context.Context) (*corev1.Namespace, error) {
		return c.Kube.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
	})
	switch {
	case apierrors.IsNotFound(err): // checkManager reports that nothing is installed there.
	case err != nil:
		return []Finding{c.unread("namespace "+name, "get namespaces", err)}
	case namespace.Labels["app.kubernetes.io/name"] != "quorate":
		return []Finding{{Warning, fmt.Sprintf("namespace %s is not protected from deletion", name),
			"Label it: " + shell.Command("kubectl", "label", "--overwrite", "namespace", name, "app.kubernetes.io/name=quorate") + "."}}
	}
	return nil
}
