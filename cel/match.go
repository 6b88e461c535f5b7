package cel

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Match limits the requests that the API server applies a catalogue's rules to. Rules on built-in
// resources need one, or they would apply to everybody's objects.
type Match struct {
	// Labels are the labels that an object must have. The value "*" stands for any value.
	Labels map[string]string `json:"labels,omitempty"`
	// Conditions must all be true. They see object, oldObject and request.
	Conditions []admissionregistrationv1.MatchCondition `json:"conditions,omitempty"`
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

// BuiltInWebhookMatch returns the requests for built-in resources that the webhook must be asked
// about, for the objects themselves (Main) or for Scale. These need two webhooks, because an object
// selector never matches a Scale.
//
// A request for an object is sent only if a rule reads the live state for it or objects to it.
// Every other request is therefore admitted while the webhook is down.
func BuiltInWebhookMatch(c *Catalogue, subresource, controller string) (WebhookMatch, error) {
	operations := map[string][]Operation{}
	var clauses []string
	for _, r := range c.Rules {
		if !r.In(LayerWebhook) || !slices.Contains(r.RunsFor(), subresource) || !isBuiltIn(r.AppliesTo()[0]) {
			continue
		}
		for _, resource := range r.AppliesTo() {
			operations[resource] = append(operations[resource], r.RunsOn()...)
		}
		clause, err := r.couldObject()
		if err != nil {
			return WebhookMatch{}, fmt.Errorf("rule %s: %w", r.ID, err)
		}
		clauses = append(clauses, clause)
	}
	m := WebhookMatch{ObjectSelector: &metav1.LabelSelector{}, MatchConditions: append(c.Match.conditions(), notTheController(controller))}
	for _, resource := range slices.Sorted(maps.Keys(operations)) {
		m.Rules = append(m.Rules, ruleWithOperations(resource, subresource, operations[resource]))
	}
	if subresource == Scale {
		m.MatchConditions = append(m.MatchConditions, c.Match.scaleCondition())
		return m, nil
	}
	if selector := c.Match.objectSelector(); selector != nil {
		m.ObjectSelector = selector
	}
	if len(clauses) > 0 {
		m.MatchConditions = append(m.MatchConditions, admissionregistrationv1.MatchCondition{Name: "a-rule-could-object", Expression: strings.Join(clauses, "\n|| ")})
	}
	return m, nil
}

func ruleWithOperations(resource, subresource string, operations []Operation) admissionregistrationv1.RuleWithOperations {
	gvr := ResolveResource(resource, schema.GroupVersion{})
	rule := admissionregistrationv1.RuleWithOperations{Rule: admissionregistrationv1.Rule{
		APIGroups: []string{gvr.Group}, APIVersions: []string{gvr.Version}, Resources: []string{path.Join(gvr.Resource, subresource)},
		Scope: new(admissionregistrationv1.NamespacedScope),
	}}
	slices.Sort(operations)
	for _, op := range slices.Compact(operations) {
		rule.Operations = append(rule.Operations, admissionregistrationv1.OperationType(op))
	}
	return rule
}

// couldObject returns an expression that is true for every request that the rule objects to.
func (r *Rule) couldObject() (string, error) {
	var resources, operations []string
	for _, resource := range r.AppliesTo() {
		resources = append(resources, literal(path.Base(resource)))
	}
	for _, op := range r.RunsOn() {
		operations = append(operations, literal(string(op)))
	}
	applies := fmt.Sprintf("request.resource.resource in [%s] && request.operation in [%s]", strings.Join(resources, ", "), strings.Join(operations, ", "))
	if len(r.Live) > 0 || len(r.Variables) > 0 || r.Path != "" { // a match condition has neither live reads nor variables
		return applies, nil
	}
	expression, err := translate(r.Expression, nodeNames{})
	return applies + " && !(\n" + expression + "\n)", err
}
