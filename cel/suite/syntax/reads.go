package syntax

import (
	"slices"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// Reads is what expressions read from their variables. Strings and comments are no part of it.
type Reads struct {
	// variables counts the occurrences of each variable, and selected those of them that select one field.
	variables, selected map[string]int
	// Fields has the fields that are selected from a variable or a field, by its name.
	Fields map[string][]string
}

func ReadsOf(expressions ...string) Reads {
	r := Reads{map[string]int{}, map[string]int{}, map[string][]string{}}
	for _, text := range expressions {
		parsed, err := expr.Parse(text)
		if err != nil {
			continue // Compiling it reports the error.
		}
		ast.PostOrderVisit(parsed.Expr(), ast.NewExprVisitor(r.visit))
	}
	return r
}

// ReadsOfRule takes a status that a variable passes on whole for one whose unknown fields are read.
func ReadsOfRule(rule *cel.Rule) Reads {
	r := ReadsOf(rule.DecidingExpressions()...)
	for _, v := range rule.DecidingVariables() {
		fields, statuses := ReadsOf(v.Expression).Fields, 0
		for _, names := range fields {
			statuses += len(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name != "status" }))
		}
		if statuses > len(fields["status"]) {
			r.Fields["status"] = append(r.Fields["status"], "")
		}
	}
	return r
}

func (r Reads) visit(e ast.Expr) {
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
	r.Fields[parent] = append(r.Fields[parent], name)
}

// selection splits a.b, a.?b and a['b']. It returns nil for anything else.
func selection(e ast.Expr) (operand ast.Expr, name string) {
	if e.Kind() == ast.SelectKind {
		return e.AsSelect().Operand(), e.AsSelect().FieldName()
	}
	if call := e.AsCall(); e.Kind() == ast.CallKind && slices.Contains([]string{operators.OptSelect, operators.Index, operators.OptIndex}, call.FunctionName()) {
		if key := call.Args()[1]; key.Kind() == ast.LiteralKind {
			return call.Args()[0], manifestfile.Text(key.AsLiteral().Value())
		}
	}
	return nil, ""
}

func (r Reads) Variable(name string) bool { return r.variables[name] > 0 }

// User is also true if the request is passed on whole.
func (r Reads) User() bool {
	return slices.Contains(r.Fields["request"], "userInfo") || r.variables["request"] > r.selected["request"]
}

// StatusBeyond reports whether a field of a status is read that is not one of these.
func (r Reads) StatusBeyond(known []string) bool {
	return slices.ContainsFunc(r.Fields["status"], func(name string) bool { return !slices.Contains(known, name) })
}

// StatusOfOthers reports whether a status is read that may be neither that of self nor that of oldSelf.
func (r Reads) StatusOfOthers() bool {
	for parent, names := range r.Fields {
		if parent != expr.Self && parent != expr.OldSelf && slices.Contains(names, "status") {
			return true
		}
	}
	return false
}
