package userrules

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

// maxMessage is the schema's limit for the messages of replicas and violations.
const maxMessage = 1024

// Report keeps this replica's entry in the status of each rule up to date, until the context ends.
func (s *Store) Report(ctx context.Context, replica string) {
	s.repeat(ctx, "report the enforced AdmissionRules", func(ctx context.Context, entries []entry) error {
		_, err := s.writeStatuses(ctx, entries, func(e entry, status *v1alpha1.AdmissionRuleStatus) { setReplica(status, e, replica) })
		return err
	})
}

func setReplica(status *v1alpha1.AdmissionRuleStatus, e entry, name string) {
	own := v1alpha1.RuleReplica{Name: name, ObservedGeneration: e.object.Generation, Enforced: e.compiled.Err == nil}
	if !own.Enforced {
		own.Message = conditions.Cut(e.compiled.Err.Error(), maxMessage)
	}
	status.Replicas = append(slices.DeleteFunc(status.Replicas, func(r v1alpha1.RuleReplica) bool { return r.Name == name }), own)
	slices.SortFunc(status.Replicas, func(a, b v1alpha1.RuleReplica) int { return strings.Compare(a.Name, b.Name) })
}

// setObservedGeneration waits for both conditions, which are written separately.
func setObservedGeneration(status *v1alpha1.AdmissionRuleStatus, generation int64) {
	for _, kind := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionAudited} {
		if c := meta.FindStatusCondition(status.Conditions, kind); c == nil || c.ObservedGeneration != generation {
			return
		}
	}
	status.ObservedGeneration = generation
}

// exceptionsInForce returns them as the API server will store them, so that an unchanged status is not written again.
func exceptionsInForce(rule *v1alpha1.AdmissionRule, now time.Time) (inForce []v1alpha1.RuleException) {
	for _, exception := range rule.Spec.Exceptions {
		if exception.IsInForce(now) {
			exception.Expires = exception.Expires.Rfc3339Copy()
			inForce = append(inForce, exception)
		}
	}
	return inForce
}

// servesWebhook reports whether the webhook's Service can send requests to the pod.
func servesWebhook(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.Name == "webhook" })
	})
}

// withoutDeletedPods keeps all entries if there are no pods, since the webhook then runs outside the cluster.
func withoutDeletedPods(replicas []v1alpha1.RuleReplica, pods []corev1.Pod) []v1alpha1.RuleReplica {
	return slices.DeleteFunc(slices.Clone(replicas), func(r v1alpha1.RuleReplica) bool {
		return len(pods) > 0 && !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Name == r.Name })
	})
}

// readyCondition is True if every request that the rule applies to reaches a replica that enforces it.
// routing is the reason why some requests do not reach the webhook, if there is one.
func readyCondition(e entry, pods []corev1.Pod, routing error) metav1.Condition {
	var current, waiting []string
	for _, r := range withoutDeletedPods(e.object.Status.Replicas, pods) {
		if r.Enforced && r.ObservedGeneration == e.object.Generation {
			current = append(current, r.Name)
		}
	}
	for _, pod := range pods {
		if conditions.IsPodReady(&pod) && !slices.Contains(current, pod.Name) {
			waiting = append(waiting, pod.Name)
		}
	}
	c := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: e.object.Generation}
	switch {
	case e.compiled.Err != nil:
		c.Reason, c.Message = "Invalid", conditions.Cut(fmt.Sprintf("The rule does not compile. Correct it or delete it: %v", e.compiled.Err), maxMessage)
	case e.compiled.Flaw != nil:
		flaw := e.compiled.Flaw
		message := fmt.Sprintf("The rule fails for some requests. Correct it or delete it: %s: %s", flaw.Field, flaw.Detail())
		c.Reason, c.Message = "Invalid", conditions.Cut(message, maxMessage)
	case routing != nil:
		c.Reason, c.Message = "NotRouted", fmt.Sprintf("Some requests do not reach the webhook: %v. Run quorate doctor.", routing)
	case len(waiting) > 0:
		c.Reason, c.Message = "Loading", fmt.Sprintf("These pods of the webhook have not loaded the rule yet: %s.", strings.Join(waiting, ", "))
	case len(current) == 0:
		c.Reason, c.Message = "Loading", "No replica of the webhook has loaded the rule yet."
	default:
		c.Status, c.Reason, c.Message = metav1.ConditionTrue, "Enforced", "Every replica of the webhook enforces the rule."
	}
	return c
}
