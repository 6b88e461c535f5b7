package expr

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
)

// CEL's type checker cannot be interrupted. Its time grows with the square of an expression's size, and with the cube of
// a type's size, which each use of {x: x} can double. docs/gate/rules.md states these limits.
const (
	maxSize      = 4000
	maxTypeSize  = 16
	maxLoopDepth = 5
	maxRegexSize = 100_000
	// openWeight is how much more a type costs that the compiler has yet to infer.
	openWeight = 4
	// callSize is added for a call, whose overloads the compiler tries, and negativeSize for a negative number, which is slow to parse.
	callSize, negativeSize = 4, 20
	// foldedRangeSize is what a wide range of characters costs in a regular expression that ignores case.
	foldedRangeSize = 10_000
)

var (
	errSize      = fmt.Errorf("the expressions have a size of more than %d; divide the rule", maxSize)
	errTypeSize  = fmt.Errorf("lists and maps are nested so deeply that a type has more than %d parts; use flatter values", maxTypeSize)
	errLoopDepth = fmt.Errorf("more than %d loops are nested; use fewer", maxLoopDepth)
	errRegexSize = fmt.Errorf("regular expressions expand to more than %d characters; use smaller counts in {n}", maxRegexSize)
	errOpenLoop  = errors.New("a loop runs over items that have no type, as those of [] have; put dyn() around the value that it runs over")
)

// Limits refuses the expressions that would keep the compiler busy. It only parses them. One value serves one rule.
type Limits struct {
	// PerExpression counts the size of each expression apart, for a policy that has many rules.
	PerExpression bool

	size, regexSize, loopDepth int
	variables                  map[string]typeBound
	// isInEmptyLoop is true within a loop over [], which a template renders for an empty setting. The type of its variable cannot
	// grow as long as the loop has no value with parts, and does not index the variable.
	isInEmptyLoop bool
	// excess is the first limit that was exceeded.
	excess error
}

// Add counts an expression, and returns an error if the rule is then above a limit. Later expressions can read it as a variable
// if it has a name.
func (l *Limits) Add(name, expression string) error {
	if l.excess != nil || expression == "" {
		return l.excess
	}
	if l.PerExpression {
		l.size, l.regexSize = 0, 0
	}
	parsed, err := Parse(expression)
	if err != nil { // The compiler reports it with its position, but has to parse it again for that.
		l.size += negativeSize * len(negativeNumber.FindAllStringIndex(expression, -1))
		l.refuseIf(l.size > maxSize, errSize)
		return l.excess
	}
	if l.variables == nil {
		l.variables = map[string]typeBound{}
	}
	bound := l.bound(parsed.Expr(), nil)
	bound.isOpen = bound.isOpen && bound.size == 1 // The compiler replaces what it could not infer by dyn, but null stays.
	l.variables[name] = bound
	return l.excess
}

// negativeNumber leaves out the hyphens in names, dates and ranges of characters.
var negativeNumber = regexp.MustCompile(`\B-\s*\.?\d`)

// typeBound is an upper bound of a type. A type from a schema counts as one part.
type typeBound struct {
	// size counts the parts: map(string, list(int)) has four. keySize is that of the largest key of a map within the type.
	size, keySize int
	// isOpen is true if the compiler may still infer a part, as it does for []. A loop variable of such a type could grow later.
	isOpen bool
}

var scalar = typeBound{size: 1, keySize: 1}

// part returns the bound of an item, a field or a map's value.
func (t typeBound) part() typeBound { return typeBound{max(t.size-1, 1), t.keySize, t.isOpen} }

func listOf(item typeBound) typeBound { return typeBound{1 + item.size, item.keySize, item.isOpen} }

func mapOf(key, value typeBound) typeBound {
	return typeBound{1 + key.size + value.size, max(key.size, value.keySize), key.isOpen || value.isOpen}
}

