package cel

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // The image has no files but Quorate's, so a named time zone would fail only there.

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/overloads"
)

// zonedFunctions take a time zone as their argument.
var zonedFunctions = []string{
	overloads.TimeGetFullYear, overloads.TimeGetMonth, overloads.TimeGetDayOfYear, overloads.TimeGetDate, overloads.TimeGetDayOfMonth,
	overloads.TimeGetDayOfWeek, overloads.TimeGetHours, overloads.TimeGetMinutes, overloads.TimeGetSeconds, overloads.TimeGetMilliseconds,
}

var (
	zoneOffset = regexp.MustCompile(`^[+-]?\d+:[0-5]?\d$`)
	// zoneName leaves out what only some machines can load: a name in lower case, and files such as posix/UTC and localtime.
	zoneName = regexp.MustCompile(`^[A-Z][^/]*(/[A-Z][^/]*)*$`)
)

// isZone reports whether the webhook can load a time zone. CEL takes the empty string for UTC, and Local is UTC in the image.
func isZone(zone string) bool {
	if zone == "" || strings.Contains(zone, ":") {
		return zone == "" || zoneOffset.MatchString(zone)
	}
	_, err := time.LoadLocation(zone)
	return err == nil && zoneName.MatchString(zone)
}

// zoneProblems finds the unknown time zones that an AdmissionRule writes out, in a call or in a variable that is passed to one.
// Evaluation would find such a zone only for the requests that reach the call.
func (r *Rule) zoneProblems() (problems []RuleProblem) {
	literals := map[string]string{}
	check := func(field, expression string) (root ast.Expr) {
		parsed, err := parse(expression)
		if err != nil {
			return nil // Compiling the rule reports a syntax error.
		}
		ast.PreOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
			if call := e.AsCall(); slices.Contains(zonedFunctions, call.FunctionName()) && len(call.Args()) == 1 {
				if zone, ok := literalOf(call.Args()[0], literals); ok && !isZone(zone) {
					at := parsed.SourceInfo().GetStartLocation(call.Args()[0].ID())
					message := fmt.Sprintf("unknown time zone %q; use a name such as Europe/Berlin, or an offset such as +01:00", zone)
					problems = append(problems, RuleProblem{field, at.Line(), at.Column() + 1, message})
				}
			}
		}))
		return parsed.Expr()
	}
	for i, v := range r.Variables {
		if root := check(fmt.Sprintf("spec.variables[%d].expression", i), v.Expression); root != nil {
			if text, ok := literalOf(root, literals); ok {
				literals[v.Name] = text
			}
		}
	}
	check("spec.expression", r.Expression)
	check("spec.messageExpression", r.MessageExpression)
	return problems
}

// literalOf returns the value of a string literal, or of a variable that is one of the literals.
func literalOf(e ast.Expr, literals map[string]string) (text string, ok bool) {
	switch e.Kind() {
	case ast.LiteralKind:
		text, ok = e.AsLiteral().Value().(string)
	case ast.SelectKind:
		text, ok = literals[e.AsSelect().FieldName()]
		ok = ok && e.AsSelect().Operand().AsIdent() == variablesVar
	}
	return text, ok
}
