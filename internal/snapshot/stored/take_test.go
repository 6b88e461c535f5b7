package stored

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/etcd"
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

// PutIfAbsent ignores the condition, as some servers do.
func (s slow) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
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

type found struct{ members []snapshot.Member }

func (f found) Inspect(_ context.Context, path string) (snapshot.Inspection, error) {
	file, err := os.Open(path)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	size, sum, err := snapshot.Check(file)
	return snapshot.Inspection{Revision: 7, Size: size, Sum: sum, Members: f.members}, errors.Join(err, file.Close())
}

func (f found) InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error) {
	return f.Inspect(ctx, path)
}

func (found) EventSums(context.Context, string, []int64) (map[int64]snapshot.EventSum, error) {
	return nil, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newBundle returns a Talos secrets bundle and its YAML.
func newBundle(t *testing.T) (*secrets.Bundle, []byte) {
	t.Helper()
	bundle, err := secrets.NewBundle(secrets.NewClock(), config.TalosVersion1_6)
	if err != nil {
		t.Fatal(err)
	}
	data, err := yaml.Marshal(bundle)
	if err != nil {
		t.Fatal(err)
	}
	return bundle, data
}

func newKey(t *testing.T) *snapshot.Key {
	t.Helper()
	_, data := newBundle(t)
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

func TestExternalSnapshotListsTheLiveMembers(t *testing.T) {
	stale := found{[]snapshot.Member{{ID: "b", Learner: true}, {ID: "a", Name: "first"}, {ID: "c", Name: "removed"}}}
	live := etcd.ProbeResult{Revision: 7, Members: []etcd.Listed{
		{ID: 0xb, Name: "joined", PeerURLs: []string{"url"}}, {ID: 0xa, Name: "first"},
	}}
	database := make([]byte, 4096)
	sum := sha256.Sum256(database)
	taking := Taking{Store: newStore(t), Key: newKey(t), Inspector: stale, Scratch: t.TempDir(), Now: time.Now}
	meta := snapshot.Meta{Name: snapshot.SnapshotName(time.Unix(0, 0)), External: &snapshot.External{}}
	_, err := taking.Take(t.Context(), meta, []Source{{
		Open: func(context.Context) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(append(database, sum[:]...))), nil
		},
		Standing: func(context.Context) (Standing, error) { return Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (Quorum, error) { return QuorumOf(live), nil },
	}})
	must(t, err)
	meta, err = (&Beside{Store: taking.Store, Key: taking.Key}).Meta(t.Context(), meta.Name)
	must(t, err)
	if got, want := fmt.Sprint(meta.Members), "[{a first [] false} {b joined [url] false}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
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

func TestSafetySnapshotIsNotOfAMemberThatIsBehind(t *testing.T) {
	type member struct {
		Standing
		hasNoStatus, failsToSend bool
	}
	at := func(leader, applied, committed uint64) member {
		return member{Standing: Standing{Leader: leader, Applied: applied, Committed: committed}}
	}
	broken := member{Standing: Standing{Applied: 30, Committed: 30}, failsToSend: true}
	const behind = "the member's data may be stale: it has applied the Raft log up to index 20, but "
	for name, c := range map[string]struct {
		members     []member
		sent, fails string
	}{
		"the furthest member":    {members: []member{at(0, 10, 10), at(0, 30, 30), at(0, 20, 20)}, sent: "m-1"},
		"another that is as far": {members: []member{broken, at(0, 30, 30)}, sent: "m-1"},
		"the furthest member fails": {
			members: []member{at(0, 20, 20), broken}, fails: "m-0: " + behind + "m-1 has committed index 30; m-1: EOF",
		},
		"entries are not applied yet": {members: []member{at(0, 20, 25)}, fails: "m-0: " + behind + "m-0 has committed index 25"},
		"a member is down":            {members: []member{{hasNoStatus: true, failsToSend: true}, at(0, 20, 20)}, sent: "m-1"},
		"a member has no status":      {members: []member{{hasNoStatus: true}, broken}, fails: "m-0: no status; m-1: EOF"},
		"a quorum without a revision": {members: []member{at(1, 20, 20), at(1, 30, 30)}, sent: "m-1"},
		"a member of another cluster": {members: []member{at(1, 20, 20), at(2, 30, 30)}, sent: "m-0"},
	} {
		t.Run(name, func(t *testing.T) {
			var sources []Source
			var sent, fails string
			for i, m := range c.members {
				name := fmt.Sprint("m-", i)
				sources = append(sources, Source{
					Name:   name,
					Quorum: func(context.Context) (Quorum, error) { return Quorum{}, nil },
					Standing: func(context.Context) (Standing, error) {
						if m.hasNoStatus {
							return Standing{}, errors.New("no status")
						}
						return m.Standing, nil
					},
					Open: func(context.Context) (io.ReadCloser, error) {
						if m.failsToSend {
							return nil, io.EOF
						}
						sent += name
						database := make([]byte, 4096)
						sum := sha256.Sum256(database)
						return io.NopCloser(bytes.NewReader(append(database, sum[:]...))), nil
					},
				})
			}
			taking := Taking{Store: newStore(t), Key: newKey(t), Inspector: found{}, Scratch: t.TempDir(), Now: time.Now}
			taking.WithoutQuorum = true
			meta := snapshot.Meta{Name: snapshot.SnapshotName(time.Unix(0, 0)), UndoOf: "rewind"}
			if _, err := taking.Take(t.Context(), meta, sources); err != nil {
				fails = err.Error()
			}
			if sent != c.sent || fails != c.fails {
				t.Errorf("got a snapshot of %q and the error %q, want %q and %q", sent, fails, c.sent, c.fails)
			}
		})
	}
}

// Only the first pass checks SHA-256, so the upload has to notice a fault of the scratch disk.
func TestFileThatChangesAfterItsCheckIsNotStored(t *testing.T) {
	database := make([]byte, 4096)
	sum := sha256.Sum256(database)
	content, file := slices.Concat(database, sum[:]), &localFile{path: filepath.Join(t.TempDir(), "snapshot")}
	must(t, file.check(bytes.NewReader(content)))
	content[100]++
	must(t, os.WriteFile(file.path, content, 0o600))
	for _, compressed := range []bool{false, true} {
		s, key := newStore(t), newKey(t)
		_, err := file.upload(t.Context(), s, key, snapshot.Meta{Name: "name", Compressed: compressed})
		if _, absent := s.Stat(t.Context(), "name"); !errors.Is(err, snapshot.ErrWorker) || !errors.Is(absent, store.ErrNotFound) {
			t.Errorf("compressed: %t: got %v and %v, want a failure and no object", compressed, err, absent)
		}
	}
}
