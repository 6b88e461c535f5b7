package suite

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/explain"
	"github.com/quorate/quorate/cel/suite/casefile"
)

// Explained is how a rule judged a request, and every layer's verdict on it.
type Explained struct {
	Verdicts    []LayerVerdict       `json:"verdicts"`
	Explanation *explain.Explanation `json:"explanation"`
}

// LayerVerdict is what a layer says of a request, all its rules together.
type LayerVerdict struct {
	Layer   cel.Layer   `json:"layer"`
	Verdict cel.Verdict `json:"verdict"`
	// Note says why the layer does not get the request, which exception admits it, and what was assumed about the cluster.
	Note string `json:"note,omitempty"`
}

// Explain tells how a rule judges a case's request.
func (f *Folder) Explain(ctx context.Context, ruleID string, c *casefile.Case) (*Explained, error) {
	rule, ok := f.Catalogue.Rule(ruleID)
	if !ok {
		return nil, fmt.Errorf("%w: %q", casefile.ErrNoRule, ruleID)
	}
	b, err := newBench(f)
	if err != nil {
		return nil, err
	}
	if c.User.Username == f.Policy.Controller && f.Policy.Controller != "" {
		c = new(*c)
		c.Controller = true
	}
	t, err := b.prepare(rule, c)
	if err != nil {
		return nil, err
	}
	if c.IsOnlyObjects { // The facts then follow from the status, as in the webhook.
		t.request.Facts, t.request.Cluster = nil, emptyCluster{}
	}
	out := &Explained{}
	for _, layer := range casefile.Layers {
		if b.layers[layer] == nil {
			continue
		}
		v, err := b.predict(ctx, layer, t)
		if err != nil {
			return nil, err
		}
		out.Verdicts = append(out.Verdicts, v)
	}
	out.Explanation, err = explain.Rule(ctx, b.whole, ruleID, t.request)
	return out, err
}

// emptyCluster has no objects but that of the request.
type emptyCluster struct{}

func (emptyCluster) Read(cel.LiveTarget) (any, error)                  { return nil, nil }
func (emptyCluster) NamespaceLabels(string) (map[string]string, error) { return nil, nil }
