package generate_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
)

func TestWebhookCondition(t *testing.T) {
	for expression, want := range map[string]string{
		"self.spec.size >= oldSelf.status.size":         `object[?"spec"] != oldObject[?"spec"]`,
		"self.metadata.?labels[?'a/b'] == oldSelf.?x":   `object[?"metadata"][?"labels"][?"a/b"] != oldObject[?"metadata"][?"labels"][?"a/b"]`,
		"self.metadata.labels[oldSelf.spec.key] == 'a'": `object[?"metadata"][?"labels"] != oldObject[?"metadata"][?"labels"]`,
		"self.metadata.labels.all(l, l in oldSelf.x)":   `object[?"metadata"][?"labels"] != oldObject[?"metadata"][?"labels"]`,
		"[self].all(o, o.metadata.labels == oldSelf.x)": "object != oldObject",
		"oldSelf == null && self.a || self.b":           `object[?"b"] != oldObject[?"b"]`,
		"oldSelf != null && self.a":                     `object[?"a"] != oldObject[?"a"]`,
		"self.spec.size > 0":                            `request.resource.resource == "widgets"`,
	} {
		got, err := generate.WebhookCondition(&cel.Catalogue{Rules: []*cel.Rule{
			{Resource: "widgets", Expression: expression, Layers: []cel.Layer{cel.LayerWebhook}},
			{Resource: "widgets", Expression: "self.other == oldSelf.other", Layers: []cel.Layer{cel.LayerVAP}},
			{Resource: "widgets", Expression: "self.other", Layers: []cel.Layer{cel.LayerWebhook}, Operations: []cel.Operation{cel.Create}},
		}})
		if clauses := strings.Split(got, "\n|| "); err != nil || len(clauses) != 3 || clauses[2] != want {
			t.Errorf("%s: %v:\n%s\nwant the one clause %s", expression, err, got, want)
		}
	}
}
