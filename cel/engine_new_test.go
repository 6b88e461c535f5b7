package cel_test

import (
	"errors"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestHandles(t *testing.T) {
	bare := ruletest.WidgetCRD(t)
	bare.Spec.Versions[0].Schema.OpenAPIV3Schema.XValidations = nil
	deletes := ruletest.NewEngine(t, ruletest.WidgetRules(ruletest.WebhookRule("d", "", "false", func(r *cel.Rule) { r.Operations = []cel.Operation{cel.Delete} })), bare)
	withCRD := ruletest.WidgetEngine(t, ruletest.WidgetRule("c", "spec", "true"))
	for _, tc := range []struct {
		name string
		e    *cel.Engine
		op   cel.Operation
		sub  string
		want bool
	}{
		{"a delete rule", deletes, cel.Delete, cel.Main, true}, {"no other operation", deletes, cel.Update, cel.Main, false},
		{"no other subresource", deletes, cel.Delete, cel.Status, false}, {"crd rules on update", withCRD, cel.Update, cel.Main, true},
		{"crd rules on status", withCRD, cel.Update, cel.Status, true}, {"crd rules on scale", withCRD, cel.Update, cel.Scale, true},
		{"crd rules on create", withCRD, cel.Create, cel.Main, true}, {"no crd rules on delete", withCRD, cel.Delete, cel.Main, false},
	} {
		if got := tc.e.Handles("widgets", tc.op, tc.sub); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
		if tc.e.Handles("gadgets", tc.op, tc.sub) {
			t.Errorf("%s: gadgets have no rules", tc.name)
		}
	}
}

func TestNewRefuses(t *testing.T) {
	asksInAPolicy := func(r *cel.Rule) {
		r.Layers, r.MessageExpression = []cel.Layer{cel.LayerWebhook, cel.LayerVAP}, "authorizer.path('/').check('get').reason()"
	}
	injected := func(rules ...*cel.Rule) []*apiextensionsv1.CustomResourceDefinition {
		out, err := generate.Inject(ruletest.WidgetRules(rules...), []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)})
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	good := ruletest.WidgetRule("r", "spec", "self.size > 0")
	gadget := ruletest.WidgetRule("r", "spec", "self.size > 0")
	gadget.Resource = "gadgets"
	noSchema := ruletest.WidgetCRD(t)
	noSchema.Spec.Versions[0].Schema = nil
	live := map[string]cel.LiveRead{"peers": {Resource: "widgets"}}
	elsewhere := func(path string) *cel.Rule {
		r := ruletest.WidgetRule("r", path, "true")
		r.FieldPath = ""
		return r
	}
	for name, tc := range map[string]struct {
		rule *cel.Rule
		crds []*apiextensionsv1.CustomResourceDefinition
		want string
	}{
		"a rule that is not in the CRD": {good, []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)}, `version v1 of CRD widgets.example.com: rule r at "spec": ` + cel.ErrNotGenerated.Error()},
		"a rule that differs":           {good, injected(ruletest.WidgetRule("r", "spec", "self.size > 1")), `version v1 of CRD widgets.example.com: rule r at "spec": ` + cel.ErrNotGenerated.Error()},
		"a rule at another place":       {elsewhere("spec"), injected(elsewhere("status")), `version v1 of CRD widgets.example.com: rule r at "spec": ` + cel.ErrNotGenerated.Error()},
		"a resource without CRD":        {gadget, injected(), `compile rule r: no such CustomResourceDefinition: gadgets.example.com`},
		"a typo":                        {ruletest.WidgetRule("r", "spec", "self.sise > 0"), injected(ruletest.WidgetRule("r", "spec", "self.sise > 0")), "version v1 of CRD widgets.example.com: compile rule r at \"spec\": compilation failed: ERROR: <input>:1:5: undefined field 'sise'\n | self.sise > 0\n | ....^"},
		"a CRD without schema":          {good, []*apiextensionsv1.CustomResourceDefinition{noSchema}, "version v1 of CRD widgets.example.com: read schema: no such schema node"},
		"a gate rule's typo":            {ruletest.WebhookRule("r", "spec", "sself.size > 0", nil), injected(), "compile rule r: ERROR: <input>:1:1: undeclared reference to 'sself' (in container '')\n | sself.size > 0\n | ^"},
		"a gate rule of another type":   {ruletest.WebhookRule("r", "spec", "self.size", nil), injected(), "compile rule r: expression has the wrong type: want bool, got dyn"},
		"a gate message's type":         {ruletest.WebhookRule("r", "spec", "true", func(r *cel.Rule) { r.MessageExpression = "1" }), injected(), "compile rule r: messageExpression: expression has the wrong type: want string, got int"},
		"a gate message that asks":      {ruletest.WebhookRule("r", "spec", "true", asksInAPolicy), injected(), "compile rule r: messageExpression: ERROR: <input>:1:1: undeclared reference to 'authorizer' (in container '')\n | authorizer.path('/').check('get').reason()\n | ^"},
		"live where nothing is read":    {ruletest.WebhookRule("r", "spec", "live.peers == null", nil), injected(), "compile rule r: live.peers: not declared in the rule's live field"},
		"live that is not read":         {ruletest.WebhookRule("r", "spec", "live.peer == null", func(r *cel.Rule) { r.Live = live }), injected(), "compile rule r: live.peer: not declared in the rule's live field"},
		"a message's live":              {ruletest.WebhookRule("r", "spec", "true", func(r *cel.Rule) { r.Live, r.MessageExpression = live, "string(live.x)" }), injected(), "compile rule r: messageExpression: live.x: not declared in the rule's live field"},
		"a live name's type":            {ruletest.WebhookRule("r", "spec", "true", func(r *cel.Rule) { r.Live = map[string]cel.LiveRead{"x": {Resource: "widgets", Name: "1"}} }), injected(), "compile rule r: live.x.name: expression has the wrong type: want string, got int"},
	} {
		t.Run(name, func(t *testing.T) {
			e, err := cel.New(ruletest.WidgetRules(tc.rule), tc.crds)
			if e != nil {
				t.Error("an engine came with the error")
			}
			ruletest.WantText(t, ruletest.ErrorText(err), tc.want)
		})
	}
	_, err := cel.New(ruletest.WidgetRules(good, gadget), []*apiextensionsv1.CustomResourceDefinition{ruletest.WidgetCRD(t)})
	if !errors.Is(err, cel.ErrNotGenerated) || !errors.Is(err, crdschema.ErrNoCRD) {
		t.Errorf("not joined: %v", err)
	}
}
