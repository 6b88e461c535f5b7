package suite

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/syntax"
)

// predict returns what a layer does in a cluster. A test case's verdict leaves out the folder's match and an AdmissionRule's action.
func (b *bench) predict(ctx context.Context, layer cel.Layer, t *trial) (LayerVerdict, error) {
	v := LayerVerdict{Layer: layer, Verdict: b.ask(ctx, layer, t)}
	if layer == cel.LayerWebhook && t.c.Controller {
		v.Note = "the webhook is not called for the controller"
		return v, nil
	}
	var reason string
	var err error
	switch match := b.folder.Catalogue.Match; {
	case t.rule.UserSpec != nil:
		v.Verdict, reason = predictUserRule(ctx, t)
	case match != nil && v.Verdict.Outcome != casefile.Skip && layer != cel.LayerCRD && (layer != cel.LayerWebhook || t.of.BuiltIn != nil):
		reason, err = whyNotSelected(ctx, match.For(t.request.Resource), t)
	}
	notes := UsedExceptions(v.Verdict)
	if reason != "" {
		notes = []string{fmt.Sprintf("the request is not selected: %s; otherwise the verdict would be %s", reason, v.Verdict.Outcome)}
		v.Verdict = cel.Verdict{Outcome: casefile.Skip}
	}
	if layer == cel.LayerWebhook {
		notes = append(notes, t.assumptions()...)
	}
	v.Note = strings.Join(notes, "; ")
	return v, err
}

// predictUserRule returns an AdmissionRule's verdict in a namespace that it selects, and why it does not select that of the request.
func predictUserRule(ctx context.Context, t *trial) (_ cel.Verdict, reason string) {
	object := &v1alpha1.AdmissionRule{Spec: *t.rule.UserSpec}
	object.Name, object.Spec.NamespaceSelector = t.rule.ID, nil
	if selector, set := t.rule.UserSpec.NamespaceSelector.LabelSelector(), labels.Set(t.request.NamespaceLabels); !Selects(selector, set) {
		reason = fmt.Sprintf("the namespace has the labels %s, which do not match %s", set, metav1.FormatLabelSelector(selector))
	}
	return new(cel.Engine).WithUserRules(cel.CompileUserRule(object)).Judge(ctx, t.request), reason
}

// assumptions describes what the rule reads from a cluster and the case does not give.
func (t *trial) assumptions() []string {
	switch readsFacts := syntax.ReadsOfRule(t.rule).Variable("facts"); {
	case t.c.IsOnlyObjects && (readsFacts || len(t.rule.Live) > 0):
		return []string{"no cluster was read: only the old object and its status are known; a test case can set facts and live"}
	case readsFacts && reflect.ValueOf(t.c.Facts).IsZero():
		return []string{"all facts are zero, because the case sets none"}
	}
	return nil
}

// whyNotSelected says why the API server does not apply a folder's rules to a request. It is empty if it does.
func whyNotSelected(ctx context.Context, match *cel.Match, t *trial) (string, error) {
	r := *t.request
	if r.Subresource == cel.Scale { // A Scale has neither labels nor annotations, but the selector of its pods.
		selector, _, _ := unstructured.NestedStringMap(r.OldObject, "spec", "selector", "matchLabels")
		wanted := maps.Clone(match.Labels)
		maps.DeleteFunc(wanted, func(_, value string) bool { return value == "*" })
		if !labels.SelectorFromValidatedSet(wanted).Matches(labels.Set(selector)) {
			return "spec.selector does not have the labels " + labels.Set(wanted).String(), nil
		}
		r.Object, r.OldObject = scaleOf(r.Object, t.of.ReplicasPath), scaleOf(r.OldObject, t.of.ReplicasPath)
	} else if !HasLabels(r.Object, match.Labels) && !HasLabels(r.OldObject, match.Labels) {
		return "the object does not have the labels " + labels.Set(match.Labels).String(), nil
	}
	if len(match.Conditions) == 0 {
		return "", nil
	}
	// A policy would not say which of its match conditions is false, but it does for validations.
	all := []string{"*"}
	policy := &admissionv1.ValidatingAdmissionPolicy{Spec: admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{{
			RuleWithOperations: admissionv1.RuleWithOperations{
				Operations: []admissionv1.OperationType{admissionv1.OperationAll},
				Rule:       admissionv1.Rule{APIGroups: all, APIVersions: all, Resources: []string{"*/*"}},
			},
		}}},
	}}
	for _, c := range match.Conditions {
		policy.Spec.Validations = append(policy.Spec.Validations, admissionv1.Validation{Expression: c.Expression, Message: c.Name})
	}
	bound, err := apiserver.NewBoundPolicy(policy, []*admissionv1.ValidatingAdmissionPolicyBinding{DenyEverywhere()})
	if err != nil {
		return "", fmt.Errorf("compile the match conditions: %w", err)
	}
	v, _ := bound.Judge(ctx, apiserver.PolicyInput{Request: &r, Resource: t.of.Resource})
	for _, f := range v.Findings {
		if f.Outcome == cel.Deny {
			return fmt.Sprintf("the match condition %s is false", f.Message), nil
		}
	}
	return "", nil
}

// HasLabels reports whether an object has the labels of a folder's match.
func HasLabels(object map[string]any, wanted map[string]string) bool {
	labels := (&unstructured.Unstructured{Object: object}).GetLabels()
	for key, want := range wanted {
		if value, ok := labels[key]; !ok || want != "*" && value != want {
			return false
		}
	}
	return true
}

// Selects is true for a selector that is missing or invalid. The evaluation reports the latter.
func Selects(selector *metav1.LabelSelector, set labels.Set) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return selector == nil || err != nil || parsed.Matches(set)
}
