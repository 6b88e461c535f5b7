package cel_test

import (
	"testing"

	"github.com/quorate/quorate/cel"
)

func TestOnlyTheAPIServerBindsTheController(t *testing.T) {
	for layer, want := range map[cel.Layer]cel.Binding{cel.LayerCRD: cel.BindsEveryone, cel.LayerVAP: cel.BindsEveryone, cel.LayerWebhook: cel.BindsAllButController} {
		if got := (&cel.Rule{Binds: cel.BindsEveryone, Layers: []cel.Layer{layer}}).EffectiveBinding(); got != want {
			t.Errorf("a rule for everyone in the layer %s binds %s, want %s", layer, got, want)
		}
	}
}

func TestScopeDefaults(t *testing.T) {
	crd, gate := &cel.Rule{Layers: []cel.Layer{cel.LayerCRD}}, &cel.Rule{Layers: []cel.Layer{cel.LayerWebhook}}
	narrow := &cel.Rule{Layers: gate.Layers, Operations: []cel.Operation{cel.Delete}, Subresources: []string{cel.Status}}
	if len(crd.RunsOn()) != 2 || len(crd.RunsFor()) != 3 || len(gate.RunsFor()) != 1 ||
		narrow.RunsOn()[0] != cel.Delete || narrow.RunsFor()[0] != cel.Status {
		t.Error("the defaults differ from the rule format's documentation")
	}
}
