package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/testing/memorystore"
	"github.com/quorate/quorate/internal/testing/sample"
)

// history is what the generator knows of a cluster between two restores.
type history struct {
	testCluster
	host *testHost
	// snapshots and segments are sorted oldest first, and include the deleted ones.
	snapshots []knownSnapshot
	segments  []changes.Segment
	position  changes.Position
	// isReplaced is set after a restore in place. The retention then applies to all of the history.
	isReplaced bool
	// isEmptySuccessor is set if the cluster has started without its predecessor's data.
	isEmptySuccessor bool
}

type knownSnapshot struct {
	name       string
	revision   int64
	kind       snapshot.Kind
	isDisputed bool
}

// generator fills one prefix with a random past. The engines of its clusters take the ordinary snapshots, and prune.
type generator struct {
	t      *testing.T
	random *rand.Rand
	clock  *clocktesting.FakeClock
	store  *memorystore.Store
	// counts has how often something has happened, over all seeds.
	counts map[string]int

	histories          []*history
	current, neighbour *history
	// restoredCopy is nil until a copy runs beside the current cluster.
	restoredCopy    *history
	highestRevision int64
	deleted         map[string]memorystore.Object
	// copiedBack and undeleted have the times at which objects have returned.
	copiedBack, undeleted map[string]time.Time
}

func newGenerator(t *testing.T, seed uint64, cluster snapshot.Meta, counts map[string]int) *generator {
	clock := clocktesting.NewFakeClock(start)
	g := &generator{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), clock: clock, store: memorystore.New(clock), counts: counts,
		deleted: map[string]memorystore.Object{}, copiedBack: map[string]time.Time{}, undeleted: map[string]time.Time{},
	}
	cluster.Revision = 100
	g.current = g.addHistory(testCluster{Meta: cluster, key: sample.Key("own")}, nil)
	neighbour := snapshot.Meta{Namespace: "other", Cluster: cluster.Cluster, EtcdUID: "neighbour", EtcdClusterID: "b", Revision: 100}
	g.neighbour = g.addHistory(testCluster{Meta: neighbour, key: sample.Key(pick(g, "own", "other"))}, nil)
	g.takeSnapshot(g.current)
	g.takeSnapshot(g.neighbour)
	return g
}

func pick[T any](g *generator, choices ...T) T { return choices[g.random.IntN(len(choices))] }

func (g *generator) logf(format string, args ...any) {
	g.t.Helper()
	g.t.Log(g.clock.Now().Format(time.DateTime), fmt.Sprintf(format, args...))
}

// advance moves the clock by more than the skew that the product allows for.
func (g *generator) advance() time.Time {
	g.clock.Step(pick(g, 2*time.Minute, 10*time.Minute, 70*time.Minute))
	return g.clock.Now()
}

func (g *generator) drawPolicy() backup.Policy {
	return backup.Policy{
		Retention:  pick[int32](g, 1, 1, 2, 4),
		Keep:       pick(g, v1alpha1.KeepPolicy{}, v1alpha1.KeepPolicy{}, v1alpha1.KeepPolicy{Daily: 2, Weekly: 2, Monthly: 1}),
		Continuous: pick(g, nil, withWindow(time.Hour), withWindow(time.Hour), withWindow(24*time.Hour)),
	}
}

// addHistory gives the cluster a new backup if host is nil.
func (g *generator) addHistory(c testCluster, host *testHost) *history {
	if c.External != nil {
		c.External = &snapshot.External{Since: g.advance()}
	}
	if host == nil {
		host = newTestHost(g.t, g.store, nil, g.drawPolicy())
	}
	h := &history{testCluster: c, host: host}
	host.cluster = &h.testCluster
	g.histories, g.highestRevision = append(g.histories, h), max(g.highestRevision, c.Revision)
	return h
}

func (h *history) String() string {
	return fmt.Sprintf("%s%s/%s at %d", h.EtcdUID, h.TalosClusterID, h.EtcdClusterID, h.Revision)
}

