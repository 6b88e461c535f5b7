package stored

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// listedStore lists sorted names, of which only some need a content.
type listedStore struct {
	store.Store
	names    []string
	contents map[string][]byte
}

func (s listedStore) List(context.Context, string) iter.Seq2[store.Info, error] {
	return func(yield func(store.Info, error) bool) {
		for _, name := range s.names {
			if !yield(store.Info{Name: name}, nil) {
				return
			}
		}
	}
}

func (s listedStore) Get(_ context.Context, name string) (io.ReadCloser, store.Info, error) {
	return io.NopCloser(bytes.NewReader(s.contents[name])), store.Info{Name: name}, nil
}

func numberedSnapshot(i int) string { return snapshot.SnapshotName(time.Unix(2e9+int64(i), 0)) }

// wantNewestPairs fails unless the oldest snapshots are omitted, and all later ones have both objects. Either object
// alone would be pruned as a leftover.
func wantNewestPairs(t *testing.T, got Objects, snapshots int) {
	t.Helper()
	omitted := snapshots - len(got.Snapshots)
	if omitted <= 0 || omitted == snapshots || len(got.Metas) != len(got.Snapshots) || got.OmittedBefore != numberedSnapshot(omitted) {
		t.Fatalf("got %d of %d snapshots and %d metadata objects, from %q on", len(got.Snapshots), snapshots, len(got.Metas), got.OmittedBefore)
	}
	for i, object := range got.Snapshots {
		if want := numberedSnapshot(omitted + i); object.Name != want || got.Metas[i].Name != snapshot.MetaName(want) {
			t.Fatalf("got %s and %s, want the objects of %s", object.Name, got.Metas[i].Name, want)
		}
	}
}

func TestFullListingKeepsASnapshotsObjectsTogether(t *testing.T) {
	const snapshots = maxObjects + 10
	var pairs []string
	for i := range snapshots {
		pairs = append(pairs, numberedSnapshot(i), snapshot.MetaName(numberedSnapshot(i)))
	}
	// The leftover decides which of the two lists is full first.
	for _, leftover := range []string{numberedSnapshot(-1), snapshot.MetaName(numberedSnapshot(-1))} {
		got, err := ListObjects(t.Context(), listedStore{names: slices.Concat([]string{leftover}, pairs)})
		must(t, err)
		wantNewestPairs(t, got, snapshots)
	}
}

func TestFullInventoryStillRefusesLateUnsignedMetadata(t *testing.T) {
	const snapshots = 5 * concurrentReads
	key, s := newKey(t), listedStore{contents: map[string][]byte{}}
	for i := range snapshots {
		m := snapshot.Meta{Name: numberedSnapshot(i), TalosClusterID: "mill", Size: 1, PlainSize: 1, Sum: "sum", PlainSum: "sum"}
		data, err := m.Encode()
		if i == 1 {
			data, err = m.Sign(key)
		}
		must(t, err)
		s.names, s.contents[snapshot.MetaName(m.Name)] = append(s.names, m.Name, snapshot.MetaName(m.Name)), data
	}
	read := func(maxWeight int64) Inventory {
		got, err := Reader{Store: s, Key: key, Owns: func(snapshot.Meta) bool { return true }, MaxWeight: maxWeight}.Read(t.Context())
		must(t, err)
		for _, object := range got.Snapshots {
			d, isDescribed := got.Descriptions[object.Name]
			if followsSigned := object.Name > numberedSnapshot(1); !isDescribed || errors.Is(d.Doubt, snapshot.ErrUnsigned) != followsSigned {
				t.Fatalf("with a limit of %d bytes, %s has the description %+v", maxWeight, object.Name, d)
			}
		}
		return got
	}
	wantNewestPairs(t, read(read(1<<20).Weight/2).Objects, snapshots) // The only signed snapshot is among the omitted ones.
}

func TestListingThatRepeatsItselfEndsEarly(t *testing.T) {
	names := slices.Repeat([]string{numberedSnapshot(0)}, maxObjects+1)
	if got, err := ListObjects(t.Context(), listedStore{names: names}); !errors.Is(err, store.ErrSettings) {
		t.Errorf("got %d objects and the error %v", len(got.Snapshots), err)
	}
}
