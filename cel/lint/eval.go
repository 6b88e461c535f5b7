package lint

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
)

// symbol is what a scenario knows of a value.
type symbol struct {
	// name is equal for equal values. For a part of an object, it is the path.
	name     string
	schema   *schemaNode
	constant ref.Val
	// items are those of a list that the expression has made. They are nil for any other value.
	items []symbol
	// keyOf is the path of the map of which this is a key.
	keyOf string
	// isOptional is true for a value of CEL's type optional. The other fields describe its content.
	isOptional bool
	// isAbsent is true for null and optional.none(). mayBeAbsent is true if that is not known.
	isAbsent, mayBeAbsent bool
	// failures are set if the value is the error of these reads.
	failures []cel.RuleProblem
}

func constant(v ref.Val) symbol {
	return symbol{name: expr.ValueText(v), constant: v, isAbsent: v == types.NullValue}
}

func boolean(is bool) symbol { return symbol{name: strconv.FormatBool(is), constant: types.Bool(is)} }

// bindings are the variables of the enclosing loops.
type bindings map[string]symbol

func (s *scenario) isTrue(v symbol) bool {
	if v.constant != nil {
		return v.constant == types.True
	}
	return s.choose(v.name)
}

func (s *scenario) isPresent(v symbol) bool {
	return !v.isAbsent && (!v.mayBeAbsent || s.choose("has "+v.name))
}

// hasValue is isPresent for what must be an optional, such as the result of a function that is not known.
func (s *scenario) hasValue(v symbol) bool {
	v.mayBeAbsent = v.mayBeAbsent || !v.isOptional
	return s.isPresent(v)
}

// requirePresent keeps the scenario consistent after a value was read without a guard.
func (s *scenario) requirePresent(v symbol) {
	if outcome, ok := s.chosen["has "+v.name]; v.mayBeAbsent && !v.isAbsent {
		s.isVoid, s.chosen["has "+v.name] = s.isVoid || ok && !outcome, true
	}
}

// valueOf evaluates one of the rule's expressions, once.
func (s *scenario) valueOf(field string) symbol {
	if _, ok := s.values[field]; !ok && s.parsed[field] != nil {
		outer := s.field
		s.field, s.values[field] = field, symbol{} // An invalid variable could read itself.
		s.values[field] = s.eval(ast.NavigateAST(s.parsed[field]), nil)
		s.field = outer
	}
	return s.values[field]
}

