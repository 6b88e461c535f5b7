package lint_test

import (
	"testing"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func aRule(change func(*cel.Rule)) *cel.Rule {
	r := &cel.Rule{
		ID: "b-rule", Doc: "Refuses.", Resource: "etcds", Path: "spec", Expression: "true",
		Message: "spec.replicas is refused; do this (b-rule)", MessageExpression: "'%d (b-rule)'.format([1])",
		Reason: "FieldValueInvalid", FieldPath: ".replicas", Layers: []cel.Layer{cel.LayerCRD, cel.LayerWebhook, cel.LayerVAP},
		Binds: cel.BindsEveryone, File: "rules/b-rule.yaml",
	}
	if change != nil {
		change(r)
	}
	return r
}

func aGateRule(change func(*cel.Rule)) *cel.Rule {
	return aRule(func(r *cel.Rule) {
		r.Layers = []cel.Layer{cel.LayerWebhook}
		r.Live = map[string]cel.LiveRead{"peers": {Resource: "etcds"}}
		change(r)
	})
}

func TestValidate(t *testing.T) {
	for name, tc := range map[string]struct {
		rule *cel.Rule
		want string
	}{
		"a good rule":        {aRule(nil), ""},
		"a good gate rule":   {aGateRule(func(r *cel.Rule) { r.Operations = []cel.Operation{cel.Delete} }), ""},
		"root path":          {aRule(func(r *cel.Rule) { r.Path = "" }), ""},
		"update alone":       {aRule(func(r *cel.Rule) { r.Operations = []cel.Operation{cel.Update} }), ""},
		"deep field":         {aRule(func(r *cel.Rule) { r.FieldPath = ".a.b-c" }), ""},
		"id form":            {aRule(func(r *cel.Rule) { r.ID = "B_rule" }), ruletest.Lines(`rules/b-rule.yaml: id "B_rule": must be lowercase words separated by dashes`, `rules/b-rule.yaml: id "B_rule": must match the file name "b-rule"`, `rules/b-rule.yaml: message: must end with " (B_rule)"`, `rules/b-rule.yaml: messageExpression: the message must end with "(B_rule)"`)},
		"no doc":             {aRule(func(r *cel.Rule) { r.Doc = " " }), `rules/b-rule.yaml: doc: must be one line that describes the rule`},
		"two lines of doc":   {aRule(func(r *cel.Rule) { r.Doc = "a\nb" }), `rules/b-rule.yaml: doc: must be one line that describes the rule`},
		"resource form":      {aRule(func(r *cel.Rule) { r.Resource = "Etcd" }), `rules/b-rule.yaml: resource "Etcd": must be a lowercase plural resource name`},
		"path form":          {aRule(func(r *cel.Rule) { r.Path = ".spec" }), `rules/b-rule.yaml: path ".spec": must be property names separated by dots`},
		"no expression":      {aRule(func(r *cel.Rule) { r.Expression = "\n" }), `rules/b-rule.yaml: expression: a CEL expression is required`},
		"message without id": {aRule(func(r *cel.Rule) { r.Message = "spec is refused" }), `rules/b-rule.yaml: message: must end with " (b-rule)"`},
		"message of id only": {aRule(func(r *cel.Rule) { r.Message = " (b-rule)" }), `rules/b-rule.yaml: message: must start with text that says what was refused`},
		"message of spaces":  {aRule(func(r *cel.Rule) { r.Message = "  x (b-rule)" }), `rules/b-rule.yaml: message: must start with text that says what was refused`},
		"message of lines":   {aRule(func(r *cel.Rule) { r.Message = "a\nb (b-rule)" }), `rules/b-rule.yaml: message: must be a single line`},
		"no expression id":   {aRule(func(r *cel.Rule) { r.MessageExpression = "'x'" }), `rules/b-rule.yaml: messageExpression: the message must end with "(b-rule)"`},
		"unknown reason":     {aRule(func(r *cel.Rule) { r.Reason = "FieldValueDuplicate" }), `rules/b-rule.yaml: reason "FieldValueDuplicate": must be one of FieldValueInvalid, FieldValueForbidden, FieldValueRequired`},
		"field without dot":  {aRule(func(r *cel.Rule) { r.FieldPath = "replicas" }), `rules/b-rule.yaml: fieldPath "replicas": must be a path such as .spec.replicas`},
		"no layer":           {aRule(func(r *cel.Rule) { r.Layers = nil }), `rules/b-rule.yaml: layers: must include at least one of crd, webhook, vap`},
		"unknown layer":      {aRule(func(r *cel.Rule) { r.Layers = []cel.Layer{"webhook", "map"} }), `rules/b-rule.yaml: layers [webhook map]: must be crd, webhook or vap, without duplicates`},
		"layer twice":        {aRule(func(r *cel.Rule) { r.Layers = []cel.Layer{"vap", "vap"} }), `rules/b-rule.yaml: layers [vap vap]: must be crd, webhook or vap, without duplicates`},
		"no binding":         {aRule(func(r *cel.Rule) { r.Binds = "" }), `rules/b-rule.yaml: binds "": must be everyone or all-but-controller`},
		"crd but controller": {aRule(func(r *cel.Rule) { r.Binds = cel.BindsAllButController }), `rules/b-rule.yaml: binds: must be everyone, because the crd layer cannot exempt the controller`},
		"crd on status":      {aRule(func(r *cel.Rule) { r.Subresources = []string{cel.Status} }), `rules/b-rule.yaml: subresources: cannot be set for a rule in the crd layer`},
		"crd on delete":      {aRule(func(r *cel.Rule) { r.Operations = []cel.Operation{cel.Update, cel.Delete} }), `rules/b-rule.yaml: operations [UPDATE DELETE]: the crd layer runs on UPDATE, and on CREATE unless the rule mentions oldSelf`},
		"crd on create":      {aRule(func(r *cel.Rule) { r.Operations = []cel.Operation{cel.Create} }), `rules/b-rule.yaml: operations [CREATE]: the crd layer runs on UPDATE, and on CREATE unless the rule mentions oldSelf`},
		"live with vap":      {aGateRule(func(r *cel.Rule) { r.Layers = append(r.Layers, cel.LayerVAP) }), `rules/b-rule.yaml: live: only the webhook can read live objects, so it must be the only layer`},
		"unknown operation":  {aGateRule(func(r *cel.Rule) { r.Operations = []cel.Operation{"CONNECT"} }), `rules/b-rule.yaml: operations [CONNECT]: must be CREATE, UPDATE or DELETE, without duplicates`},
		"unknown subres":     {aGateRule(func(r *cel.Rule) { r.Subresources = []string{"log"} }), `rules/b-rule.yaml: subresources ["log"]: must be "", status, scale or resize, without duplicates`},
		"live of no name":    {aGateRule(func(r *cel.Rule) { r.Live = map[string]cel.LiveRead{"a-b": {}} }), ruletest.Lines(`rules/b-rule.yaml: live.a-b: must be a CEL identifier`, `rules/b-rule.yaml: live.a-b.resource "": must be a lowercase plural resource name`)},
	} {
		t.Run(name, func(t *testing.T) {
			ruletest.WantText(t, ruletest.ErrorText(lint.Validate(&cel.Catalogue{Rules: []*cel.Rule{tc.rule}})), tc.want)
		})
	}
}

func TestValidateAcrossRules(t *testing.T) {
	again := aGateRule(func(r *cel.Rule) {
		r.ID, r.File, r.Message, r.MessageExpression = "c-rule", "rules/c-rule.yaml", "x (c-rule)", ""
		r.Live = map[string]cel.LiveRead{"peers": {Resource: "etcds", Name: "request.name"}}
	})
	other := aGateRule(func(r *cel.Rule) {
		r.ID, r.File, r.Message, r.MessageExpression = "d-rule", "rules/d-rule.yaml", "x (d-rule)", ""
		r.Resource, r.Live = "talosclusters", again.Live
	})
	first := aGateRule(func(*cel.Rule) {})
	twin := aGateRule(func(r *cel.Rule) { r.File = "more/b-rule.yaml" })
	c := &cel.Catalogue{Rules: []*cel.Rule{first, again, other, twin}}
	ruletest.WantText(t, ruletest.ErrorText(lint.Validate(c)), ruletest.Lines(
		`more/b-rule.yaml: id "b-rule" is already used by rules/b-rule.yaml`,
		`rules/c-rule.yaml: live.peers is defined differently in rules/b-rule.yaml`))
}
