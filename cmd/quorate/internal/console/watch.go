package console

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/talos"
)

const (
	// pollInterval is the delay between two requests to one source.
	pollInterval = 750 * time.Millisecond
	// pollTimeout limits each request, so that a source that hangs is soon tried again.
	pollTimeout = 3 * time.Second
	// unwatchedLimit ends a watch that no page has used for this long. It is longer than a restore may take, because
	// the watch's credentials cannot be read again while the API server is down.
	unwatchedLimit = 4 * time.Hour
)

// watch follows one operation. The API servers, the store and each machine are polled in separate loops, so that
// a source that hangs does not delay the others.
type watch struct {
	stop   context.CancelFunc
	expiry *time.Timer

	mu          sync.Mutex
	observation observation
	ended       bool
}

// watch returns the watch of an operation, and starts one if none is running. sources may be nil.
func (s *server) watch(op *v1alpha1.TalosOperation, sources *operate.Sources) *watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := client.ObjectKeyFromObject(op)
	if w := s.watches[key]; w != nil {
		if seen, ended := w.observed(); !ended || seen.op.UID == op.UID && seen.isCompleted() {
			w.expiry.Reset(unwatchedLimit)
			return w
		}
	}
	ctx, stop := context.WithCancel(s.ctx)
	w := &watch{stop: stop, expiry: time.AfterFunc(unwatchedLimit, stop), observation: newObservation(op)}
	s.watches[key] = w
	if w.ended = w.observation.isCompleted(); w.ended {
		return w
	}
	s.work.Go(func() {
		defer w.apply(func(*observation) { w.ended = true })
		if sources == nil {
			found, err := operate.FindSources(ctx, s.Config, s.kube, op)
			if err != nil {
				return // The next request starts a new watch.
			}
			sources = &found
		}
		w.run(ctx, s.kube, op, *sources)
	})
	return w
}

func (s *server) allWatches() map[client.ObjectKey]*watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.watches)
}

// activeRestores links to the restores that explain a failed request to the API server. Any restore explains an
// unreachable server. It explains another error only if its own watch fails too, as it does while the server
// starts.
func (s *server) activeRestores(apiDown bool) (out []link) {
	for _, w := range s.allWatches() {
		seen, ended := w.observed()
		if op, _ := seen.current(); !ended && !operate.HasStopped(op) && (apiDown || seen.apiErr != nil) {
			out = append(out, link{"Watch the restore of " + op.Spec.ClusterRef.Name, pathOf(op)})
		}
	}
	slices.SortFunc(out, func(a, b link) int { return cmp.Compare(a.Path, b.Path) })
	return out
}

// observed returns a copy of the observation.
func (w *watch) observed() (_ observation, ended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := w.observation
	seen.nodes, seen.since, seen.log = maps.Clone(seen.nodes), maps.Clone(seen.since), slices.Clone(seen.log)
	return seen, w.ended
}

// apply changes the observation, and stops the watch once the operation is completed or deleted.
func (w *watch) apply(edit func(*observation)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	edit(&w.observation)
	w.observation.logChanges()
	if w.observation.isCompleted() || w.observation.isDeleted() {
		w.stop()
	}
}

func (w *watch) run(ctx context.Context, kube client.Reader, op *v1alpha1.TalosOperation, sources operate.Sources) {
	nodes := &restore.Talos{Bundle: sources.Bundle}
	defer func() { _ = nodes.Close() }() // The connections were only used to read.
	var loops sync.WaitGroup
	defer loops.Wait()
	repeat := func(poll func(context.Context) (edit func(*observation))) {
		loops.Go(func() {
			for ; ctx.Err() == nil; _ = pause.For(ctx, pollInterval) {
				bounded, cancel := context.WithTimeout(ctx, pollTimeout)
				edit := poll(bounded)
				if cancel(); ctx.Err() == nil {
					w.apply(edit)
				}
			}
		})
	}
	w.apply(func(s *observation) {
		s.offlineCommand, s.storeUnreadable = sources.OfflineCommand, sources.Marker == nil
	})
	repeat(func(ctx context.Context) func(*observation) {
		op, _, err := sources.Servers.GetOperation(ctx, client.ObjectKeyFromObject(op))
		return func(s *observation) { s.setOperation(op, err) }
	})
	repeat(func(ctx context.Context) func(*observation) {
		machines, _ := controlplane.New(kube, talos.Timeouts{}).Machines(ctx, op.Namespace, op.Spec.ClusterRef.Name)
		return func(s *observation) { s.machines = machines }
	})
	if sources.Marker == nil {
		return
	}
	var startNodeLoops sync.Once
	repeat(func(ctx context.Context) func(*observation) {
		m, err := sources.Marker(ctx)
		if m != nil && m.Operation.Name != op.Name {
			m, err = nil, restore.ErrNoMarker
		}
		if m != nil && sources.Bundle != nil {
			startNodeLoops.Do(func() {
				for _, n := range m.Nodes {
					if n.ControlPlane() {
						repeat(func(ctx context.Context) func(*observation) { return pollNode(ctx, nodes, n) })
					}
				}
			})
		}
		return func(s *observation) { s.setMarker(m, err) }
	})
}

func pollNode(ctx context.Context, nodes *restore.Talos, n restore.Node) func(*observation) {
	seen := running.ReadNode(ctx, nodes, n.Address)
	if seen.Data {
		if answer, err := nodes.Probe(ctx, n.Address); err == nil {
			seen.Etcd = &restoring.Etcd{Revision: answer.Revision}
		}
	}
	return func(s *observation) {
		// A machine that has never responded may just be unreachable from the user's network, so it is not shown as down.
		if seen.Mute == "" || s.nodes[n.Machine] != nil {
			s.nodes[n.Machine] = &seen
		}
	}
}