// unify returns the bound of a type that all the given ones must have.
func unify(all ...typeBound) typeBound {
	out := typeBound{size: 1, keySize: 1, isOpen: true}
	for _, t := range all {
		if out.isOpen && t.isOpen { // One can have the key of a map and the other its value. They share at least three parts.
			out.size, out.keySize = max(out.size, out.size+t.size-3), out.keySize+t.keySize-1
		}
		out = typeBound{max(out.size, t.size), max(out.keySize, t.keySize), out.isOpen && t.isOpen}
	}
	return out
}

// bound returns the bound of an expression's type. scope has the variables of the loops around it.
func (l *Limits) bound(e ast.Expr, scope map[string]typeBound) (t typeBound) {
	if l.excess != nil {
		return scalar
	}
	switch t = scalar; e.Kind() {
	case ast.LiteralKind:
		if t.isOpen = e.AsLiteral() == types.NullValue; isNegative(e.AsLiteral().Value()) {
			l.size += negativeSize
		}
	case ast.IdentKind:
		if bound, ok := scope[e.AsIdent()]; ok {
			t = bound
		} else if strings.TrimPrefix(e.AsIdent(), ".") == Variables {
			t = l.allVariables()
		}
	case ast.SelectKind:
		t = l.field(e.AsSelect().Operand(), e.AsSelect().FieldName(), scope)
	case ast.ComprehensionKind:
		t = l.loop(e.AsComprehension(), scope)
	default:
		t = l.operation(e, scope)
	}
	if l.size += t.size; t.isOpen && e.Kind() != ast.LiteralKind {
		l.size += (openWeight - 1) * t.size
	}
	l.refuseIf(l.size > maxSize, errSize)
	l.refuseIf(l.regexSize > maxRegexSize, errRegexSize)
	l.refuseIf(t.size > maxTypeSize, errTypeSize)
	l.refuseIf(l.isInEmptyLoop && t.size > 1, errOpenLoop)
	return t
}

// allVariables returns the bound of the object that has the variables. A policy can pass it on, and select any of them later.
func (l *Limits) allVariables() typeBound {
	t := scalar
	for _, v := range l.variables {
		t.size, t.keySize = max(t.size, 1+v.size), max(t.keySize, v.keySize)
	}
	return t
}

func isNegative(literal any) bool {
	integer, _ := literal.(int64)
	number, _ := literal.(float64)
	return integer < 0 || number < 0
}

func (l *Limits) refuseIf(isExceeded bool, err error) {
	if isExceeded && l.excess == nil {
		l.excess = err
	}
}

func (l *Limits) boundAll(list []ast.Expr, scope map[string]typeBound) (all []typeBound) {
	for _, e := range list {
		all = append(all, l.bound(e, scope))
	}
	return all
}

func (l *Limits) field(operand ast.Expr, name string, scope map[string]typeBound) typeBound {
	_, isHidden := scope[operand.AsIdent()]
	if t, ok := l.variables[name]; ok && !isHidden && (operand.AsIdent() == Variables || operand.AsIdent() == "."+Variables) {
		return t
	}
	return l.bound(operand, scope).part()
}

func (l *Limits) operation(e ast.Expr, scope map[string]typeBound) typeBound {
	switch e.Kind() {
	case ast.ListKind:
		return listOf(unify(l.boundAll(e.AsList().Elements(), scope)...))
	case ast.MapKind:
		var keys, values []typeBound
		for _, entry := range e.AsMap().Entries() {
			keys, values = append(keys, l.bound(entry.AsMapEntry().Key(), scope)), append(values, l.bound(entry.AsMapEntry().Value(), scope))
		}
		return mapOf(unify(keys...), unify(values...))
	case ast.StructKind:
		for _, field := range e.AsStruct().Fields() {
			l.bound(field.AsStructField().Value(), scope)
		}
		return scalar
	}
	return l.call(e.AsCall(), scope)
}

// scalarFunctions are the common ones whose result has no parts. It is safe to leave one out.
var scalarFunctions = []string{
	operators.Equals, operators.NotEquals, operators.In, operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot,
	"size", "string", "dyn", "join", "format", "hasValue",
}

