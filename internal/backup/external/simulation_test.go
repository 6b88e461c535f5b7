package external

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/testing/memorystore"
	"github.com/quorate/quorate/internal/testing/sample"
)

// rareHistories are seeds with incidents that the first ones lack.
var rareHistories = []int{
	185, 5561, // A snapshot of the next cluster precedes the last, idle segment of the one that has gone.
	7082, 8567, // The clock of a Talos cluster's copy is ahead of the original's.
	9794,       // The window ends within a chain that has no base.
	2996, 4451, // A step of the clock lets a Talos cluster or its copy prune the other's snapshots.
	691,  // An original without a snapshot outlasts its copy.
	5738, // The snapshot that a timeline continues is pruned.
	7799, // The cluster is replaced after a snapshot that the recorder has not reached.
	229,  // An external cluster returns to the disk from before its last restore.
}

// rareOutages are such seeds in which the recorders are cut off, as they are in every tenth history.
var rareOutages = []int{
	677, 1877, 3485, // The recorder marks a step of the clock after its cluster has gone.
	809, 2957, 3302, // The cluster is replaced, has a snapshot, and returns before the recorder reconnects.
	3060, // A snapshot is taken while segments wait for the store.
}

// TestSimulatedHistories backs up clusters with equal IDs that start empty, return, are copied and are restored, while clocks
// jump, the store fails and the writer restarts. It judges every answer by what the clusters really had; see checkPromises.
// QUORATE_HISTORIES=FIRST-LAST selects other seeds, as make test-histories does.
func TestSimulatedHistories(t *testing.T) {
	first, last, seeds := 1, 150, slices.Concat(rareHistories, rareOutages)
	if selected := os.Getenv("QUORATE_HISTORIES"); selected != "" {
		seeds = nil
		if _, err := fmt.Sscanf(selected, "%d-%d", &first, &last); err != nil {
			t.Fatalf("parse QUORATE_HISTORIES: %v", err)
		}
	}
	key, scratch := sample.Key("simulation"), t.TempDir()
	for seed := first; seed <= last; seed++ {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { simulate(t, uint64(seed), key, scratch) })
		})
	}
}

// simulation is one history.
type simulation struct {
	t       *testing.T
	log     logr.Logger
	random  *rand.Rand
	kind    writerKind
	policy  backup.Policy
	key     *snapshot.Key
	owner   changes.Owner
	scratch string

	truth                 *truth
	objects               *memorystore.Store
	isFull, isUnreachable atomic.Bool
	// isWatchRefused keeps only the recorders from connecting, as when a Talos cluster's etcd port is closed.
	isWatchRefused atomic.Bool
	// sites has the original first, and then its copy, even after that has been stopped.
	sites []*site
	// ended has the original's earlier runs, oldest first. Those from sinceReplaced on have not been replaced on purpose.
	ended         []*run
	sinceReplaced int
	// mayBeInDoubt is set once anything but restarts, restores by Quorate and faults of the clock or the store has happened.
	mayBeInDoubt bool
	// furthestAhead is the largest offset that any clock has had.
	furthestAhead time.Duration

	// The truth's lock guards the fields below.

	snapshots int
	// lacksBase is set for a site whose newest chain has no later snapshot.
	lacksBase map[*site]bool
	// recorded has the last state of each segment. It is true if the segment had a base.
	recorded map[*state]bool
}

func pick[T any](s *simulation, choices ...T) T { return choices[s.random.IntN(len(choices))] }

func newSimulation(t *testing.T, seed uint64, key *snapshot.Key, scratch string) *simulation {
	s := &simulation{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), kind: writerKind(seed % 3), key: key, scratch: scratch, truth: newTruth(),
		owner: changes.Owner{Namespace: "shop", Cluster: "external:main"}, objects: memorystore.New(clock.RealClock{}),
		lacksBase: map[*site]bool{}, recorded: map[*state]bool{},
	}
	s.log = funcr.New(func(name, text string) { t.Log(time.Now().Format(time.TimeOnly), "  ", name, text) }, funcr.Options{})
	if s.kind == talos {
		s.owner = changes.Owner{Namespace: "shop", Cluster: "mill", TalosClusterID: "mill"}
	}
	return s
}

func simulate(t *testing.T, seed uint64, key *snapshot.Key, scratch string) {
	s := newSimulation(t, seed, key, scratch)
	s.policy = backup.Policy{Schedule: "@daily", Retention: pick[int32](s, 1, 1, 3)}
	if pick(s, true, true, true, false) {
		s.policy.Continuous = continuousEvery(5*time.Second, pick(s, time.Minute, time.Hour))
	}
	if seed%7 == 0 && !slices.Contains(slices.Concat(rareHistories, rareOutages), int(seed)) {
		s.policy = s.defaultPolicy()
	}
	defer s.close()
	s.begin(pick(s, 0, 3, 20))
	isOrdinary := pick(s, true, false, false, false)
	// The outages have a generator of their own, so that they change no other step of a history.
	outages, hasOutages := rand.New(rand.NewPCG(seed, 1)), seed%10 == 0 || slices.Contains(rareOutages, int(seed))
	for range 12 {
		if hasOutages && outages.IntN(4) == 0 {
			s.refuseWatches(!s.isWatchRefused.Load())
		}
		s.step(isOrdinary)
		s.pass(pick(s, time.Second, 6*time.Second, 12*time.Second, 20*time.Second))
		s.checkPromises()
	}
	s.settle()
}

