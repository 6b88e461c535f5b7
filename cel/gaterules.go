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

	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/resources"
)

// Covers reports whether the rule is judged for such a request.
func (r *Rule) Covers(op Operation, subresource string) bool {
	return slices.Contains(r.RunsOn(), op) && slices.Contains(r.RunsFor(), subresource)
}

// applies leaves out the rules that do not bind the requester, and those for the objects of the other kind of cluster.
func (g *gateRule) applies(r *Request) bool {
	return g.rule.Covers(r.Operation, r.Subresource) && (!r.IsController || g.rule.Binds != BindsAllButController) &&
		g.rule.AppliesToObjectsOf(r.IsExternal)
}

// selects reports whether the rule applies in a namespace with these labels.
func (g *gateRule) selects(namespace labels.Set) bool {
	return g.namespaces == nil || g.namespaces.Matches(namespace)
}

func newBudget() *uint64 { return new(uint64(celconfig.RuntimeCELCostBudget)) }

// judge evaluates rules in their order, and adds their results to a verdict. Only a rule that denies can refuse, also by an error.
func (v *gateVars) judge(ctx context.Context, gates []*gateRule, verdict *Verdict) {
	var budget *uint64
	for _, g := range gates {
		if !g.applies(v.request) {
			continue
		}
		isUserRule := g.rule.UserSpec != nil
		if budget == nil || isUserRule {
			budget = newBudget()
		}
		v.overridden = ""
		f, holds := g.judge(ctx, v, budget)
		if holds {
			if v.neededOverride(ctx, g) {
				verdict.Bypasses = append(verdict.Bypasses, Bypass{Type: ByOverride, Rule: g.rule.ID, Object: v.overridden})
			}
			continue
		}
		// An exception is looked up only now, so it costs other requests nothing, and counts as used only where it was needed.
		switch exception, warning := g.rule.ExceptionFor(v.request), warningOf(f, g.rule.ID); {
		case exception != nil:
			verdict.Bypasses = append(verdict.Bypasses, Bypass{Type: ByException, Rule: g.rule.ID, Message: warning, Exception: exception})
		case g.action == actionAudit:
			verdict.Audited = append(verdict.Audited, f)
		case g.action != ActionWarn:
			verdict.Findings = append(verdict.Findings, f)
		default:
			verdict.Warnings = append(verdict.Warnings, warning)
			if isUserRule {
				verdict.Bypasses = append(verdict.Bypasses, Bypass{Type: ByWarning, Rule: g.rule.ID, Message: warning})
			}
		}
	}
}

func warningOf(f Finding, id string) string {
	if f.Outcome == RuleError {
		// A warning with a line break would be dropped by the API server.
		return fmt.Sprintf("A rule could not be evaluated: %s (%s)", strings.Join(strings.Fields(f.Message), " "), id)
	}
	return f.Message
}

// judge gives the finding of a rule that does not hold.
func (g *gateRule) judge(ctx context.Context, vars *gateVars, budget *uint64) (_ Finding, holds bool) {
	if g.namespaces != nil {
		namespace, err := vars.request.namespaceLabels()
		if err != nil {
			return g.failed(fmt.Sprintf("read the labels of namespace %s: %v", vars.request.Namespace, err)), false
		}
		if !g.selects(namespace) {
			return Finding{}, true
		}
	}
	if g.broken != nil {
		return g.failed(fmt.Sprintf("the AdmissionRule does not compile; correct it or delete it: %v", g.broken)), false
	}
	f, holds := g.evaluate(ctx, vars, budget)
	// CEL's allowed() is false after a failure, so a rule that negates it would otherwise admit the request.
	if err := vars.accessErr; err != nil {
		vars.accessErr, vars.values = nil, nil
		return g.failed(err.Error()), false
	}
	return f, holds
}