func (l *Limits) call(call ast.CallExpr, scope map[string]typeBound) typeBound {
	name, operands := call.FunctionName(), call.Args()
	if name == operators.OptSelect && len(operands) == 2 {
		return l.field(operands[0], fmt.Sprint(operands[1].AsLiteral()), scope)
	}
	if name != operators.LogicalAnd && name != operators.LogicalOr {
		l.size += callSize
	}
	if call.IsMemberFunction() {
		operands = append([]ast.Expr{call.Target()}, operands...)
	}
	if slices.Contains([]string{"matches", "find", "findAll"}, name) && len(operands) > 1 {
		l.addRegex(fmt.Sprint(operands[1].AsLiteral()))
	}
	args := l.boundAll(operands, scope)
	l.refuseIf(l.isInEmptyLoop && (name == operators.Index || name == operators.OptIndex) && args[0].isOpen, errOpenLoop)
	switch {
	case name == operators.Index:
		return args[0].part()
	case slices.Contains(scalarFunctions, name):
		return scalar
	case name == operators.Conditional:
		return unify(args[1:]...)
	case name == "cel.@mapInsert" && len(args) == 3:
		return mapOf(args[1], args[2])
	case name == operators.Add, name == "or", name == "orValue", name == "cel.@mapInsert":
		return unify(args...)
	}
	t := scalar
	for _, arg := range args {
		t = typeBound{max(t.size, arg.size), max(t.keySize, arg.keySize), t.isOpen || arg.isOpen}
	}
	if slices.Contains([]string{"type", "of", "ofNonZeroValue", "none"}, name) {
		t.size, t.isOpen = t.size+1, t.isOpen || name == "none"
	}
	return t
}

func (l *Limits) loop(c ast.ComprehensionExpr, outer map[string]typeBound) typeBound {
	over, start := l.bound(c.IterRange(), outer), l.bound(c.AccuInit(), outer)
	// Macros such as optMap bind a value with a loop that does not run.
	bindsStart := c.IterVar() == "#unused"
	if !bindsStart && over == listOf(unify()) && !c.HasIterVar2() && !l.isInEmptyLoop {
		l.isInEmptyLoop = true
		defer func() { l.isInEmptyLoop = false }()
	} else {
		l.refuseIf(bindsStart && start.isOpen || !bindsStart && over.isOpen, errOpenLoop)
	}
	scope := map[string]typeBound{}
	maps.Copy(scope, outer)
	scope[c.AccuVar()], scope[c.IterVar()] = start, over.part()
	if c.HasIterVar2() {
		scope[c.IterVar()], scope[c.IterVar2()] = typeBound{size: over.keySize, keySize: over.keySize}, over.part()
	}
	l.loopDepth++ // After a type error, the compiler can find a type open that is not, and let it grow with each loop.
	defer func() { l.loopDepth-- }()
	l.refuseIf(l.loopDepth > maxLoopDepth, errLoopDepth)
	l.bound(c.LoopCondition(), scope)
	scope[c.AccuVar()] = l.bound(c.LoopStep(), scope)
	return l.bound(c.Result(), scope)
}

var (
	ignoresCase = regexp.MustCompile(`\(\?[a-zA-Z]*i`)
	wideRange   = regexp.MustCompile(`-(\\x\{|[^[:ascii:]])`)
)

func (l *Limits) addRegex(text string) {
	if ignoresCase.MatchString(text) { // Parsing it visits each character of a range.
		l.regexSize += foldedRangeSize * len(wideRange.FindAllString(text, -1))
	}
	if l.regexSize > maxRegexSize {
		return
	}
	if pattern, err := syntax.Parse(text, syntax.Perl); err == nil {
		l.regexSize += expandedSize(pattern)
	}
}

// expandedSize counts the characters and classes of a regular expression with its repetitions written out, as compiling it does.
func expandedSize(pattern *syntax.Regexp) (size int) {
	for _, part := range pattern.Sub {
		size += expandedSize(part)
	}
	if pattern.Op == syntax.OpLiteral {
		size = len(pattern.Rune)
	}
	return max(size, 1) * max(pattern.Min, pattern.Max, 1)
}
