package parity

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/testing/parity"
	"github.com/quorate/quorate/test/harness/world"
)

const (
	seed = 20300109
	// enough is how many pairs each rule refuses alone, at least.
	enough = 2
	// searched is how many pairs are looked through for those, and available how
	// many there are in all.
	searched, available = 300_000, 40_000
)

// sample gives pairs as they come, but first those that rules need which seldom
// refuse anything. Generator and rules are the same every time, so the sample is.
func (p *product) sample(ctx context.Context) (iter.Seq[parity.Pair], error) {
	g, err := parity.NewGenerator(p.crds, world.ControllerUser, seed)
	if err != nil {
		return nil, err
	}
	first, err := p.refused(ctx, g)
	if err != nil {
		return nil, err
	}
	return func(yield func(parity.Pair) bool) {
		for _, pair := range first {
			if !yield(pair) {
				return
			}
		}
		known := func(pair parity.Pair) bool {
			return slices.ContainsFunc(first, func(f parity.Pair) bool { return f.Number == pair.Number })
		}
		for pair := range g.Pairs(available, func(pair parity.Pair) bool { return !known(pair) }) {
			if !yield(pair) {
				return
			}
		}
	}, nil
}

// refused finds enough pairs for each rule of several layers, which it alone
// refuses: a policy tells no second finding. Pairs are shrunk, because few that are drawn break only one rule.
func (p *product) refused(ctx context.Context, g *parity.Generator) ([]parity.Pair, error) {
	missing := map[string]int{}
	for _, r := range p.rules.Rules {
		if len(r.Layers) > 1 {
			missing[r.ID] = enough
		}
	}
	var out []parity.Pair
	for pair := range g.Pairs(searched, suitsEveryLayer) {
		if !slices.ContainsFunc(p.rules.Rules, func(r *cel.Rule) bool { return missing[r.ID] > 0 && r.Resource == pair.Request.Resource }) {
			continue // Judging takes most of the time.
		}
		ids := p.denials(ctx, pair)
		wanted := slices.IndexFunc(ids, func(id string) bool { return missing[id] > 0 })
		if wanted < 0 {
			continue
		}
		id := ids[wanted]
		pair = g.Shrink(pair, func(smaller parity.Pair) bool {
			if len(ids) == 1 {
				return false
			}
			left := p.denials(ctx, smaller)
			isBetter := slices.Contains(left, id) && len(left) <= len(ids)
			if isBetter {
				ids = left
			}
			return isBetter
		})
		if len(ids) == 1 {
			out = append(out, pair)
			if missing[id]--; missing[id] == 0 {
				delete(missing, id)
			}
		}
		if len(missing) == 0 {
			return out, nil
		}
	}
	return nil, fmt.Errorf("%w in %d for rules %v", errTooFew, searched, missing)
}

// denials returns the rules that deny a pair. Rules that look at other objects fail here, where there are none.
func (p *product) denials(ctx context.Context, pair parity.Pair) (ids []string) {
	for _, f := range p.layers[cel.LayerWebhook].Judge(ctx, pair.Request).Findings {
		if f.Outcome == cel.Deny {
			ids = append(ids, f.Rule)
		}
	}
	return ids
}

// suitsEveryLayer leaves out the scale subresource, which no policy judges, and objects that are being
// deleted, which cannot always be stored.
func suitsEveryLayer(p parity.Pair) bool {
	metadata, _ := p.Request.OldObject["metadata"].(map[string]any)
	return p.Request.Subresource != cel.Scale && metadata["deletionTimestamp"] == nil
}
