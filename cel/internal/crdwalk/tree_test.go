package crdwalk

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/diff"

	"github.com/quorate/quorate/cel/internal/crdschema"
)

//
func TestTreeSaysWhatTheAPIServerSays(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s := widgetSchema(t)
	pairs := &pairs{t: t, stock: newStock(s), tree: newTree(t, s), seen: map[string]int{}}
	g := generator{rand.New(rand.NewPCG(1, 2))}
	for range 1500 {
		old := g.root(pairs.stock.schema)
		self := g.changed(pairs.stock.schema, old)
		pairs.judge(self, nil)
		pairs.judge(self, old)
	}
	texts := strings.Join(slices.Sorted(maps.Keys(pairs.seen)), "\n")
	for _, rule := range slices.Concat(pairs.tree.rules...) {
		if mark := refusalMark(rule); !strings.Contains(texts, mark) {
			t.Errorf("no pair was ever refused with %q", mark)
		}
	}
	if pairs.warned < 100 || pairs.allowed < 50 || pairs.failed < 100 {
		t.Errorf("one-sided pairs: %d ratcheted, %d allowed, %d rule errors", pairs.warned, pairs.allowed, pairs.failed)
	}
}

// pairs judges by both and counts what came of it.
type pairs struct {
	t                       *testing.T
	stock                   stock
	tree                    *Tree
	seen                    map[string]int
	warned, allowed, failed int
}

func (p *pairs) judge(self, old map[string]any) {
	p.t.Helper()
	findings, refusals, warnings, differs := p.both(self, old)
	for range 20 {
		if differs == "" {
			break
		}
		// Two maps with an invalid value are unequal or in error, as Go's map
		// order has it; both sides meet sooner or later.
		findings, refusals, warnings, differs = p.both(self, old)
	}
	if differs != "" {
		p.t.Fatalf("old %v\nnew %v\n%s", old, self, differs)
	}
	p.warned += len(warnings)
	switch {
	case len(findings) == 0:
		p.allowed++
	case slices.ContainsFunc(findings, func(f Finding) bool { return f.IsError }):
		p.failed++
	}
	for _, text := range refusals {
		p.seen[text]++
	}
}

// both gives the tree's findings, also in the API server's words, and how those differ.
func (p *pairs) both(self, old map[string]any) (findings []Finding, refusals, warnings []string, differs string) {
	var replaced any
	if old != nil {
		replaced = old
	}
	findings, warnings = p.tree.Judge(context.Background(), self, replaced)
	refusals = asAPIServer(p.tree, findings)
	slices.Sort(warnings)
	wantRefusals, wantWarnings := p.stock.said(context.Background(), self, old)
	if !slices.Equal(refusals, wantRefusals) || !slices.Equal(warnings, wantWarnings) {
		differs = fmt.Sprintf("refusals (- API server, + engine):\n%s\nwarnings:\n%s",
			diff.Diff(wantRefusals, refusals), diff.Diff(wantWarnings, warnings))
	}
	return findings, refusals, warnings, differs
}

// refusalMark is what a refusal by the rule contains, whatever its message says.
func refusalMark(r crdRule) string {
	switch {
	case crdschema.IDIn(r.source.Message) != "":
		return "(" + r.id + ")"
	case r.source.Reason != nil && *r.source.Reason == apiextensionsv1.FieldValueDuplicate:
		return "FieldValueDuplicate"
	}
	return nameInErrors(r.source)
}

// A rule that is compiled alone must mean what it means compiled with the others.
func TestWithRuleCompilesAsNewDoes(t *testing.T) {
	tree := newTree(t, widgetSchema(t))
	for _, n := range tree.nodes() {
		for _, want := range tree.rules[n.index] {
			got, err := n.compiler.compileOne(want.source)
			if err != nil {
				t.Errorf("%s: %v", want.key, err)
			}
			if got.usesOldSelf != want.usesOldSelf || got.optional != want.optional || got.field != want.field || (got.message == nil) != (want.message == nil) {
				t.Errorf("%s: %+v, want %+v", want.key, got, want)
			}
		}
	}
}
