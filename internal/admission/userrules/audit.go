package userrules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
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
	"github.com/quorate/quorate/internal/admission/live"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/kube"
)

const (
	auditInterval = time.Minute
	auditTimeout  = 30 * time.Second
	// namespaceTimeout is one namespace's share of auditTimeout.
	namespaceTimeout = auditTimeout / 3
	// objectsPerReader is how many objects share the results of live reads.
	objectsPerReader = 100
	maxViolations    = 50
)

// Auditor maintains the webhook's rules, and the conditions and violations of the AdmissionRules.
// Its writes depend only on what it reads, so each replica of the manager can run one.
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
	a.isIdle = len(entries) == 0
	if a.isIdle {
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
	audited := a.audit(ctx, slices.DeleteFunc(slices.Clone(entries), func(e entry) bool {
		return !isDue && e.object.Status.ObservedGeneration == e.object.Generation
	}))
	var errs []error
	for _, e := range entries {
		status := *e.object.Status.DeepCopy()
		status.Replicas = withoutDeletedPods(status.Replicas, pods)
		status.Exceptions = exceptionsInForce(e.object, time.Now())
		meta.SetStatusCondition(&status.Conditions, readyCondition(e, pods, routing))
		if found, ok := audited[e.object.Name]; ok {
			found.report(&status)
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

// findings is the result of one rule's audit.
type findings struct {
	entry
	// first has up to maxViolations of the total.
	first []v1alpha1.RuleViolation
	total int32
	// reason and message are set if the objects were not checked.
	reason, message string
}

func (f *findings) add(namespace, name, message string) {
	if f.total++; len(f.first) < maxViolations {
		f.first = append(f.first, v1alpha1.RuleViolation{Namespace: namespace, Name: name, Message: strings.Clone(conditions.Cut(message, maxMessage))})
	}
}

func (f *findings) report(status *v1alpha1.AdmissionRuleStatus) {
	c := metav1.Condition{Type: v1alpha1.ConditionAudited, Status: metav1.ConditionFalse, ObservedGeneration: f.object.Generation, Reason: f.reason, Message: f.message}
	status.Violations, status.TotalViolations = nil, nil
	if f.reason == "" {
		c.Status, c.Reason, c.Message = metav1.ConditionTrue, "Audited", "The existing objects were checked."
		status.Violations, status.TotalViolations = f.first, new(f.total)
	}
	meta.SetStatusCondition(&status.Conditions, c)
}

// audit reads each resource once for all its rules, and returns the findings by the rule's name.
func (a *Auditor) audit(ctx context.Context, entries []entry) map[string]*findings {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	all, byResource := map[string]*findings{}, map[string][]*findings{}
	for _, e := range entries {
		f, rule := &findings{entry: e}, e.compiled.Rule
		all[e.object.Name] = f
		if slices.Equal(rule.RunsOn(), []cel.Operation{cel.Delete}) {
			f.reason, f.message = "OnlyDeletions", "An existing object cannot violate a rule that applies only to deletions."
		} else {
			byResource[rule.Resource] = append(byResource[rule.Resource], f)
		}
	}
	spent := map[string]time.Duration{}
	for _, resource := range slices.Sorted(maps.Keys(byResource)) {
		err := a.walk(ctx, resource, &checker{ctx: ctx, store: a.Store, rules: byResource[resource], spent: spent})
		for _, f := range byResource[resource] {
			if ctx.Err() != nil {
				f.reason, f.message = "TimedOut", fmt.Sprintf("Checking the existing objects against all rules took more than %s.", auditTimeout)
			} else if err != nil {
				f.reason, f.message = "ListFailed", conditions.Cut(fmt.Sprintf("The existing objects could not be listed: %v", err), maxMessage)
			}
		}
	}
	return all
}

func (a *Auditor) walk(ctx context.Context, resource string, c *checker) error {
	defer c.dropReader()
	namespaces := a.WatchNamespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	for _, namespace := range namespaces {
		if err := a.Objects.Walk(ctx, resource, namespace, c); err != nil {
			return err
		}
	}
	return nil
}

// checker evaluates the rules of one resource for each object that it visits.
type checker struct {
	ctx   context.Context
	store *Store
	rules []*findings
	// spent is the time that each namespace has taken of this audit.
	spent map[string]time.Duration

	// reader has served so many objects of the namespace.
	reader    cel.ClusterReader
	namespace string
	served    int
	reads     *kube.Hold
	cancel    context.CancelFunc
}

var errNamespaceTimeout = fmt.Errorf("the namespace's objects took more than %s", namespaceTimeout)

// Visit implements kube.Visitor.
func (c *checker) Visit(namespace string, object map[string]any) error {
	began := time.Now()
	if c.reader == nil || namespace != c.namespace || c.served == objectsPerReader {
		c.dropReader()
		c.reads = &kube.Hold{}
		c.reads.Context, c.cancel = context.WithTimeout(c.ctx, namespaceTimeout-c.spent[namespace])
		c.reader = &live.Reader{Context: c.reads, Objects: c.store.Live, Labels: c.store.NamespaceLabels}
		c.namespace, c.served = namespace, 0
	}
	c.served++
	defer func() { c.spent[namespace] += time.Since(began) }()
	messages := make([]string, len(c.rules))
	for i, f := range c.rules {
		if messages[i] = violation(c.reads, f.compiled, object, c.reader, began); c.reads.Err() != nil {
			return errNamespaceTimeout
		}
	}
	for i, f := range c.rules {
		if messages[i] != "" {
			f.add(namespace, (&unstructured.Unstructured{Object: object}).GetName(), messages[i])
		}
	}
	return nil
}

// Skipped implements kube.Visitor. An object that could not be checked has not passed.
func (c *checker) Skipped(namespace, name string, why error) {
	c.dropReader()
	for _, f := range c.rules {
		f.add(namespace, name, fmt.Sprintf("The rule could not be evaluated for this object, nor for the rest of its namespace: %v", why))
	}
}

func (c *checker) dropReader() {
	if c.reader != nil {
		c.reads.Release()
		c.cancel()
		c.reader = nil
	}
}

// violation evaluates the rule as if a user without permissions created the object, or, for a rule that
// does not apply to creations, updated it without a change. It is empty if the object passes.
func violation(ctx context.Context, rule *cel.UserRule, object map[string]any, cluster cel.ClusterReader, now time.Time) string {
	u := unstructured.Unstructured{Object: object}
	r := &cel.Request{
		Operation: cel.Create, Resource: rule.Rule.Resource, Namespace: u.GetNamespace(), Name: u.GetName(), Object: object,
		User:       authenticationv1.UserInfo{Username: "quorate:audit", Groups: []string{"system:authenticated"}},
		Authorizer: nothingAllowed{}, Now: now, Cluster: cluster,
	}
	if !slices.Contains(rule.Rule.RunsOn(), cel.Create) {
		r.Operation, r.OldObject = cel.Update, object
	}
	switch f, violated := rule.Violation(ctx, r); {
	case !violated:
		return ""
	case f.Outcome == cel.RuleError:
		return "The rule could not be evaluated: " + f.Message
	default:
		return cmp.Or(f.Message, rule.Rule.Message)
	}
}

type nothingAllowed struct{}

func (nothingAllowed) Authorize(context.Context, authorizer.Attributes) (authorizer.Decision, string, error) {
	return authorizer.DecisionNoOpinion, "", nil
}
