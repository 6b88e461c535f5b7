package cel_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func engineFailure(message string) cel.Verdict {
	return cel.VerdictOf([]cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: message}})
}

func TestEngineRefusesWhatItCannotJudge(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("grows", "spec", "self.size >= oldSelf.size"), ruletest.WidgetRule("odd", "", "self.spec.size % 2 == 1"))
	larger := ruletest.NewWidget(t, "spec: {size: 9}")
	widget := ruletest.NewWidget(t, "spec: {size: 1}")
	older := ruletest.NewWidget(t, "spec: {size: 1}")
	older["apiVersion"] = "example.com/v0"
	stranger := ruletest.NewWidget(t, "spec: {size: 1}")
	stranger["apiVersion"] = "other.com/v1"
	for name, tc := range map[string]struct {
		r    cel.Request
		want cel.Verdict
	}{
		"a resource without rules":       {cel.Request{Resource: "gadgets"}, cel.VerdictOf(nil)},
		"a delete without rules for it":  {cel.Request{Resource: "widgets", Operation: cel.Delete, OldObject: widget}, cel.VerdictOf(nil)},
		"a create beside an old object":  {cel.Request{Resource: "widgets", Operation: cel.Create, Object: widget, OldObject: larger}, cel.VerdictOf(nil)},
		"a create":                       {cel.Request{Resource: "widgets", Operation: cel.Create, Object: widget}, cel.VerdictOf(nil)},
		"no version is the stored one":   {cel.Request{Resource: "widgets", Operation: cel.Create, Object: map[string]any{"spec": map[string]any{"size": int64(13)}}}, cel.VerdictOf([]cel.Finding{{Rule: "crd", Outcome: cel.Deny, Message: "thirteen is not ours to allow", Reason: "FieldValueInvalid"}})},
		"a create without object":        {cel.Request{Resource: "widgets", Operation: cel.Create}, engineFailure("the request cannot be evaluated: CREATE without object")},
		"an update without object":       {cel.Request{Resource: "widgets", Operation: cel.Update, OldObject: widget}, engineFailure("the request cannot be evaluated: UPDATE without object")},
		"an update without old object":   {cel.Request{Resource: "widgets", Operation: cel.Update, Object: widget}, engineFailure("the request cannot be evaluated: UPDATE without old object")},
		"a delete without old object":    {cel.Request{Resource: "widgets", Operation: cel.Delete}, engineFailure("the request cannot be evaluated: DELETE without old object")},
		"an unknown operation":           {cel.Request{Resource: "widgets", Operation: "CONNECT"}, engineFailure(`the request cannot be evaluated: unknown operation "CONNECT"`)},
		"an unknown subresource":         {cel.Request{Resource: "widgets", Operation: cel.Create, Subresource: "log", Object: widget}, engineFailure(`the request cannot be evaluated: unknown subresource "log"`)},
		"an unknown version":             {cel.Request{Resource: "widgets", Operation: cel.Create, Object: older}, engineFailure(`the request cannot be evaluated: no rules for apiVersion "example.com/v0"`)},
		"another group":                  {cel.Request{Resource: "widgets", Operation: cel.Create, Object: stranger}, engineFailure(`the request cannot be evaluated: no rules for apiVersion "other.com/v1"`)},
		"a delete of an unknown version": {cel.Request{Resource: "widgets", Operation: cel.Delete, OldObject: older}, engineFailure(`the request cannot be evaluated: no rules for apiVersion "example.com/v0"`)},
	} {
		t.Run(name, func(t *testing.T) {
			wantVerdict(t, e.Judge(context.Background(), &tc.r), tc.want)
		})
	}
}

// boom panics when it is asked whether it has ended.
type boom struct{ context.Context }

func (boom) Err() error { panic("boom") }

type callback func(authorizer.Attributes) (authorizer.Decision, string, error)

func (f callback) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	return f(a)
}

