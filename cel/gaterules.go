package cel

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/library"
)

// covers reports whether the rule is judged for such a request.
func (r *Rule) covers(op Operation, subresource string) bool {
	return slices.Contains(r.RunsOn(), op) && slices.Contains(r.RunsFor(), subresource)
}

// applies leaves out the rules that do not bind the requester, or select other namespaces.
func (g *gateRule) applies(r *Request, controller bool) bool {
	return g.rule.covers(r.Operation, r.Subresource) && !(controller && g.rule.Binds == BindsAllButController) &&
		(g.namespaces == nil || g.namespaces.Matches(labels.Set(r.NamespaceLabels)))
}

// judgeGates evaluates gate rules in catalogue order, with a request's budget for
// all of them. A rule that only warns never refuses, not even if it fails.
func judgeGates(ctx context.Context, gates []*gateRule, vars *gateVars, controller bool) (findings []Finding, warnings []string) {
	budget := uint64(celconfig.RuntimeCELCostBudget)
	for _, g := range gates {
		if !g.applies(vars.request, controller) {
			continue
		}
		switch f, ok := g.judge(ctx, vars, &budget); {
		case vars.passes(g.rule, f, ok):
		case g.rule.Action != ActionWarn:
			findings = append(findings, f)
		default:
			warnings = append(warnings, warningOf(f, g.rule.ID))
		}
	}
	return findings, warnings
}

func warningOf(f Finding, id string) string {
	if f.Outcome == RuleError {
		// A warning with a line break would be dropped by the API server.
		return fmt.Sprintf("A rule could not be evaluated: %s (%s)", strings.Join(strings.Fields(f.Message), " "), id)
	}
	return f.Message
}

// judge gives the finding of a rule that does not hold.
func (g *gateRule) judge(ctx context.Context, vars *gateVars, budget *uint64) (Finding, bool) {
	if err := ctx.Err(); err != nil {
		return g.failed(err.Error()), false
	}
	a := vars.of(ctx, g, budget)
	result, cost, err := evaluate(ctx, g.program, a)
	if !spend(budget, cost) {
		return g.unfinished(outOfBudget), false
	}
	switch {
	case err != nil:
		return g.failed(err.Error()), false
	case result == types.True:
		return Finding{}, true
	}
	message := strings.TrimSpace(g.rule.Message)
	if g.message != nil {
		text, cost, err := evaluate(ctx, g.message, a)
		if !spend(budget, cost) {
			return g.unfinished(errMessageBudget.Error()), false
		}
		if better, ok := messageText(text); ok && err == nil {
			message = better
		}
		if g.rule.Own != nil {
			message = withID(message, g.rule.ID)
		}
	}
	return Finding{Rule: g.rule.ID, Outcome: Deny, Message: message, Field: g.field, Reason: g.rule.Reason}, false
}

func (g *gateRule) failed(cause string) Finding {
	return Finding{Rule: g.rule.ID, Outcome: RuleError, Message: cause, Field: g.rule.Path}
}

// unfinished is a budget that is spent, which is not this rule's doing alone.
func (g *gateRule) unfinished(cause string) Finding {
	return Finding{Rule: EngineRule, Outcome: RuleError, Message: cause, Field: g.rule.Path}
}

func spend(budget *uint64, cost uint64) bool {
	if cost > *budget {
		*budget = 0
		return false
	}
	*budget -= cost
	return true
}

// gateVars holds what the gate rules of one request share. Values are made when
// a rule first asks for them. It serves one goroutine.
type gateVars struct {
	request *Request
	kind    schema.GroupVersionKind

	admission, authorizer, live ref.Val
	// values outlast a rule only for the next one with shared variables. An AdmissionRule may be evaluated again with other rights.
	values map[*gateVariable]ref.Val

	// overridden is the object on which the current rule was told that the user has the verb override.
	overridden string
	// lacksOverride makes each check of that verb fail.
	lacksOverride bool
	bypasses      []Bypass
}

