package suite

import (
	"slices"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
)

// reads is what expressions read from their variables. Strings and comments are no part of it.
type reads struct {
	// variables counts the occurrences of each variable, and selected those of them that select one field.
	variables, selected map[string]int
	// fields has the fields that are selected from a variable or a field, by its name.
	fields map[string][]string
}

func readsOf(expressions ...string) reads {
	r := reads{map[string]int{}, map[string]int{}, map[string][]string{}}
	for _, text := range expressions {
		parsed, err := expr.Parse(text)
		if err != nil {
			continue // Compiling it reports the error.
		}
		ast.PostOrderVisit(parsed.Expr(), ast.NewExprVisitor(r.visit))
	}
	return r
}

// readsOfRule takes a status that a variable passes on whole for one whose unknown fields are read.
func readsOfRule(rule *cel.Rule) reads {
	r := readsOf(rule.DecidingExpressions()...)
	for _, v := range rule.DecidingVariables() {
		fields, statuses := readsOf(v.Expression).fields, 0
		for _, names := range fields {
			statuses += len(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name != "status" }))
		}
		if statuses > len(fields["status"]) {
			r.fields["status"] = append(r.fields["status"], "")
		}
	}
	return r
}

func (r reads) visit(e ast.Expr) {
	if e.Kind() == ast.IdentKind {
		r.variables[e.AsIdent()]++
	}
	operand, name := selection(e)
	if operand == nil {
		return
	}
	_, parent := selection(operand)
	if operand.Kind() == ast.IdentKind {
		parent = operand.AsIdent()
		r.selected[parent]++
	}
	r.fields[parent] = append(r.fields[parent], name)
}

// selection splits a.b, a.?b and a['b']. It returns nil for anything else.
func selection(e ast.Expr) (operand ast.Expr, name string) {
	if e.Kind() == ast.SelectKind {
		return e.AsSelect().Operand(), e.AsSelect().FieldName()
	}
	if call := e.AsCall(); e.Kind() == ast.CallKind && slices.Contains([]string{operators.OptSelect, operators.Index, operators.OptIndex}, call.FunctionName()) {
		if key := call.Args()[1]; key.Kind() == ast.LiteralKind {
			return call.Args()[0], text(key.AsLiteral().Value())
		}
	}
	return nil, ""
}

func (r reads) variable(name string) bool { return r.variables[name] > 0 }

// user is also true if the request is passed on whole.
func (r reads) user() bool {
	return slices.Contains(r.fields["request"], "userInfo") || r.variables["request"] > r.selected["request"]
}

// statusBeyond reports whether a field of a status is read that is not one of these.
func (r reads) statusBeyond(known []string) bool {
	return slices.ContainsFunc(r.fields["status"], func(name string) bool { return !slices.Contains(known, name) })
}
