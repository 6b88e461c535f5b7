package userrules

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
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
	// ruleTimeout and ruleNamespaceTimeout are one rule's shares of those two.
	ruleTimeout          = auditTimeout / 2
	ruleNamespaceTimeout = namespaceTimeout / 3
	// objectsPerReader is how many objects share the results of live reads.
	objectsPerReader = 100
	maxViolations    = 50
)

// findings is the result of one rule's audit.
type findings struct {
	entry
	// first has up to maxViolations of the total.
	first       []v1alpha1.RuleViolation
	total       int32
	byNamespace map[string]int
	// spent is the time that the rule has taken of this audit, and spentHere that in the current namespace.
	spent, spentHere time.Duration
	// reason and message are set if the objects were not checked.
	reason, message string
}

const reasonTimedOut, reasonListFailed = "TimedOut", "ListFailed"

func (f *findings) isUnfinished() bool {
	return f.reason == reasonTimedOut || f.reason == reasonListFailed
}

func (f *findings) add(namespace, name, message string) {
	f.byNamespace[namespace]++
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

// audit reads each resource once for all its rules. It returns the findings by the rule's name, and the conditions that are outdated.
func (a *Auditor) audit(ctx context.Context, entries []entry) (all map[string]*findings, changes []conditionChange) {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	all, byResource := map[string]*findings{}, a.uncleanResources()
	for _, e := range entries {
		f, rule := &findings{entry: e, byNamespace: map[string]int{}}, e.compiled.Rule
		all[e.object.Name] = f
		switch {
		case slices.Equal(rule.RunsOn(), []cel.Operation{cel.Delete}):
			f.reason, f.message = "OnlyDeletions", "An existing object cannot violate a rule that applies only to deletions."
		case readsOnlyTheRequester(rule):
			f.reason, f.message = "OnlyRequesters", "An existing object cannot violate a rule that checks only who sends a request."
		default:
			byResource[rule.Resource] = append(byResource[rule.Resource], f)
		}
	}
	spent := map[string]time.Duration{}
	for _, resource := range slices.Sorted(maps.Keys(byResource)) {
		c := &checker{ctx: ctx, store: a.Store, resource: resource, rules: byResource[resource], spent: spent}
		err := a.walk(ctx, resource, c)
		changes = append(changes, c.changes...)
		isUnserved := apierrors.IsNotFound(err) || apierrors.IsForbidden(err)
		a.isClean[resource] = len(c.rules) == 0 && len(c.changes) == 0 && (err == nil || isUnserved)
		for _, f := range c.rules {
			switch rule := f.compiled.Rule; {
			case f.reason != "":
			case ctx.Err() != nil:
				f.reason, f.message = reasonTimedOut, fmt.Sprintf("Checking the existing objects against all rules took more than %s.", auditTimeout)
			case err != nil:
				f.reason, f.message = reasonListFailed, conditions.Cut(fmt.Sprintf("The existing objects could not be listed: %v", err), maxMessage)
			case f.total == 0 && !slices.Contains(rule.RunsOn(), cel.Create) && rule.Mentions("oldSelf"):
				f.reason, f.message = "OnlyUpdates", "The rule checks what an update changes, which the existing objects do not show. "+
					"The webhook's Events and metrics report the requests that violate it."
			}
		}
	}
	return all, changes
}

// readsOnlyTheRequester reports whether a rule would mark every object, although no owner could correct anything.
func readsOnlyTheRequester(r *cel.Rule) bool {
	readsUser := strings.Contains(r.Expression, "userInfo") ||
		slices.ContainsFunc(r.Variables, func(v cel.Variable) bool { return strings.Contains(v.Expression, "userInfo") })
	return (readsUser || r.Mentions("authorizer")) && !slices.ContainsFunc([]string{"self", "oldSelf", "live", cel.FactsVar}, r.Mentions)
}

// uncleanResources returns the resources that may have an object with the condition RulesViolated, each without rules. At first,
// any of them may, because the rule could have been deleted while no manager ran.
func (a *Auditor) uncleanResources() map[string][]*findings {
	if a.isClean == nil {
		a.isClean = map[string]bool{}
		for _, crd := range a.Store.CRDs {
			a.isClean[crd.Spec.Names.Plural] = !canHaveCondition(crd.Spec.Names.Plural)
		}
	}
	unclean := map[string][]*findings{}
	for resource, isClean := range a.isClean {
		if !isClean {
			unclean[resource] = nil
		}
	}
	return unclean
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
	ctx      context.Context
	store    *Store
	resource string
	rules    []*findings
	changes  []conditionChange
	// spent is the time that each namespace has taken of this audit.
	spent map[string]time.Duration

	// reader has served so many objects of the namespace.
	reader    *live.Reader
	namespace string
	served    int
	reads     *kube.Hold
	cancel    context.CancelFunc
}

var errNamespaceTimeout = fmt.Errorf("the namespace's objects took more than %s", namespaceTimeout)

// Visit implements kube.Visitor.
func (c *checker) Visit(namespace string, object map[string]any) error {
	began := time.Now()
	c.prepare(namespace)
	defer func() { c.spent[namespace] += time.Since(began) }()
	messages, isUnknown := make([]string, len(c.rules)), make([]bool, len(c.rules))
	for i, f := range c.rules {
		if f.reason == "" && f.spentHere < ruleNamespaceTimeout {
			if messages[i] = c.evaluate(f, object, began); c.reads.Err() != nil {
				return errNamespaceTimeout
			}
		}
		// Which object a rule runs out of time at is chance, so its owner is not told.
		isUnknown[i] = f.reason != "" || f.spentHere >= ruleNamespaceTimeout
	}
	u := &unstructured.Unstructured{Object: object}
	stored, mayStillHold := storedMessage(object), false
	var violations []ruleMessage
	for i, f := range c.rules {
		if messages[i] != "" {
			f.add(namespace, u.GetName(), messages[i])
		}
		if isUnknown[i] {
			mayStillHold = mayStillHold || mayBeAbout(stored, f.object.Name)
		} else if messages[i] != "" {
			violations = append(violations, ruleMessage{f.object.Name, messages[i]})
		}
	}
	// The condition stays if it could be about a rule that was not evaluated.
	message := conditionMessage(violations)
	if canHaveCondition(c.resource) && message != stored && (!mayStillHold || message != "") {
		c.changes = append(c.changes, conditionChange{c.resource, namespace, u.GetName(), u.GetUID(), u.GetGeneration(), message})
	}
	return nil
}

// prepare makes a reader for the next object, unless the current one can serve it.
func (c *checker) prepare(namespace string) {
	if namespace != c.namespace {
		for _, f := range c.rules {
			f.spentHere = 0
		}
	}
	if c.reader == nil || namespace != c.namespace || c.served == objectsPerReader {
		c.dropReader()
		c.reads = &kube.Hold{}
		c.reads.Context, c.cancel = context.WithTimeout(c.ctx, namespaceTimeout-c.spent[namespace])
		c.reader = &live.Reader{Context: c.reads, Objects: c.store.Live, Labels: c.store.NamespaceLabels}
		c.namespace, c.served = namespace, 0
	}
	c.served++
}

// evaluate returns a rule's message for an object, and charges the time to the rule, so that a slow rule leaves the others theirs.
func (c *checker) evaluate(f *findings, object map[string]any, now time.Time) string {
	began := time.Now()
	c.reader.Deadline = began.Add(ruleNamespaceTimeout)
	message := violation(c.reads, f.compiled, object, c.reader, now)
	took := time.Since(began)
	if f.spent += took; f.spent >= ruleTimeout {
		f.reason, f.message = reasonTimedOut, fmt.Sprintf("Checking the existing objects against this rule took more than %s.", ruleTimeout)
	}
	if f.spentHere += took; f.spentHere >= ruleNamespaceTimeout {
		return fmt.Sprintf("%sit took more than %s there", namespaceSkipped, ruleNamespaceTimeout.Round(time.Second))
	}
	return message
}

const namespaceSkipped = "The rule could not be evaluated for this object, nor for the rest of its namespace: "

// Skipped implements kube.Visitor. An object that could not be checked has not passed.
func (c *checker) Skipped(namespace, name string, why error) {
	c.dropReader()
	for _, f := range c.rules {
		f.add(namespace, name, namespaceSkipped+why.Error())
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
