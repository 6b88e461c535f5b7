package cel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/internal/expr"
)

// FromAdmissionRule converts an AdmissionRule to a rule of the webhook, and fills in the defaults. The
// result always denies, so that its test cases do not depend on spec.action. CompileUserRule applies the action.
func FromAdmissionRule(a *v1alpha1.AdmissionRule) *Rule {
	spec := a.Spec.DeepCopy()
	spec.Action = cmp.Or(spec.Action, v1alpha1.RuleDeny)
	message := strings.TrimSpace(spec.Message)
	r := &Rule{
		ID: a.Name, Doc: cmp.Or(strings.TrimSpace(spec.Doc), message), Resource: string(spec.Resource),
		Expression: spec.Expression, Message: withID(message, a.Name), MessageExpression: spec.MessageExpression,
		Reason: cmp.Or(spec.Reason, "FieldValueForbidden"), FieldPath: cmp.Or(spec.FieldPath, ".spec"),
		Layers: []Layer{LayerWebhook}, Binds: BindsAllButController, UserSpec: spec,
	}
	for _, v := range spec.Variables {
		r.Variables = append(r.Variables, Variable(v))
	}
	for _, operation := range spec.Operations {
		r.Operations = append(r.Operations, Operation(operation))
	}
	if len(r.Operations) == 0 && r.Mentions(expr.OldSelf) {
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

// Oversized returns the expression with which a rule becomes too large to compile in good time. Its field is that of a rule file.
func (r *Rule) Oversized() (problem RuleProblem, isOversized bool) {
	limits := expr.Limits{PerExpression: r.UserSpec == nil} // A rule file can have the variables of its whole folder.
	add := func(field, name, expression string) {
		if err := limits.Add(name, expression); err != nil && !isOversized {
			problem, isOversized = RuleProblem{Field: field, Message: err.Error()}, true
		}
	}
	for i, v := range r.Variables {
		field := v.Reference() // A shared variable is in another file.
		if own := i - r.SharedCount(); own >= 0 {
			field = VariableField(own)
		}
		add(field, v.Name, v.Expression)
	}
	add("expression", "", r.Expression)
	add("messageExpression", "", r.MessageExpression)
	for _, name := range slices.Sorted(maps.Keys(r.Live)) {
		add(r.Live[name].Field(name), "", cmp.Or(r.Live[name].Name, r.Live[name].Selector))
	}
	return problem, isOversized
}

// actionAudit only records a violation. A rule file cannot have it.
const actionAudit Action = "audit"

// userActions are in the order of evaluation. A slow warning could otherwise use up the time of a rule that denies, and so
// cause a refusal.
var userActions = []Action{ActionDeny, ActionWarn, actionAudit}

// UserRule is an AdmissionRule that can be evaluated. It is immutable.
type UserRule struct {
	// Rule is the result of FromAdmissionRule.
	Rule *Rule
	// Err is set if the rule does not compile. Each request that it applies to then ends in that error.
	Err error
	// Flaw is the first mistake that does not keep the rule from compiling, or nil. Only the requests that reach it end in an error.
	Flaw *RuleProblem

	gate *gateRule
	// strict has only this rule, with the action Deny and without exceptions.
	strict *Engine
}

// CompileUserRule compiles a rule without the checks of RuleChecker. A stored rule therefore stays
// in effect after an upgrade has changed the schema or the cost estimates.
func CompileUserRule(a *v1alpha1.AdmissionRule) *UserRule {
	c := &UserRule{Rule: FromAdmissionRule(a)}
	if problems := c.Rule.zoneProblems(); len(problems) > 0 {
		c.Flaw = &problems[0]
	}
	if problem, ok := c.Rule.Oversized(); ok {
		c.Err = fmt.Errorf("%s: %s", problem.Field, problem.Message)
	} else {
		c.gate, c.Err = compileGateRule(c.Rule)
	}
	if c.Err != nil {
		// The selector still limits the effect of a broken rule, unless it is broken itself.
		limits := *c.Rule
		limits.Expression, limits.MessageExpression, limits.Live, limits.Variables = "false", "", nil, nil
		var err error
		if c.gate, err = compileGateRule(&limits); err != nil {
			c.gate = &gateRule{rule: c.Rule}
		}
		c.gate.broken = c.Err
	}
	strict := *c.gate
	strict.rule = new(*strict.rule)
	strict.rule.UserSpec = new(*strict.rule.UserSpec)
	strict.rule.UserSpec.Exceptions = nil
	c.strict = &Engine{userRules: map[string][]*gateRule{c.Rule.Resource: {&strict}}}
	c.gate.action = Action(strings.ToLower(string(c.Rule.UserSpec.Action)))
	return c
}

// WithUserRules returns an engine that enforces these AdmissionRules, in place of any others. The findings of rules with the
// same action keep this order.
func (e *Engine) WithUserRules(rules ...*UserRule) *Engine {
	out := *e
	out.userRules = map[string][]*gateRule{}
	for _, rule := range slices.SortedStableFunc(slices.Values(rules), func(a, b *UserRule) int {
		return cmp.Compare(slices.Index(userActions, a.gate.action), slices.Index(userActions, b.gate.action))
	}) {
		out.userRules[rule.Rule.Resource] = append(out.userRules[rule.Rule.Resource], rule.gate)
	}
	return &out
}

// Violation returns the rule's finding, whatever its action and its exceptions are.
func (c *UserRule) Violation(ctx context.Context, r *Request) (_ Finding, violated bool) {
	if findings := c.strict.Judge(ctx, r).Findings; len(findings) > 0 {
		return findings[0], true
	}
	return Finding{}, false
}
