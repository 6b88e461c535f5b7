package diff

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
)

// files has the records of each path.
type files map[string][]snapshot.Record

func (f files) Records(_ context.Context, path string, _ snapshot.Query) iter.Seq2[snapshot.Record, error] {
	return func(yield func(snapshot.Record, error) bool) {
		if f[path] == nil {
			yield(snapshot.Record{}, snapshot.ErrChecksum)
		}
		for _, r := range f[path] {
			if !yield(r, nil) {
				return
			}
		}
	}
}

func TestSnapshots(t *testing.T) {
	record := func(key, digest string, revision int64) snapshot.Record {
		return snapshot.Record{Key: []byte(key), Value: []byte(digest), ModRevision: revision}
	}
	f := files{
		"a": {record("/changed", "1", 2), record("/deleted", "1", 3), record("/other-cluster", "1", 4), record("/rewritten", "1", 5)},
		"b": {record("/added", "1", 6), record("/changed", "2", 7), record("/other-cluster", "2", 4), record("/rewritten", "1", 8)},
	}
	var got []Change
	for c, err := range Snapshots(t.Context(), f, Side{Path: "a"}, Side{Path: "b"}, "") {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, c)
	}
	want := []Change{{"/added", Added, 0, 6}, {"/changed", Changed, 2, 7}, {"/deleted", Deleted, 3, 0}, {"/other-cluster", Changed, 4, 4}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	var errs []error
	for _, err := range Snapshots(t.Context(), f, Side{Path: "a"}, Side{Name: "b.db", Path: "damaged"}, "") {
		errs = append(errs, err)
	}
	if len(errs) != 1 || !errors.Is(errs[0], snapshot.ErrChecksum) || errs[0].Error() != "list the keys of b.db: "+snapshot.ErrChecksum.Error() {
		t.Errorf("an unreadable snapshot gives %v", errs)
	}
}

func TestSummary(t *testing.T) {
	var s Summarizer
	for i := range 3 * maxCounted {
		s.Add(Change{Key: fmt.Sprintf("/carts/%d/items", i), Action: Added})
	}
	for _, key := range []string{"/registry/pods/shop/a", "/registry/pods/shop/b", "/registry/minions/cp-a", "plain"} {
		s.Add(Change{Key: key, Action: Deleted})
	}
	want := Summary{Total: Counts{Deleted: 4, Added: 3 * maxCounted}, Groups: []Group{
		{Namespace: "shop", Kind: "pods", Counts: Counts{Deleted: 2}}, {Counts: Counts{Deleted: 1}}, {Kind: "nodes", Counts: Counts{Deleted: 1}},
		{Prefix: "/carts/", Counts: Counts{Added: 3 * maxCounted}},
	}}
	if got := s.Summary(); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestSummaryUnderPrefix(t *testing.T) {
	for prefix, want := range map[string]string{"": "/app/orders/", "/app": "/app/orders/", "/app/orders/": "/app/orders/eu/", "/app/orders/eu/": "/app/orders/eu/"} {
		s := Summarizer{Prefix: prefix}
		s.Add(Change{Key: "/app/orders/eu/17", Action: Changed})
		if got := s.Summary().Groups[0].Prefix; got != want {
			t.Errorf("under %q: got %q, want %q", prefix, got, want)
		}
	}
}

func TestSummaryIsBounded(t *testing.T) {
	var s Summarizer
	for i := range 2 * maxCounted {
		s.Add(Change{Key: fmt.Sprintf("/registry/pods/n%d/web", i), Action: Changed})
	}
	if got := s.Summary(); len(s.groups) != maxCounted || len(got.Groups) != maxListed || got.Other != (Counts{Changed: 2*maxCounted - maxListed}) {
		t.Errorf("%d groups are kept, %d are listed, and the others have %+v", len(s.groups), len(got.Groups), got.Other)
	}
}
