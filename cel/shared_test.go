package cel_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/quorate/quorate/cel"
)

func sharedFolder(rule string) fstest.MapFS {
	const common = "resource: v1/pods, operations: [DELETE], layers: [webhook]"
	return fstest.MapFS{
		"policy.yaml": {Data: []byte("shared: common.yaml")},
		"common.yaml": {Data: []byte(`{live: {pods: {resource: v1/pods}}, variables: [
  {name: names, expression: 'live.pods.map(p, p.name)'}, {name: count, expression: 'variables.names.size()'}]}`)},
		"a.yaml": {Data: []byte("{id: a, " + common + ", expression: 'variables.count < 2'}")},
		"b.yaml": {Data: []byte("{id: b, " + common + ", " + rule + "}")},
	}
}

func TestSharedVariables(t *testing.T) {
	c, err := cel.Load(sharedFolder("variables: [{name: limit, expression: '2'}], expression: 'variables.count < variables.limit'"), ".")
	if err != nil {
		t.Fatal(err)
	}
	e, err := cel.New(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &cel.Request{Operation: cel.Delete, Resource: "v1/pods", OldObject: map[string]any{}}
	r.Live = map[string]any{"pods": []any{map[string]any{"name": "x"}, map[string]any{"name": "y"}}}
	if v := e.Judge(t.Context(), r); v.Outcome != cel.Deny || len(v.Findings) != 2 {
		t.Errorf("got %+v, want a denial by both rules", v)
	}

	// The first rule must not lend its values to one whose shared variable was changed.
	mutant := *c.Rules[1]
	mutant.Variables = append([]cel.Variable{{Name: "names", Expression: "live.pods.filter(p, false).map(p, p.name)"}}, mutant.Variables[1:]...)
	if e, err = e.WithRule(&mutant); err != nil {
		t.Fatal(err)
	}
	if v := e.Judge(t.Context(), r); len(v.Findings) != 1 || v.Findings[0].Rule != "a" {
		t.Errorf("got %+v, want a denial by the unchanged rule alone", v)
	}
}

func TestRuleWithoutSharedVariablesReadsNothing(t *testing.T) {
	c, err := cel.Load(sharedFolder("expression: 'true'"), ".")
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Rules[1]; len(r.Live)+len(r.Variables) > 0 {
		t.Errorf("got the live reads %v and the variables %v", r.Live, r.Variables)
	}
}

func TestRuleWithSharedVariablesHasNoLiveReadsOfItsOwn(t *testing.T) {
	_, err := cel.Load(sharedFolder("live: {pods: {resource: v1/services}}, expression: 'variables.count < 2'"), ".")
	if err == nil || !strings.Contains(err.Error(), "b.yaml: a rule that reads the variables of common.yaml cannot set live or path") {
		t.Errorf("got the error %v", err)
	}
}
