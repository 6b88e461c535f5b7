package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/overloads"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/parser"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
)

// unguarded describes a read, and its form with optional selections from an index on. Without a fallback, it advises a guard.
func (s *scenario) unguarded(read ast.Expr, guardFrom int, fallback string) cel.RuleProblem {
	root, path := splitRead(read)
	written := s.text(root)
	guarded, guard := written, ""
	for i, step := range path {
		open, rest := ".", step.field
		if step.index != nil {
			open, rest = "[", s.text(step.index)+"]"
		}
		if !step.isTest {
			written += open + rest
		}
		guard = "has(" + guarded + open + rest + ")"
		if i >= guardFrom {
			open += "?"
		}
		if guarded += open + rest; step.index != nil {
			guard = guarded + ".hasValue()" // has() takes no index.
		}
	}
	advice := "first test " + guard
	switch {
	case path[len(path)-1].isTest:
		advice = "write " + guarded + ".hasValue()"
	case slices.ContainsFunc(path, func(step selection) bool { return step.isOptional }):
		advice = "write " + guarded
	case fallback != "":
		advice = "write " + guarded + ".orValue(" + fallback + ")"
	}
	if v := s.root(root.AsIdent()); v.isAbsent {
		return s.problem(read, fmt.Sprintf("%s is null in a %s request", v.name, s.operation), advice)
	}
	return s.problem(read, written+" can be absent", advice)
}

// problem has the position of a read's root.
func (s *scenario) problem(read ast.Expr, cause, advice string) cel.RuleProblem {
	effect := "the rule then cannot be evaluated"
	if s.field == "messageExpression" {
		effect = "the fixed message is then used"
	}
	root, _ := splitRead(read)
	at := s.parsed[s.field].SourceInfo().GetStartLocation(root.ID())
	return cel.RuleProblem{Field: s.field, Line: at.Line(), Column: at.Column() + 1, Message: fmt.Sprintf("%s, and %s; %s", cause, effect, advice)}
}

// text returns an expression in a form that a selection can follow.
func (s *scenario) text(e ast.Expr) string {
	text, err := parser.Unparse(e, s.parsed[s.field].SourceInfo())
	if err != nil {
		return "(...)" // a loop
	}
	if _, path := splitRead(e); path == nil && operators.Precedence(e.AsCall().FunctionName()) > 0 {
		text = "(" + text + ")"
	}
	return singleQuoted(text)
}

// singleQuoted changes the quotes of strings to those that need no escape in YAML, unless a string has a quote itself.
func singleQuoted(text string) string {
	if strings.Contains(text, "'") || strings.Contains(text, `\"`) {
		return text
	}
	return strings.ReplaceAll(text, `"`, "'")
}

var zeroValues = map[string]string{"string": "''", "integer": "0", "number": "0.0", "boolean": "false", "array": "[]"}

// fallback returns the argument of orValue for a read: the schema's default, or else the zero value. It is empty if neither is safe.
func (s *scenario) fallback(read ast.Expr, leaf *schemaNode) string {
	switch {
	case leaf == nil || !s.acceptsAnyValue(read):
		return ""
	case leaf.Default == nil && leaf.AdditionalProperties != nil:
		return "{}"
	case leaf.Default == nil:
		return zeroValues[leaf.Type]
	case slices.Contains([]string{"string", "integer", "boolean"}, leaf.Type): // JSON and CEL spell these alike.
		return singleQuoted(string(leaf.Default.Raw))
	}
	return ""
}

var (
	// totalFunctions cannot fail for any value of the right type, unlike semver or a division.
	totalFunctions = []string{
		operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals,
		operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.In,
		overloads.Size, overloads.StartsWith, overloads.EndsWith, overloads.Contains, overloads.Matches,
	}
	// passingFunctions leave that question to the use of their result.
	passingFunctions = []string{operators.Add, operators.Conditional, overloads.TypeConvertString, overloads.TypeConvertDyn, "orValue"}
)

// acceptsAnyValue reports whether the use of an expression is known to work with a fallback. A comparison with null
// does not, because it is meant to test the presence.
func (s *scenario) acceptsAnyValue(e ast.Expr) bool {
	var parent ast.Expr
	if node, ok := e.(ast.NavigableExpr); ok {
		parent, _ = node.Parent()
	}
	if parent == nil {
		return !strings.HasPrefix(s.field, expr.Variables) // A variable can have any use.
	}
	switch call := parent.AsCall(); {
	case parent.Kind() == ast.ComprehensionKind:
		return parent.AsComprehension().IterRange().ID() == e.ID()
	case call.FunctionName() == operators.Conditional && call.Args()[0].ID() == e.ID():
		return true
	case slices.Contains(passingFunctions, call.FunctionName()):
		return s.acceptsAnyValue(parent)
	default:
		return slices.Contains(totalFunctions, call.FunctionName()) &&
			!slices.ContainsFunc(call.Args(), func(arg ast.Expr) bool { return arg.AsLiteral() == types.NullValue })
	}
}
