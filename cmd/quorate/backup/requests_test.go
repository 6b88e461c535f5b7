package backup

import (
	"context"
	"io"
	"iter"
	"os"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

// countingStore counts the downloads of metadata, and does not list one snapshot.
type countingStore struct {
	store.Store
	omitted   string
	downloads atomic.Int32
}

func (s *countingStore) Get(ctx context.Context, name string) (io.ReadCloser, store.Info, error) {
	if _, isMeta := snapshot.OfMeta(name); isMeta {
		s.downloads.Add(1)
	}
	return s.Store.Get(ctx, name)
}

func (s *countingStore) List(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	return func(yield func(store.Info, error) bool) {
		s.Store.List(ctx, prefix)(func(o store.Info, err error) bool { return o.Name == snapshot.MetaName(s.omitted) || yield(o, err) })
	}
}

func TestMetadataIsReadOnceAndANameNeedsNoListing(t *testing.T) {
	w := newReadWorld(t, nil)
	check(t, os.WriteFile("a.db", sample.Of(t, "/a"), 0o600))
	w.storesFile(twoOClock, "a.db", 2)
	w.storesFile(threeOClock, "a.db", 2)
	base, err := changes.Archive{Store: w.store, Key: w.key}.Describe(t.Context(), twoOClock)
	check(t, err)
	recorded.After(t, w.store, w.key, base, "/recorded")
	counting := &countingStore{Store: w.store, omitted: twoOClock}
	w.store = counting

	w.says(0, "save hourly -n factory --raw --output-file etcd.db", threeOClock)
	if got := counting.downloads.Load(); got != 1 {
		t.Errorf("the metadata was downloaded %d times", got)
	}
	w.says(0, "keys hourly -n factory --revision 3 --snapshot "+twoOClock, "/recorded")
}
