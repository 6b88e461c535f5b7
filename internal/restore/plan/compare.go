package plan

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/quorate/quorate/internal/etcd"
)

// How much of a difference is kept, whatever its size.
const (
	maxGroups = 200
	maxNames  = 5
)

// errUnsorted means that keys did not come in order, and a comparison would be wrong.
var errUnsorted = errors.New("the keys are not sorted")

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
	same := t.last.kind == o.kind && t.last.namespace == o.namespace && t.Objects > 1
	t.last = o
	switch {
	case t.MoreGroups > 0 || !same && len(t.Groups) == maxGroups:
		t.MoreObjects++
		if !same {
			t.MoreGroups++
		}
		return
	case !same:
		t.Groups = append(t.Groups, Group{Kind: o.kind, Namespace: o.namespace})
	}
	g := &t.Groups[len(t.Groups)-1]
	if g.Objects++; len(g.Names) < maxNames {
		g.Names = append(g.Names, o.name)
	}
}

// compare merges two sorted streams of keys in constant memory. revision is the snapshot's; if
// that is not known, nothing counts as changed.
func compare(ctx context.Context, now iter.Seq2[etcd.Key, error], then iter.Seq2[string, error], revision int64) (*Differences, error) {
	a, stopA := newCursor(now, "in etcd")
	defer stopA()
	b, stopB := newCursor(writtenAt(revision, then), "in the snapshot")
	defer stopB()
	var d Differences
	a.advance()
	b.advance()
	for {
		if err := errors.Join(a.err, b.err, ctx.Err()); err != nil {
			return nil, err
		}
		switch {
		case a.done && b.done:
			return &d, nil
		case b.done || !a.done && a.key < b.key:
			d.Vanish.count(a.key)
			a.advance()
		case a.done || b.key < a.key:
			d.Return.count(b.key)
			b.advance()
		default:
			// Leases are renewed all the time, and would hide what people have changed.
			if revision > 0 && a.revision > revision && !strings.HasPrefix(a.key, registry+"leases/") {
				d.Changed.count(a.key)
			}
			a.advance()
			b.advance()
		}
	}
}

func (t *Tally) count(key string) {
	if o, ok := parseKey(key); ok {
		t.add(o)
	}
}

// writtenAt gives all keys of a list one revision.
func writtenAt(revision int64, names iter.Seq2[string, error]) iter.Seq2[etcd.Key, error] {
	return func(yield func(etcd.Key, error) bool) {
		names(func(name string, err error) bool { return yield(etcd.Key{Name: name, Revision: revision}, err) })
	}
}

// cursor is a place in a sorted list.
type cursor struct {
	next          func() (etcd.Key, error, bool)
	revision      int64
	what, key     string
	started, done bool
	err           error
}

func newCursor(list iter.Seq2[etcd.Key, error], what string) (*cursor, func()) {
	next, stop := iter.Pull2(list)
	return &cursor{next: next, what: what}, stop
}

func (c *cursor) advance() {
	next, err, more := c.next()
	key := next.Name
	c.done, c.revision = !more, next.Revision
	switch {
	case !more:
		return
	case err != nil:
		c.err = fmt.Errorf("list the objects %s: %w", c.what, err)
	case c.started && key <= c.key:
		c.err = fmt.Errorf("list the objects %s: %w: %s after %s", c.what, errUnsorted, key, c.key)
	}
	c.key, c.started = key, true
}

// registry is where the API server keeps its objects in etcd.
const registry = "/registry/"

// object is what a key of the API server stands for.
type object struct{ kind, namespace, name string }

// renamed are the kinds that the API server keeps under another name than the one by
// which they are asked for.
var renamed = map[string]string{"minions": "nodes", "controllers": "replicationcontrollers"}

// bookkeeping are the API server's own records, which are no objects.
var bookkeeping = map[string]bool{"health": true, "masterleases": true, "peerserverleases": true, "ranges": true}

// parseKey reads /registry/[group/]resource/[namespace/]name; a group has a dot in it,
// and those of Kubernetes' first kinds are left out. ok is false for what is no object.
func parseKey(key string) (o object, ok bool) {
	rest, ok := strings.CutPrefix(key, registry)
	if !ok {
		return object{}, false
	}
	parts := strings.Split(rest, "/")
	o.kind, parts = parts[0], parts[1:]
	switch {
	case bookkeeping[o.kind]:
		return object{}, false
	case o.kind == "services" && len(parts) == 3: // specs or endpoints comes in between
		if parts[0] == "endpoints" {
			o.kind = "endpoints"
		}
		parts = parts[1:]
	case strings.Contains(o.kind, ".") && len(parts) > 1:
		o.kind, parts = parts[0]+"."+o.kind, parts[1:]
	case renamed[o.kind] != "":
		o.kind = renamed[o.kind]
	}
	switch len(parts) {
	case 1:
		o.name = parts[0]
	case 2:
		o.namespace, o.name = parts[0], parts[1]
	default:
		return object{}, false
	}
	return o, o.name != ""
}
