package external

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"iter"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// writerKind is what backs a simulated cluster up.
type writerKind int

const (
	// A command loses its status when it restarts, and a resource keeps it. A Talos backup has no Tracker.
	command writerKind = iota
	resource
	talos
)

const simulatedURL = "http://etcd.example.com:2379"

// site is a cluster with its backup, which runs the real engine, recorder and tracker on a clock of its own.
type site struct {
	engine.NoOperator
	*simulation
	name string
	// run is guarded by the truth's lock.
	run         *run
	lastRestore timeline.Restore
	offset      atomic.Int64

	engine  *engine.Engine
	input   engine.Input
	tracker *Tracker
	source  Source
	// cycleAt is in Unix nanoseconds.
	cycleAt   atomic.Int64
	refreshAt time.Time
	delivered map[*state]*run
}

func (s *simulation) newSite(name string) *site {
	w := &site{simulation: s, name: name, delivered: map[*state]*run{}}
	w.input = engine.Input{
		Environment: engine.Environment{
			Clock: w, ClockOffset: func() time.Duration { return time.Duration(w.offset.Load()) }, Inspector: s.truth, Scratch: s.scratch,
			Pool: snapshot.Etcds, Log: s.log.WithName(name),
		},
		Settings: engine.Settings{Policy: s.policy, Created: time.Now(), RestoreCommand: func(timeline.State) string { return "" }},
		Source:   w, Host: w, Listener: w, Status: &engine.Status{}, Saved: &engine.Status{},
	}
	if s.kind == command {
		w.input.Settings.Writer, w.input.Settings.IsCommand = name, true
	}
	w.restart()
	return w
}

func (w *site) Now() time.Time                  { return time.Now().Round(0).Add(time.Duration(w.offset.Load())) }
func (w *site) Since(t time.Time) time.Duration { return w.Now().Sub(t) }

func (w *site) restart() {
	if w.engine != nil {
		w.engine.Close()
	}
	w.engine, w.tracker, w.input.Cache = &engine.Engine{}, nil, &backup.Cache{}
	if w.kind == command {
		w.input.Status, w.input.Saved, w.input.Settings.Request, w.input.Settings.Created = &engine.Status{}, &engine.Status{}, "", w.Now()
	}
	w.cycleAt.Store(0)
}

func (w *site) requestSnapshot() {
	w.input.Settings.Request = time.Now().String()
	w.cycleAt.Store(0)
}

// work does what the command and the controllers do when it is due.
func (w *site) work(ctx context.Context) error {
	if w.tracker != nil && !time.Now().Before(w.refreshAt) {
		if w.refreshAt = time.Now().Add(TrackEvery); w.tracker.Refresh(ctx) {
			w.cycleAt.Store(0)
		}
	}
	if time.Now().UnixNano() < w.cycleAt.Load() {
		return nil
	}
	w.cycleAt.Store(time.Now().Add(engine.RelistEvery).UnixNano())
	_ = w.SaveStatus(ctx) // It never fails.
	again, err := w.engine.Run(ctx, w.input)
	w.RequestCycle(again)
	return err
}

func (w *site) RequestCycle(within time.Duration) {
	for at := time.Now().Add(within).UnixNano(); ; {
		if was := w.cycleAt.Load(); was <= at || w.cycleAt.CompareAndSwap(was, at) {
			return
		}
	}
}

func (w *site) connect() (m member) {
	w.truth.locked(func() { m = member{w.truth, w.run, w.run.restarts, w.delivered} })
	return m
}

func (w *site) readProgress(context.Context, etcd.Options) (p etcd.Progress, _ error) {
	err := w.connect().read(func(d *disk) {
		p = etcd.Progress{Version: "3.6.0", Term: d.term, MinOffset: d.index - d.head.revision, MaxOffset: d.index - d.head.revision}
		p.ProbeResult = etcd.ProbeResult{
			ClusterID: simulatedID, MemberID: 1, Leader: 1, Revision: d.head.revision, Members: []etcd.Listed{{ID: 1}},
		}
	})
	return p, err
}

func (w *site) Open(ctx context.Context) error {
	if w.kind == talos {
		return nil
	}
	if w.tracker == nil {
		catalog, err := w.Repository().List(ctx)
		if err != nil {
			return err
		}
		known := Known{Catalog: catalog}
		if w.kind == command {
			known = KnownToWriter(catalog, w.name)
		} else if listed := w.input.Status.Snapshots; len(listed) > 0 {
			known.LastListed = listed[0].Name
		}
		w.tracker = NewTracker(known, w.readProgress, w)
	}
	w.source = w.tracker.Survey(ctx, []string{simulatedURL}, Credentials{})
	return nil
}

func (w *site) Repository() backup.Repository {
	return backup.Open(&siteStore{w.objects, w}, w.key, w.owner)
}

// connector returns a function that checks the cluster as Source does before each use of a member.
func (w *site) connector() func(context.Context) (member, error) {
	tracker, id := w.tracker, w.source.cluster.history.id
	return func(ctx context.Context) (m member, err error) {
		if m = w.connect(); tracker != nil {
			_, err = tracker.verify(ctx, id, simulatedURL)
		}
		return m, err
	}
}