func (s *scenario) eval(e ast.Expr, bound bindings) symbol {
	if s.steps--; s.steps <= 0 {
		return symbol{}
	}
	if root, path := splitRead(e); len(path) > 0 {
		return s.read(e, root, path, bound)
	}
	switch e.Kind() {
	case ast.LiteralKind:
		return constant(e.AsLiteral())
	case ast.IdentKind:
		if v, ok := bound[e.AsIdent()]; ok {
			return v
		}
		return s.root(e.AsIdent())
	case ast.ListKind:
		return s.list(e.AsList(), bound)
	case ast.MapKind:
		var parts []ast.Expr
		for _, entry := range e.AsMap().Entries() {
			parts = append(parts, entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
		if parts == nil {
			return constant(types.NewRefValMap(types.DefaultTypeAdapter, nil))
		}
		values, failures := s.evalAll(parts, bound)
		return symbol{name: s.nameOf("{}", values), failures: failures}
	case ast.ComprehensionKind:
		return s.loop(e.AsComprehension(), bound)
	}
	return s.call(e.AsCall(), bound)
}

func (s *scenario) evalAll(list []ast.Expr, bound bindings) (values []symbol, failures []cel.RuleProblem) {
	for _, e := range list {
		v := s.eval(e, bound)
		values, failures = append(values, v), union(failures, v.failures)
	}
	return values, failures
}

func union(a, b []cel.RuleProblem) []cel.RuleProblem {
	return slices.Concat(a, slices.DeleteFunc(slices.Clone(b), func(p cel.RuleProblem) bool { return slices.Contains(a, p) }))
}

func (s *scenario) list(list ast.ListExpr, bound bindings) symbol {
	values, failures := s.evalAll(list.Elements(), bound)
	if failures != nil {
		return symbol{failures: failures}
	}
	var items []symbol
	for i, v := range values {
		if !list.IsOptional(int32(i)) {
			items = append(items, v)
		} else if s.hasValue(v) {
			items = append(items, v.content())
		}
	}
	return s.listOf(items)
}

func (s *scenario) listOf(items []symbol) symbol {
	s.steps -= len(items)
	list := symbol{name: s.nameOf("[]", items), items: append([]symbol{}, items...)}
	// fold takes no steps, so its arguments must be small. A list of lists can double with each variable.
	isSmall := len(items) <= assumedSize && !slices.ContainsFunc(items, func(item symbol) bool { return item.items != nil })
	if values, ok := constantsOf(items); ok && isSmall {
		list.constant = types.NewRefValList(types.DefaultTypeAdapter, values)
	}
	return list
}

func constantsOf(all []symbol) (values []ref.Val, ok bool) {
	for _, v := range all {
		if v.constant == nil || v.isOptional {
			return nil, false
		}
		values = append(values, v.constant)
	}
	return values, true
}

// content returns the value in an optional that has one.
func (v symbol) content() symbol {
	v.isOptional, v.mayBeAbsent = false, false
	return v
}

func (v symbol) isEmpty() bool {
	sized, ok := v.constant.(traits.Sizer)
	return ok && sized.Size() == types.IntZero
}

// loop takes a list or a map of the request to have one item.
func (s *scenario) loop(c ast.ComprehensionExpr, outer bindings) symbol {
	over := s.eval(c.IterRange(), outer)
	if over.failures != nil {
		return over
	}
	key, items := symbol{name: "key of " + over.name, keyOf: over.name}, over.items
	if items == nil && !over.isEmpty() {
		items = []symbol{s.child(over, key, false)}
	}
	bound := bindings{}
	maps.Copy(bound, outer)
	bound[c.AccuVar()] = s.eval(c.AccuInit(), outer)
	for _, item := range items {
		if c.HasIterVar2() {
			bound[c.IterVar()], bound[c.IterVar2()] = key, item
		} else if bound[c.IterVar()] = item; over.schema != nil && over.schema.Type == "object" {
			bound[c.IterVar()] = key
		}
		bound[c.AccuVar()] = s.eval(c.LoopStep(), bound)
	}
	return s.eval(c.Result(), bound)
}

func (s *scenario) call(call ast.CallExpr, bound bindings) symbol {
	function, args := call.FunctionName(), call.Args()
	if call.IsMemberFunction() && call.Target().AsIdent() == "optional" {
		function = "optional." + function
	} else if call.IsMemberFunction() {
		args = append([]ast.Expr{call.Target()}, args...)
	}
	switch {
	case function == operators.LogicalAnd, function == operators.LogicalOr:
		return s.logical(args, function == operators.LogicalOr, bound)
	case function == operators.Conditional, (function == "or" || function == "orValue") && len(args) == 2:
		return s.branch(function, args, bound)
	}
	values, failures := s.evalAll(args, bound)
	if failures != nil {
		return symbol{failures: failures}
	}
	if function == "value" && len(values) == 1 && values[0].isAbsent {
		optional := s.text(args[0])
		return symbol{failures: []cel.RuleProblem{s.problem(args[0], optional+" can be empty", "first test "+optional+".hasValue()")}}
	}
	return s.apply(function, call.IsMemberFunction(), values)
}

// logical lets either operand decide despite an error of the other, as CEL does.
func (s *scenario) logical(args []ast.Expr, decides bool, bound bindings) symbol {
	result := boolean(!decides)
	for _, arg := range args {
		v := s.eval(arg, bound)
		if v.failures == nil && !s.isSurvey && s.isTrue(v) == decides {
			return boolean(decides)
		}
		result.failures = union(result.failures, v.failures)
	}
	return result
}

// branch evaluates the functions whose first argument says which other one is needed.
func (s *scenario) branch(function string, args []ast.Expr, bound bindings) symbol {
	first, last := s.eval(args[0], bound), args[len(args)-1]
	if s.isSurvey {
		s.eval(last, bound)
	}
	switch {
	case first.failures != nil:
		return first
	case function == operators.Conditional && (s.isSurvey || s.isTrue(first)):
		return s.eval(args[1], bound)
	case function == "or" && s.hasValue(first):
		return first
	// A field can have the value of a literal too, which saves a choice.
	case function == "orValue" && (!first.isAbsent && last.Kind() == ast.LiteralKind || s.hasValue(first)):
		return first.content()
	}
	return s.eval(last, bound)
}

func (s *scenario) apply(function string, isMember bool, args []symbol) symbol {
	switch {
	case function == "optional.none":
		return symbol{isOptional: true, isAbsent: true}
	case len(args) == 0:
	case function == "optional.of":
		args[0].isOptional = true
		return args[0]
	case function == "hasValue":
		return boolean(s.hasValue(args[0]))
	case function == "value" && args[0].isOptional:
		s.requirePresent(args[0])
		return args[0].content()
	case function == "dyn":
		return args[0]
	case function == operators.LogicalNot:
		return boolean(!s.isTrue(args[0]))
	case function == operators.NotEquals:
		return boolean(!s.isTrue(s.apply(operators.Equals, false, args)))
	case function == operators.Equals && (args[0].isAbsent || args[1].isAbsent):
		return boolean(s.isPresent(args[0]) == s.isPresent(args[1]))
	case function == operators.In && args[1].isEmpty():
		return boolean(false)
	case function == operators.In && args[1].schema != nil && args[1].schema.Type == "object":
		return boolean(s.isPresent(s.child(args[1], args[0], false)))
	case function == operators.Add && args[0].items != nil && args[1].items != nil:
		return s.listOf(slices.Concat(args[0].items, args[1].items))
	}
	name := s.nameOf(function, args)
	if _, ok := s.folded[name]; !ok {
		s.folded[name] = fold(function, isMember, args)
	}
	if result := s.folded[name]; result == types.OptionalNone {
		return symbol{isOptional: true, isAbsent: true}
	} else if result != nil {
		return constant(result)
	}
	return symbol{name: name}
}

// nameOf returns a short name for the result of a call. Its text could double with each variable.
func (p *probe) nameOf(function string, args []symbol) string {
	parts := []string{function}
	for _, arg := range args {
		parts = append(parts, arg.name)
	}
	text := strings.Join(parts, "\x00")
	if _, ok := p.names[text]; !ok {
		p.names[text] = "#" + strconv.Itoa(len(p.names))
	}
	return p.names[text]
}

// fold evaluates a call whose arguments are constants, as in orValue(0) > 0. It returns nil unless the result is a small scalar,
// or an empty optional.
func fold(function string, isMember bool, args []symbol) ref.Val {
	values, ok := constantsOf(args)
	if !ok || len(values) == 0 {
		return nil
	}
	factory, vars := ast.NewExprFactory(), map[string]any{}
	var idents []ast.Expr
	for i, value := range values {
		name := fmt.Sprint("arg", i)
		idents, vars[name] = append(idents, factory.NewIdent(int64(i+2), name)), value
	}
	call := factory.NewCall(1, function, idents...)
	if isMember {
		call = factory.NewMemberCall(1, function, idents[0], idents[1:]...)
	}
	program, err := expr.BaseEnvSet().StoredExpressionsEnv().PlanProgram(ast.NewAST(call, ast.NewSourceInfo(nil)))
	if err != nil {
		return nil
	}
	result, _, _ := program.Eval(vars) // An error is not one of the types below.
	switch result := result.(type) {
	case *types.Optional:
		if !result.HasValue() {
			return types.OptionalNone
		}
	case types.Bool, types.Int, types.Double, types.String:
		if len(expr.ValueText(result)) <= assumedSize {
			return result
		}
	}
	return nil
}