func TestPanicsAreRuleErrors(t *testing.T) {
	asks := ruletest.WebhookRule("asks", "spec", "authorizer.path('/x').check('get').allowed()", nil)
	e := ruletest.WidgetEngine(t, asks)
	r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 2}")
	wantVerdict(t, e.Judge(boom{context.Background()}, r), engineFailure("the engine failed: boom"))
	r.Authorizer = callback(func(authorizer.Attributes) (authorizer.Decision, string, error) { panic("bang") })
	wantVerdict(t, e.Judge(context.Background(), r), cel.VerdictOf([]cel.Finding{
		{Rule: "asks", Outcome: cel.RuleError, Message: "internal error: bang", Field: "spec"}}))
}

func TestDeadlinesAreRuleErrors(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("grows", "spec", "self.size >= oldSelf.size"),
		ruletest.WebhookRule("asks", "spec", "authorizer.path('/x').check('get').allowed() || [1,2,3,4,5,6,7,8,9,10].all(a, [1,2,3,4,5,6,7,8,9,10].all(b, [1,2,3,4,5,6,7,8,9,10].all(c, a + b + c > 0)))", nil))
	r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 2}")
	ctx, cancel := context.WithCancel(context.Background())
	r.Authorizer = callback(func(authorizer.Attributes) (authorizer.Decision, string, error) {
		cancel()
		return authorizer.DecisionDeny, "", nil
	})
	wantVerdict(t, e.Judge(ctx, r), cel.VerdictOf([]cel.Finding{
		{Rule: "asks", Outcome: cel.RuleError, Message: "operation interrupted: context canceled", Field: "spec"}}))
	wantVerdict(t, e.Judge(ctx, r), cel.VerdictOf([]cel.Finding{
		{Rule: "asks", Outcome: cel.RuleError, Message: "context canceled", Field: "spec"},
		{Rule: "crd", Outcome: cel.RuleError, Message: "context canceled"}}))
}

func TestTheControllerIsBoundByRulesForEveryone(t *testing.T) {
	e := ruletest.WidgetEngine(t,
		ruletest.WebhookRule("all", "spec", "self.size != 3", nil),
		ruletest.WebhookRule("others", "spec", "self.size != 3", func(r *cel.Rule) { r.Binds = cel.BindsAllButController }))
	r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 3}")
	refused := func(id string) cel.Finding {
		return cel.Finding{Rule: id, Outcome: cel.Deny, Message: "Refused by " + id + ". Do otherwise. (" + id + ")", Field: "spec.size", Reason: "FieldValueForbidden"}
	}
	wantVerdict(t, e.Judge(context.Background(), r), cel.VerdictOf([]cel.Finding{refused("all"), refused("others")}))
	r.IsController = true
	wantVerdict(t, e.Judge(context.Background(), r), cel.VerdictOf([]cel.Finding{refused("all")}))
}

func TestFindingsComeInCatalogueOrder(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("d", "", "self.spec.size != 13"), ruletest.WidgetRule("b", "spec.inner", "self.value != 1"),
		ruletest.WebhookRule("c", "spec", "false", nil), ruletest.WidgetRule("a", "status", "self.phase != 'x'"))
	v := e.Judge(context.Background(), ruletest.WidgetRequest(t, "spec: {}", "spec: {size: 13, inner: {value: 1}}\nstatus: {phase: x}"))
	var got []string
	for _, f := range v.Findings {
		got = append(got, f.Rule)
	}
	ruletest.WantText(t, strings.Join(got, " "), "a b c d crd")
}

