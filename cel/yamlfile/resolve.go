package yamlfile

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// maxRepeated bounds the nodes that aliases add to a document.
const maxRepeated = 1 << 20

// resolver copies a document without its aliases and merge keys.
type resolver struct {
	file string
	left int
	// within are the nodes that are being copied.
	within  []*yaml.Node
	problem *SourceError
}

func (r *resolver) resolve(n *yaml.Node) *yaml.Node {
	r.left--
	switch {
	case r.problem != nil:
	case r.left < 0:
		r.problem = At(r.file, n, "YAML aliases expand to more than %d values", maxRepeated)
	case n.Kind == yaml.AliasNode && slices.Contains(r.within, n.Alias):
		r.problem = At(r.file, n, "the alias *%s refers to a value that contains it", n.Value)
	case n.Kind == yaml.AliasNode:
		return r.resolve(n.Alias)
	case n.Kind == yaml.MappingNode && n.Style == yaml.FlowStyle && len(n.Content) > 0 && n.Content[0].Kind == yaml.MappingNode:
		r.problem = At(r.file, n, unrendered) // to YAML, {{ .Values.x }} is a mapping whose key is one
	default:
		return r.copy(n)
	}
	return n
}

func (r *resolver) copy(n *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line, Column: n.Column}
	r.within = append(r.within, n)
	for _, child := range n.Content {
		out.Content = append(out.Content, r.resolve(child))
	}
	r.within = r.within[:len(r.within)-1]
	if out.Kind == yaml.MappingNode && r.problem == nil {
		r.merge(out)
	}
	return out
}

// merge replaces merge keys by the fields that they name. A mapping's own field wins, then the
// one that is named first.
func (r *resolver) merge(n *yaml.Node) {
	var own, others []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		switch {
		case pair[0].ShortTag() != "!!merge":
			own = append(own, pair...)
		case pair[1].Kind == yaml.SequenceNode:
			others = append(others, pair[1].Content...)
		default:
			others = append(others, pair[1])
		}
	}
	n.Content = own
	for _, other := range others {
		if other.Kind != yaml.MappingNode {
			r.problem = At(r.file, other, "the merge key << requires a mapping or a list of mappings")
			return
		}
		before := *n // a field that other has twice is kept twice, and refused as any other
		for pair := range slices.Chunk(other.Content, 2) {
			if Field(&before, pair[0].Value).IsZero() {
				n.Content = append(n.Content, pair...)
			}
		}
	}
}

// KeepLast removes all but the last of each key that a mapping within n has several times, as
// kubectl does. It returns the removed keys.
func KeepLast(n *yaml.Node) (removed []*yaml.Node) {
	if n.Kind == yaml.MappingNode {
		last := map[string]*yaml.Node{}
		for pair := range slices.Chunk(n.Content, 2) {
			last[pair[0].Value] = pair[0]
		}
		var kept []*yaml.Node
		for pair := range slices.Chunk(n.Content, 2) {
			if last[pair[0].Value] == pair[0] {
				kept = append(kept, pair...)
			} else {
				removed = append(removed, pair[0])
			}
		}
		n.Content = kept
	}
	for _, child := range n.Content {
		removed = append(removed, KeepLast(child)...)
	}
	return removed
}

// Twice returns the first key that a mapping within n has for the second time, or nil.
func Twice(n *yaml.Node) *yaml.Node {
	seen := map[string]bool{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			if seen[child.Value] {
				return child
			}
			seen[child.Value] = true
		} else if key := Twice(child); key != nil {
			return key
		}
	}
	return nil
}
