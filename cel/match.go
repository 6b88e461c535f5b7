package cel

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel/resources"
)

// Match limits the requests that the API server applies a catalogue's rules to. Rules on built-in
// resources need one, or they would apply to everybody's objects.
type Match struct {
	// Labels are the labels that an object must have. The value "*" stands for any value.
	Labels map[string]string `json:"labels,omitempty"`
	// Conditions must all be true. They see object, oldObject and request.
	Conditions []admissionregistrationv1.MatchCondition `json:"conditions,omitempty"`
	// Resources has the matches of resources whose objects cannot have Labels, such as v1/nodes. Their labels replace
	// Labels, and their conditions are added to Conditions.
	Resources map[string]Match `json:"resources,omitempty"`
}

// For returns the match of one resource.
func (m *Match) For(resource string) *Match {
	if !m.setsApart(resource) {
		return m
	}
	own := m.Resources[resource]
	return &Match{Labels: own.Labels, Conditions: slices.Concat(m.Conditions, own.Conditions)}
}

func (m *Match) setsApart(resource string) bool {
	if m == nil {
		return false
	}
	_, ok := m.Resources[resource]
	return ok
}

const anyValue = "*"

// objectSelector returns nil if every object matches.
func (m *Match) objectSelector() *metav1.LabelSelector {
	if m == nil || len(m.Labels) == 0 {
		return nil
	}
	selector := &metav1.LabelSelector{}
	for _, key := range slices.Sorted(maps.Keys(m.Labels)) {
		if m.Labels[key] == anyValue {
			selector.MatchExpressions = append(selector.MatchExpressions, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpExists})
		} else {
			metav1.AddLabelToSelector(selector, key, m.Labels[key])
		}
	}
	return selector
}

// scaleCondition does the work of objectSelector for a Scale. A Scale has no labels, but its
// status has the selector of its parent's pods.
func (m *Match) scaleCondition() admissionregistrationv1.MatchCondition {
	var wanted []string
	if selector := m.objectSelector(); selector != nil {
		for _, key := range slices.Sorted(maps.Keys(selector.MatchLabels)) {
			wanted = append(wanted, literal(key+"="+selector.MatchLabels[key]))
		}
	}
	return admissionregistrationv1.MatchCondition{
		Name:       "selects-matching-pods",
		Expression: fmt.Sprintf("sets.contains(oldObject.?status.?selector.orValue('').split(','), [%s])", strings.Join(wanted, ", ")),
	}
}

func (m *Match) conditions() []admissionregistrationv1.MatchCondition {
	if m == nil {
		return nil
	}
	return slices.Clone(m.Conditions)
}

func notTheController(controller string) admissionregistrationv1.MatchCondition {
	return admissionregistrationv1.MatchCondition{Name: exemptCondition, Expression: "request.userInfo.username != " + literal(controller)}
}

// WebhookMatch is the part of a ValidatingWebhook that selects requests.
type WebhookMatch struct {
	Rules           []admissionregistrationv1.RuleWithOperations `json:"rules"`
	ObjectSelector  *metav1.LabelSelector                        `json:"objectSelector"`
	MatchConditions []admissionregistrationv1.MatchCondition     `json:"matchConditions"`
}

// WebhookTarget tells apart the requests that need a webhook of their own, because a webhook has only one object selector.
type WebhookTarget struct {
	// Resource is one of Match.Resources, or empty for all others.
	Resource string
	// IsScale stands for the scale subresource, which no object selector matches.
	IsScale bool
}

func (m *Match) targetOf(resource, subresource string) WebhookTarget {
	target := WebhookTarget{IsScale: subresource == Scale}
	if m.setsApart(resource) {
		target.Resource = resource
	}
	return target
}

