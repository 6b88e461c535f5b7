// Package syntax analyzes the text of a CEL expression: its conditions for coverage, its mutants, and what it reads.
package syntax

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/google/cel-go/common"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/parser"
)

// Node is a part of an expression as it is written: macros are calls, not what
// they expand to. Its text is source[start:end], parentheses around it not
// included.
type Node struct {
	expr       ast.Expr
	token      int // where the operator, parenthesis or name stands
	Start, end int
	parent     *Node
	children   []*Node // target first, then arguments; operand; elements
}

// Tree is a parsed expression with the extent of each part. Offsets count
// runes.
type Tree struct {
	layout
	source []rune
	Root   *Node
	// IsValue is set for a policy's variable that is not a condition as a whole.
	IsValue bool
}

// ErrExpression says that an expression cannot be parsed.
var ErrExpression = errors.New("the expression cannot be parsed")

// macroless reads macros as the calls they look like.
var macroless = sync.OnceValues(func() (*parser.Parser, error) {
	return parser.NewParser(parser.EnableOptionalSyntax(true), parser.EnableIdentEscapeSyntax(true), parser.Macros())
})

func Parse(expression string) (*Tree, error) {
	p, err := macroless()
	if err != nil {
		return nil, fmt.Errorf("create parser: %w", err)
	}
	parsed, issues := p.Parse(common.NewTextSource(expression))
	if len(issues.GetErrors()) > 0 {
		return nil, fmt.Errorf("%w: %s", ErrExpression, issues.ToDisplayString())
	}
	source := []rune(expression)
	b := treeBuilder{layout: layoutOf(source), source: source, info: parsed.SourceInfo()}
	return &Tree{layout: b.layout, source: source, Root: b.build(parsed.Expr(), nil)}, nil
}

// Text gives a part as it is written, white space shortened.
func (t *Tree) Text(n *Node) string { return Condense(t.raw(n)) }

func (t *Tree) raw(n *Node) string { return string(t.source[n.Start:n.end]) }

// replace gives the whole expression with one stretch of it replaced.
func (t *Tree) replace(start, end int, text string) string {
	return string(t.source[:start]) + text + string(t.source[end:])
}

// Position gives line and column of an offset, both from 1.
func (t *Tree) Position(offset int) (line, column int) {
	before := string(t.source[:offset])
	line = strings.Count(before, "\n") + 1
	return line, len([]rune(before[strings.LastIndexByte(before, '\n')+1:])) + 1
}

// walk visits each part before what it consists of, in reading order.
func (t *Tree) walk(visit func(*Node)) { t.Root.walk(visit) }

func (n *Node) walk(visit func(*Node)) {
	visit(n)
	for _, c := range n.children {
		c.walk(visit)
	}
}

// call gives the function's name, or nothing for what is no call.
func (n *Node) call() string {
	if n.expr.Kind() != ast.CallKind {
		return ""
	}
	return n.expr.AsCall().FunctionName()
}

func (n *Node) isMember() bool {
	return n.expr.Kind() == ast.CallKind && n.expr.AsCall().IsMemberFunction()
}

// operands flattens a chain of one logical operator: a && b && c has three,
// however the parser balanced it. Parentheses do not end a chain.
func (n *Node) operands() []*Node {
	var out []*Node
	for _, c := range n.children {
		if c.call() == n.call() {
			out = append(out, c.operands()...)
			continue
		}
		out = append(out, c)
	}
	return out
}

func isLogical(function string) bool {
	return function == operators.LogicalAnd || function == operators.LogicalOr
}
