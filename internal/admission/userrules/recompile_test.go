package userrules

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// The generation stays the same, as it may after a restore of the API server's etcd.
func TestChangeOfAnyFieldRecompilesTheRule(t *testing.T) {
	type object = map[string]any
	changes := object{
		"doc":               "Explains the rule.",
		"resource":          "etcdbackups",
		"operations":        []any{"UPDATE"},
		"namespaceSelector": object{"matchLabels": object{"tier": "production"}},
		"action":            "Warn",
		"live":              object{"others": object{"resource": "etcds"}},
		"variables":         []any{object{"name": "one", "expression": "1"}},
		"expression":        "true",
		"message":           "Never.",
		"messageExpression": "'Never.'",
		"reason":            "FieldValueInvalid",
		"fieldPath":         ".spec.replicas",
		"exceptions":        []any{object{"name": "lab", "reason": "A test.", "expires": "2100-01-01T00:00:00Z", "namespaces": []any{"lab"}}},
	}
	for field := range reflect.TypeFor[v1alpha1.AdmissionRuleSpec]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if changes[name] == nil {
			t.Fatalf("the test has no change of spec.%s", name)
		}
		s, changed := &Store{}, storedRule("r", "false")
		changed.Object["spec"].(object)[name] = changes[name]
		s.put(storedRule("r", "false"))
		first := s.entries["r"].compiled
		s.put(changed)
		second := s.entries["r"].compiled
		s.put(storedRule("r", "false"))
		if second == first || s.entries["r"].compiled == second {
			t.Errorf("a change of spec.%s, or its removal, was not compiled", name)
		}
	}
}

func TestChangedActionTakesEffect(t *testing.T) {
	s := &Store{}
	s.markLoaded()
	for _, action := range []string{"Deny", "Warn", "Deny"} {
		rule := storedRule("r", "false")
		rule.Object["spec"].(map[string]any)["action"] = action
		s.put(rule)
		if got := creationIn(t, s, "shop"); strings.HasPrefix(got, "deny") != (action == "Deny") {
			t.Errorf("with the action %s: got %q", action, got)
		}
	}
}

// Each replica writes the status, so a compilation for each of those writes would be wasted.
func TestChangeOfTheStatusDoesNotRecompileTheRule(t *testing.T) {
	s, rule := &Store{}, storedRule("r", "false")
	s.put(rule)
	first := s.entries["r"]
	rule.Object["status"] = map[string]any{"observedGeneration": int64(1)}
	s.put(rule)
	if got := s.entries["r"]; got.compiled != first.compiled || got.object.Status.ObservedGeneration != 1 {
		t.Errorf("got %+v, want the first compilation with the new status", got)
	}
}