// step does one random thing, and ends with a cycle of the current cluster's backup.
func (g *generator) step() {
	actions := []struct {
		name   string
		weight int
		do     func()
	}{
		{"write", 6, func() { g.write(g.current) }},
		{"snapshot", 4, func() { g.takeSnapshot(g.current) }},
		{"gap", 2, g.leaveGap},
		{"pause", 2, func() { g.clock.Step(pick(g, 3*time.Hour, 25*time.Hour, week)) }},
		{"other kind", 4, g.addOtherKind},
		{"dispute", 1, func() { g.addSnapshot(snapshot.KindOrdinary, func(m *snapshot.Meta) { m.DataDisputed = true }) }},
		{"restore", 1, g.restore},
		{"recreate", 1, g.recreate},
		{"neighbour", 1, func() { g.takeSnapshot(g.neighbour) }},
		{"put back", 2, g.putBack},
		{"restart", 1, g.current.host.restart},
		{"policy", 1, func() { g.current.host.setPolicy(g.drawPolicy()) }},
	}
	var lots []int
	for i, action := range actions {
		for range action.weight {
			lots = append(lots, i)
		}
	}
	action := actions[pick(g, lots...)]
	g.logf("%s", action.name)
	g.counts[action.name]++
	action.do()
	g.runCycle(g.current)
}

// write adds a revision, which a continuous backup records.
func (g *generator) write(h *history) {
	if h.position.Revision != h.Revision {
		// Only for an Etcd is a snapshot the base of a later chain. A real recorder starts before the snapshot for its chain.
		isAtSnapshot := h.host.Settings.Continuous != nil &&
			slices.ContainsFunc(h.snapshots, func(s knownSnapshot) bool { return s.revision == h.Revision })
		if isAtSnapshot && (h.External != nil || h.TalosClusterID != "") {
			h.Revision++
		}
		h.position = changes.Position{Revision: h.Revision, Time: g.advance()}
	}
	h.Revision++
	g.highestRevision = max(g.highestRevision, h.Revision)
	if h.host.Settings.Continuous == nil {
		return
	}
	var object bytes.Buffer
	writer, err := changes.NewWriter(&object, h.key, h.owner(), h.source(), h.position)
	noError(g.t, err)
	event := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte("key"), ModRevision: h.Revision}}
	noError(g.t, writer.Add([]*mvccpb.Event{event}, changes.Arrival{Time: g.advance()}))
	segment, next, err := writer.Close(g.clock.Now())
	noError(g.t, err)
	noError(g.t, changes.Upload(g.t.Context(), g.store, segment, &object))
	h.segments, h.position = append(h.segments, segment), next
	g.logf("  %s has recorded", h)
}

func (g *generator) leaveGap() {
	g.write(g.current)
	g.current.Revision += 5
	g.write(g.current)
}

func (g *generator) takeSnapshot(h *history) {
	g.write(h)
	g.advance()
	h.host.requestSnapshot()
	g.runCycle(h)
}

func (g *generator) addSnapshot(kind snapshot.Kind, edit func(*snapshot.Meta)) {
	h := g.current
	m := h.describe(g.advance())
	edit(&m)
	h.putSnapshot(g.t, g.store, m)
	h.snapshots = append(h.snapshots, knownSnapshot{m.Name, m.Revision, kind, m.DataDisputed})
	g.counts[fmt.Sprint("kind ", kind)]++
	g.logf("  %s has a snapshot of kind %d", h, kind)
}

