package generate_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
)

func TestPolicySkipsOnlyRulesThatAllowAnUnchangedEtcd(t *testing.T) {
	both, onlyPolicy := []cel.Layer{cel.LayerWebhook, cel.LayerVAP}, []cel.Layer{cel.LayerVAP}
	const grows = "self.spec.replicas >= oldSelf.spec.replicas"
	for _, tt := range []struct {
		name, group, expression string
		layers                  []cel.Layer
		want                    string
	}{
		{"two fields", v1alpha1.Group, grows + " || self.spec.?etcd.?version == oldSelf.spec.?etcd.?version", both,
			"variables.unchanged_spec_replicas && variables.unchanged_spec_etcd"},
		{"the whole spec", v1alpha1.Group, grows + " || self.spec == oldSelf.spec", both, ""},
		{"a key that is computed", v1alpha1.Group, grows + " || self.spec[oldSelf.kind] == 1", both, ""},
		{"no oldSelf", v1alpha1.Group, "self.spec.replicas > 0", both, ""},
		{"no webhook", v1alpha1.Group, grows, onlyPolicy, ""},
		{"another project's Etcd", "example.com", grows, both, ""},
	} {
		rule := &cel.Rule{ID: "r", Resource: "etcds", Expression: tt.expression, MessageExpression: "'No. (r)'", Layers: tt.layers}
		policies, _, err := generate.Policies(&cel.Catalogue{Group: tt.group, Rules: []*cel.Rule{rule}}, "controller")
		if err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		v := policies[0].Spec.Validations[0]
		for value, expression := range map[string]string{"true": v.Expression, "''": v.MessageExpression} {
			if guard, _, isGuarded := strings.Cut(expression, " ? "+value+" :\n"); isGuarded != (tt.want != "") || isGuarded && guard != tt.want {
				t.Errorf("%s: got %s, want the guard %q", tt.name, expression, tt.want)
			}
		}
	}
}
