package apiserver

import (
	"context"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func vapOf(t testing.TB, rules ...*cel.Rule) Layered {
	t.Helper()
	layer, err := NewVAPLayer(ruletest.WidgetRules(rules...), ruletest.PoliciesOf(t, rules...))
	if err != nil {
		t.Fatal(err)
	}
	return layer
}

func TestVAPLayerMatchesOperationAndSubresource(t *testing.T) {
	onStatus := ruletest.Gate(ruletest.WidgetRule("on-status", "", "false"), cel.Update)
	onStatus.Subresources = []string{cel.Status}
	layer := vapOf(t, ruletest.Gate(ruletest.WidgetRule("on-create", "", "false"), cel.Create), onStatus,
		ruletest.Gate(ruletest.WidgetRule("on-delete", "", "self != null || oldSelf.spec.size != 1"), cel.Delete), ruletest.WidgetRule("always", "spec", "self.size != 2"))
	for _, c := range []struct {
		name, old, new, subresource string
		want                        []string
	}{
		{"create", "", "spec: {size: 1}", cel.Main, []string{"on-create"}},
		{"update", "spec: {size: 1}", "spec: {size: 2}", cel.Main, []string{"always"}},
		{"delete", "spec: {size: 1}", "", cel.Main, []string{"on-delete"}},
		{"status", "spec: {size: 1}", "spec: {size: 2}", cel.Status, []string{"always", "on-status"}},
		{"scale", "spec: {size: 1}", "spec: {size: 2}", cel.Scale, nil},
	} {
		r := ruletest.WidgetRequest(t, c.old, c.new)
		r.Subresource = c.subresource
		var want []cel.Finding
		for _, id := range c.want {
			field := map[string]string{"always": "spec.size"}[id]
			if field == "" {
				field = "spec"
			}
			want = append(want, ruletest.Denied(id, "Refused by "+id+". Do otherwise. ("+id+")", field)...)
		}
		ruletest.WantFindings(t, c.name, layer.Judge(context.Background(), r), want)
	}
	updates := vapOf(t, ruletest.Gate(ruletest.WidgetRule("on-update", "", "false"), cel.Update))
	for name, r := range map[string]*cel.Request{"creation": ruletest.WidgetRequest(t, "", "spec: {size: 1}"), "deletion": ruletest.WidgetRequest(t, "spec: {size: 1}", "")} {
		ruletest.WantFindings(t, name, updates.Judge(context.Background(), r), nil)
	}
	other := ruletest.WidgetRequest(t, "", "spec: {size: 1}")
	other.Resource = "gadgets"
	ruletest.WantFindings(t, "another resource", layer.Judge(context.Background(), other), nil)
}

func TestVAPLayerLeavesTheControllerOut(t *testing.T) {
	exempt := ruletest.Gate(ruletest.WidgetRule("an-exempt", "", "false"), cel.Update) // first in the catalogue, last among policies
	exempt.Binds = cel.BindsAllButController
	layer := vapOf(t, exempt, ruletest.Gate(ruletest.WidgetRule("bound", "", "false"), cel.Update))
	for user, ids := range map[string][]string{ruletest.Controller: {"bound"}, ruletest.Controller + "x": {"an-exempt", "bound"}} {
		r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 2}")
		r.User = authenticationv1.UserInfo{Username: user}
		var want []cel.Finding
		for _, id := range ids {
			want = append(want, ruletest.Denied(id, "Refused by "+id+". Do otherwise. ("+id+")", "spec")...)
		}
		ruletest.WantFindings(t, user, layer.Judge(context.Background(), r), want)
	}
}

