package generate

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

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/resources"
)

const anyValue = "*"

// objectSelector returns nil if every object matches.
func objectSelector(m *cel.Match) *metav1.LabelSelector {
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
func scaleCondition(m *cel.Match) admissionregistrationv1.MatchCondition {
	var wanted []string
	if selector := objectSelector(m); selector != nil {
		for _, key := range slices.Sorted(maps.Keys(selector.MatchLabels)) {
			wanted = append(wanted, literal(key+"="+selector.MatchLabels[key]))
		}
	}
	return admissionregistrationv1.MatchCondition{
		Name:       "selects-matching-pods",
		Expression: fmt.Sprintf("sets.contains(oldObject.?status.?selector.orValue('').split(','), [%s])", strings.Join(wanted, ", ")),
	}
}

func conditionsOf(m *cel.Match) []admissionregistrationv1.MatchCondition {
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

func targetOf(m *cel.Match, resource, subresource string) WebhookTarget {
	target := WebhookTarget{IsScale: subresource == cel.Scale}
	if m.SetsApart(resource) {
		target.Resource = resource
	}
	return target
}

// BuiltInWebhookMatch returns the requests for built-in resources that the webhook of a target must be asked about.
//
// A request for an object is sent only if a rule reads the live state for it or objects to it.
// Every other request is therefore admitted while the webhook is down.
func BuiltInWebhookMatch(c *cel.Catalogue, target WebhookTarget, controller string) (WebhookMatch, error) {
	type endpoint struct{ resource, subresource string }
	operations := map[endpoint][]cel.Operation{}
	var clauses []string
	for _, r := range c.Rules {
		for _, subresource := range r.RunsFor() {
			sent := slices.DeleteFunc(slices.Clone(r.AppliesTo()), func(resource string) bool {
				return !resources.IsBuiltIn(resource) || targetOf(c.Match, resource, subresource) != target
			})
			if !r.In(cel.LayerWebhook) || len(sent) == 0 {
				continue
			}
			for _, resource := range sent {
				at := endpoint{resource, subresource}
				operations[at] = append(operations[at], r.RunsOn()...)
			}
			clause, err := CouldObject(r, sent, subresource)
			if err != nil {
				return WebhookMatch{}, fmt.Errorf("rule %s: %w", r.ID, err)
			}
			if !slices.Contains(clauses, clause) {
				clauses = append(clauses, clause)
			}
		}
	}
	match := c.Match.For(target.Resource)
	m := WebhookMatch{ObjectSelector: &metav1.LabelSelector{}, MatchConditions: append(conditionsOf(match), notTheController(controller))}
	byName := func(a, b endpoint) int {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.subresource, b.subresource))
	}
	for _, at := range slices.SortedFunc(maps.Keys(operations), byName) {
		m.Rules = append(m.Rules, WebhookRule(at.resource, at.subresource, operations[at]...))
	}
	if target.IsScale {
		m.MatchConditions = append(m.MatchConditions, scaleCondition(match))
		return m, nil
	}
	if selector := objectSelector(match); selector != nil {
		m.ObjectSelector = selector
	}
	if len(clauses) > 0 {
		m.MatchConditions = append(m.MatchConditions, admissionregistrationv1.MatchCondition{Name: "a-rule-could-object", Expression: strings.Join(clauses, "\n|| ")})
	}
	return m, nil
}

// WebhookRule returns the rule that matches these operations on a built-in resource.
func WebhookRule(resource, subresource string, operations ...cel.Operation) admissionregistrationv1.RuleWithOperations {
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

// CouldObject returns an expression that is true for every request for these resources that the rule objects to.
func CouldObject(r *cel.Rule, of []string, subresource string) (string, error) {
	var resources, operations []string
	for _, resource := range of {
		resources = append(resources, literal(path.Base(resource)))
	}
	for _, op := range r.RunsOn() {
		operations = append(operations, literal(string(op)))
	}
	applies := fmt.Sprintf("request.resource.resource in [%s] && request.operation in [%s]", strings.Join(resources, ", "), strings.Join(operations, ", "))
	if slices.Contains(r.RunsOn(), cel.Update) { // No other operation has subresources.
		applies += fmt.Sprintf(" && %s == %s", subresourceVar, literal(subresource))
	}
	if len(r.Live) > 0 || len(r.Variables) > 0 || r.Path != "" { // a match condition has neither live reads nor variables
		return applies, nil
	}
	expression, err := translate(r.Expression, nodeNames{})
	return applies + " && !(\n" + expression + "\n)", err
}
