package external

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// All simulated clusters have this ID, as etcds with default flags do.
const simulatedID = 0xc1

// state is the data of a cluster after one write, which adds a key with a value that no other write has.
type state struct {
	id, revision, keys int64
	parent             *state
	// isMark is set if a restore has raised the revision, which is no event.
	isMark bool
}

// at returns the last state on the way to this one whose revision is not higher.
func (s *state) at(revision int64) *state {
	for s.revision > revision && s.parent != nil {
		s = s.parent
	}
	return s
}

// contains reports whether a state came from another one, or is that state.
func (s *state) contains(other *state) bool { return s.at(other.revision) == other }

func (s *state) String() string { return fmt.Sprintf("state %d at revision %d", s.id, s.revision) }

func (s *state) event() etcd.Event {
	text := []byte(strconv.FormatInt(s.id, 10))
	return etcd.Event{Key: text, Value: text, CreateRevision: s.revision, ModRevision: s.revision, Version: 1}
}

func (s *state) sum() (sum snapshot.EventSum) {
	if e := s.event(); s.parent != nil && !s.isMark {
		kv := &mvccpb.KeyValue{Key: e.Key, Value: e.Value, CreateRevision: s.revision, ModRevision: s.revision, Version: 1}
		_ = changes.AddEvent(&sum, &mvccpb.Event{Kv: kv}) // It has a key.
	}
	return sum
}

// truth has every state that any cluster has had. It also plays the snapshot worker, whose files name a state.
type truth struct {
	changes.Rebuilder

	mu     sync.Mutex
	states []*state
	// changed is closed and replaced after each change of a cluster.
	changed chan struct{}
	runs    []*run
}

func newTruth() *truth { return &truth{states: []*state{{revision: 1}}, changed: make(chan struct{})} }

func (t *truth) change(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	do()
	close(t.changed)
	t.changed = make(chan struct{})
}

func (t *truth) locked(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	do()
}

// add needs the lock.
func (t *truth) add(s state) *state {
	s.id = int64(len(t.states))
	t.states = append(t.states, &s)
	return &s
}

// stateOf returns the state that a recorded event has made.
func (t *truth) stateOf(e snapshot.Entry) (s *state, _ error) {
	var kv mvccpb.KeyValue
	if err := proto.Unmarshal(e.Data, &kv); err != nil {
		return nil, err
	}
	id, err := strconv.Atoi(string(kv.Value))
	t.locked(func() { s = t.states[id] })
	return s, err
}

// image is the content of a simulated snapshot.
type image struct{ State, Compacted, Run int64 }

func (i image) bytes() []byte {
	page := make([]byte, 4096)
	_, _ = binary.Encode(page, binary.BigEndian, i) // The page is large enough.
	sum := sha256.Sum256(page)
	return append(page, sum[:]...)
}

func (t *truth) open(path string) (i image, s *state, _ error) {
	data, err := os.ReadFile(path)
	if err == nil {
		_, err = binary.Decode(data, binary.BigEndian, &i)
	}
	t.locked(func() { s = t.states[i.State] })
	return i, s, err
}

// Inspect reports the state as the digest, and the run as the cluster version, so that the metadata shows both.
func (t *truth) Inspect(_ context.Context, path string) (snapshot.Inspection, error) {
	i, s, err := t.open(path)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	size, sum, err := snapshot.Check(bytes.NewReader(i.bytes()))
	return snapshot.Inspection{
		Revision: s.revision, Compacted: i.Compacted, Keys: s.keys, Digest: fmt.Sprint(s.id), ClusterVersion: fmt.Sprint(i.Run),
		Size: size, Sum: sum,
	}, err
}

func (t *truth) InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error) {
	return t.Inspect(ctx, path)
}

func (t *truth) EventSums(_ context.Context, path string, revisions []int64) (map[int64]snapshot.EventSum, error) {
	i, s, err := t.open(path)
	sums := map[int64]snapshot.EventSum{}
	for _, revision := range revisions {
		sums[revision] = snapshot.EventSum{}
		if then := s.at(revision); then.revision == revision && revision >= i.Compacted {
			sums[revision] = then.sum()
		}
	}
	return sums, err
}

var errMixture = errors.New("the changes give a state that never existed")

