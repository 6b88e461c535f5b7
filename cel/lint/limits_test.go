package lint_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	celgo "github.com/google/cel-go/cel"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/testing/ruletest"
	"github.com/quorate/quorate/manifests"
)

func newChecker(t *testing.T) lint.RuleChecker {
	t.Helper()
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	return lint.RuleChecker{BuiltIn: &cel.Catalogue{}, CRDs: crds}
}

// ruleWith returns a rule whose variables v0, v1 and so on have these expressions.
func ruleWith(t *testing.T, expression string, variables ...string) *v1alpha1.AdmissionRule {
	rule := ruletest.AdmissionRule(t, "mine", "{}")
	rule.Spec.Expression = expression
	for i, text := range variables {
		rule.Spec.Variables = append(rule.Spec.Variables, v1alpha1.RuleVariable{Name: fmt.Sprint("v", i), Expression: text})
	}
	return rule
}

func TestOversizedRules(t *testing.T) {
	checker, doubling := newChecker(t), []string{"1"}
	for i := range 30 {
		doubling = append(doubling, fmt.Sprintf("{variables.v%d: variables.v%[1]d}", i))
	}
	const tooDeep = "lists and maps are nested so deeply that a type has more than 16 parts; use flatter values"
	const noType = "a loop runs over items that have no type, as those of [] have; put dyn() around the value that it runs over"
	many, broken := strings.Repeat("1 < 2 && ", 200)+"true", "["+strings.Repeat("-1, ", 90)
	for _, c := range []struct {
		rule *v1alpha1.AdmissionRule
		want string
	}{
		{ruleWith(t, "[1]"+strings.Repeat(".map(x, {x: x})", 18)+" != []"), "spec.expression: " + tooDeep},
		{ruleWith(t, "optional.of(1)"+strings.Repeat(".optMap(x, {x: x})", 18)+".hasValue()"), "spec.expression: " + tooDeep},
		{ruleWith(t, strings.Repeat("[", 100)+"1"+strings.Repeat("]", 100)+" != []"), "spec.expression: " + tooDeep},
		{ruleWith(t, "true", doubling...), "spec.variables[4].expression: " + tooDeep},
		{ruleWith(t, "[].all(a, [].all(b, a == {b: b}))"), "spec.expression: " + noType},
		{ruleWith(t, "[].all(a, a[a[0]] == 1)"), "spec.expression: " + noType},
		{ruleWith(t, "[].all(a, a[?0].hasValue())"), "spec.expression: " + noType},
		{ruleWith(t, "[].all(a, a == [1])"), "spec.expression: " + noType},
		{ruleWith(t, "[].all(a, [].all(b, a == b))"), "spec.expression: " + noType},
		{ruleWith(t, "[].map(a, 1) == []"), "spec.expression: " + noType},
		{ruleWith(t, "{}.all(k, v, k[v] == v)"), "spec.expression: " + noType},
		{ruleWith(t, "![].exists(p, self.metadata.name.startsWith(p)) && [].all(r, r.name != self.metadata.name) && [1] != []"), ""},
		{ruleWith(t, "dyn([]).all(a, a in ['x'])"), ""},
		{ruleWith(t, "true", broken, broken, broken),
			"spec.variables[2].expression: the expressions have a size of more than 4000; divide the rule"},
		{ruleWith(t, many, many, many),
			"spec.expression: the expressions have a size of more than 4000; divide the rule"},
		{ruleWith(t, strings.Repeat("[1].all(a, ", 6)+"true))))))"), "spec.expression: more than 5 loops are nested; use fewer"},
		{ruleWith(t, "'a'.matches(r'(?i)"+strings.Repeat(`[b-\x{1e942}]`, 11)+"')"),
			"spec.expression: regular expressions expand to more than 100000 characters; use smaller counts in {n}"},
		{ruleWith(t, "'a'.matches('"+strings.Repeat("a{1000}", 101)+"')"),
			"spec.expression: regular expressions expand to more than 100000 characters; use smaller counts in {n}"},
		{ruleWith(t, "self.metadata.?finalizers.orValue([]).map(f, {'parts': f.split('/')}).all(m, m.parts != [])"), ""},
		{ruleWith(t, "variables.v0.transformMap(k, v, v).transformMap(k, v, v).all(k, k != '')", "{'a': {'b': [{'c': ['d']}]}}"), ""},
	} {
		got := ""
		for _, p := range checker.Check(t.Context(), c.rule) {
			got += p.Field + ": " + p.Detail()
		}
		if got != c.want {
			t.Errorf("%.60s: got %q, want %q", c.rule.Spec.Expression, got, c.want)
		}
		if err := cel.CompileUserRule(c.rule).Err; c.want != "" && "spec."+fmt.Sprint(err) != c.want {
			t.Errorf("%.60s: a stored rule has the error %v, want %q", c.rule.Spec.Expression, err, c.want)
		}
	}
}