func (w *site) Cluster() (engine.Cluster, bool) {
	cluster, exists := engine.Cluster{
		Source: changes.Source{EtcdClusterID: string(etcd.FormatID(simulatedID))}, Quota: engine.DefaultQuota, LastRestore: w.lastRestore,
	}, true
	if w.kind != talos {
		if cluster, exists = w.source.Cluster(); w.tracker == nil {
			return engine.Cluster{}, false
		}
	}
	connect := w.connector()
	cluster.Members = func(context.Context) ([]recorder.Source, error) {
		if w.isWatchRefused.Load() {
			return nil, io.ErrClosedPipe
		}
		return []recorder.Source{{Connect: func(ctx context.Context) (recorder.Member, error) { return connect(ctx) }}}, nil
	}
	return cluster, exists
}

func (w *site) CheckAvailable(ctx context.Context) error {
	if w.kind == talos {
		return nil
	}
	return w.source.CheckAvailable(ctx)
}

func (w *site) Members(ctx context.Context, meta *snapshot.Meta) ([]stored.Source, error) {
	if meta.TalosClusterID = w.owner.TalosClusterID; w.kind != talos {
		if _, err := w.source.Members(ctx, meta); err != nil {
			return nil, err
		}
	}
	m, err := w.connector()(ctx)
	return []stored.Source{{
		Open:     m.snapshot,
		Standing: func(context.Context) (stored.Standing, error) { return stored.Standing{Leader: 1}, err },
		Quorum: func(ctx context.Context) (stored.Quorum, error) {
			id, revision, err := m.Position(ctx)
			return stored.Quorum{ClusterID: id, Revision: revision}, err
		},
	}}, nil
}

func (w *site) SaveStatus(context.Context) error {
	_, _ = w.engine.DescribeRecording(w.input.Status, w.policy, w.Now()) // Only the status is of interest.
	w.input.Status.DeepCopyInto(w.input.Saved)
	return nil
}

func (w *site) Report(ctx context.Context, _ *engine.Outcome) error { return w.SaveStatus(ctx) }

func (w *site) ReportGaps(_, _ string, _ int, text string) { w.input.Log.Info(text) }

func (w *site) CurrentKey(context.Context) (*snapshot.Key, error) { return w.key, nil }

func (*site) WatchForWork() func(context.Context) bool {
	return func(context.Context) bool { return false }
}

func (*site) Announce(context.Context, string) error                           { return nil }
func (*site) CountAttempt(time.Duration, error)                                {}
func (*site) Pinned(context.Context, *backup.Catalog) (map[string]bool, error) { return nil, nil }
func (*site) IsTargeted(context.Context) (bool, error)                         { return false, nil }
func (*site) RecordingChanged(context.Context)                                 {}
func (*site) SecondPartIsReady()                                               {}

func continuousEvery(interval, window time.Duration) *v1alpha1.ContinuousBackup {
	return &v1alpha1.ContinuousBackup{Interval: metav1.Duration{Duration: interval}, Window: metav1.Duration{Duration: window}}
}

// siteStore is a site's connection to the store. It fails when the simulation says so, and notes whose data arrives.
type siteStore struct {
	store.Store
	site *site
}

func (s *siteStore) List(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	if s.site.isUnreachable.Load() {
		return func(yield func(store.Info, error) bool) { yield(store.Info{}, store.ErrUnreachable) }
	}
	return s.Store.List(ctx, prefix)
}

func (s *siteStore) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return store.Info{}, err
	}
	if s.site.isFull.Load() || s.site.isUnreachable.Load() {
		return store.Info{}, store.ErrUnreachable
	}
	if _, isMeta := snapshot.OfMeta(name); isMeta {
		err = s.site.noteSnapshot(data)
	} else if strings.HasPrefix(name, s.site.owner.Prefix()) {
		err = s.site.noteSegment(name, data)
	}
	if err != nil {
		return store.Info{}, err
	}
	return s.Store.Put(ctx, name, bytes.NewReader(data))
}

// PutIfAbsent ignores the condition, as some servers do.
func (s *siteStore) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

func (w *site) noteSnapshot(data []byte) error {
	m, err := snapshot.DecodeMeta(data)
	id, _ := strconv.Atoi(m.Digest) // The simulation has written both.
	from, _ := strconv.Atoi(m.ClusterVersion)
	w.truth.locked(func() {
		r := w.truth.runs[from]
		w.noteStored(r, w.truth.states[id])
		w.snapshots++
		r.firstSnapshot, r.lastSnapshot = cmp.Or(r.firstSnapshot, w.snapshots), w.snapshots
		w.lacksBase[w] = w.lacksBase[w] && r != w.run
	})
	return err
}

func (w *site) noteSegment(name string, data []byte) error {
	plain, _, err := w.key.Unpack(bytes.NewReader(data), 0)
	if err != nil {
		return err
	}
	var last *state
	for e, err := range snapshot.Entries(plain, 1<<30) {
		if err == nil && e.IsEvent() {
			last, err = w.truth.stateOf(e)
		}
		if err != nil {
			return err
		}
	}
	const previousField = 10
	w.truth.locked(func() {
		w.lacksBase[w] = w.lacksBase[w] || strings.Split(name, "-")[previousField] == "0"
		if last != nil {
			w.noteStored(w.delivered[last], last)
			w.recorded[last] = !w.lacksBase[w]
		}
	})
	return nil
}

// noteStored needs the truth's lock.
func (w *site) noteStored(r *run, s *state) {
	if r.stored == nil || s.revision > r.stored.revision {
		r.stored = s
	}
}
