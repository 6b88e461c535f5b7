package running

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// Of two that read the same marker, one saves it.
func TestMarkers(t *testing.T) {
	s, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	all, ctx := restore.Markers{Store: s, Key: key}, context.Background()
	if _, _, err := all.Load(ctx); !errors.Is(err, restore.ErrNoMarker) {
		t.Errorf("got %v, want ErrNoMarker", err)
	}
	m := &restore.Marker{Cluster: "prod", Pinned: restore.Pinned{Floor: 1}, State: restoring.State{Step: "Wiping", Nodes: []restore.Node{{Machine: "cp-a"}}, Target: "cp-a"}}
	if _, err := all.Create(ctx, m); err != nil {
		t.Fatal(err)
	}
	if _, err := all.Create(ctx, m); !errors.Is(err, store.ErrExists) {
		t.Errorf("got %v, want ErrExists", err)
	}
	a, version, err := all.Load(ctx)
	if err != nil || a.Sequence != 1 {
		t.Fatalf("got %+v, %v", a, err)
	}
	b, stale, err := all.Load(ctx)
	if err != nil {
		t.Fatal(err)
	}
	a.Owner.Identity, a.Schema = "a", 1
	if version, err = all.Save(ctx, a, version); err != nil {
		t.Fatal(err)
	}
	if is, _, err := all.Load(ctx); err != nil || is.Schema != restore.Schema {
		t.Errorf("got %+v, %v; want the form of the version that saved it", is, err)
	}
	b.Owner.Identity = "b"
	if _, err = all.Save(ctx, b, stale); !errors.Is(err, store.ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
	if err := all.Delete(ctx, stale); !errors.Is(err, store.ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
	if err := errors.Join(all.Delete(ctx, version), all.Delete(ctx, version)); err != nil {
		t.Error(err)
	}
}
