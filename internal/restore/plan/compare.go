package plan

import (
	"context"
	"iter"
	"strings"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot/diff"
)

// How much of a difference is kept, whatever its size.
const (
	maxGroups = 200
	maxNames  = 5
)

// Differences are the objects that a restore changes.
type Differences struct {
	// Vanish exist now and not in the snapshot, Return the reverse.
	Vanish Tally `json:"vanish"`
	Return Tally `json:"return"`
	// Changed exist in both, and were written since the snapshot. Leases are left out.
	Changed Tally `json:"changed"`
}

// Tally counts objects by kind and namespace.
type Tally struct {
	Objects int     `json:"objects"`
	Groups  []Group `json:"groups,omitempty"`
	// MoreObjects are in MoreGroups groups that are not listed.
	MoreGroups  int `json:"more_groups,omitempty"`
	MoreObjects int `json:"more_objects,omitempty"`

	last object
}

// Group is a kind's objects in a namespace.
type Group struct {
	// Kind is the resource with its group, such as talosmachines.quorate.dev.
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Objects   int    `json:"objects"`
	// Names are the first ones'.
	Names []string `json:"names"`
}

// add counts one more. A sorted list has each group in one piece, so that one that was
// cut off can be told from a new one by the last object alone.
func (t *Tally) add(o object) {
	t.Objects++
	same := t.last.Kind == o.Kind && t.last.Namespace == o.Namespace && t.Objects > 1
	t.last = o
	switch {
	case t.MoreGroups > 0 || !same && len(t.Groups) == maxGroups:
		t.MoreObjects++
		if !same {
			t.MoreGroups++
		}
		return
	case !same:
		t.Groups = append(t.Groups, Group{Kind: o.Kind, Namespace: o.Namespace})
	}
	g := &t.Groups[len(t.Groups)-1]
	if g.Objects++; len(g.Names) < maxNames {
		g.Names = append(g.Names, o.Name)
	}
}

// compare merges two sorted streams of keys in constant memory. revision is the snapshot's; if
// that is not known, nothing counts as changed.
func compare(ctx context.Context, now iter.Seq2[etcd.Key, error], then iter.Seq2[string, error], revision int64) (*Differences, error) {
	name := func(k etcd.Key) string { return k.Name }
	var d Differences
	for pair, err := range diff.Merge(ctx, name, diff.List[etcd.Key]{What: "the objects in etcd", Items: now},
		diff.List[etcd.Key]{What: "the objects in the snapshot", Items: writtenAt(revision, then)}) {
		switch {
		case err != nil:
			return nil, err
		case !pair.InB:
			d.Vanish.count(pair.Key)
		case !pair.InA:
			d.Return.count(pair.Key)
		// Leases are renewed all the time, and would hide what people have changed.
		case revision > 0 && pair.A.Revision > revision && !strings.HasPrefix(pair.Key, registry+"leases/"):
			d.Changed.count(pair.Key)
		}
	}
	return &d, nil
}

func (t *Tally) count(key string) {
	if o, ok := diff.ParseKey(key); ok {
		t.add(object(o))
	}
}

// writtenAt gives all keys of a list one revision.
func writtenAt(revision int64, names iter.Seq2[string, error]) iter.Seq2[etcd.Key, error] {
	return func(yield func(etcd.Key, error) bool) {
		names(func(name string, err error) bool { return yield(etcd.Key{Name: name, Revision: revision}, err) })
	}
}

// registry is where the API server keeps its objects in etcd.
const registry = diff.Registry

// object is what a key of the API server stands for.
type object diff.Object
