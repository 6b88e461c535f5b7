// Package diff compares sorted lists of etcd's keys in constant memory, and summarizes the differences.
package diff

import (
	"context"
	"errors"
	"fmt"
	"iter"
)

// errUnsorted means that keys did not come in order, and a comparison would be wrong.
var errUnsorted = errors.New("the keys are not sorted")

// List is sorted by key. What names its items in errors, such as "the objects in etcd".
type List[T any] struct {
	What  string
	Items iter.Seq2[T, error]
}

// Pair has the items of one key in two lists. At least one of them has the key.
type Pair[T any] struct {
	Key      string
	A, B     T
	InA, InB bool
}

// Merge returns a pair for each key of two lists, in order. An error ends the sequence.
func Merge[T any](ctx context.Context, keyOf func(T) string, listA, listB List[T]) iter.Seq2[Pair[T], error] {
	return func(yield func(Pair[T], error) bool) {
		a, stopA := newCursor(listA, keyOf)
		defer stopA()
		b, stopB := newCursor(listB, keyOf)
		defer stopB()
		for p := (Pair[T]{InA: true, InB: true}); ; {
			err := ctx.Err()
			if err == nil && p.InA {
				err = a.advance()
			}
			if err == nil && p.InB {
				err = b.advance()
			}
			if err != nil {
				yield(Pair[T]{}, err)
				return
			}
			p = Pair[T]{InA: !a.done && (b.done || a.key <= b.key), InB: !b.done && (a.done || b.key <= a.key)}
			if p.InA {
				p.Key, p.A = a.key, a.item
			}
			if p.InB {
				p.Key, p.B = b.key, b.item
			}
			if a.done && b.done || !yield(p, nil) {
				return
			}
		}
	}
}

// cursor is a place in a sorted list.
type cursor[T any] struct {
	next          func() (T, error, bool)
	keyOf         func(T) string
	item          T
	what, key     string
	started, done bool
}

func newCursor[T any](list List[T], keyOf func(T) string) (*cursor[T], func()) {
	next, stop := iter.Pull2(list.Items)
	return &cursor[T]{next: next, keyOf: keyOf, what: list.What}, stop
}

func (c *cursor[T]) advance() error {
	item, err, more := c.next()
	c.done = !more
	if c.done {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list %s: %w", c.what, err)
	}
	key := c.keyOf(item)
	if c.started && key <= c.key {
		return fmt.Errorf("list %s: %w: %s after %s", c.what, errUnsorted, key, c.key)
	}
	c.item, c.key, c.started = item, key, true
	return nil
}
