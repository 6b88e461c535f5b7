package cel_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// long is a name by which a match costs a thousand times its pattern's length/4.
var long = strings.Repeat("x", 9990)

// costing gives an expression that is true and costs about so many units, but
// little time.
func costing(units int, name string) string {
	return "!" + name + ".matches('^" + strings.Repeat("y", units/250) + "')"
}

func TestGateRulesShareTheBudgetOfARequest(t *testing.T) {
	var rules []*cel.Rule
	for i := range 32 {
		rules = append(rules, ruletest.WebhookRule(fmt.Sprintf("r%02d", i), "spec", costing(500_000, "self.name"), nil))
	}
	v := ruletest.WidgetEngine(t, rules...).Judge(context.Background(), ruletest.WidgetRequest(t, "spec: {size: 3}", "spec: {size: 5, name: "+long+"}"))
	if v.Outcome != cel.RuleError || len(v.Findings) == 0 || len(v.Findings) == 32 {
		t.Fatalf("%s with %d findings", v.Outcome, len(v.Findings))
	}
	for _, f := range v.Findings {
		if f != (cel.Finding{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: expr.OutOfBudget, Field: "spec"}) {
			t.Errorf("finding %+v", f)
		}
	}
}
