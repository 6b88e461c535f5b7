package diff

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

const (
	// maxListed is the number of groups in a summary.
	maxListed = 50
	// maxSiblings is how many prefixes under one parent are listed. More are probably IDs, and count as the parent.
	maxSiblings = 20
	// maxCounted and maxObjectKey bound the memory.
	maxCounted, maxObjectKey = 20_000, 1024
)

// Counts are numbers of keys.
type Counts struct {
	Deleted int64 `json:"deleted"`
	Changed int64 `json:"changed"`
	Added   int64 `json:"added"`
}

// Sum returns the number of keys that differ.
func (c Counts) Sum() int64 { return c.Deleted + c.Changed + c.Added }

func (c Counts) plus(d Counts) Counts {
	return Counts{c.Deleted + d.Deleted, c.Changed + d.Changed, c.Added + d.Added}
}

// Group counts the Kubernetes objects of one kind in a namespace or, if Kind is empty, the keys under a prefix.
// Each key is in one group. The strings may be binary.
type Group struct {
	Prefix    string `json:"prefix,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Kind      string `json:"kind,omitempty"`
	Counts
}

// Summary has the groups with the most deletions, and then with the most other changes.
type Summary struct {
	Total  Counts  `json:"total"`
	Groups []Group `json:"groups"`
	// Other counts the keys that are in none of Groups.
	Other Counts `json:"other,omitzero"`
}

// Summarizer counts changes in bounded memory. The zero value is ready for use.
type Summarizer struct {
	// Prefix is one that all keys have. They are grouped by what follows it.
	Prefix string

	total  Counts
	groups tally[Counts]
}

// group is a Group without its counts. Its prefix is parent followed by child.
type group struct{ parent, child, namespace, kind string }

// folders finds the first two parts of a key that end in a slash or a colon.
var folders = regexp.MustCompile(`^(/?[^/:]{0,64}[/:])?([^/:]{1,64}[/:])?`)

// groupOf groups a key by what follows prefix, unless the key is that of an object.
func groupOf(key, prefix string) group {
	if o, ok := ParseKey(key); ok && len(key) <= maxObjectKey {
		return group{namespace: o.Namespace, kind: o.Kind}
	}
	parts := folders.FindStringSubmatch(strings.TrimPrefix(key, prefix))
	if prefix != "" {
		return group{child: strings.Clone(parts[1])}
	}
	return group{parent: strings.Clone(parts[1]), child: strings.Clone(parts[2])}
}

func (g group) prefixAfter(prefix string) string {
	if g.kind != "" {
		return ""
	}
	return prefix + g.parent + g.child
}

// tally has the sums of at most maxCounted groups.
type tally[T interface{ plus(T) T }] map[group]T

// isCrowded reports whether a group is too fine for the room that is left.
func (t tally[T]) isCrowded(g group) bool {
	_, known := t[g]
	return !known && len(t) >= maxCounted/2
}

func (t tally[T]) add(g group, more T) {
	if t.isCrowded(g) {
		g.child = ""
	}
	if sum, known := t[g]; known || len(t) < maxCounted {
		t[g] = sum.plus(more)
	}
}

// folded counts prefixes with too many siblings as their parent.
func (t tally[T]) folded() tally[T] {
	children := map[string]int{}
	for g := range t {
		if g.child != "" {
			children[g.parent]++
		}
	}
	folded := tally[T]{}
	for g, sum := range t {
		if children[g.parent] > maxSiblings {
			g.child = ""
		}
		folded[g] = folded[g].plus(sum)
	}
	return folded
}

// Add counts a change.
func (s *Summarizer) Add(c Change) {
	var one Counts
	switch c.Action {
	case Deleted:
		one.Deleted = 1
	case Changed:
		one.Changed = 1
	case Added:
		one.Added = 1
	}
	s.total = s.total.plus(one)
	if s.groups == nil {
		s.groups = tally[Counts]{}
	}
	s.groups.add(groupOf(c.Key, s.Prefix), one)
}

// Summary returns what was counted.
func (s *Summarizer) Summary() Summary {
	var all []Group
	for g, counts := range s.groups.folded() {
		all = append(all, Group{Prefix: g.prefixAfter(s.Prefix), Namespace: g.namespace, Kind: g.kind, Counts: counts})
	}
	slices.SortFunc(all, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Deleted, a.Deleted), cmp.Compare(b.Sum(), a.Sum()),
			cmp.Compare(a.Prefix, b.Prefix), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind))
	})
	summary := Summary{Total: s.total, Groups: append([]Group{}, all[:min(len(all), maxListed)]...), Other: s.total}
	for _, g := range summary.Groups {
		summary.Other = summary.Other.plus(Counts{-g.Deleted, -g.Changed, -g.Added})
	}
	return summary
}
