package cel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/runtime/schema"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/lazy"

	"github.com/quorate/quorate/api/v1alpha1"
)

// ClusterReader reads the live state for one request. A rule calls it only when its evaluation
// needs the value, so a rule about scale-ins reads nothing for other updates.
type ClusterReader interface {
	// Read returns an object, nil if it does not exist, or a list.
	Read(LiveTarget) (any, error)
	// NamespaceLabels returns the labels of a namespace.
	NamespaceLabels(namespace string) (map[string]string, error)
}

// ErrNoCluster is the result of a read for a request without a ClusterReader.
var ErrNoCluster = errors.New("no cluster is available")

// OwnRule converts an AdmissionRule to a rule of the webhook, and fills in the defaults. The
// result always denies, so that its test cases do not depend on spec.action. OwnRules applies the action.
func OwnRule(a *v1alpha1.AdmissionRule) *Rule {
	spec := a.Spec.DeepCopy()
	spec.Action = cmp.Or(spec.Action, v1alpha1.RuleDeny)
	message := strings.TrimSpace(spec.Message)
	r := &Rule{
		ID: a.Name, Doc: cmp.Or(strings.TrimSpace(spec.Doc), message), Resource: string(spec.Resource),
		Expression: spec.Expression, Message: withID(message, a.Name), MessageExpression: spec.MessageExpression,
		Reason: cmp.Or(spec.Reason, "FieldValueForbidden"), FieldPath: cmp.Or(spec.FieldPath, ".spec"),
		Layers: []Layer{LayerWebhook}, Binds: BindsAllButController, Own: spec,
	}
	for _, v := range spec.Variables {
		r.Variables = append(r.Variables, Variable(v))
	}
	for _, operation := range spec.Operations {
		r.Operations = append(r.Operations, Operation(operation))
	}
	if len(r.Operations) == 0 && r.Mentions(oldSelfVar) {
		r.Operations = []Operation{Update}
	}
	if r.Resource == v1alpha1.ResourceEtcds && slices.Contains(r.RunsOn(), Update) {
		r.Subresources = []string{Main, Scale} // otherwise kubectl scale would bypass the rule
	}
	if len(spec.Live) > 0 {
		r.Live = map[string]LiveRead{}
	}
	for name, read := range spec.Live {
		r.Live[name] = LiveRead{Resource: string(read.Resource), Name: read.Name, Selector: read.Selector}
	}
	return r
}

func withID(message, id string) string {
	suffix := " (" + id + ")"
	return strings.TrimSuffix(message, suffix) + suffix
}

// CompiledRule is an AdmissionRule that can be evaluated. It is immutable.
type CompiledRule struct {
	// Rule is the result of OwnRule.
	Rule *Rule
	// Err is set if the rule does not compile. Each request that it applies to then ends in that error.
	Err error
	// Flaw is the first mistake that does not keep the rule from compiling, or nil. Only the requests that reach it end in an error.
	Flaw *RuleProblem

	gate *gateRule
}

// CompileOwnRule compiles a rule without the checks of RuleChecker. A stored rule therefore stays
// in effect after an upgrade has changed the schema or the cost estimates.
func CompileOwnRule(a *v1alpha1.AdmissionRule) *CompiledRule {
	c := &CompiledRule{Rule: OwnRule(a)}
	if problems := c.Rule.zoneProblems(); len(problems) > 0 {
		c.Flaw = &problems[0]
	}
	if c.gate, c.Err = compileGateRule(c.Rule); c.Err != nil {
		// The selector still limits the effect of a broken rule, unless it is broken itself.
		limits := *c.Rule
		limits.Expression, limits.MessageExpression, limits.Live, limits.Variables = "false", "", nil, nil
		var err error
		if c.gate, err = compileGateRule(&limits); err != nil {
			c.gate = &gateRule{rule: c.Rule}
		}
	}
	return c
}

// OwnRules are the AdmissionRules that are in effect, in the order of their findings.
type OwnRules []*CompiledRule

// Judge returns the verdict on a request of any user but the controller. Only a rule with the
// action Deny can refuse it, also by an error. Each rule has a cost budget of its own.
func (rules OwnRules) Judge(ctx context.Context, r *Request) Verdict {
	var applying OwnRules
	for _, rule := range rules {
		if rule.Rule.Resource == r.Resource && rule.Rule.covers(r.Operation, r.Subresource) {
			applying = append(applying, rule)
		}
	}
	if len(applying) == 0 {
		return VerdictOf(nil)
	}
	vars := newOwnVars(r)
	violated := func(action v1alpha1.RuleAction) (findings []Finding) {
		for _, rule := range applying {
			if rule.Rule.Own.Action == action {
				f, holds := rule.judge(ctx, vars)
				if holds {
					vars.forgetUnneededOverride(ctx, rule)
				}
				if !vars.passes(rule.Rule, f, holds) {
					findings = append(findings, f)
				}
			}
		}
		return findings
	}
	// The rules that deny go first. A slow warning could otherwise use up their time, and so cause a refusal.
	v := VerdictOf(violated(v1alpha1.RuleDeny))
	for _, f := range violated(v1alpha1.RuleWarn) {
		warning := warningOf(f, f.Rule)
		v.Warnings = append(v.Warnings, warning)
		vars.bypasses = append(vars.bypasses, Bypass{Type: ByWarning, Rule: f.Rule, Message: warning})
	}
	v.Audited = violated(v1alpha1.RuleAudit)
	v.Bypasses = vars.bypasses
	return v
}