// of binds the variables of a rule. The rule's own variables are evaluated with ctx, at the expense of budget.
func (v *gateVars) of(ctx context.Context, g *gateRule, budget *uint64) interpreter.Activation {
	var given interpreter.Activation
	if g.rule.Own != nil {
		given = &ownActivation{gateActivation: v.at(nil), rule: g}
	} else {
		given = v.at(g.path)
	}
	if len(g.variables) == 0 {
		return given
	}
	return v.withVariables(ctx, given, g, budget)
}

func (v *gateVars) withVariables(ctx context.Context, given interpreter.Activation, g *gateRule, budget *uint64) *variableActivation {
	if v.values == nil || g.rule.Shared == nil {
		v.values = map[*gateVariable]ref.Val{}
	}
	return &variableActivation{Activation: given, variables: g.variables, values: v.values, ctx: ctx, budget: budget}
}

// at binds the variables of the rules at a node.
func (v *gateVars) at(path []string) *gateActivation {
	return &gateActivation{
		gateVars: v,
		self:     valueAt(v.request.Object, path),
		oldSelf:  valueAt(v.request.OldObject, path),
	}
}

// valueAt gives the node as a policy sees it: schemaless, null where it or
// anything above is absent.
func valueAt(object map[string]any, path []string) ref.Val {
	if object == nil {
		return types.NullValue
	}
	var value any = object
	for _, step := range path {
		parent, ok := value.(map[string]any)
		if !ok {
			return types.NullValue
		}
		value = parent[step]
	}
	return types.DefaultTypeAdapter.NativeToValue(value)
}

type gateActivation struct {
	*gateVars
	self, oldSelf ref.Val
}

// ResolveName implements interpreter.Activation.
func (a *gateActivation) ResolveName(name string) (any, bool) {
	switch name {
	case selfVar:
		return a.self, true
	case oldSelfVar:
		return a.oldSelf, true
	case admissioncel.RequestVarName:
		return a.admissionRequest(), true
	case admissioncel.AuthorizerVarName:
		return a.authorizerValue(), a.request.Authorizer != nil
	case liveVar:
		return a.liveValue(), true
	case reservationsVar:
		return reservationsValue(a.request.Reservations), true
	case etcdNameVar:
		return types.String(a.request.EtcdName), true
	case nowVar:
		return types.Timestamp{Time: a.request.Now.UTC()}, !a.request.Now.IsZero()
	}
	return nil, false
}

// Parent implements interpreter.Activation.
func (*gateActivation) Parent() interpreter.Activation { return nil }

func (v *gateVars) authorizerValue() ref.Val {
	if v.authorizer == nil && v.request.Authorizer != nil {
		v.authorizer = library.NewAuthorizerVal(userInfo(v.request.User), overrideWatcher{v})
	}
	return v.authorizer
}

func (v *gateVars) liveValue() ref.Val {
	if v.live == nil {
		v.live = types.DefaultTypeAdapter.NativeToValue(v.request.Live)
	}
	return v.live
}

// admissionRequest is the request variable, of the type and by the conversion of
// a policy's.
func (v *gateVars) admissionRequest() ref.Val {
	if v.admission != nil {
		return v.admission
	}
	r, kind := v.request, metav1.GroupVersionKind(v.kind)
	resource := metav1.GroupVersionResource(ResolveResource(r.Resource, v.kind.GroupVersion()))
	if r.Subresource == Scale {
		kind = metav1.GroupVersionKind{Group: "autoscaling", Version: "v1", Kind: "Scale"}
	}
	v.admission = common.SchemalessTypedToVal(&admissionv1.AdmissionRequest{
		Kind: kind, RequestKind: &kind,
		Resource: resource, RequestResource: &resource,
		SubResource: r.Subresource, RequestSubResource: r.Subresource,
		Name: r.Name, Namespace: r.Namespace, Operation: admissionv1.Operation(r.Operation),
		UserInfo: r.User, DryRun: &r.DryRun, Options: runtime.RawExtension{Object: object(r.Options)},
	})
	return v.admission
}