// defaultPolicy is that of a backup with only the required fields or flags.
func (s *simulation) defaultPolicy() backup.Policy {
	p := backup.Policy{Schedule: "@hourly", Retention: 48}
	if p.SetKeep(nil); s.kind == command {
		p.Continuous = &v1alpha1.ContinuousBackup{}
	}
	return p
}

// begin starts the original after some writes, and takes its first snapshot.
func (s *simulation) begin(writes int) {
	original := s.newSite("original")
	s.sites = []*site{original}
	s.attach(original, &disk{head: s.truth.states[0], term: 2, index: 4}, writes)
	original.requestSnapshot()
	s.pass(2 * time.Second)
}

func (s *simulation) close() {
	for _, w := range s.sites {
		w.engine.Close()
	}
}

func (s *simulation) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Log(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (s *simulation) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(time.Second) {
		for _, w := range s.sites {
			synctest.Wait()
			if w.run.isOver {
				continue
			}
			if err := w.work(s.t.Context()); err != nil {
				s.t.Fatalf("the cycle of the %s has failed: %v", w.name, err)
			}
		}
	}
	synctest.Wait()
}

func (s *simulation) step(isOrdinary bool) {
	w, last := s.sites[0], s.sites[len(s.sites)-1]
	if !last.run.isOver {
		w = pick(s, w, w, last)
	}
	write := func() { s.write(w, pick(s, 1, 1, 2, 5)) }
	ordinary := []func(){
		write, write, write, write,
		func() { s.logf("the %s requests a snapshot", w.name); w.requestSnapshot() },
		func() { s.logf("the %s requests a snapshot", w.name); w.requestSnapshot() },
		func() { s.compact(w) },
		func() { s.restartEtcd(w) },
		func() { s.setClock(w) },
		func() { s.setClock(w) },
		func() { s.runWithWrongClock(w) },
		s.changeStore,
		s.changeStore,
		func() { s.restartWriter(w) },
		s.restoreWithQuorate,
	}
	if isOrdinary {
		pick(s, ordinary...)()
		return
	}
	others := []func(){s.startEmpty, s.startEmpty, s.returnDisk, s.mountDiskLate, s.mountDiskLate, s.restoreWithOtherTool, s.toggleCopy}
	pick(s, append(ordinary, others...)...)()
}

func (s *simulation) write(w *site, count int) {
	s.truth.change(func() { s.addWrites(w.run.disk, count) })
	s.logf("the %s writes %s", w.name, w.run.head)
}

func (s *simulation) addWrites(d *disk, count int) {
	for range count {
		d.head, d.index = s.truth.add(state{revision: d.head.revision + 1, keys: d.head.keys + 1, parent: d.head}), d.index+1
	}
}

func (s *simulation) compact(w *site) {
	s.logf("the %s is compacted", w.name)
	s.truth.change(func() { w.run.compacted = w.run.head.revision })
}

func (s *simulation) restartEtcd(w *site) {
	s.truth.change(func() {
		w.run.restarts, w.run.term, w.run.index = w.run.restarts+1, w.run.term+1, w.run.index+2
		s.addWrites(w.run.disk, pick(s, 0, 2))
	})
	s.logf("the %s restarts with %s", w.name, w.run.head)
}

func (s *simulation) setClock(w *site) {
	offset := pick(s, 30*24*time.Hour, 30*24*time.Hour, -30*24*time.Hour, 2*time.Hour, -2*time.Hour, -20*time.Second)
	if w.offset.Load() != 0 {
		offset = pick(s, 0, 0, 0, offset)
	}
	s.logf("the clock of the %s is off by %s", w.name, offset)
	w.offset.Store(int64(offset))
	s.furthestAhead = max(s.furthestAhead, offset)
	if pick(s, true, false) {
		w.requestSnapshot()
	}
}

// runWithWrongClock takes one snapshot with a clock that is far ahead, and then one with the previous clock.
func (s *simulation) runWithWrongClock(w *site) {
	const month = 30 * 24 * time.Hour
	s.logf("the clock of the %s is a month ahead for one snapshot", w.name)
	s.furthestAhead = max(s.furthestAhead, time.Duration(w.offset.Load())+month)
	for _, step := range []time.Duration{month, -month} {
		w.offset.Add(int64(step))
		s.write(w, 1)
		w.requestSnapshot()
		s.pass(2 * time.Second)
	}
}

func (s *simulation) changeStore() {
	wasFull, wasUnreachable := s.isFull.Swap(false), s.isUnreachable.Swap(false)
	if !wasFull && !wasUnreachable {
		pick(s, &s.isFull, &s.isFull, &s.isUnreachable).Store(true)
	}
	s.logf("the store is full: %t, unreachable: %t", s.isFull.Load(), s.isUnreachable.Load())
}

