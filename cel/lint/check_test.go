package lint_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/testing/ruletest"
	"github.com/quorate/quorate/manifests"
)

func TestRuleChecker(t *testing.T) {
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	checker := lint.RuleChecker{BuiltIn: &cel.Catalogue{Rules: []*cel.Rule{{ID: "no-tls"}}}, CRDs: crds}
	doubling := "{name: v0, expression: '[1, 1]'}"
	for i := range 23 {
		doubling += fmt.Sprintf(", {name: v%d, expression: variables.v%d + variables.v%[2]d}", i+1, i)
	}
	const lists = "live: {a: {resource: etcds}, one: {resource: etcdbackups, name: self.metadata.name}}\n"
	for _, tt := range []struct{ name, spec, want string }{
		{"labels", "expression: self.metadata.?labels[?'team'].hasValue() && self.metadata.namespace != 'x'", ""},
		{"times", "expression: now - timestamp(self.metadata.creationTimestamp) > duration('1h')", ""},
		{"zones", "expression: now.getDayOfWeek('Europe/Berlin') + now.getHours('-08:00') + now.getDate('UTC') + now.getMonth() > 0", ""},
		{"crash", `expression: "[?dyn(self).options[?request.name]] == []"`, "spec.expression: line 1, column 1: the CEL compiler fails"},
		{"misspelt-zone", "expression: true || now.getHours('Europe/Berlim') < 17",
			`spec.expression: line 1, column 22: unknown time zone "Europe/Berlim"`},
		{"zone-of-the-machine", "expression: now.getHours('Local') < 17", ""},
		{"zone-of-some-machines", "expression: now.getHours('posix/UTC') < 17", "spec.expression: line 1, column 14: unknown time zone"},
		{"bad-offset", "expression: now.getHours('+01:75') < 17", "spec.expression: line 1, column 14: unknown time zone"},
		{"zone-in-variable", "variables: [{name: zone, expression: \"'Berlin'\"}]\nexpression: now.getHours(variables.zone) < 17",
			`spec.expression: line 1, column 23: unknown time zone "Berlin"`},
		{"facts", "expression: facts.hasQuorum && facts.spareVoters > 0 && !facts.operations.exists(o, o.startsWith('Etcd'))", ""},
		{"live", lists + "expression: live.one == null || live.a.all(e, e.spec.replicas < live.one.spec.retention)", ""},
		{"boolean-field", "expression: self.spec.deletionProtection", ""},
		{"syntax", "expression: \"true\\n&& self.spec.replicas >\"", "spec.expression: line 2, column 24: Syntax error"},
		{"typo", "expression: self.spec.replica > 1", "spec.expression: line 1, column 10: undefined field 'replica'"},
		{"unknown-fact", "expression: facts.spare > 1", "spec.expression: line 1, column 6: undefined field 'spare'"},
		{"undeclared", "expression: live.a == null", "spec.expression: line 1, column 5: undefined field 'a'"},
		{"wrong-type", "expression: self.spec.replicas == '3'", "spec.expression: line 1, column 20: found no matching overload"},
		{"number", "expression: self.spec.replicas", "spec.expression: line 1, column 1: the expression must return a bool, but returns int"},
		{"costly", lists + "expression: true && live.a.all(x, live.a.all(y, live.a.all(z, x != y && y != z)))", "spec.expression: line 1, column 19: the estimated cost is"},
		{"message", "messageExpression: self.nothing", "spec.messageExpression: line 1, column 5: undefined field 'nothing'"},
		{"live-name", "live: {b: {resource: etcds, name: self.spec.replicas}}", "spec.live.b.name: line 1, column 1: the expression must return a string"},
		{"variable", "{variables: [{name: spec, expression: self.spec}], expression: variables.spec.replicas > 1}", ""},
		{"variable-typo", "{variables: [{name: spec, expression: self.spec}], expression: variables.spec.replica > 1}",
			"spec.expression: line 1, column 15: undefined field 'replica'"},
		{"variable-order", "variables: [{name: a, expression: variables.b}, {name: b, expression: '1'}]",
			"spec.variables[0].expression: line 1, column 1: variables.b is not defined"},
		{"variable-twice", "variables: [{name: a, expression: '1'}, {name: a, expression: '1'}]",
			"spec.variables[1].name: an earlier variable"},
		{"variable-in-read", "variables: [{name: a, expression: self.metadata.name}]\nlive: {b: {resource: etcds, name: variables.a}}",
			"spec.live.b.name: line 1, column 1: variables.a is not defined"},
		{"variable-deletion", "{operations: [DELETE], variables: [{name: a, expression: self.spec}], expression: variables.a.paused}",
			"spec.expression: a DELETE request has no self"},
		{"short-variable", "variables: [{name: m, expression: 'self.?status.?members.orValue([]).filter(m, m.healthy)'}]\n" +
			"expression: variables.m.all(x, variables.m.all(y, variables.m.all(z, x.healthy && y.healthy && z.healthy)))", ""},
		{"long-variable", lists + "variables: [{name: a, expression: 'live.a.filter(e, true)'}]\n" +
			"expression: variables.a.all(x, variables.a.all(y, x.spec.replicas + 1 > y.spec.replicas - 1))",
			"spec.expression: line 1, column 16: the estimated cost"},
		{"doubling", "variables: [" + doubling + "]\nexpression: '0 in variables.v23'",
			"spec.expression: line 1, column 1: the estimated cost is"},
		{"costly-together", lists + "variables: [{name: a, expression: &pairs 'live.a.all(x, live.a.all(y, x.spec.paused))'}, " +
			"{name: b, expression: *pairs}]",
			"spec.variables[1].expression: line 1, column 11: the estimated cost is"},
		{"deletion", "{operations: [DELETE], expression: self.spec.replicas > 1}", "spec.expression: a DELETE request has no self"},
		{"selector", "namespaceSelector: {matchExpressions: [{key: a, operator: In}]}", "spec.namespaceSelector: values"},
		{"lines", `message: "a\nb"`, "spec.message: must be one line"},
		{"no-tls", "{}", "metadata.name: a built-in rule has this name"},
		{"with.dots", "{}", "metadata.name: must be lowercase words"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got string
			if problems := checker.Check(t.Context(), ruletest.AdmissionRule(t, tt.name, tt.spec)); len(problems) > 0 {
				got = problems[0].Field + ": " + problems[0].Detail()
			}
			if !strings.HasPrefix(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