// Rebuild notices no more than the real worker does, which compares only the events of the base's own revision.
func (t *truth) Rebuild(_ context.Context, path, entries string, revision int64) (snapshot.Inspection, error) {
	i, s, err := t.open(path)
	if err != nil {
		return snapshot.Inspection{}, err
	}
	if entries == "" && revision < i.Compacted {
		return snapshot.Inspection{}, snapshot.ErrRevision
	}
	s = s.at(revision)
	data, _ := os.ReadFile(entries) // A rewind has none.
	for e, err := range snapshot.Entries(bytes.NewReader(data), int64(len(data))) {
		if err != nil || !e.IsEvent() {
			continue
		}
		switch next, err := t.stateOf(e); {
		case err != nil:
			return snapshot.Inspection{}, err
		case next.revision == s.revision && next != s && s.revision > i.Compacted:
			return snapshot.Inspection{}, snapshot.ErrDiverged
		case next.revision == s.revision:
		case next.parent != s:
			return snapshot.Inspection{}, fmt.Errorf("%w: %s follows %s", errMixture, next, s)
		default:
			s = next
		}
	}
	return snapshot.Inspection{Revision: s.revision, Keys: s.keys, Digest: fmt.Sprint(s.id), Size: int64(len(i.bytes()))}, nil
}

// disk is a data directory.
type disk struct {
	head             *state
	compacted, index int64
	term             uint64
}

// run is the period in which a cluster has one disk. The truth's lock guards it.
type run struct {
	*disk
	id int64
	// restarts ends the watches when it changes.
	restarts int
	isOver   bool
	// received is the last state that a running watch has passed on as it happened.
	received *state
	// stored is the newest state that the store has got from this run. The snapshots of all runs are numbered from 1.
	stored                      *state
	firstSnapshot, lastSnapshot int
}

// member is a connection to a run.
type member struct {
	*truth
	run      *run
	restarts int
	// delivered notes which run has last sent each state.
	delivered map[*state]*run
}

// read fails if the connection is lost.
func (m member) read(do func(*disk)) (err error) {
	m.locked(func() {
		if m.run.isOver || m.run.restarts != m.restarts {
			err = etcd.ErrUnreached
			return
		}
		do(m.run.disk)
	})
	return err
}

func (m member) Position(context.Context) (_ uint64, revision int64, _ error) {
	err := m.read(func(d *disk) { revision = d.head.revision })
	return simulatedID, revision, err
}

func (m member) Usage(context.Context) (u etcd.Usage, _ error) {
	err := m.read(func(d *disk) { u = etcd.Usage{Revision: d.head.revision, Bytes: 1} })
	return u, err
}

func (m member) snapshot(context.Context) (io.ReadCloser, error) {
	var i image
	err := m.read(func(d *disk) { i = image{d.head.id, d.compacted, m.run.id} })
	return io.NopCloser(bytes.NewReader(i.bytes())), err
}

func (member) GrantedTTL(context.Context, int64) (int64, error) { return 0, nil }
func (member) Leases(context.Context) (map[int64]int64, error)  { return nil, nil }
func (member) AuthStatus(context.Context) (bool, uint64, error) { return false, 0, nil }
func (member) Close() error                                     { return nil }

func (m member) Watch(ctx context.Context, _ uint64, from int64, _ int, _ func(int) error) (etcd.Watch, error) {
	began := time.Now()
	return func(each func(etcd.Event) error) (etcd.Response, error) {
		for {
			var due []*state
			var changed chan struct{}
			var now disk
			err := m.read(func(d *disk) {
				now, changed = *d, m.changed
				for s := d.head; s.revision >= from && s.parent != nil && !s.isMark; s = s.parent {
					due, m.delivered[s] = append(due, s), m.run
				}
			})
			switch {
			case err != nil:
				return etcd.Response{}, err
			case from < now.compacted:
				return etcd.Response{}, etcd.ErrCompacted
			case len(due) > 0:
				from = now.head.revision + 1
				return etcd.Response{Revision: now.head.revision}, m.send(due, each, time.Now().After(began))
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return etcd.Response{}, ctx.Err()
			}
		}
	}, nil
}

// send takes the states with the newest first.
func (m member) send(states []*state, each func(etcd.Event) error, isLive bool) error {
	for _, s := range slices.Backward(states) {
		if err := each(s.event()); err != nil {
			return err
		}
	}
	if isLive {
		m.locked(func() { m.run.received = states[0] })
	}
	return nil
}
