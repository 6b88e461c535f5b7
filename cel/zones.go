package cel

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	_ "time/tzdata" // The image has no files but Quorate's, so a named time zone would fail only there.

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/overloads"

	"github.com/quorate/quorate/cel/internal/expr"
)

// zonedFunctions take a time zone as their argument.
var zonedFunctions = []string{
	overloads.TimeGetFullYear, overloads.TimeGetMonth, overloads.TimeGetDayOfYear, overloads.TimeGetDate, overloads.TimeGetDayOfMonth,
	overloads.TimeGetDayOfWeek, overloads.TimeGetHours, overloads.TimeGetMinutes, overloads.TimeGetSeconds, overloads.TimeGetMilliseconds,
}

var zoneOffset = regexp.MustCompile(`^[+-]?\d+:[0-5]?\d$`)

// zoneNames are those of the embedded database, one on each line. time.LoadLocation cannot tell, because it prefers
// the machine's files, which can have more: posix/UTC, SystemV/EST5, or a name in another case.
//
//go:embed zones.txt
var zoneNames string

const localZone = "Local"

// isZone reports whether the webhook can load a time zone. CEL takes the empty string for UTC.
func isZone(zone string) bool {
	return zone == "" || zone == localZone || zoneOffset.MatchString(zone) || slices.Contains(strings.Fields(zoneNames), zone)
}

const (
	zoneAdvice  = "use a name such as Europe/Berlin, or an offset such as +01:00"
	unknownZone = "unknown time zone %q; " + zoneAdvice
)

// UnknownZones returns the time zones that the rule writes out and the webhook cannot load, with the fields of a rule file.
// Evaluation would find such a zone only for the requests that reach the call.
func (r *Rule) UnknownZones() []RuleProblem {
	return r.findZones(func(zone zoneLiteral) bool { return !isZone(zone.text) && !zone.mayBeMarker }, unknownZone)
}

func (r *Rule) zoneProblems() []RuleProblem { return InSpec(r.UnknownZones()) }

// ZoneWarnings returns the time zones that are probably mistakes.
func (r *Rule) ZoneWarnings() []RuleProblem {
	return slices.Concat(
		r.findZones(func(zone zoneLiteral) bool { return !isZone(zone.text) && zone.mayBeMarker }, unknownZone),
		r.findZones(func(zone zoneLiteral) bool { return zone.text == localZone }, "the time zone %q is UTC in the webhook; "+zoneAdvice))
}

// findZones reports the zones that are written out in a call, or in a variable that is passed to one.
func (r *Rule) findZones(isWrong func(zone zoneLiteral) bool, format string) (problems []RuleProblem) {
	variables := map[string][]zoneLiteral{}
	check := func(field, expression string) (root ast.Expr) {
		parsed, err := expr.Parse(expression)
		if err != nil {
			return nil // Compiling the rule reports a syntax error.
		}
		ast.PreOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
			if call := e.AsCall(); slices.Contains(zonedFunctions, call.FunctionName()) && len(call.Args()) == 1 {
				for _, zone := range literalsOf(call.Args()[0], variables) {
					if isWrong(zone) {
						at := parsed.SourceInfo().GetStartLocation(zone.id)
						problems = append(problems, RuleProblem{field, at.Line(), at.Column() + 1, fmt.Sprintf(format, zone.text)})
					}
				}
			}
		}))
		return parsed.Expr()
	}
	for i, v := range r.Variables {
		if root := check(VariableField(i), v.Expression); root != nil {
			for _, l := range literalsOf(root, variables) {
				l.id, l.mayBeMarker = 0, l.mayBeMarker || root.Kind() == ast.CallKind
				if !slices.Contains(variables[v.Name], l) { // The list could otherwise double with each variable.
					variables[v.Name] = append(variables[v.Name], l)
				}
			}
		}
	}
	check("expression", r.Expression)
	check("messageExpression", r.MessageExpression)
	for _, name := range slices.Sorted(maps.Keys(r.Live)) {
		check(r.Live[name].Field(name), cmp.Or(r.Live[name].Name, r.Live[name].Selector))
	}
	return problems
}

// zoneLiteral is a string that an expression can return.
type zoneLiteral struct {
	text string
	// id is that of the string, or of the variable that has it.
	id int64
	// mayBeMarker is true for one of several values of a variable. The rule can test for it, as for 'none', before it uses the variable.
	mayBeMarker bool
}

// literalsOf follows variables, the branches of a conditional and the argument of orValue.
func literalsOf(e ast.Expr, variables map[string][]zoneLiteral) (all []zoneLiteral) {
	switch call := e.AsCall(); {
	case e.Kind() == ast.LiteralKind:
		if text, ok := e.AsLiteral().Value().(string); ok {
			return []zoneLiteral{{text: text, id: e.ID()}}
		}
	case e.Kind() == ast.SelectKind && e.AsSelect().Operand().AsIdent() == expr.Variables:
		for _, l := range variables[e.AsSelect().FieldName()] {
			all = append(all, zoneLiteral{l.text, e.ID(), l.mayBeMarker})
		}
	case call.FunctionName() == operators.Conditional:
		return slices.Concat(literalsOf(call.Args()[1], variables), literalsOf(call.Args()[2], variables))
	case call.FunctionName() == "orValue" && len(call.Args()) == 1:
		return literalsOf(call.Args()[0], variables)
	}
	return all
}
