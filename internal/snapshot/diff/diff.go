package diff

import (
	"bytes"
	"context"
	"iter"

	"github.com/quorate/quorate/internal/snapshot"
)

// Action is what happened to a key between two snapshots.
type Action string

// A key that was rewritten with the same value has not changed.
const (
	Added   Action = "added"
	Changed Action = "changed"
	Deleted Action = "deleted"
)

// Change is a key that differs between two snapshots.
type Change struct {
	// Key may be binary.
	Key    string
	Action Action
	// Before and After are the revisions of the key's last write in each snapshot, or 0 where it is missing.
	Before, After int64
}

// Reader reads snapshots. A snapshot.Worker is one.
type Reader interface {
	Records(ctx context.Context, path string, q snapshot.Query) iter.Seq2[snapshot.Record, error]
}

// Side is an unencrypted snapshot at a revision, or at its last one if that is 0. Name is for errors.
type Side struct {
	Name, Path string
	Revision   int64
}

// Snapshots returns the changes under a prefix from one snapshot to another, sorted by key. No value leaves the
// workers. It runs two of them at once, so ctx must not come from snapshot.WithShare. An error ends the sequence.
func Snapshots(ctx context.Context, r Reader, before, after Side, prefix string) iter.Seq2[Change, error] {
	list := func(s Side) List[snapshot.Record] {
		return List[snapshot.Record]{"the keys of " + s.Name, r.Records(ctx, s.Path, snapshot.Query{Prefix: prefix, Revision: s.Revision, Digests: true})}
	}
	return func(yield func(Change, error) bool) {
		for p, err := range Merge(ctx, func(r snapshot.Record) string { return string(r.Key) }, list(before), list(after)) {
			c := Change{Key: p.Key, Action: Changed, Before: p.A.ModRevision, After: p.B.ModRevision}
			switch {
			case err != nil:
				c = Change{}
			case !p.InA:
				c.Action = Added
			case !p.InB:
				c.Action = Deleted
			case bytes.Equal(p.A.Value, p.B.Value):
				continue
			}
			if !yield(c, err) {
				return
			}
		}
	}
}
