package cel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	celgo "github.com/google/cel-go/cel"

	"github.com/quorate/quorate/cel/internal/crdwalk"
	"github.com/quorate/quorate/cel/internal/expr"
)

// ErrUnknownRule says that the engine judges no rule of that ID.
var ErrUnknownRule = errors.New("unknown rule")

// WithRule gives an engine in which the rule of the same ID, which must be there,
// has another expression, message or variables. Only that rule is compiled; all else is
// shared. Its resource, path, layers and binding stay those of the engine's rule.
func (e *Engine) WithRule(r *Rule) (*Engine, error) {
	if e.rulesWith(r.ID) == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknownRule, r.ID)
	}
	out := *e
	out.resources = maps.Clone(e.resources)
	for resource, rules := range e.resources {
		if !rules.has(r.ID) {
			continue
		}
		changed, err := rules.withRule(r)
		if err != nil {
			return nil, err
		}
		out.resources[resource] = changed
	}
	return &out, nil
}

// SchemaRules returns the x-kubernetes-validations in the storage version of a resource, in the
// order of their evaluation. Only ID, Resource, Path and Expression are set. WithRule, RuleEnv
// and Evaluations accept these IDs.
func (e *Engine) SchemaRules(resource string) []*Rule {
	rules := e.resources[resource]
	if rules == nil || rules.trees[rules.storage] == nil {
		return nil
	}
	var all []*Rule
	for _, r := range rules.trees[rules.storage].Rules() {
		all = append(all, &Rule{ID: r.Key, Resource: resource, Path: r.Path, Expression: r.Source.Rule})
	}
	return all
}

// rulesWith returns the rules of any resource that has the rule with this ID, or nil.
func (e *Engine) rulesWith(id string) *resourceRules {
	for _, rules := range e.resources {
		if rules.has(id) {
			return rules
		}
	}
	return nil
}

func (rules *resourceRules) has(id string) bool {
	return rules.treeWith(id) != nil || rules.gate(id) >= 0
}

func (rules *resourceRules) gate(id string) int {
	return slices.IndexFunc(rules.gates, func(g *gateRule) bool { return g.rule.ID == id })
}

func (rules *resourceRules) withRule(r *Rule) (*resourceRules, error) {
	out := *rules
	if i := rules.gate(r.ID); i >= 0 {
		gate, err := newGateRule(r)
		if err != nil {
			return nil, err
		}
		out.gates = slices.Clone(rules.gates)
		out.gates[i] = gate
		return &out, nil
	}
	out.trees = maps.Clone(rules.trees)
	for version, tree := range rules.trees {
		held, ok := tree.Rule(r.ID)
		if !ok {
			continue
		}
		source := r.Validation()
		if r.Reason == "" { // a rule that is not from a catalogue keeps its own texts
			source = held.Source
			source.Rule, source.Message = r.Expression, held.Fallback
		}
		changed, err := tree.WithRule(r.ID, source)
		if err != nil {
			return nil, fmt.Errorf("version %s: %w", version, err)
		}
		out.trees[version] = changed
	}
	return &out, nil
}

// RuleEnv gives the environment that the rule's expression is compiled in; for a
// rule in several versions of a CRD, that of the storage version.
func (e *Engine) RuleEnv(id string) (*celgo.Env, error) {
	rules := e.rulesWith(id)
	if rules == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknownRule, id)
	}
	if i := rules.gate(id); i >= 0 {
		return rules.gates[i].env, nil
	}
	return rules.treeWith(id).Env(id)
}

// treeWith returns the tree of a version that has the rule, or nil. It prefers the storage version.
func (rules *resourceRules) treeWith(id string) *crdwalk.Tree {
	for _, version := range append([]string{rules.storage}, slices.Sorted(maps.Keys(rules.trees))...) {
		if tree := rules.trees[version]; tree != nil {
			if _, ok := tree.Rule(id); ok {
				return tree
			}
		}
	}
	return nil
}

// Evaluations gives the variables of each evaluation of a rule that the request
// leads to, in order: several for a rule on list items, none where the rule is
// not judged. A request whose objects are incomplete is an error.
func (e *Engine) Evaluations(id string, r *Request) ([]expr.Evaluation, error) {
	if e.rulesWith(id) == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnknownRule, id)
	}
	rules := e.resources[r.Resource]
	if rules == nil || !rules.has(id) {
		return nil, nil
	}
	vars, err := e.newVars(r)
	if err != nil {
		return nil, err
	}
	if i := rules.gate(id); i >= 0 {
		if !rules.gates[i].applies(r) || !rules.gates[i].selects(r.NamespaceLabels) {
			return nil, nil
		}
		vars.ahead = r.Live
		given := vars.of(context.Background(), rules.gates[i], newBudget())
		return []expr.Evaluation{{Vars: given, Field: rules.gates[i].rule.Path}}, nil
	}
	if r.Operation == Delete {
		return nil, nil
	}
	return rules.trees[vars.kind.Version].Evaluations(id, r.Object, r.replaced()), nil
}

// Source returns the expression and the variables of a rule that the engine has.
func (e *Engine) Source(id string) (expression string, variables []Variable) {
	rules := e.rulesWith(id)
	if i := rules.gate(id); i >= 0 {
		return rules.gates[i].rule.Expression, rules.gates[i].rule.Variables
	}
	held, _ := rules.treeWith(id).Rule(id)
	return held.Source.Rule, nil
}
