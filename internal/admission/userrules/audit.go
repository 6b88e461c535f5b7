package userrules

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/base/conditions"
)

const (
	auditInterval = time.Minute
	auditTimeout  = 30 * time.Second
	maxViolations = 50
)

// Auditor maintains the webhook's rules, and the conditions and violations of the AdmissionRules.
// Its writes depend only on what it reads, so each replica of the manager can run one.
type Auditor struct {
	Store *Store
	// Configuration names the ValidatingWebhookConfiguration.
	Configuration string
	// Namespace has the webhook's pods.
	Namespace string
	// WatchNamespaces limits the audit. It is empty for all namespaces.
	WatchNamespaces []string

	lastAudit time.Time
	// isIdle is set while there are no AdmissionRules and the webhook has no rules.
	isIdle bool
}

// Run works until the context ends.
func (a *Auditor) Run(ctx context.Context) {
	a.Store.repeat(ctx, "maintain the AdmissionRules", a.pass)
}

func (a *Auditor) pass(ctx context.Context, entries []entry) error {
	now := time.Now()
	isDue := now.Sub(a.lastAudit) >= auditInterval
	if len(entries) == 0 && a.isIdle && !isDue {
		return nil
	}
	if isDue {
		a.lastAudit = now
	}
	routing := a.route(ctx, entries)
	if apierrors.IsConflict(routing) { // Another replica was faster.
		routing = a.route(ctx, entries)
	}
	if a.isIdle = len(entries) == 0; a.isIdle {
		if apierrors.IsNotFound(routing) || errors.Is(routing, errNoWebhook) {
			return nil
		}
		a.isIdle = routing == nil
		return routing
	}
	pods, err := a.webhookPods(ctx)
	if err != nil {
		return err
	}
	reads, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	cluster := a.Store.newReader(reads)
	var errs []error
	for _, e := range entries {
		status := *e.object.Status.DeepCopy()
		status.Replicas = withoutDeletedPods(status.Replicas, pods)
		meta.SetStatusCondition(&status.Conditions, readyCondition(e, pods, routing))
		if isDue || status.ObservedGeneration != e.object.Generation {
			a.audit(reads, e, cluster, &status)
		}
		status.ObservedGeneration = e.object.Generation
		errs = append(errs, a.Store.writeStatus(ctx, e.object, status))
	}
	return errors.Join(errs...)
}

func (a *Auditor) webhookPods(ctx context.Context) ([]corev1.Pod, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	pods, err := a.Store.Client.CoreV1().Pods(a.Namespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=quorate"})
	if err != nil {
		return nil, fmt.Errorf("list the webhook's pods: %w", err)
	}
	return slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return !servesWebhook(p) }), nil
}

func (a *Auditor) audit(ctx context.Context, e entry, cluster cel.ClusterReader, status *v1alpha1.AdmissionRuleStatus) {
	c := metav1.Condition{Type: v1alpha1.ConditionAudited, Status: metav1.ConditionFalse, ObservedGeneration: e.object.Generation}
	status.Violations, status.TotalViolations = nil, nil
	if slices.Equal(e.compiled.Rule.RunsOn(), []cel.Operation{cel.Delete}) {
		c.Reason, c.Message = "OnlyDeletions", "An existing object cannot violate a rule that applies only to deletions."
	} else if objects, err := a.list(cluster, e.compiled.Rule.Resource); err != nil {
		c.Reason, c.Message = "ListFailed", conditions.Cut(fmt.Sprintf("The existing objects could not be listed: %v", err), maxMessage)
	} else if all := violations(ctx, e.compiled, objects, cluster, time.Now()); ctx.Err() != nil {
		c.Reason, c.Message = "TimedOut", fmt.Sprintf("Checking the existing objects against all rules took more than %s.", auditTimeout)
	} else {
		c.Status, c.Reason, c.Message = metav1.ConditionTrue, "Audited", "The existing objects were checked."
		status.Violations, status.TotalViolations = all[:min(len(all), maxViolations)], new(int32(len(all)))
	}
	meta.SetStatusCondition(&status.Conditions, c)
}

func (a *Auditor) list(cluster cel.ClusterReader, resource string) (objects []any, _ error) {
	namespaces := a.WatchNamespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	for _, namespace := range namespaces {
		found, err := cluster.Read(cel.LiveTarget{Resource: resource, Namespace: namespace})
		if err != nil {
			return nil, err
		}
		list, _ := found.([]any)
		objects = append(objects, list...)
	}
	return objects, nil
}

// violations evaluates the rule as if a user without permissions created each object, or, for a
// rule that does not apply to creations, updated it without a change.
func violations(ctx context.Context, rule *cel.CompiledRule, objects []any, cluster cel.ClusterReader, now time.Time) (all []v1alpha1.RuleViolation) {
	for _, object := range objects {
		u := unstructured.Unstructured{}
		u.Object, _ = object.(map[string]any)
		r := &cel.Request{
			Operation: cel.Create, Resource: rule.Rule.Resource, Namespace: u.GetNamespace(), Name: u.GetName(), Object: u.Object,
			User:       authenticationv1.UserInfo{Username: "quorate:audit", Groups: []string{"system:authenticated"}},
			Authorizer: nothingAllowed{}, Now: now, Cluster: cluster,
		}
		if !slices.Contains(rule.Rule.RunsOn(), cel.Create) {
			r.Operation, r.OldObject = cel.Update, u.Object
		}
		if f, violated := rule.Violation(ctx, r); violated {
			if f.Outcome == cel.RuleError {
				f.Message = "The rule could not be evaluated: " + f.Message
			}
			all = append(all, v1alpha1.RuleViolation{Namespace: r.Namespace, Name: r.Name, Message: conditions.Cut(f.Message, maxMessage)})
		}
	}
	return all
}

type nothingAllowed struct{}

func (nothingAllowed) Authorize(context.Context, authorizer.Attributes) (authorizer.Decision, string, error) {
	return authorizer.DecisionNoOpinion, "", nil
}