// BuiltInWebhookMatch returns the requests for built-in resources that the webhook of a target must be asked about.
//
// A request for an object is sent only if a rule reads the live state for it or objects to it.
// Every other request is therefore admitted while the webhook is down.
func BuiltInWebhookMatch(c *Catalogue, target WebhookTarget, controller string) (WebhookMatch, error) {
	type endpoint struct{ resource, subresource string }
	operations := map[endpoint][]Operation{}
	var clauses []string
	for _, r := range c.Rules {
		for _, subresource := range r.RunsFor() {
			sent := slices.DeleteFunc(slices.Clone(r.AppliesTo()), func(resource string) bool {
				return !resources.IsBuiltIn(resource) || c.Match.targetOf(resource, subresource) != target
			})
			if !r.In(LayerWebhook) || len(sent) == 0 {
				continue
			}
			for _, resource := range sent {
				at := endpoint{resource, subresource}
				operations[at] = append(operations[at], r.RunsOn()...)
			}
			clause, err := r.couldObject(sent, subresource)
			if err != nil {
				return WebhookMatch{}, fmt.Errorf("rule %s: %w", r.ID, err)
			}
			if !slices.Contains(clauses, clause) {
				clauses = append(clauses, clause)
			}
		}
	}
	match := c.Match.For(target.Resource)
	m := WebhookMatch{ObjectSelector: &metav1.LabelSelector{}, MatchConditions: append(match.conditions(), notTheController(controller))}
	byName := func(a, b endpoint) int {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.subresource, b.subresource))
	}
	for _, at := range slices.SortedFunc(maps.Keys(operations), byName) {
		m.Rules = append(m.Rules, ruleWithOperations(at.resource, at.subresource, operations[at]))
	}
	if target.IsScale {
		m.MatchConditions = append(m.MatchConditions, match.scaleCondition())
		return m, nil
	}
	if selector := match.objectSelector(); selector != nil {
		m.ObjectSelector = selector
	}
	if len(clauses) > 0 {
		m.MatchConditions = append(m.MatchConditions, admissionregistrationv1.MatchCondition{Name: "a-rule-could-object", Expression: strings.Join(clauses, "\n|| ")})
	}
	return m, nil
}

func ruleWithOperations(resource, subresource string, operations []Operation) admissionregistrationv1.RuleWithOperations {
	gvr := resources.Resolve(resource, schema.GroupVersion{})
	rule := admissionregistrationv1.RuleWithOperations{Rule: admissionregistrationv1.Rule{
		APIGroups: []string{gvr.Group}, APIVersions: []string{gvr.Version}, Resources: []string{path.Join(gvr.Resource, subresource)},
		Scope: new(admissionregistrationv1.NamespacedScope),
	}}
	if resources.BuiltIns()[resource].ClusterScoped {
		rule.Scope = new(admissionregistrationv1.ClusterScope)
	}
	slices.Sort(operations)
	for _, op := range slices.Compact(operations) {
		rule.Operations = append(rule.Operations, admissionregistrationv1.OperationType(op))
	}
	return rule
}

// couldObject returns an expression that is true for every request for these resources that the rule objects to.
func (r *Rule) couldObject(of []string, subresource string) (string, error) {
	var resources, operations []string
	for _, resource := range of {
		resources = append(resources, literal(path.Base(resource)))
	}
	for _, op := range r.RunsOn() {
		operations = append(operations, literal(string(op)))
	}
	applies := fmt.Sprintf("request.resource.resource in [%s] && request.operation in [%s]", strings.Join(resources, ", "), strings.Join(operations, ", "))
	if slices.Contains(r.RunsOn(), Update) { // No other operation has subresources.
		applies += fmt.Sprintf(" && %s == %s", subresourceVar, literal(subresource))
	}
	if len(r.Live) > 0 || len(r.Variables) > 0 || r.Path != "" { // a match condition has neither live reads nor variables
		return applies, nil
	}
	expression, err := translate(r.Expression, nodeNames{})
	return applies + " && !(\n" + expression + "\n)", err
}
