package parity

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/cel"
)

// Shrink leaves out each optional field of a pair's objects, and lets Restorer send the request, as far as keeps accepts
// the result. Random objects break many rules at once, and shrinking finds a pair that breaks only one of them.
// The result has the pair's number, so Generator.Pair does not give it again.
func (g *Generator) Shrink(p Pair, keeps func(Pair) bool) Pair {
	if p.Sent == nil || p.Request.Subresource == cel.Scale {
		return p
	}
	k := g.kinds[slices.IndexFunc(g.kinds, func(k *kind) bool { return k.resource == p.Request.Resource })]
	if overriding := p.sentByRestorer(); keeps(overriding) {
		p = overriding
	}
	var shrinkBelow func(n *node, parent []string)
	shrinkBelow = func(n *node, parent []string) {
		for _, field := range n.properties {
			path := append(slices.Clone(parent), field.name)
			if !hasField(p.Sent, path) && !hasField(p.Request.OldObject, path) {
				continue
			}
			if !field.required && len(parent) > 0 {
				if smaller := k.without(p, path); keeps(smaller) {
					p = smaller
					continue
				}
			}
			shrinkBelow(field.node, path)
		}
	}
	shrinkBelow(k.root, nil)
	return p
}

func (p Pair) sentByRestorer() Pair {
	request := *p.Request
	request.User.Username = Restorer
	p.Request, p.ByController = &request, false
	return p
}

// without returns the pair whose old and new object lack a field, or have its default.
func (k *kind) without(p Pair, path []string) Pair {
	request := *p.Request
	if request.OldObject != nil {
		request.OldObject = k.decoded(withoutField(request.OldObject, path))
	}
	p.Request, p.Sent = &request, withoutField(p.Sent, path)
	request.Object = k.received(p)
	return p
}

func hasField(object map[string]any, path []string) bool {
	value, found := object[path[0]]
	if len(path) == 1 {
		return found
	}
	inner, _ := value.(map[string]any)
	return hasField(inner, path[1:])
}

// withoutField returns a copy that shares all other fields with the object.
func withoutField(object map[string]any, path []string) map[string]any {
	out := maps.Clone(object)
	if len(path) == 1 {
		delete(out, path[0])
	} else if inner, ok := object[path[0]].(map[string]any); ok {
		out[path[0]] = withoutField(inner, path[1:])
	}
	return out
}