func (g *gateRule) evaluate(ctx context.Context, vars *gateVars, budget *uint64) (_ Finding, holds bool) {
	if ctx.Err() != nil {
		return g.failed(context.Cause(ctx).Error()), false
	}
	a := vars.of(ctx, g, budget)
	result, cost, err := expr.Evaluate(ctx, g.program, a)
	if !spend(budget, cost) {
		return g.unfinished(expr.OutOfBudget), false
	}
	switch {
	case err != nil:
		return g.failed(err.Error()), false
	case result == types.True:
		return Finding{}, true
	}
	message := strings.TrimSpace(g.rule.Message)
	if g.message != nil {
		text, cost, err := expr.Evaluate(ctx, g.message, a)
		if !spend(budget, cost) {
			return g.unfinished(expr.ErrMessageBudget.Error()), false
		}
		if better, ok := expr.MessageText(text); ok && err == nil {
			message = better
		}
		if g.rule.UserSpec != nil {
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

	admission, authorizer, facts, cluster ref.Val
	// ahead has the live variables of the engine's own rules, if those were given or have been read.
	ahead map[string]any
	// values outlast a rule only for the next one with shared variables.
	values map[*gateVariable]ref.Val

	// overridden is the object on which the current rule was told that the user has the verb override.
	overridden string
	// lacksOverride makes each check of that verb fail.
	lacksOverride bool
	// accessErr is the first check of a permission that failed for the current rule.
	accessErr error
}

// of binds the variables of a rule. The rule's own variables are evaluated with ctx, at the expense of budget.
func (v *gateVars) of(ctx context.Context, g *gateRule, budget *uint64) interpreter.Activation {
	given := v.at(g)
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

// at binds the variables that a rule does not define itself.
func (v *gateVars) at(g *gateRule) *gateActivation {
	return &gateActivation{gateVars: v, rule: g, self: valueAt(v.request.Object, g.path), oldSelf: valueAt(v.request.OldObject, g.path)}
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
	rule                *gateRule
	self, oldSelf, live ref.Val
}

// ResolveName implements interpreter.Activation.
func (a *gateActivation) ResolveName(name string) (any, bool) {
	switch name {
	case expr.Self:
		return a.self, true
	case expr.OldSelf:
		return a.oldSelf, true
	case admissioncel.RequestVarName:
		return a.admissionRequest(), true
	case admissioncel.AuthorizerVarName:
		return a.authorizerValue(), a.request.Authorizer != nil
	case expr.Live:
		return a.liveValue(), true
	case FactsVar:
		if a.facts == nil {
			a.facts = lazyFacts(a.request)
		}
		return a.facts, true
	case ClusterVar:
		return a.clusterValue(), true
	case ReservationsVar:
		return reservationsValue(a.request.Reservations), true
	case etcdNameVar:
		return types.String(a.request.EtcdName), true
	case NowVar:
		return types.Timestamp{Time: a.request.Now.UTC()}, !a.request.Now.IsZero()
	}
	return nil, false
}

// Parent implements interpreter.Activation.
func (*gateActivation) Parent() interpreter.Activation { return nil }

func (v *gateVars) authorizerValue() ref.Val {
	if v.authorizer == nil && v.request.Authorizer != nil {
		v.authorizer = library.NewAuthorizerVal(expr.User(v.request.User), accessWatcher{v})
	}
	return v.authorizer
}

// admissionRequest is the request variable, of the type and by the conversion of
// a policy's.
func (v *gateVars) admissionRequest() ref.Val {
	if v.admission != nil {
		return v.admission
	}
	r, kind := v.request, metav1.GroupVersionKind(v.kind)
	resource := metav1.GroupVersionResource(resources.Resolve(r.Resource, v.kind.GroupVersion()))
	if r.Subresource == Scale {
		kind = metav1.GroupVersionKind{Group: "autoscaling", Version: "v1", Kind: "Scale"}
	}
	v.admission = common.SchemalessTypedToVal(&admissionv1.AdmissionRequest{
		Kind: kind, RequestKind: &kind,
		Resource: resource, RequestResource: &resource,
		SubResource: r.Subresource, RequestSubResource: r.Subresource,
		Name: r.Name, Namespace: r.Namespace, Operation: admissionv1.Operation(r.Operation),
		UserInfo: r.User, DryRun: &r.DryRun, Options: runtime.RawExtension{Object: expr.Object(r.Options)},
	})
	return v.admission
}