// Violation returns the rule's finding, whatever its action and its exceptions are.
func (c *CompiledRule) Violation(ctx context.Context, r *Request) (_ Finding, violated bool) {
	f, ok := c.judge(ctx, newOwnVars(r))
	return f, !ok
}

// newOwnVars copies the request without Live, which has the variables of the built-in rules.
func newOwnVars(r *Request) *gateVars {
	own := *r
	own.Live = nil
	if r.Authorizer != nil {
		own.Authorizer = &watchedAuthorizer{UnconditionalAuthorizer: r.Authorizer}
	}
	object := r.Object
	if object == nil {
		object = r.OldObject
	}
	kind, _ := object["kind"].(string)
	return &gateVars{request: &own, kind: schema.GroupVersionKind{Group: v1alpha1.Group, Version: v1alpha1.GroupVersion.Version, Kind: kind}}
}

func (c *CompiledRule) judge(ctx context.Context, vars *gateVars) (f Finding, ok bool) {
	r := vars.request
	if c.gate.namespaces != nil && r.NamespaceLabels == nil {
		var err error
		if r.NamespaceLabels, err = r.cluster().NamespaceLabels(r.Namespace); err != nil {
			return c.gate.failed(fmt.Sprintf("read the labels of namespace %s: %v", r.Namespace, err)), false
		}
	}
	switch {
	case !c.gate.applies(r, false):
		return f, true
	case c.Err != nil:
		return c.gate.failed(fmt.Sprintf("the AdmissionRule does not compile; correct it or delete it: %v", c.Err)), false
	}
	budget := uint64(celconfig.RuntimeCELCostBudget)
	f, ok = c.gate.judge(ctx, vars, &budget)
	if who, watched := r.Authorizer.(*watchedAuthorizer); watched && who.err != nil {
		f, ok, who.err = c.gate.failed(who.err.Error()), false, nil
	}
	return f, ok
}

// watchedAuthorizer remembers a failure. CEL's allowed() is false after one, so a rule that negates
// it would otherwise admit the request.
type watchedAuthorizer struct {
	authorizer.UnconditionalAuthorizer
	err error
}

func (w *watchedAuthorizer) Authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	decision, reason, err := w.UnconditionalAuthorizer.Authorize(ctx, a)
	w.err = cmp.Or(w.err, err)
	return decision, reason, err
}

func (r *Request) cluster() ClusterReader {
	if r.Cluster == nil {
		return noCluster{}
	}
	return r.Cluster
}

type noCluster struct{}

func (noCluster) Read(LiveTarget) (any, error)                      { return nil, ErrNoCluster }
func (noCluster) NamespaceLabels(string) (map[string]string, error) { return nil, ErrNoCluster }

const (
	factsVar = "facts"
	nowVar   = "now"
)

var (
	ownVariables = []celgo.EnvOption{authorizerVariable, celgo.Variable(factsVar, factsType.CelType()), nowVariable}
	ownEnv       = sync.OnceValues(func() (*celgo.Env, error) {
		return newTypedGateEnv(celgo.DynType, []*apiservercel.DeclType{factsType}, append(slices.Clone(ownVariables), liveVariable)...)
	})
	liveType = apiservercel.NewObjectType("quorate.Live", nil)
)

// ownActivation adds the variables of an AdmissionRule, and reads their values on first use.
type ownActivation struct {
	*gateActivation
	rule *gateRule

	ownLive, facts *lazy.MapValue
}

// ResolveName implements interpreter.Activation.
func (a *ownActivation) ResolveName(name string) (any, bool) {
	switch name {
	case factsVar:
		if a.facts == nil {
			a.facts = lazyFacts(a.request)
		}
		return a.facts, true
	case liveVar:
		if a.ownLive == nil {
			a.ownLive = lazy.NewMapValue(liveType)
			for _, read := range a.rule.reads {
				a.ownLive.Append(read.variable, func(*lazy.MapValue) ref.Val { return a.read(read) })
			}
		}
		return a.ownLive, true
	}
	return a.gateActivation.ResolveName(name)
}

func (a *ownActivation) read(read gateRead) ref.Val {
	if value, ok := a.request.Live[read.variable]; ok {
		return types.DefaultTypeAdapter.NativeToValue(value)
	}
	target, err := read.target(a.gateActivation)
	var value any
	if err == nil {
		value, err = a.request.cluster().Read(target)
	}
	if err != nil {
		return types.NewErr("read live.%s: %v", read.variable, err)
	}
	return types.DefaultTypeAdapter.NativeToValue(value)
}
