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
	// lookEvery is the pause between two questions to one source.
	lookEvery = 750 * time.Millisecond
	// lookTimeout bounds each question, so that a source that hung is soon asked again.
	lookTimeout = 3 * time.Second
	// unwatchedLimit ends a watch that nobody looks at. It is longer than a restore may take: what
	// it has gathered cannot be had again without an API.
	unwatchedLimit = 4 * time.Hour
)

// watch follows one operation. The API servers, the store and each machine are asked by a loop of
// their own, so that one that hangs makes nothing else old.
type watch struct {
	stop   context.CancelFunc
	expiry *time.Timer

	mu    sync.Mutex
	sight sight
	ended bool
}

// watch returns the watch of an operation, and begins one if none goes on. sources may be nil.
func (s *server) watch(op *v1alpha1.TalosOperation, sources *operate.Sources) *watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := client.ObjectKeyFromObject(op)
	if w := s.watches[key]; w != nil {
		if seen, ended := w.look(); !ended || seen.op.UID == op.UID && seen.completed() {
			w.expiry.Reset(unwatchedLimit)
			return w
		}
	}
	ctx, stop := context.WithCancel(s.ctx)
	w := &watch{stop: stop, expiry: time.AfterFunc(unwatchedLimit, stop), sight: newSight(op)}
	s.watches[key] = w
	if w.ended = w.sight.completed(); w.ended {
		return w
	}
	s.work.Go(func() {
		defer w.take(func(*sight) { w.ended = true })
		if sources == nil {
			found, err := operate.Gather(ctx, s.Config, s.kube, op)
			if err != nil {
				return // the next request begins anew
			}
			sources = &found
		}
		w.run(ctx, s.kube, op, *sources)
	})
	return w
}

func (s *server) watching() map[client.ObjectKey]*watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.watches)
}

// outages lead to the restores that explain why a request to the API failed. Any restore explains
// a silence; other failures are those of an API server that has just come back.
func (s *server) outages(silent bool) (out []link) {
	for _, w := range s.watching() {
		seen, ended := w.look()
		if op, _ := seen.present(); !ended && !operate.Over(op) && (silent || seen.apiErr != nil) {
			out = append(out, link{"Watch the restore of " + op.Spec.ClusterRef.Name, pathOf(op)})
		}
	}
	slices.SortFunc(out, func(a, b link) int { return cmp.Compare(a.Path, b.Path) })
	return out
}

// look returns a copy of what is known.
func (w *watch) look() (_ sight, ended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := w.sight
	seen.nodes, seen.since, seen.log = maps.Clone(seen.nodes), maps.Clone(seen.since), slices.Clone(seen.log)
	return seen, w.ended
}

// take adds to what is known.
func (w *watch) take(news func(*sight)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	news(&w.sight)
	w.sight.record()
	if w.sight.completed() || w.sight.deleted() {
		w.stop()
	}
}

func (w *watch) run(ctx context.Context, kube client.Reader, op *v1alpha1.TalosOperation, sources operate.Sources) {
	nodes := &restore.Talos{Bundle: sources.Bundle}
	defer func() { _ = nodes.Close() }() // nothing is written through it
	var loops sync.WaitGroup
	defer loops.Wait()
	repeat := func(ask func(context.Context) (news func(*sight))) {
		loops.Go(func() {
			for ; ctx.Err() == nil; _ = pause.For(ctx, lookEvery) {
				bounded, cancel := context.WithTimeout(ctx, lookTimeout)
				news := ask(bounded)
				if cancel(); ctx.Err() == nil {
					w.take(news)
				}
			}
		})
	}
	w.take(func(s *sight) { s.recover, s.blind = sources.Recover, sources.Marker == nil })
	repeat(func(ctx context.Context) func(*sight) {
		op, _, err := sources.Ring.Ask(ctx, client.ObjectKeyFromObject(op))
		return func(s *sight) { s.answered(op, err) }
	})
	repeat(func(ctx context.Context) func(*sight) {
		machines, _ := controlplane.New(kube, talos.Timeouts{}).Machines(ctx, op.Namespace, op.Spec.ClusterRef.Name)
		return func(s *sight) { s.machines = machines }
	})
	if sources.Marker == nil {
		return
	}
	var machinesAsked sync.Once
	repeat(func(ctx context.Context) func(*sight) {
		m, err := sources.Marker(ctx)
		if m != nil && m.Operation.Name != op.Name {
			m, err = nil, restore.ErrNoMarker
		}
		if m != nil && sources.Bundle != nil {
			machinesAsked.Do(func() {
				for _, n := range m.Nodes {
					if n.ControlPlane() {
						repeat(func(ctx context.Context) func(*sight) { return askNode(ctx, nodes, n) })
					}
				}
			})
		}
		return func(s *sight) { s.stored(m, err) }
	})
}

func askNode(ctx context.Context, nodes *restore.Talos, n restore.Node) func(*sight) {
	seen := running.ReadNode(ctx, nodes, n.Address)
	if seen.Data {
		if answer, err := nodes.Probe(ctx, n.Address); err == nil {
			seen.Etcd = &restoring.Etcd{Revision: answer.Revision}
		}
	}
	return func(s *sight) {
		// The silence of a machine that has never answered says only that it is out of reach from here.
		if seen.Mute == "" || s.nodes[n.Machine] != nil {
			s.nodes[n.Machine] = &seen
		}
	}
}