// refuseWatches also ends the running ones.
func (s *simulation) refuseWatches(isRefused bool) {
	s.logf("watches are refused: %t", isRefused)
	s.isWatchRefused.Store(isRefused)
	for _, w := range s.sites {
		s.truth.change(func() { w.run.restarts++ })
	}
}

func (s *simulation) restartWriter(w *site) {
	s.logf("the writer of the %s restarts", w.name)
	w.restart()
	s.truth.locked(func() {
		for _, r := range s.truth.runs { // What has waited for the store is lost.
			r.received = nil
		}
	})
}

// attach starts a cluster on a disk. Its clients write before the backup notices.
func (s *simulation) attach(w *site, d *disk, writes int) {
	s.truth.change(func() {
		if w.run != nil {
			w.run.isOver, s.ended = true, append(s.ended, w.run)
		}
		w.run = &run{disk: new(*d), id: int64(len(s.truth.runs))}
		s.truth.runs = append(s.truth.runs, w.run)
		s.addWrites(w.run.disk, writes)
	})
	s.logf("  the %s now has %s", w.name, w.run.head)
	if s.policy.Continuous == nil && pick(s, true, true, false) {
		w.requestSnapshot()
	}
}

func (s *simulation) startEmpty() {
	s.logf("an empty start")
	s.mayBeInDoubt = true
	s.attach(s.sites[0], &disk{head: s.truth.states[0], term: 2, index: 4}, pick(s, 0, 0, 2, 3))
}

func (s *simulation) returnDisk() {
	if len(s.ended) == 0 {
		s.startEmpty()
		return
	}
	s.mount(*pick(s, s.ended[len(s.ended)-1], pick(s, s.ended...)).disk)
}

func (s *simulation) mountDiskLate() {
	s.startEmpty()
	s.pass(25 * time.Second)
	s.mount(*s.ended[len(s.ended)-1].disk)
}

func (s *simulation) mount(d disk) {
	s.logf("the disk with %s returns", d.head)
	d.term, d.index, s.mayBeInDoubt = d.term+1, d.index+2, true
	s.attach(s.sites[0], &d, pick(s, 0, 0, 4, 30))
}

func (s *simulation) restoreWithOtherTool() {
	w := s.sites[0]
	revision := max(w.run.compacted, w.run.head.revision-pick[int64](s, 0, 1, 3))
	d := disk{head: w.run.head.at(revision), term: 2, index: 4, compacted: w.run.compacted}
	s.logf("another tool restores %s", d.head)
	s.mayBeInDoubt = true
	s.attach(w, &d, pick(s, 0, 1, 5))
}

// raised returns a disk as Quorate restores it, with a revision far above all others.
func (s *simulation) raised(from *state) (d *disk) {
	s.truth.locked(func() {
		highest := slices.MaxFunc(s.truth.states, func(a, b *state) int { return int(a.revision - b.revision) }).revision
		mark := s.truth.add(state{revision: highest + snapshot.RevisionBump, keys: from.keys, parent: from, isMark: true})
		d = &disk{head: mark, compacted: mark.revision, term: 2, index: 4}
	})
	return d
}

func (s *simulation) restoreWithQuorate() {
	w := s.sites[0]
	from := w.run.head.at(w.run.head.revision - pick[int64](s, 0, 2))
	s.logf("Quorate restores %s", from)
	s.attach(w, s.raised(from), pick(s, 0, 0, 2))
	s.sinceReplaced = len(s.ended)
	if s.kind == talos {
		w.lastRestore.Began = w.Now().UnixMilli()
		w.RequestCycle(0)
	}
}

// toggleCopy restores the cluster elsewhere together with its backup, or stops that copy.
func (s *simulation) toggleCopy() {
	s.mayBeInDoubt = true
	if len(s.sites) > 1 {
		s.logf("the copy stops")
		s.sites[1].engine.Close()
		s.truth.change(func() { s.sites[1].run.isOver, s.sites[1].run.received = true, nil })
		return
	}
	s.logf("a copy starts")
	w := s.newSite("copy")
	if s.kind != command {
		s.sites[0].input.Status.DeepCopyInto(w.input.Status)
	}
	w.lastRestore.Began, s.sites = w.Now().UnixMilli(), append(s.sites, w)
	s.attach(w, s.raised(s.sites[0].run.head), 1)
	w.requestSnapshot()
}

// settle ends all faults, and gives the backups the time that they need.
func (s *simulation) settle() {
	s.logf("the store works, and hours pass")
	s.isFull.Store(false)
	s.isUnreachable.Store(false)
	s.isWatchRefused.Store(false)
	s.pass(12 * time.Second)
	for _, w := range s.sites {
		w.offset.Store(int64(s.furthestAhead + 7*time.Hour)) // That ends every pause between two snapshots.
		w.RequestCycle(0)
	}
	s.pass(40 * time.Second)
	s.checkPromises()
	s.checkSettled()
}
