// Package crdwalk evaluates the x-kubernetes-validations of a CRD with the API server's verdicts, messages and budget, but faster
// than the API server's own validator.
package crdwalk

import (
	"slices"

	celgo "github.com/google/cel-go/cel"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel/internal/expr"
)

// Rule is one entry of x-kubernetes-validations.
type Rule struct {
	// Key is the rule's ID. Rules that share an ID are numbered from the second one on.
	Key string
	// Path is that of the rule's node.
	Path   string
	Source apiextensionsv1.ValidationRule
	// Fallback is the message of a denial whose messageExpression is absent or fails.
	Fallback string
}

// IsEmpty reports whether the tree has no rule.
func (t *Tree) IsEmpty() bool { return t.root == nil }

// Rules lists the rules in the order of their evaluation.
func (t *Tree) Rules() (all []Rule) {
	for _, n := range t.nodes() {
		for i := range t.rules[n.index] {
			all = append(all, t.ruleAt(n, i))
		}
	}
	return all
}

// Rule finds a rule by its key.
func (t *Tree) Rule(key string) (Rule, bool) {
	n, i := t.find(key)
	if n == nil {
		return Rule{}, false
	}
	return t.ruleAt(n, i), true
}

func (t *Tree) ruleAt(n *crdNode, i int) Rule {
	r := &t.rules[n.index][i]
	return Rule{Key: r.key, Path: n.path, Source: r.source, Fallback: r.fallback()}
}

// Env returns the environment that a rule of the tree is compiled in.
func (t *Tree) Env(key string) (*celgo.Env, error) {
	n, i := t.find(key)
	return n.compiler.env(t.rules[n.index][i].optional)
}

// WithRule returns a tree in which one of this tree's rules has another source. Only that rule is compiled.
func (t *Tree) WithRule(key string, source apiextensionsv1.ValidationRule) (*Tree, error) {
	n, i := t.find(key)
	rule, err := n.compiler.compileOne(source)
	if err != nil {
		return nil, err
	}
	rule.id, rule.key = t.rules[n.index][i].id, key
	out := *t
	out.rules = slices.Clone(t.rules)
	out.rules[n.index] = slices.Clone(t.rules[n.index])
	out.rules[n.index][i] = rule
	return &out, nil
}

// find gives the node that has the rule, and the rule's place among the node's.
func (t *Tree) find(id string) (*crdNode, int) {
	for _, n := range t.nodes() {
		if i := slices.IndexFunc(t.rules[n.index], func(r crdRule) bool { return r.key == id }); i >= 0 {
			return n, i
		}
	}
	return nil, -1
}

// Evaluations lists the runs of a rule on a pair of objects. old is nil on CREATE.
func (t *Tree) Evaluations(key string, self, old any) []expr.Evaluation {
	v := &evaluationVisitor{id: key}
	w := &crdWalk{tree: t, new: self, old: old, visitor: v}
	w.run()
	return v.found
}

type evaluationVisitor struct {
	id    string
	found []expr.Evaluation
}

func (v *evaluationVisitor) visit(w *crdWalk, n *crdNode, self, oldSelf any) bool {
	rules := w.tree.rules[n.index]
	for i := range rules {
		if rules[i].key == v.id && !rules[i].skips(oldSelf) {
			a := newCRDActivation(rules, n, self, oldSelf)
			v.found = append(v.found, expr.Evaluation{Vars: rules[i].vars(a), Field: shown(w.fieldPath())})
		}
	}
	return true
}
