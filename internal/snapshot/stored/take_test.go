package stored

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// slow is a store that is asked to take a snapshot only when etcd is let go.
type slow struct {
	store.Store
	t       *testing.T
	reading *bool
}

func (s slow) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if *s.reading {
		s.t.Errorf("while %s is stored, etcd's snapshot is still open", name)
	}
	return s.Store.Put(ctx, name, r)
}

// open is a snapshot of etcd that is being read.
type open struct {
	io.Reader
	reading *bool
}

func (o open) Close() error {
	*o.reading = false
	return nil
}

type found struct{}

func (found) Inspect(_ context.Context, path string) (snapshot.Inspection, error) {
	file, err := os.Open(path)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	size, sum, err := snapshot.Check(file)
	return snapshot.Inspection{Revision: 7, Size: size, Sum: sum}, errors.Join(err, file.Close())
}

func newKey(t *testing.T) *snapshot.Key {
	t.Helper()
	bundle, err := secrets.NewBundle(secrets.NewClock(), config.TalosVersion1_6)
	if err != nil {
		t.Fatal(err)
	}
	data, err := yaml.Marshal(bundle)
	if err != nil {
		t.Fatal(err)
	}
	key, err := snapshot.DeriveKey(data)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func newStore(t *testing.T) store.Store {
	t.Helper()
	s, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A store that takes long keeps no snapshot of etcd open, for etcd's database would grow.
func TestEtcdIsLetGoBeforeTheStoreIsAsked(t *testing.T) {
	key, folder := newKey(t), newStore(t)
	database, reading, scratch := make([]byte, 4096), false, t.TempDir()
	sum := sha256.Sum256(database)
	taking := Taking{Store: slow{folder, t, &reading}, Key: key, Inspector: found{}, Scratch: scratch, Now: time.Now}
	taken, err := taking.Take(t.Context(), snapshot.Meta{Name: snapshot.SnapshotName(time.Unix(0, 0))}, []Source{{
		Name: "m-0",
		Open: func(context.Context) (io.ReadCloser, error) {
			reading = true
			return open{bytes.NewReader(append(database, sum[:]...)), &reading}, nil
		},
		Standing: func(context.Context) (Standing, error) { return Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (Quorum, error) { return Quorum{Revision: 7}, nil },
	}})
	if err != nil || taken.Revision != 7 {
		t.Errorf("got %+v, %v", taken, err)
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("%v is left on the disk, %v", left, err)
	}
}

// swapping is a store that returns the object "other" for any name.
type swapping struct{ store.Store }

func (s swapping) Get(ctx context.Context, _ string) (io.ReadCloser, store.Info, error) {
	return s.Store.Get(ctx, "other")
}

// The worker inspects the local file, so only the comparison shows what the store has.
func TestDownloadMustEqualTheInspectedFile(t *testing.T) {
	filledWith := func(b byte) io.ReadCloser {
		database := bytes.Repeat([]byte{b}, 4096)
		sum := sha256.Sum256(database)
		return io.NopCloser(bytes.NewReader(append(database, sum[:]...)))
	}
	taking := Taking{Store: swapping{newStore(t)}, Key: newKey(t), Inspector: found{}, Scratch: t.TempDir(), Now: time.Now}
	if _, _, err := Put(t.Context(), taking.Store, "other", filledWith(1), taking.Key); err != nil {
		t.Fatal(err)
	}
	source := Source{Open: func(context.Context) (io.ReadCloser, error) { return filledWith(2), nil }}
	if _, err := taking.store(t.Context(), snapshot.Meta{Name: snapshot.SnapshotName(time.Unix(0, 0))}, source); !errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("got %v, want %v", err, snapshot.ErrDamaged)
	}
}

// The next member's snapshot has the same name, and an immutable store would refuse it.
func TestRejectedSnapshotIsNotStored(t *testing.T) {
	database := make([]byte, 4096)
	sum := sha256.Sum256(database)
	taking := Taking{Store: newStore(t), Key: newKey(t), Inspector: found{}, Scratch: t.TempDir(), Now: time.Now}
	_, err := taking.Take(t.Context(), snapshot.Meta{Name: snapshot.SnapshotName(time.Unix(0, 0))}, []Source{{
		Open: func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(append(database, sum[:]...))), nil
		},
		Standing: func(context.Context) (Standing, error) { return Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (Quorum, error) { return Quorum{Revision: 8}, nil },
	}})
	if !errors.Is(err, ErrBehind) {
		t.Errorf("got %v, want %v", err, ErrBehind)
	}
	for info, err := range taking.Store.List(t.Context(), "") {
		t.Errorf("the store has %s (%v)", info.Name, err)
	}
}
