package offline

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

var errKilled = errors.New("the process was killed")

// fuse lets a number of calls through, and then kills the process: no later call has any effect.
type fuse struct {
	mu   sync.Mutex
	left int
	at   string
	kill func()
}

func (f *fuse) pass(call string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left--; f.left >= 0 {
		return nil
	}
	if f.at == "" {
		f.at = call
	}
	f.kill()
	return errKilled
}

// fusedStore passes its writes through a fuse.
type fusedStore struct {
	store.Store
	*fuse
}

func (s fusedStore) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if err := s.pass("put " + name); err != nil {
		return store.Info{}, err
	}
	return s.Store.Put(ctx, name, r)
}

// PutIfAbsent ignores the condition, as some servers do.
func (s fusedStore) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

func (s fusedStore) Create(ctx context.Context, name string, data []byte) (store.Version, error) {
	if err := s.pass("create " + name); err != nil {
		return "", err
	}
	return s.Store.Create(ctx, name, data)
}

func (s fusedStore) Replace(ctx context.Context, name string, data []byte, v store.Version) (store.Version, error) {
	if err := s.pass("replace " + name); err != nil {
		return "", err
	}
	return s.Store.Replace(ctx, name, data, v)
}

func (s fusedStore) Remove(ctx context.Context, name string, v store.Version) error {
	if err := s.pass("remove " + name); err != nil {
		return err
	}
	return s.Store.Remove(ctx, name, v)
}

func (s fusedStore) Delete(ctx context.Context, name string) error {
	if err := s.pass("delete " + name); err != nil {
		return err
	}
	return s.Store.Delete(ctx, name)
}

// The command is killed before each of its calls in turn, and is then typed again.
func TestCrashMatrixOfARecovery(t *testing.T) {
	step := 1
	if testing.Short() {
		step = 5
	}
	var points []string
	for calls := 0; ; calls += step {
		r, n := lostQuorum(t)
		recoverQuorum(r)
		withoutBackup(t, r)
		r.Limits.Doubt = r.Limits.Poll // A wipe that the killed command has only recorded is repeated at once.
		ctx, kill := context.WithCancel(t.Context())
		f, killed := &fuse{left: calls, kill: kill}, *r
		killed.Store = fusedStore{r.Store, f}
		check := func(call string) {
			if strings.HasPrefix(call, "reset") && !slices.Contains(safetyRevisions(t, r.Store, r.Key), 41) {
				t.Errorf("killed at %s: %s without a copy", f.at, call)
			}
		}
		n.onCall = func(call string) error {
			check(call)
			return f.pass(call)
		}
		if plan, err := killed.Prepare(ctx); err == nil {
			_, _ = killed.Run(ctx, plan)
		}
		if kill(); f.at == "" {
			break
		}
		points = append(points, f.at)
		n.onCall = func(call string) error {
			check(call)
			return nil
		}
		_, _, noMarker := r.markers().Load(t.Context())
		if hasEnded := n.recovered && noMarker != nil; !hasEnded {
			if result, _, err := run(t, r); err != nil || result.Outcome != running.Done {
				t.Fatalf("killed at call %d, %s: %v, %+v", calls, f.at, err, result)
			}
		}
		_, _, err := r.markers().Load(t.Context())
		if !errors.Is(err, restore.ErrNoMarker) || keysIn(t, n.uploaded) != 40 || count(n.asked, "reset "+cp2) != 1 {
			t.Errorf("killed at call %d, %s: the marker: %v, the calls: %v", calls, f.at, err, n.asked)
		}
	}
	t.Logf("%d points: %q", len(points), points)
	if !testing.Short() {
		wantAll(t, strings.Join(points, "\n"), "read "+cp2, "put etcd-2", "put etcd-restore-", "create "+snapshot.MarkerName, "reset "+cp2,
			"recover "+cp1, "bootstrap "+cp1, "remove "+snapshot.MarkerName)
	}
}
