package suite

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/syntax"
)

const ruleWithVariables = `apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata: {name: small}
spec:
  resource: etcds
  variables:
  - name: isSmall
    expression: self.spec.replicas <= 3
  - name: isExempt
    expression: self.metadata.name == 'events'
  - name: forTheMessage
    expression: self.spec.replicas > 0
  expression: variables.isSmall || variables.isExempt
  message: Too large.
  messageExpression: string(variables.forTheMessage)
`

func reportOn(t *testing.T, rule string) string {
	t.Helper()
	files := fstest.MapFS{
		"rules/small.yaml": {Data: []byte(rule)},
		"rules/small_test.yaml": {Data: []byte(`rule: small
cases:
- {name: three, new: {metadata: {name: events}, spec: {replicas: 3}}, expect: allow}
- {name: five, new: {spec: {replicas: 5}}, expect: deny}
`)},
	}
	report, err := Run(t.Context(), files, []Target{{Dir: "rules"}}, Options{Coverage: true, Mutate: true})
	if err != nil {
		t.Fatal(err)
	}
	return printed(t, report, "table")
}

func TestVariablesAreCoveredAndMutated(t *testing.T) {
	got := reportOn(t, ruleWithVariables)
	for _, want := range []string{
		// The first case has the name, but its verdict does not depend on that.
		"rules/small.yaml:10:17: never true: self.metadata.name == 'events'",
		"MUTANT small variables.isSmall",
		"rules/small.yaml:8:39: survived: constant 3 -> 4",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "forTheMessage") {
		t.Errorf("the report measures a variable of the message:\n%s", got)
	}
}

func TestErrorsInVariablesHaveTheirPosition(t *testing.T) {
	got := reportOn(t, strings.Replace(ruleWithVariables, "metadata.name ==", "metadata.nome ==", 1))
	if want := "rules/small.yaml:10:30: spec.variables[1].expression: undefined field 'nome'"; !strings.Contains(got, want) {
		t.Errorf("the report lacks %q:\n%s", want, got)
	}
	rule := edited(t, "paint-approved.yaml", "\nexpression:", "\nvariables:\n- name: a\n  expression: variables.b\nexpression:")
	before, _, _ := strings.Cut(rule, "variables.b")
	line := strings.Count(before, "\n") + 1
	problems := runSample(t, map[string]string{"paint-approved.yaml": rule}, Options{}).Problems
	if len(problems) != 1 || problems[0].At.Line != line || !strings.Contains(problems[0].Message, "variables.b is not defined") {
		t.Errorf("got the problems %+v, want one about variables.b in line %d", problems, line)
	}
}

// policy check must not judge a rule by a status that the manifest lacks.
func TestStatusIsSeenThroughVariables(t *testing.T) {
	for variable, want := range map[string]bool{
		"oldSelf.status": true, "oldSelf.?status.orValue({})": true, "oldSelf.status.phase": true,
		"oldSelf.status.known": false, "oldSelf.spec": false,
	} {
		rule := &cel.Rule{Expression: "variables.v.phase != ''", Variables: []cel.Variable{{Name: "v", Expression: variable}}}
		if got := syntax.ReadsOfRule(rule).StatusBeyond([]string{"known"}); got != want {
			t.Errorf("with the variable %s, the rule reads an unknown status: %t, want %t", variable, got, want)
		}
	}
}
