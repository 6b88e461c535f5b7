package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/admission/components"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/admission/userrules"
)

// maxTimeout is the longest that a user waits for a webhook that is down, in
// seconds.
const maxTimeout = 5

const reinstall = "Install the configuration of this version: kubectl apply -k manifests/default."

// webhook returns the configuration without the webhooks whose rules the manager sets. They share the
// gate's Service and CA. Those for components have a check of their own, and AdmissionRules have a status.
func (c Config) webhook(ctx context.Context) (*admissionregistrationv1.ValidatingWebhookConfiguration, *Finding) {
	configuration, problem := c.configuration(ctx)
	if problem == nil {
		configuration.Webhooks = slices.DeleteFunc(configuration.Webhooks, func(w admissionregistrationv1.ValidatingWebhook) bool {
			return components.IsWebhook(w) || external.IsWebhook(w) || userrules.IsWebhook(w)
		})
	}
	return configuration, problem
}

func (c Config) configuration(ctx context.Context) (*admissionregistrationv1.ValidatingWebhookConfiguration, *Finding) {
	name := c.Names.Webhook
	missing := Finding{Failed, fmt.Sprintf("ValidatingWebhookConfiguration %s is missing, so the webhook is never called", name), reinstall}
	return one(ctx, c, "the ValidatingWebhookConfiguration "+name, "get validatingwebhookconfigurations.admissionregistration.k8s.io", missing,
		func(ctx context.Context) (*admissionregistrationv1.ValidatingWebhookConfiguration, error) {
			return c.Kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(ctx, name, metav1.GetOptions{})
		})
}

// installed is the configuration for checks that look at what is behind it: that
// there is none is for checkWebhook to tell.
func (c Config) installed(ctx context.Context) (*admissionregistrationv1.ValidatingWebhookConfiguration, *Finding) {
	configuration, problem := c.webhook(ctx)
	if problem != nil && problem.State == Failed {
		problem = &Finding{Unknown, "the webhook configuration is missing, so this check cannot run", "See the webhook-configuration check."}
	}
	return configuration, problem
}

func checkWebhook(ctx context.Context, c Config) []Finding {
	configuration, problem := c.webhook(ctx)
	if problem != nil {
		return []Finding{*problem}
	}
	return JudgeWebhook(ctx, configuration, c.Names.Controller(), c.Expected)
}

// JudgeWebhook compares the configuration with what keeps the gate closed: each
// entry's settings, who is left out, and what is covered.
func JudgeWebhook(ctx context.Context, w *admissionregistrationv1.ValidatingWebhookConfiguration, controller string, e Expected) []Finding {
	if len(w.Webhooks) == 0 {
		return []Finding{{Failed, fmt.Sprintf("ValidatingWebhookConfiguration %s has no webhooks", w.Name), reinstall}}
	}
	var findings []Finding
	for _, entry := range w.Webhooks {
		findings = append(findings, judgeSettings(entry)...)
		findings = append(findings, judgeSelectors(entry)...)
		// This version's own condition leaves out nobody, and nothing that a rule refuses.
		entry.MatchConditions = slices.DeleteFunc(slices.Clone(entry.MatchConditions), func(c admissionregistrationv1.MatchCondition) bool {
			return slices.Equal(strings.Fields(c.Expression), strings.Fields(e.Condition))
		})
		findings = append(findings, judgeExemption(ctx, entry, controller)...)
	}
	findings = append(findings, judgeCoverage(w.Webhooks, e)...)
	if len(findings) == 0 {
		return []Finding{{State: OK, Seen: fmt.Sprintf("%s fails closed, times out after %d s, covers every rule and exempts only %s", w.Name, longest(w.Webhooks), controller)}}
	}
	return findings
}

func longest(entries []admissionregistrationv1.ValidatingWebhook) int32 {
	var seconds int32
	for _, e := range entries {
		seconds = max(seconds, timeoutOf(e))
	}
	return seconds
}

// timeoutOf fills in the API server's default.
func timeoutOf(e admissionregistrationv1.ValidatingWebhook) int32 {
	if e.TimeoutSeconds == nil {
		return 10
	}
	return *e.TimeoutSeconds
}

func judgeSettings(e admissionregistrationv1.ValidatingWebhook) []Finding {
	var findings []Finding
	add := func(bad bool, state State, seen string, args ...any) {
		if bad {
			findings = append(findings, Finding{state, e.Name + " " + fmt.Sprintf(seen, args...), reinstall})
		}
	}
	policy, equivalent := e.FailurePolicy, e.MatchPolicy
	add(policy != nil && *policy != admissionregistrationv1.Fail, Failed,
		"does not have failurePolicy Fail, so anyone who can stop the manager can bypass the webhook")
	add(timeoutOf(e) > maxTimeout, Warning, "has timeoutSeconds %d, expected at most %d", timeoutOf(e), maxTimeout)
	add(equivalent != nil && *equivalent != admissionregistrationv1.Equivalent, Failed,
		"does not have matchPolicy Equivalent, so requests for another API version bypass the webhook")
	add(e.SideEffects == nil || !slices.Contains(dryRunnable, *e.SideEffects), Warning,
		"does not declare sideEffects None, so dry-run requests are refused")
	add(!slices.Contains(e.AdmissionReviewVersions, "v1"), Failed, "does not accept AdmissionReview v1")
	return findings
}

func judgeSelectors(e admissionregistrationv1.ValidatingWebhook) []Finding {
	var findings []Finding
	if names := excludedByName(e.NamespaceSelector); len(names) > 0 {
		findings = append(findings, Finding{Warning, e.Name + " is not called in these namespaces: " + strings.Join(names, ", "),
			"Keep Quorate's resources out of these namespaces, or remove the namespaceSelector if your platform allows that."})
		e.NamespaceSelector = nil
	}
	for _, s := range []struct {
		name     string
		selector *metav1.LabelSelector
	}{{"namespaceSelector", e.NamespaceSelector}, {"objectSelector", e.ObjectSelector}} {
		if s.selector != nil && len(s.selector.MatchLabels)+len(s.selector.MatchExpressions) > 0 {
			findings = append(findings, Finding{Failed,
				fmt.Sprintf("%s sets %s, so anyone who can set labels can bypass the webhook", e.Name, s.name), reinstall})
		}
	}
	return findings
}

// excludedByName returns the namespaces that a selector excludes by their names, or nil if it does anything else.
// A platform may add such a selector, and nobody can change the label with a namespace's name.
func excludedByName(selector *metav1.LabelSelector) (names []string) {
	if selector == nil || len(selector.MatchLabels) > 0 {
		return nil
	}
	for _, e := range selector.MatchExpressions {
		if e.Key != corev1.LabelMetadataName || e.Operator != metav1.LabelSelectorOpNotIn {
			return nil
		}
		names = append(names, e.Values...)
	}
	return names
}

// dryRunnable are the side effects with which the API server sends a webhook its dry runs.
var dryRunnable = []admissionregistrationv1.SideEffectClass{
	admissionregistrationv1.SideEffectClassNone, admissionregistrationv1.SideEffectClassNoneOnDryRun,
}
