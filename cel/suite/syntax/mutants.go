package syntax

import (
	"fmt"
	"slices"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
)

// change is one way to alter an expression.
type change struct {
	Operator   string // what kind of change
	At         *Node  // the part that is named in the mutant's ID
	To         string // what it became, for people; empty where the operator says it
	start, end int    // what is replaced
	text       string // what replaces it
	// Expression is the whole expression after the change.
	Expression string
}

// Changes lists every mutant of an expression in reading order, each text once.
func Changes(t *Tree) []change {
	m := mutator{tree: t}
	t.walk(m.visit)
	for _, leaf := range Conditions(t) {
		// A negated comparison is one of the other comparisons, and !x has its own.
		negated := leaf.parent != nil && leaf.parent.call() == operators.LogicalNot
		if !negated && !isComparison(leaf.call()) {
			m.add("negate", leaf, "", leaf.Start, leaf.end, "!("+t.raw(leaf)+")")
		}
	}
	seen := map[string]bool{string(t.source): true}
	kept := slices.DeleteFunc(m.found, func(c change) bool {
		known := seen[c.Expression]
		seen[c.Expression] = true
		return known
	})
	slices.SortStableFunc(kept, func(a, b change) int { return a.At.Start - b.At.Start })
	return kept
}

type mutator struct {
	tree  *Tree
	found []change
}

func (m *mutator) add(operator string, at *Node, to string, start, end int, text string) {
	m.found = append(m.found, change{operator, at, to, start, end, text, m.tree.replace(start, end, text)})
}

// swap replaces the part's own token, such as its operator.
func (m *mutator) swap(operator string, n *Node, from, to string) {
	m.add(operator, n, to, n.token, n.token+len([]rune(from)), to)
}

func (m *mutator) visit(n *Node) {
	switch n.expr.Kind() {
	case ast.IdentKind:
		m.ident(n)
	case ast.LiteralKind:
		m.literal(n)
	case ast.ListKind:
		m.list(n)
	case ast.CallKind:
		m.callOf(n)
	}
}

func (m *mutator) callOf(n *Node) {
	switch function := n.call(); {
	case isComparison(function):
		m.comparison(n)
	case isLogical(function):
		m.logical(n)
	case function == operators.LogicalNot:
		m.add("drop-not", n, "", n.Start, n.Start+1, "")
	case function == operators.Conditional:
		m.ternary(n)
	case isHas(n):
		m.add("drop-has", n, "", n.Start, n.end, "true")
	case n.isMember() && predicateOf(n) > 0:
		m.macro(n)
	}
}

var otherComparisons = map[string][]string{
	operators.Equals:        {"!="},
	operators.NotEquals:     {"=="},
	operators.Less:          {"<=", ">", ">="},
	operators.LessEquals:    {"<", ">", ">="},
	operators.Greater:       {">=", "<", "<="},
	operators.GreaterEquals: {">", "<", "<="},
}

func (m *mutator) comparison(n *Node) {
	sign, _ := operators.FindReverse(n.call())
	for _, other := range otherComparisons[n.call()] {
		m.swap("compare", n, sign, other)
	}
}

// excerptMargin is how much an excerpt shows on each side of a change, in runes.
const excerptMargin = 30

// Excerpt shows a change as [before -> after] within its surroundings.
func (t *Tree) Excerpt(c change) string {
	from, to := max(c.start-excerptMargin, 0), min(c.end+excerptMargin, len(t.source))
	text := fmt.Sprintf("%s[%s -> %s]%s", string(t.source[from:c.start]),
		string(t.source[c.start:c.end]), c.text, string(t.source[c.end:to]))
	if from > 0 {
		text = "…" + text
	}
	if to < len(t.source) {
		text += "…"
	}
	return Condense(text)
}
