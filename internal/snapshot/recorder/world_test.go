package recorder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

const interval = 10 * time.Second

// world is a cluster and a store. Each revision has two events.
type world struct {
	store.Store
	*Recorder
	t      *testing.T
	config Config
	down   atomic.Bool
	// offset is how far the wall clock was set, in nanoseconds.
	offset atomic.Int64

	mu        sync.Mutex
	clusterID uint64
	// values has that of revision 2 first.
	values    []string
	compacted int64
	// otherBytes is what the database has besides the values.
	otherBytes int64
	// frozen, if it is set, holds up Usage until it is closed.
	frozen chan struct{}
	// onWatch, if it is set, is called with the lock held at the start of a watch, and can refuse it.
	onWatch func() error
	// cutOff fails reads, and stalled sends no more than the first event of a revision.
	cutOff, stalled bool
	watches         []int64
	leaseReads      int
	granted         map[int64]int64
	leasesErr       error
	denies          bool
	authEnabled     bool
	authRevision    uint64
	changed         chan struct{}
}

func now() time.Time { return time.Now().Round(0).UTC() }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// simulate runs a test on a simulated clock, with a recorder that has uploaded revision 2.
func simulate(t *testing.T, budget *Budget, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		identity, err := age.GenerateX25519Identity()
		must(t, err)
		key, err := snapshot.ParseKey([]byte(identity.String()))
		must(t, err)
		w := &world{t: t, clusterID: 1, changed: make(chan struct{})}
		w.Store, err = store.NewFolder(t.TempDir())
		must(t, err)
		w.config = Config{Interval: interval, Budget: budget, Archive: changes.Archive{Store: w, Key: key, Owner: changes.Owner{Namespace: "shop", Cluster: "orders"}, Scratch: t.TempDir()}}
		w.config.Sources = func(context.Context) ([]Source, error) {
			return []Source{{"m-0", func(context.Context) (Member, error) { return member{w}, nil }}}, nil
		}
		w.config.ClockOffset = func() time.Duration { return time.Duration(w.offset.Load()) }
		w.start()
		defer func() {
			w.Close()
			if left, err := os.ReadDir(w.config.Archive.Scratch); len(left) > 0 || budget != nil && budget.Disk.used.Total()+budget.Memory.used.Total() != 0 {
				t.Errorf("left %v (%v), or some of the budget", left, err)
			}
		}()
		w.pass(time.Second)
		w.put(1, "first")
		w.pass(interval - time.Millisecond)
		w.check.send() // An idle period now follows the segment, whichever timer fired first.
		w.pass(time.Millisecond)
		test(w)
	})
}

func (w *world) start() {
	var err error
	w.Recorder, err = Start(w.config)
	must(w.t, err)
}

// restart kills the recorder, changes the cluster, and gives the next recorder an interval.
func (w *world) restart(meanwhile func()) {
	w.Close()
	meanwhile()
	all := w.segments()
	w.config.Tail = &all[len(all)-1]
	w.start()
	w.pass(interval + time.Second)
}

func (w *world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (w *world) change(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *world) put(revisions int, value string) {
	w.change(func() {
		for range revisions {
			w.values = append(w.values, value)
		}
	})
}

func (w *world) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if w.down.Load() {
		return store.Info{}, store.ErrUnreachable
	}
	return w.Store.Put(ctx, name, r)
}

// PutIfAbsent ignores the condition, as some servers do.
func (w *world) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return w.Put(ctx, name, r)
}

func (w *world) segments() []changes.Segment {
	l, err := w.config.Archive.ListSegments(w.t.Context())
	must(w.t, err)
	return l.Segments
}

// has compares the revisions of the segments, which must be readable, and the cause of the only gap.
func (w *world) has(want string, gap error) {
	w.t.Helper()
	var got []string
	for _, s := range w.segments() {
		_, err := w.config.Archive.Resume(w.t.Context(), s)
		must(w.t, err)
		got = append(got, fmt.Sprintf("%d-%d", s.After, s.Last)+map[bool]string{true: " late"}[s.Exact.After(s.From)])
	}
	if s := w.State(); strings.Join(got, ", ") != want || !errors.Is(s.Gap, gap) || s.Gaps > 1 {
		w.t.Errorf("got %q and %+v, want %q and the gap %v", got, s, want, gap)
	}
}

type member struct{ w *world }

func (member) Close() error { return nil }

func (m member) AuthStatus(context.Context) (bool, uint64, error) {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	return m.w.authEnabled, m.w.authRevision, nil
}

func (m member) Leases(context.Context) (map[int64]int64, error) {
	return m.w.granted, m.w.leasesErr
}

func (m member) Position(context.Context) (uint64, int64, error) {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	if m.w.denies {
		return 0, 0, rpctypes.ErrUserEmpty
	}
	if m.w.cutOff {
		return 0, 0, errNoLeader
	}
	return m.w.clusterID, int64(len(m.w.values)) + 1, nil
}

var errNoLeader = errors.New("no leader")

func (m member) Usage(context.Context) (etcd.Usage, error) {
	m.w.mu.Lock()
	usage, frozen := etcd.Usage{Revision: int64(len(m.w.values)) + 1, Bytes: m.w.otherBytes}, m.w.frozen
	for _, value := range m.w.values {
		usage.Bytes += 2 * int64(len(value))
	}
	m.w.mu.Unlock()
	if frozen != nil {
		<-frozen
	}
	return usage, nil
}

func (m member) GrantedTTL(context.Context, int64) (int64, error) {
	m.w.change(func() { m.w.leaseReads++ })
	return 300, nil
}

func (m member) Watch(ctx context.Context, _ uint64, from int64, _ int, received func(int) error) (etcd.Watch, error) {
	w, key := m.w, "a"
	var err error
	w.change(func() {
		w.watches = append(w.watches, from)
		if w.onWatch != nil {
			err = w.onWatch()
		}
	})
	if err != nil {
		return nil, err
	}
	from = max(from, 2)
	event := func(each func(etcd.Event) error) (r etcd.Response, _ error) {
		w.mu.Lock()
		for from > int64(len(w.values))+1 || w.cutOff || w.stalled && key == "b" {
			changed := w.changed
			w.mu.Unlock()
			select {
			case <-changed:
			case <-ctx.Done():
				return r, ctx.Err()
			}
			w.mu.Lock()
		}
		e, compacted := etcd.Event{Key: []byte(key), Value: []byte(w.values[from-2]), ModRevision: from}, from < w.compacted
		r = etcd.Response{Revision: int64(len(w.values)) + 1}
		w.mu.Unlock()
		if key == "b" {
			key, from = "a", from+1
		} else {
			key = "b"
			if err := received(len(e.Value)); err != nil {
				return r, err
			}
		}
		switch {
		case compacted:
			return r, etcd.ErrCompacted
		case string(e.Value) == "fatal":
			return r, etcd.ErrUnreached
		case string(e.Value) == "skipped":
			return r, nil
		case string(e.Value) == "leased":
			e.Lease = 7
		case string(e.Value) == "deleted":
			e.Deleted = true
		case string(e.Value) == "own lease":
			e.Lease = e.ModRevision
		}
		return r, each(e)
	}
	return func(each func(etcd.Event) error) (etcd.Response, error) {
		if r, err := event(each); err != nil {
			return r, err
		}
		return event(each)
	}, nil
}
