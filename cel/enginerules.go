package cel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/interpreter"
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
// and Activations accept these IDs.
func (e *Engine) SchemaRules(resource string) []*Rule {
	rules := e.resources[resource]
	if rules == nil || rules.trees[rules.storage] == nil {
		return nil
	}
	var all []*Rule
	tree := rules.trees[rules.storage]
	for _, n := range tree.nodes() {
		for _, r := range tree.rules[n.index] {
			all = append(all, &Rule{ID: r.key, Resource: resource, Path: n.path, Expression: r.source.Rule})
		}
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
	for _, tree := range rules.trees {
		if n, _ := tree.find(id); n != nil {
			return true
		}
	}
	return rules.gate(id) >= 0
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
		changed, err := tree.withRule(r)
		if err != nil {
			return nil, fmt.Errorf("version %s: %w", version, err)
		}
		out.trees[version] = changed
	}
	return &out, nil
}

func (t *crdTree) withRule(r *Rule) (*crdTree, error) {
	n, i := t.find(r.ID)
	if n == nil {
		return t, nil
	}
	source := validationOf(r)
	if r.Reason == "" { // a rule that is not from a catalogue keeps its own texts
		source = t.rules[n.index][i].source
		source.Rule, source.Message = r.Expression, t.rules[n.index][i].fallback()
	}
	rule, err := n.compiler.compileOne(source)
	if err != nil {
		return nil, err
	}
	rule.id, rule.key = t.rules[n.index][i].id, r.ID
	out := *t
	out.rules = slices.Clone(t.rules)
	out.rules[n.index] = slices.Clone(t.rules[n.index])
	out.rules[n.index][i] = rule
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
	n, i, tree := rules.find(id)
	return n.compiler.env(tree.rules[n.index][i].optional)
}

// find prefers the storage version.
func (rules *resourceRules) find(id string) (*crdNode, int, *crdTree) {
	versions := append([]string{rules.storage}, slices.Sorted(maps.Keys(rules.trees))...)
	for _, version := range versions {
		if tree := rules.trees[version]; tree != nil {
			if n, i := tree.find(id); n != nil {
				return n, i, tree
			}
		}
	}
	return nil, -1, nil
}

// Activations gives the variables of each evaluation of a rule that the request
// leads to, in order: several for a rule on list items, none where the rule is
// not judged. A request whose objects are incomplete is an error.
func (e *Engine) Activations(id string, r *Request) ([]interpreter.Activation, error) {
	evaluations, err := e.evaluations(id, r)
	if err != nil {
		return nil, err
	}
	out := make([]interpreter.Activation, len(evaluations))
	for i, evaluation := range evaluations {
		out[i] = evaluation.vars
	}
	return out, nil
}

// evaluation is one run of a rule.
type evaluation struct {
	vars interpreter.Activation
	// field is the place of the node; empty at the root.
	field string
}

func (e *Engine) evaluations(id string, r *Request) ([]evaluation, error) {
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
		return []evaluation{{vars.of(context.Background(), rules.gates[i], newBudget()), rules.gates[i].rule.Path}}, nil
	}
	if r.Operation == Delete {
		return nil, nil
	}
	return rules.trees[vars.kind.Version].evaluations(id, r), nil
}

// evaluations lists the runs of a CRD rule.
func (t *crdTree) evaluations(id string, r *Request) []evaluation {
	v := &evaluationVisitor{id: id}
	w := &crdWalk{tree: t, new: r.Object, visitor: v}
	if r.Operation == Update {
		w.old = r.OldObject
	}
	w.run()
	return v.found
}

type evaluationVisitor struct {
	id    string
	found []evaluation
}

func (v *evaluationVisitor) visit(w *crdWalk, n *crdNode, self, oldSelf any) bool {
	rules := w.tree.rules[n.index]
	for i := range rules {
		if rules[i].key == v.id && !rules[i].skips(oldSelf) {
			a := newCRDActivation(rules, n, self, oldSelf)
			v.found = append(v.found, evaluation{rules[i].vars(a), shown(w.fieldPath())})
		}
	}
	return true
}
