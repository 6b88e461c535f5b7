package doctor

import (
	"context"
	"maps"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/manifests"
)

// checkExternalEtcds checks only the policies that an ExternalEtcd relies on, because the chart value componentProtection
// may have removed or changed the others.
func checkExternalEtcds(ctx context.Context, c Config) (findings []Finding) {
	if c.Rules == nil {
		return nil
	}
	const resource = v1alpha1.ResourceExternalEtcds
	items, err := read(ctx, c, func(ctx context.Context) ([]any, error) { return c.Rules.List(ctx, resource, metav1.NamespaceAll) })
	if err != nil && !apierrors.IsNotFound(err) { // checkCRDs reports a missing CRD.
		return []Finding{c.unread(resource, "list "+resource+"."+v1alpha1.GroupVersion.Group+" in all namespaces", err)}
	}
	if len(items) == 0 {
		return nil
	}
	var unprotected, warning []string
	var remedy string
	namespaces := map[v1alpha1.ExternalEtcdAction][]string{}
	for _, item := range items {
		var e v1alpha1.ExternalEtcd
		content, _ := item.(map[string]any)
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(content, &e); err != nil {
			return []Finding{c.unread(resource, "", err)}
		}
		protected := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionProtected)
		switch {
		case protected == nil || protected.Status != metav1.ConditionTrue:
			unprotected = append(unprotected, e.Namespace+"/"+e.Name)
			remedy = "To see why, run " + shell.Command("quorate", "status", "externaletcd/"+e.Name, "-n", e.Namespace) + "."
		case protected.Reason != v1alpha1.ReasonOnlyWarning:
			namespaces[v1alpha1.ExternalDeny] = append(namespaces[v1alpha1.ExternalDeny], e.Namespace)
		case e.Spec.Action == v1alpha1.ExternalWarn:
			namespaces[v1alpha1.ExternalWarn] = append(namespaces[v1alpha1.ExternalWarn], e.Namespace)
			fallthrough
		default:
			warning = append(warning, e.Namespace+"/"+e.Name)
		}
	}
	if len(unprotected) > 0 {
		findings = append(findings, Finding{Warning, "these ExternalEtcds are not protected: " + list(unprotected), remedy})
	}
	if len(warning) > 0 {
		findings = append(findings, Finding{Warning, "dangerous requests only get a warning for these ExternalEtcds: " + list(warning),
			"To refuse them, set spec.action and the chart value componentProtection to Deny."})
	}
	for _, action := range slices.Sorted(maps.Keys(namespaces)) {
		load := func() (*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
			policy, binding, err := manifests.LoadExternalProtection(string(action))
			if err == nil {
				binding.Spec.MatchResources = c.harmlessExclusions(ctx, binding.Name, namespaces[action])
			}
			return policy, binding, err
		}
		const prevented = "deleting an ExternalEtcd's namespace, or the objects that its pods need"
		findings = append(findings, checkShippedPolicy(ctx, c, load, "webhook", prevented)...)
	}
	return summed(findings, format.Count(len(items), "ExternalEtcd is", "ExternalEtcds are")+" protected")
}

// harmlessExclusions returns the namespace selector that the chart value componentWebhookExcludedNamespaces adds to a binding,
// if the live binding has one that selects all of these namespaces.
func (c Config) harmlessExclusions(ctx context.Context, name string, namespaces []string) *admissionregistrationv1.MatchResources {
	live, err := read(ctx, c, func(ctx context.Context) (*admissionregistrationv1.ValidatingAdmissionPolicyBinding, error) {
		return c.Kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().Get(ctx, name, metav1.GetOptions{})
	})
	if err != nil || live.Spec.MatchResources == nil { // checkShippedPolicy reports the error.
		return nil
	}
	selector, err := metav1.LabelSelectorAsSelector(live.Spec.MatchResources.NamespaceSelector)
	isExcluded := func(namespace string) bool { return !selector.Matches(labels.Set{corev1.LabelMetadataName: namespace}) }
	if err != nil || slices.ContainsFunc(namespaces, isExcluded) {
		return nil
	}
	return &admissionregistrationv1.MatchResources{NamespaceSelector: live.Spec.MatchResources.NamespaceSelector}
}
