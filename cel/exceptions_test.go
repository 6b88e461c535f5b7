package cel_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/testing/ruletest"
	"github.com/quorate/quorate/manifests"
)

var monday = time.Date(2030, time.January, 7, 7, 0, 0, 0, time.UTC)

// withException is a rule's spec with one exception that expires on monday.
func withException(limits string) string {
	return "exceptions: [{name: launch, reason: Launch, expires: '2030-01-07T08:00:00+01:00', " + limits + "}]\n"
}

func aliceCreatesOrders(now time.Time) *cel.Request {
	return &cel.Request{
		Operation: cel.Create, Resource: "etcds", Namespace: "shop", Name: "orders", Object: map[string]any{}, Now: now,
		User: authenticationv1.UserInfo{Username: "alice", Groups: []string{"dev", "shop"}}, Authorizer: overridesOrders{},
	}
}

type overridesOrders struct{}

func (overridesOrders) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	if a.GetName() == "orders" {
		return authorizer.DecisionAllow, "", nil
	}
	return authorizer.DecisionNoOpinion, "", nil
}

func TestWhichRequestsAnExceptionCovers(t *testing.T) {
	sunday := monday.Add(-time.Nanosecond)
	for _, tt := range []struct {
		limits string
		now    time.Time
		want   cel.Outcome
	}{
		{"users: [bob, alice]", sunday, cel.Allow},
		{"groups: [shop]", sunday, cel.Allow},
		{"namespaces: [shop]", sunday, cel.Allow},
		{"names: [orders]", sunday, cel.Allow},
		{"users: [bob], groups: [shop]", sunday, cel.Allow},
		{"users: [alice], groups: [ops]", sunday, cel.Allow},
		{"users: [alice], namespaces: [shop], names: [orders]", sunday, cel.Allow},
		{"users: [alice]", monday, cel.Deny},
		{"users: [alice]", time.Time{}, cel.Deny},
		{"users: [Alice, alic, shop]", sunday, cel.Deny},
		{"groups: [alice]", sunday, cel.Deny},
		{"users: [bob], namespaces: [shop]", sunday, cel.Deny},
		{"groups: [ops], names: [orders]", sunday, cel.Deny},
		{"users: [alice], namespaces: [bank]", sunday, cel.Deny},
		{"users: [alice], namespaces: [shop], names: [carts]", sunday, cel.Deny},
		{"users: []", sunday, cel.Deny},
	} {
		rules := withUserRules(cel.CompileUserRule(ruletest.AdmissionRule(t, "freeze", withException(tt.limits))))
		got := rules.Judge(t.Context(), aliceCreatesOrders(tt.now))
		if got.Outcome != tt.want || (len(got.Bypasses) == 1) != (tt.want == cel.Allow) {
			t.Errorf("%s at %s: got %+v, want %s", tt.limits, tt.now, got, tt.want)
		}
	}
}

func TestBypassesOfUserRules(t *testing.T) {
	excepted := withException("users: [alice]")
	may := func(verb, name string) string {
		return fmt.Sprintf("expression: authorizer.group('quorate.dev').resource('etcds').name('%s').check('%s').allowed()", name, verb)
	}
	for _, tt := range []struct{ name, first, second, want string }{
		{"an exception", excepted, "expression: 'true'", "allow [] [exception first No. (first)]"},
		{"one that is not needed", excepted + "expression: 'true'", "expression: 'true'", "allow [] []"},
		{"one of another rule", excepted, "", "deny [] [exception first No. (first)]"},
		{"one of a rule that fails", excepted + "expression: self.spec.paused", "expression: 'true'",
			"allow [] [exception first A rule could not be evaluated: no such key: spec (first)]"},
		{"one of a rule that warns", excepted + "action: Warn", "expression: 'true'", "allow [] [exception first No. (first)]"},
		{"a warning", "action: Warn", "action: Audit", "allow [No. (first)] [warning first No. (first)]"},
		{"the verb override", may("override", "orders"), "expression: 'true'", "allow [] [override first etcds/orders]"},
		{"a verb that is not needed", may("override", "orders") + " || self.size() == 0", "expression: 'true'", "allow [] []"},
		{"another verb", may("update", "orders"), "expression: 'true'", "allow [] []"},
		{"a missing verb", may("override", "carts") + " || true", "expression: 'true'", "allow [] []"},
		{"a verb that is not enough", may("override", "orders") + " && self.size() > 0", "expression: 'true'", "deny [] []"},
	} {
		rules := withUserRules(
			cel.CompileUserRule(ruletest.AdmissionRule(t, "first", tt.first)), cel.CompileUserRule(ruletest.AdmissionRule(t, "second", tt.second)),
		)
		verdict := rules.Judge(t.Context(), aliceCreatesOrders(monday.Add(-time.Hour)))
		var bypasses []string
		for _, b := range verdict.Bypasses {
			bypasses = append(bypasses, fmt.Sprintf("%s %s %s%s", b.Type, b.Rule, b.Message, b.Object))
		}
		if got := fmt.Sprintf("%s %v %v", verdict.Outcome, verdict.Warnings, bypasses); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// The list of violations shows what will be refused once the exception has expired.
func TestExceptionHidesNoViolation(t *testing.T) {
	rule := cel.CompileUserRule(ruletest.AdmissionRule(t, "freeze", withException("namespaces: [shop]")))
	if _, violated := rule.Violation(t.Context(), aliceCreatesOrders(monday.Add(-time.Hour))); !violated {
		t.Error("the object is no violation")
	}
}

func TestExceptionThatCanMatchNothingIsRefused(t *testing.T) {
	crds, err := manifests.LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	checker := lint.RuleChecker{BuiltIn: &cel.Catalogue{}, CRDs: crds}
	for spec, want := range map[string]string{
		withException("users: ['system:serviceaccount:shop:ci'], groups: [Shop Team], namespaces: [shop], names: [a.b]"): "",

		withException(""):                          "spec.exceptions[0]: needs at least one of users, groups, namespaces and names",
		withException("users: [alice, 'bob ']"):    `spec.exceptions[0].users[1]: "bob " is not the exact name of a user`,
		withException("groups: ['shop:*']"):        `spec.exceptions[0].groups[0]: "shop:*" is not the exact name of a group`,
		withException("namespaces: ['shop,bank']"): `spec.exceptions[0].namespaces[0]: "shop,bank" is not the exact name of a namespace`,
		withException("names: [shop/orders]"):      `spec.exceptions[0].names[0]: "shop/orders" is not the exact name of an object`,

		strings.Replace(withException("users: [alice]"), "Launch", "' '", 1): "spec.exceptions[0].reason: must be one line of text",

		strings.Replace(withException("users: [alice]"), "2030-01-07T08:00:00+01", "9999-12-31T23:59:59-05", 1): "spec.exceptions[0]" +
			".expires: must be before the year 10000 in UTC",
	} {
		var got string
		for _, p := range checker.Check(t.Context(), ruletest.AdmissionRule(t, "freeze", spec)) {
			got += p.Field + ": " + p.Detail()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", spec, got, want)
		}
	}
}