// TestVAPLayerShowsTheRequest reads the request's parts in rules.
func TestVAPLayerShowsTheRequest(t *testing.T) {
	layer := vapOf(t,
		ruletest.Gate(ruletest.WidgetRule("request", "", `request.userInfo.username == 'jo' && request.userInfo.groups == ['staff'] && request.userInfo.uid == '7'
			&& request.userInfo.extra['team'] == ['storage'] && request.namespace == 'ns' && request.name == 'w' && request.dryRun
			&& request.operation == 'UPDATE' && request.resource.resource == 'widgets' && request.kind.kind == 'Widget' && request.kind.version == 'v1'`), cel.Update),
		ruletest.Gate(ruletest.WidgetRule("authorizer", "", "authorizer.group('example.com').resource('widgets').namespace('ns').name('w').check('override').allowed()"), cel.Update))
	r := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {size: 2}")
	r.DryRun = true
	r.User = authenticationv1.UserInfo{Username: "jo", UID: "7", Groups: []string{"staff"}, Extra: map[string]authenticationv1.ExtraValue{"team": {"storage"}}}
	asked := ""
	r.Authorizer = decide(func(a authorizer.Attributes) authorizer.Decision {
		asked = strings.Join([]string{a.GetUser().GetName(), a.GetVerb(), a.GetAPIGroup(), a.GetResource(), a.GetNamespace(), a.GetName()}, " ")
		return authorizer.DecisionAllow
	})
	ruletest.WantFindings(t, "allowed", layer.Judge(context.Background(), r), nil)
	ruletest.WantText(t, asked, "jo override example.com widgets ns w")
	r.Authorizer = decide(func(authorizer.Attributes) authorizer.Decision { return authorizer.DecisionNoOpinion })
	ruletest.WantFindings(t, "no opinion", layer.Judge(context.Background(), r), ruletest.Denied("authorizer", "Refused by authorizer. Do otherwise. (authorizer)", "spec"))
	r.Authorizer = nil
	ruletest.WantFindings(t, "unbound", layer.Judge(context.Background(), r), ruletest.Failed("authorizer", "no such attribute(s): authorizer", ""))
}

// decide is an authorizer made of a function.
type decide func(authorizer.Attributes) authorizer.Decision

func (d decide) Authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	return d(a), "", nil
}

func TestVAPLayerRefusesPoliciesThatCannotRun(t *testing.T) {
	broken := ruletest.PoliciesOf(t, ruletest.WidgetRule("broken", "", "self.spec.size > 0"))[0]
	broken.Spec.Validations[0].Expression = "object.spec.size"
	broken.Spec.Validations[0].MessageExpression = "authorizer.path('/').check('get').reason()"
	broken.Spec.Variables = []admissionregistrationv1.Variable{{Name: "x", Expression: "objects"}}
	broken.Spec.MatchConditions = []admissionregistrationv1.MatchCondition{{Name: "c", Expression: "1"}}
	_, err := NewVAPLayer(ruletest.WidgetRules(), []*admissionregistrationv1.ValidatingAdmissionPolicy{broken})
	ruletest.WantText(t, ruletest.ErrorText(err), ruletest.Lines(
		"compile policy quorate-widgets: variable x: compilation failed: ERROR: <input>:1:1: undeclared reference to 'objects' (in container '')",
		" | objects", " | ^",
		"compile policy quorate-widgets: matchCondition c: must evaluate to bool but got int",
		"compile policy quorate-widgets: rule broken: must evaluate to bool but got dyn",
		"compile policy quorate-widgets: rule broken: messageExpression: compilation failed: ERROR: <input>:1:1: undeclared reference to 'authorizer' (in container '')",
		" | authorizer.path('/').check('get').reason()", " | ^"))
	withParameters := ruletest.PoliciesOf(t, ruletest.WidgetRule("r", "", "true"))[0]
	withParameters.Spec.ParamKind = &admissionregistrationv1.ParamKind{}
	_, err = NewVAPLayer(ruletest.WidgetRules(), []*admissionregistrationv1.ValidatingAdmissionPolicy{withParameters})
	ruletest.WantText(t, ruletest.ErrorText(err), "compile policy quorate-widgets: policies with parameters are not supported")
}

// TestVAPLayerTellsAPolicyOutOfBudget: such a policy has one decision for all its
// validations.
func TestVAPLayerTellsAPolicyOutOfBudget(t *testing.T) {
	costly := "self.spec.name.matches('^" + strings.Repeat("a", 380) + "') || true" // 950,000 each, of 10 million
	var rules []*cel.Rule
	for _, id := range strings.Fields("a b c d e f g h i j k") {
		rules = append(rules, ruletest.Gate(ruletest.WidgetRule(id, "", costly), cel.Update))
	}
	request := ruletest.WidgetRequest(t, "spec: {size: 1}", "spec: {name: "+strings.Repeat("b", 100_000)+"}")
	ruletest.WantFindings(t, "ten rules", vapOf(t, rules[:10]...).Judge(context.Background(), request), nil)
	ruletest.WantFindings(t, "eleven rules", vapOf(t, rules...).Judge(context.Background(), request),
		ruletest.Failed(cel.EngineRule, "validation failed due to running out of cost budget, no further validation rules will be run", ""))
}
