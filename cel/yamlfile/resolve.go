package yamlfile

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// The aliases of a file may add minRepeated bytes, or repeatFactor times the file's size if that is more. A value counts
// as its text and valueBytes, because it takes memory also if it is empty.
const (
	minRepeated  = 4 << 20
	repeatFactor = 20
	valueBytes   = 32
)

// resolver replaces the aliases and merge keys of a file's documents. An alias becomes the node that it names, and not a copy.
type resolver struct {
	file         string
	added, limit int
	// sizes has the expanded size of each node with an anchor. It lacks those that are still being resolved.
	sizes   map[*yaml.Node]int
	problem *SourceError
}

func newResolver(file string, size int) *resolver {
	return &resolver{file: file, limit: max(minRepeated, repeatFactor*size), sizes: map[*yaml.Node]int{}}
}

// resolve returns the node that takes the place of n, and its expanded size in bytes.
func (r *resolver) resolve(n *yaml.Node) (_ *yaml.Node, size int) {
	switch {
	case r.problem != nil:
		return n, 0
	case n.Kind == yaml.AliasNode:
		return r.follow(n)
	case n.Kind == yaml.MappingNode && n.Style == yaml.FlowStyle && len(n.Content) > 0 && n.Content[0].Kind == yaml.MappingNode:
		r.problem = At(r.file, n, unrendered) // to YAML, {{ .Values.x }} is a mapping whose key is one
	}
	size = valueBytes + len(n.Value)
	for i, child := range n.Content {
		resolved, childSize := r.resolve(child)
		n.Content[i], size = resolved, size+childSize
	}
	if n.Kind == yaml.MappingNode && r.problem == nil && slices.ContainsFunc(n.Content, isMergeKey) {
		r.merge(n)
	}
	if n.Anchor != "" {
		r.sizes[n] = size
	}
	n.Anchor, n.HeadComment, n.LineComment, n.FootComment = "", "", "", "" // The library would write them again.
	return n, size
}

func (r *resolver) follow(alias *yaml.Node) (_ *yaml.Node, size int) {
	size, isResolved := r.sizes[alias.Alias]
	if r.added += size; !isResolved {
		r.problem = At(r.file, alias, "the alias *%s refers to a value that contains it", alias.Value)
	} else if r.added > r.limit {
		r.problem = At(r.file, alias, "YAML aliases add more than %d MiB to the file; repeat less with them", r.limit>>20)
	}
	return alias.Alias, size
}

func isMergeKey(n *yaml.Node) bool { return n.ShortTag() == "!!merge" }

// merge replaces merge keys by the fields that they name. A mapping's own field wins, then the
// one that is named first.
func (r *resolver) merge(n *yaml.Node) {
	own, others := &yaml.Node{Kind: yaml.MappingNode}, []*yaml.Node{}
	for pair := range slices.Chunk(n.Content, 2) {
		switch {
		case !isMergeKey(pair[0]):
			own.Content = append(own.Content, pair...)
		case pair[1].Kind == yaml.SequenceNode:
			others = append(others, pair[1].Content...)
		default:
			others = append(others, pair[1])
		}
	}
	n.Content = nil
	// A field that one mapping has twice is kept twice, and refused as any other.
	firstIn := map[string]int{}
	for i, other := range slices.Insert(others, 0, own) {
		if other.Kind != yaml.MappingNode {
			r.problem = At(r.file, other, "the merge key << requires a mapping or a list of mappings")
			return
		}
		for pair := range slices.Chunk(other.Content, 2) {
			if first, ok := firstIn[pair[0].Value]; !ok || first == i {
				n.Content, firstIn[pair[0].Value] = append(n.Content, pair...), i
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
