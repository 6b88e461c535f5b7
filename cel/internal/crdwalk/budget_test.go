package crdwalk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/util/diff"

	"github.com/quorate/quorate/cel/internal/expr"
)

// longName makes a match cost a thousand times its pattern's length/4.
var longName = strings.Repeat("x", 9990)

// nameCosting gives an expression that is true and costs about so many units, but little time.
func nameCosting(units int) string {
	return "!self.name.matches('^" + strings.Repeat("y", units/250) + "')"
}

// partRules puts rules on the items of spec.parts.
func partRules(t *testing.T, rules ...apiextensionsv1.ValidationRule) *schema.Structural {
	t.Helper()
	s := readSchema(t, []byte(`{type: object, properties: {spec: {type: object, properties: {parts: {
  type: array, maxItems: 32, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [name],
  items: {type: object, required: [name], properties: {name: {type: string, maxLength: 64}, size: {type: integer}}}}}}}}`))
	s.Properties["spec"].Properties["parts"].Items.XValidations = rules
	return s
}

func parts(n int) map[string]any {
	var list []any
	for i := range n {
		list = append(list, map[string]any{"name": fmt.Sprint("p", i, longName), "size": int64(i)})
	}
	return map[string]any{"apiVersion": "example.com/v1", "metadata": map[string]any{"name": "w"}, "spec": map[string]any{"parts": list}}
}

func TestBudgetsEndWhereTheAPIServerEnds(t *testing.T) {
	rule := func(expression, message, better string) apiextensionsv1.ValidationRule {
		return apiextensionsv1.ValidationRule{Rule: expression, Message: message, MessageExpression: better}
	}
	small := rule("self.size < 3", "size is above 2", "")
	for name, tc := range map[string]struct {
		rules []apiextensionsv1.ValidationRule
		items int
		want  string // in one of the refusals
	}{
		"a call over its limit ends all":            {[]apiextensionsv1.ValidationRule{small, rule(nameCosting(1_100_000), "costly", ""), small}, 5, "operation cancelled: actual cost limit exceeded"},
		"the request's budget ends all":             {[]apiextensionsv1.ValidationRule{small, rule(nameCosting(500_000), "costly", "")}, 32, "running out of cost budget, no further validation rules will be run"},
		"a message takes from the budget":           {[]apiextensionsv1.ValidationRule{rule("self.size < 0", "m", nameCosting(500_000)+" ? 'long' : 'short'")}, 32, "messageExpression evaluation failed due to running out of cost budget"},
		"a message over its limit ends all":         {[]apiextensionsv1.ValidationRule{rule("self.size < 1", "m", nameCosting(1_100_000)+" ? 'long' : 'short'"), small}, 5, "call cost exceeds limit for messageExpression"},
		"a message that fails takes from it too":    {[]apiextensionsv1.ValidationRule{rule("self.size < 0", "m", nameCosting(500_000)+" ? ['x'][3] : 'short'")}, 32, "running out of cost budget"},
		"all within the budget":                     {[]apiextensionsv1.ValidationRule{small, rule(nameCosting(100_000), "cheap", "")}, 32, "size is above 2"},
		"the budget is spent by the last rule only": {[]apiextensionsv1.ValidationRule{rule(nameCosting(500_000), "costly", ""), small}, 20, "size is above 2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := partRules(t, tc.rules...)
			tree, stock := newTree(t, s), newStock(s)
			findings, _ := tree.Judge(context.Background(), parts(tc.items), nil)
			got := asAPIServer(tree, findings)
			want, _ := stock.said(context.Background(), parts(tc.items), nil)
			if text := diff.Diff(want, got); text != "" {
				t.Errorf("refusals (- API server, + engine):\n%s", text)
			}
			if !slices.ContainsFunc(got, func(s string) bool { return strings.Contains(s, tc.want) }) {
				t.Errorf("no refusal contains %q: %q", tc.want, got)
			}
		})
	}
}

// A budget that is spent to the last unit stops even a rule that costs nothing.
func TestNoBudgetNoVerdict(t *testing.T) {
	tree := newTree(t, partRules(t, apiextensionsv1.ValidationRule{Rule: "true", Message: "free"}))
	j := &crdJudge{ctx: context.Background()}
	w := &crdWalk{tree: tree, new: parts(2), visitor: j}
	w.run()
	if want := []Finding{{IsError: true, Message: expr.OutOfBudget, Field: "spec.parts[0]"}}; !slices.Equal(j.findings, want) {
		t.Errorf("got %+v, want %+v", j.findings, want)
	}
}

func TestRatchetedMessagesThatFailAreWarnings(t *testing.T) {
	s := partRules(t, apiextensionsv1.ValidationRule{Rule: "self.size < 0", Message: "m", MessageExpression: nameCosting(1_100_000) + " ? 'long' : 'short'"})
	tree, stock := newTree(t, s), newStock(s)
	findings, warnings := tree.Judge(context.Background(), parts(1), parts(1))
	_, want := stock.said(context.Background(), parts(1), parts(1))
	if len(findings) > 0 || len(warnings) != 1 || !slices.Equal(warnings, want) {
		t.Errorf("%+v with warnings %q, want %q", findings, warnings, want)
	}
}