// addOtherKind includes the snapshots of a restore that has not taken place.
func (g *generator) addOtherKind() {
	kinds := []snapshot.Kind{snapshot.KindRecordingBase, snapshot.KindSafety, snapshot.KindFirstPart, snapshot.KindDerived}
	if g.current.TalosClusterID == "" {
		kinds = append(kinds, snapshot.KindImported, snapshot.KindImported) // Fewer seeds can have one.
	}
	kind, oldest := pick(g, kinds...), g.current.snapshots[0]
	g.addSnapshot(kind, func(m *snapshot.Meta) {
		switch kind {
		case snapshot.KindSafety:
			m.UndoOf = "canceled"
		case snapshot.KindFirstPart:
			m.MarkFirstPart("canceled")
		case snapshot.KindDerived:
			m.Derived, m.Revision = &snapshot.Derived{From: oldest.name}, oldest.revision
		case snapshot.KindImported:
			m.EtcdUID, m.EtcdClusterID, m.External, m.Revision = "", "", nil, 5000
		default:
			m.ForRecording = true
		}
	})
}

func (g *generator) newID() string { return fmt.Sprint("c", len(g.histories)) }

// restored returns the current cluster as a restore leaves it. A Talos cluster keeps all its IDs.
func (g *generator) restored() testCluster {
	c := g.current.testCluster
	c.Revision = g.highestRevision + snapshot.RevisionBump
	switch {
	case c.External != nil:
		c.EtcdUID = g.newID()
	case c.TalosClusterID != "":
		c.lastRestore = timeline.Restore{Began: g.advance().UnixMilli()}
	default:
		c.EtcdClusterID, c.lastRestore = g.newID(), timeline.Restore{Revision: c.Revision}
	}
	return c
}

func (g *generator) restore() {
	g.current.isReplaced = g.current.External == nil
	if g.current.isReplaced && pick(g, true, true, false) {
		g.addSnapshot(snapshot.KindSafety, func(m *snapshot.Meta) { m.UndoOf, m.Quorum.Answered = "restore", pick(g, true, false) })
	}
	g.current = g.addHistory(g.restored(), g.current.host)
	// Otherwise, the engine has to take a snapshot by itself, and at once.
	if g.current.host.Settings.Continuous != nil || g.current.External != nil {
		g.takeSnapshot(g.current)
	}
}

// recreate replaces the cluster with another one of the same name.
func (g *generator) recreate() {
	c, host, isEmpty := g.restored(), pick(g, g.current.host, nil), pick(g, true, false)
	if c.TalosClusterID != "" {
		c.TalosClusterID, c.key, host = g.newID(), sample.Key(g.newID()), nil
	} else {
		c.EtcdUID = g.newID()
	}
	if isEmpty {
		c.Revision, c.lastRestore = 1, timeline.Restore{}
	}
	g.current = g.addHistory(c, host)
	g.current.isEmptySuccessor = isEmpty && c.TalosClusterID == ""
	g.takeSnapshot(g.current)
}

// startCopy restores the cluster elsewhere, together with its backup. The store shows that the original still runs
// only from the original's next snapshot on.
func (g *generator) startCopy() {
	g.logf("copy")
	c := g.restored()
	if c.EtcdUID != "" && pick(g, true, false) {
		c.EtcdUID = g.newID()
	}
	g.restoredCopy = g.addHistory(c, nil)
	g.current.host.Status.DeepCopyInto(g.restoredCopy.host.Status)
	g.takeSnapshot(g.restoredCopy)
	g.takeSnapshot(g.restoredCopy)
	g.runCycle(g.current)
	g.takeSnapshot(g.current)
}

// putBack returns a pruned snapshot, either as a copy or with its original time.
func (g *generator) putBack() {
	s := pick(g, g.current.snapshots...)
	if g.store.Has(s.name) {
		return
	}
	g.clock.Step(2 * time.Hour)
	isCopy := pick(g, true, false)
	for _, name := range []string{s.name, snapshot.MetaName(s.name)} {
		object := g.deleted[name]
		if isCopy {
			object.Modified, g.copiedBack[name] = g.clock.Now(), g.clock.Now()
		} else {
			g.undeleted[name] = g.clock.Now()
		}
		g.store.PutBack(object)
	}
	g.counts["returned snapshot"]++
	g.logf("  %s has returned; as a copy: %t", s.name, isCopy)
}