func TestCanceledCheck(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	got := fmt.Sprint(newChecker(t).Check(ctx, ruleWith(t, "true", "1", "2")))
	if want := "[{spec.variables[0].expression 0 0 the expression was not checked: context canceled}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// growths build a larger or a longer expression from another one.
var growths = []string{
	"[X]", "{X: 1}", "{'a': X}", "[X].map(x, {x: x})", "[X].map(x, [x])[0]", "{X: 1}.transformMap(k, v, k)", "optional.of(X)", "type(X)",
	"[X].transformMapEntry(i, v, {v: v})", "optional.of(X).optMap(x, {x: x}).value()", "(true ? X : X)", "([X] + [] + [])[0]",
	"[{[X]: []}, {[]: [X]}]", "[X].filter(x, x == x)[0]", "[X].first().orValue(X)", "[[], [X]].flatten()", "[X, X, X][0]",
}

// maxAllocations stands in for the time, which would depend on the machine's load. This many take about half a second.
const maxAllocations = 1_000_000

func TestAcceptedRulesCompileQuickly(t *testing.T) {
	checker, seeds := newChecker(t), uint64(100)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		rule := largestRule(t, rand.New(rand.NewPCG(seed, 0)))
		// Each round replaces a variable that has a type error, until the rule is accepted.
		for problems := checkQuickly(t, checker, rule); problems != nil; problems = checkQuickly(t, checker, rule) {
			var i int
			_, index, _ := strings.Cut(fmt.Sprint(problems[0]), "variables[")
			if _, err := fmt.Sscanf(index, "%d]", &i); err != nil {
				t.Fatalf("seed %d: %v", seed, problems)
			}
			rule.Spec.Variables[i].Expression = "1"
		}
		types, err := cel.FromAdmissionRule(rule).VariableTypes()
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for i, typ := range types {
			if partsOf(typ) > 16 {
				t.Errorf("seed %d: %s has the type %s", seed, rule.Spec.Variables[i].Expression, typ)
			}
		}
	}
}

func checkQuickly(t *testing.T, checker lint.RuleChecker, rule *v1alpha1.AdmissionRule) []cel.RuleProblem {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	problems := checker.Check(t.Context(), rule)
	if runtime.ReadMemStats(&after); after.Mallocs-before.Mallocs > maxAllocations {
		t.Fatalf("%d allocations for %+v", after.Mallocs-before.Mallocs, rule.Spec)
	}
	return problems
}

// largestRule adds random variables, and leaves out those with which the rule would be oversized.
func largestRule(t *testing.T, random *rand.Rand) *v1alpha1.AdmissionRule {
	var variables []string
	for len(variables) < 32 {
		text := []string{"1", "[]", "{}", "optional.none()", "null"}[random.IntN(5)]
		if len(variables) > 0 && random.IntN(4) > 0 {
			text = fmt.Sprint("variables.v", random.IntN(len(variables)))
		}
		for range random.IntN(12) {
			if grown := strings.ReplaceAll(growths[random.IntN(len(growths))], "X", text); len(grown) <= 2048 {
				text = grown
			}
		}
		if _, isOversized := cel.FromAdmissionRule(ruleWith(t, "true", append(variables, text)...)).Oversized(); isOversized {
			text = "1"
		}
		variables = append(variables, text)
	}
	return ruleWith(t, "true", variables...)
}

func partsOf(typ *celgo.Type) int {
	parts := 1
	for _, parameter := range typ.Parameters() {
		parts += partsOf(parameter)
	}
	return parts
}