// Two maps give their keys in no order; findings come in the keys'.
func TestFindingsOfAMapComeInTheOrderOfItsKeys(t *testing.T) {
	crd := ruletest.WidgetCRD(t)
	notes := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties["notes"]
	notes.AdditionalProperties.Schema.XValidations = []apiextensionsv1.ValidationRule{{Rule: "self == ''", Message: "has text"}}
	e := ruletest.NewEngine(t, ruletest.WidgetRules(), crd)
	for range 20 {
		v := e.Judge(context.Background(), ruletest.WidgetRequest(t, "", "spec: {notes: {c: x, a: x, d: x, b: x}}"))
		var got []string
		for _, f := range v.Findings {
			got = append(got, f.Field)
		}
		ruletest.WantText(t, strings.Join(got, " "), "spec.notes[a] spec.notes[b] spec.notes[c] spec.notes[d]")
	}
}

// A rule of the CRD alone is the API server's; the webhook does not judge it.
func TestARuleOfTheCRDAloneIsNotJudged(t *testing.T) {
	rule := ruletest.WidgetRule("alone", "spec", "false")
	rule.Layers = []cel.Layer{cel.LayerCRD}
	e := ruletest.WidgetEngine(t, rule)
	wantVerdict(t, e.Judge(context.Background(), ruletest.WidgetRequest(t, "spec: {}", "spec: {size: 1}")), cel.VerdictOf(nil))
}

func TestEachServedVersionHasItsSchema(t *testing.T) {
	c := ruletest.WidgetRules(ruletest.WidgetRule("small", "spec", "self.size < 5"))
	crd := ruletest.WidgetCRD(t)
	second := *crd.Spec.Versions[0].DeepCopy()
	second.Name, second.Storage = "v2", false
	third := *second.DeepCopy()
	third.Name, third.Served = "v3", false
	crd.Spec.Versions = append(crd.Spec.Versions, second, third)
	injected, err := generate.Inject(c, []*apiextensionsv1.CustomResourceDefinition{crd})
	if err != nil {
		t.Fatal(err)
	}
	e := ruletest.NewEngine(t, c, injected...)
	for version, want := range map[string]cel.Outcome{"v1": cel.Deny, "v2": cel.Deny, "v3": cel.RuleError} {
		widget := ruletest.NewWidget(t, "spec: {size: 5}")
		widget["apiVersion"] = "example.com/" + version
		if v := e.Judge(context.Background(), &cel.Request{Operation: cel.Create, Resource: "widgets", Object: widget}); v.Outcome != want {
			t.Errorf("%s: %s, want %s", version, v.Outcome, want)
		}
	}
	changed, err := e.WithRule(ruletest.WidgetRule("small", "spec", "self.size < 6"))
	if err != nil {
		t.Fatal(err)
	}
	widget := ruletest.NewWidget(t, "spec: {size: 5}")
	widget["apiVersion"] = "example.com/v2"
	wantVerdict(t, changed.Judge(context.Background(), &cel.Request{Operation: cel.Create, Resource: "widgets", Object: widget}), cel.VerdictOf(nil))
}

func TestEngineIsSafeForConcurrentUse(t *testing.T) {
	e := ruletest.WidgetEngine(t, ruletest.WidgetRule("grows", "spec", "self.size >= oldSelf.size && self.parts.all(p, p.size > 0)"),
		ruletest.WebhookRule("asks", "spec", "authorizer.path('/x').check('get').allowed()", nil))
	want := []string{"spec: {size: 1, parts: [{name: a, size: 1}]}", "spec: {size: 3, parts: [{name: a, size: 1}]}"}
	var wg sync.WaitGroup
	for i := range 8 {
		r := ruletest.WidgetRequest(t, "spec: {size: 2, parts: []}", want[i%2])
		r.Authorizer = callback(func(authorizer.Attributes) (authorizer.Decision, string, error) {
			return authorizer.DecisionAllow, "", nil
		})
		wg.Go(func() {
			for range 50 {
				if v := e.Judge(context.Background(), r); (v.Outcome == cel.Deny) != (i%2 == 0) {
					t.Errorf("request %d: %+v", i%2, v)
				}
			}
		})
	}
	wg.Wait()
}
