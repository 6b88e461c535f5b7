package userrules

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
)

// Auditor maintains the webhook's rules, the conditions and violations of the AdmissionRules, and the condition RulesViolated of
// other objects. Its writes depend only on what it reads, so each replica of the manager can run one.
type Auditor struct {
	Store *Store
	// Objects reads the existing objects.
	Objects interface {
		Walk(ctx context.Context, resource, namespace string, visitor kube.Visitor) error
	}
	// Configuration names the ValidatingWebhookConfiguration.
	Configuration string
	// Namespace has the webhook's pods.
	Namespace string
	// WatchNamespaces limits the audit. It is empty for all namespaces.
	WatchNamespaces []string
	// Metrics may be nil.
	Metrics *Metrics

	// idleSince is when the webhook was last seen without rules. It is zero while there are AdmissionRules.
	idleSince time.Time

	// restUntil keeps a series of changed rules from causing one long audit after the other.
	lastAudit, restUntil time.Time
	// audited are the rules of the last audit, and unreported are its findings that are not in a status yet.
	audited    []entry
	unreported map[string]*findings
	// isClean has the resources of which no object has the condition RulesViolated.
	isClean map[string]bool
}

// Run works until the context ends. An audit can take half a minute, so it has a loop of its own.
func (a *Auditor) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { a.Store.repeat(ctx, "activate the AdmissionRules", a.activate) })
	loops.Go(func() {
		a.Store.repeat(ctx, "check the existing objects against the AdmissionRules", a.reportViolations)
	})
	loops.Wait()
}

// activate routes the requests that the rules need to the webhook, and reports which rules are Ready.
func (a *Auditor) activate(ctx context.Context, entries []entry) error {
	if len(entries) == 0 && time.Since(a.idleSince) < auditInterval {
		return nil
	}
	a.idleSince = time.Time{}
	routing := a.route(ctx, entries)
	if apierrors.IsConflict(routing) { // Another replica was faster.
		routing = a.route(ctx, entries)
	}
	if len(entries) == 0 {
		if routing != nil && !apierrors.IsNotFound(routing) && !errors.Is(routing, errNoWebhook) {
			return routing
		}
		a.idleSince = time.Now()
		return nil
	}
	pods, err := a.webhookPods(ctx)
	if err != nil {
		return err
	}
	_, err = a.Store.writeStatuses(ctx, entries, func(e entry, status *v1alpha1.AdmissionRuleStatus) {
		status.Replicas = withoutDeletedPods(status.Replicas, pods)
		status.Exceptions = exceptionsInForce(e.object, time.Now())
		meta.SetStatusCondition(&status.Conditions, readyCondition(e, pods, routing))
		setObservedGeneration(status, e.object.Generation)
	})
	return err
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

// reportViolations audits at intervals, and after a rule has changed. An object's condition names all rules that the object
// violates, so an audit always has all rules.
func (a *Auditor) reportViolations(ctx context.Context, entries []entry) error {
	var failure error
	if time.Since(a.lastAudit) >= auditInterval || !slices.EqualFunc(entries, a.audited, entry.isSameRule) {
		if time.Now().Before(a.restUntil) {
			return nil
		}
		a.lastAudit, a.audited = time.Now(), entries
		var changes []conditionChange
		a.unreported, changes = a.audit(ctx, entries)
		if took := time.Since(a.lastAudit); took > time.Second {
			a.restUntil = a.lastAudit.Add(min(4*took, auditInterval))
		}
		a.Metrics.setViolations(a.unreported)
		failure = a.Store.writeConditions(ctx, changes)
	}
	pending := slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return a.unreported[e.object.Name] == nil })
	written, err := a.Store.writeStatuses(ctx, pending, func(e entry, status *v1alpha1.AdmissionRuleStatus) {
		a.unreported[e.object.Name].report(status)
		setObservedGeneration(status, e.object.Generation)
	})
	for _, name := range written {
		delete(a.unreported, name)
	}
	return errors.Join(failure, err)
}
