package etcd

import (
	"cmp"
	"context"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/cached"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/access"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/adoption"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/integrity"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/maintenance"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/membership"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/origin"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/overrides"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/recovery"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/repair"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/reverted"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/rollout"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/snapshots"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/status"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/storage"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/upgrade"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/volumes"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/workload"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// features are the parts of one reconcile of one Etcd.
type features struct {
	state   *state.Observed
	out     *state.Outcome
	observe *observe.Observer

	access      *access.Reconciler
	adoption    *adoption.Reconciler
	origin      *origin.Reconciler
	reverted    *reverted.Reconciler
	membership  *membership.Reconciler
	workload    *workload.Reconciler
	storage     *storage.Reconciler
	rollout     *rollout.Reconciler
	integrity   *integrity.Reconciler
	repair      *repair.Reconciler
	upgrade     *upgrade.Reconciler
	volumes     *volumes.Reconciler
	snapshots   *snapshots.Reconciler
	maintenance *maintenance.Reconciler
	recovery    *recovery.Reconciler
	room        *room.Reconciler
	overrides   *overrides.Reconciler
	status      *status.Reconciler
}

// memory is kept from one reconcile of an Etcd to the next, and each package gets only its own part. It
// only saves requests and spaces out slow work, so a restarted manager can do without it.
type memory struct {
	uid         types.UID
	act         act.Memory
	apply       apply.Memory
	observe     observe.Memory
	remote      remote.Memory
	access      access.Memory
	workload    workload.Memory
	integrity   integrity.Memory
	repair      repair.Memory
	upgrade     upgrade.Memory
	maintenance maintenance.Memory
	recovery    recovery.Memory
	room        room.Memory
	overrides   overrides.Memory
	oversized   oversizedMemory
	book        reservation.Book
}

// memoryOf starts afresh for a recreated Etcd, whose deletion no reconcile may have seen.
func (r *Reconciler) memoryOf(e *v1alpha1.Etcd) *memory {
	if known, ok := r.memories.Load(client.ObjectKeyFromObject(e)); ok && known.(*memory).uid == e.UID {
		return known.(*memory)
	}
	m := &memory{uid: e.UID, apply: apply.Memory{}}
	if earlier, ok := r.memories.Swap(client.ObjectKeyFromObject(e), m); ok {
		earlier.(*memory).recovery.Stop()
	}
	return m
}

// newFeatures gives each feature what it needs. Only the Actor gets clients with the destructive calls.
func (r *Reconciler) newFeatures(e *v1alpha1.Etcd) *features {
	runID := string(uuid.NewUUID())
	log := r.Log.WithValues("etcd", e.Namespace+"/"+e.Name, "run", runID)
	s, m := r.newObserved(e), r.memoryOf(e)
	s.Space = &m.maintenance.SpaceNotes
	out := &state.Outcome{Frame: cycle.New(e, r.frameOptions(log)), Status: &e.Status, Log: log, Metrics: r.collectors()}

	etcd := r.newRemote(s, &m.remote)
	observer := &observe.Observer{State: s, Out: out, Memory: &m.observe, Cache: r.cache(), Live: r.Live, Remote: etcd}
	applier := &apply.Applier{State: s, Memory: m.apply, Client: r.Client, Live: r.Live, Defragmenting: func() *guard.Member { return m.maintenance.Defragmenting }}
	var reservations *reservation.Book
	if r.ReserveDisruptions {
		reservations = &m.book
		reservations.Live, reservations.Writer = r.Live, r.Client
	}
	successors := &successor.Checker{State: s, Client: r.Client, Live: r.Live}
	actor := act.New(s, out, &m.act, act.Clients{
		Kubernetes: r.Client, Remote: etcd, Interlock: r.Gate, Successors: successors,
		Dial: func(ctx context.Context, o etcdclient.Options) (act.Conn, error) { return r.dial(ctx, o) }, Reservations: reservations,
	})
	members := &membership.Reconciler{
		State: s, Out: out, Observe: observer, Remote: etcd, Apply: applier, Act: actor, Live: r.Live,
		LearnerGrace: cmp.Or(r.LearnerGrace, DefaultLearnerGrace),
	}
	canary := &rollout.Canary{State: s, Out: out, Cache: r.Client, Live: r.Live, Registry: &r.canaries}
	restarter := &rollout.Reconciler{State: s, Out: out, Observe: observer, Act: actor, Live: r.Live}
	f := &features{
		state: s, out: out, observe: observer, membership: members,
		access:      &access.Reconciler{State: s, Out: out, Memory: &m.access, Observe: observer, Remote: etcd, Client: r.Client},
		adoption:    &adoption.Reconciler{State: s, Out: out, Remote: etcd, Live: r.Live},
		origin:      &origin.Reconciler{State: s, Out: out, Cache: r.Client, CanReadBackups: r.Recovery},
		reverted:    &reverted.Reconciler{State: s, Out: out, Observe: observer, Remote: etcd, Cache: r.Client, Live: r.Live, CanReadOperations: r.Recovery},
		workload:    &workload.Reconciler{State: s, Out: out, Memory: &m.workload, Live: r.Live, Observe: observer, Apply: applier, Act: actor, Canary: canary, ManagerNamespace: r.ManagerNamespace},
		storage:     &storage.Reconciler{State: s, Out: out, Client: r.Client, Act: actor, RemoveNext: members.RemoveNext},
		rollout:     restarter,
		integrity:   &integrity.Reconciler{State: s, Out: out, Memory: &m.integrity, Observe: observer, Remote: etcd, Act: actor},
		repair:      &repair.Reconciler{State: s, Out: out, Memory: &m.repair, Remote: etcd, Act: actor, Client: r.Client, Live: r.Live, RemoveNext: members.RemoveNext},
		upgrade:     &upgrade.Reconciler{State: s, Out: out, Memory: &m.upgrade, Observe: observer, Remote: etcd, Act: actor},
		maintenance: &maintenance.Reconciler{State: s, Out: out, Memory: &m.maintenance, Remote: etcd, Apply: applier, Act: actor, Restart: restarter.Restart, Worker: r.Worker},
		volumes:     &volumes.Reconciler{State: s, Out: out, Observe: observer, Remote: etcd, Apply: applier, Act: actor, Live: r.Live, Enabled: r.Recovery},
		snapshots:   &snapshots.Reconciler{State: s, Out: out, Live: r.Live, Enabled: r.Recovery},
		room:        &room.Reconciler{State: s, Out: out, Memory: &m.room, Remote: etcd, Act: actor, Live: r.Live, CanReadBackups: r.Recovery},
		status:      &status.Reconciler{State: s, Out: out, RunID: runID},
	}
	f.overrides = &overrides.Reconciler{
		State: s, Out: out, Memory: &m.overrides, Cache: r.Client, Live: r.Live, Events: r.Events, CanReadBackups: r.Recovery,
	}
	members.CompareSource, f.workload.Successors = f.integrity.SourceProblem, successors
	f.recovery = &recovery.Reconciler{
		Clients: recovery.Clients{
			State: s, Out: out, Observe: observer, Remote: etcd, Apply: applier, Act: actor, Live: r.Live,
			Operations: r.newOperations(), KeepVolumes: f.keepVolumes, RetentionError: f.volumes.RetentionError,
			KeepForAWeek: f.repair.KeepVolume,
		},
		Source: source.Source{
			State: s, Out: out, Memory: &m.recovery.Memory, Surveys: &r.surveys, Live: r.Live, OpenStore: r.Store, Version: r.Version,
		},
		Memory: &m.recovery, Enabled: r.Recovery,
	}
	return f
}

func (r *Reconciler) cache() client.Reader { return cached.Reader{Reader: r.Client, Live: r.Live} }

func (r *Reconciler) newObserved(e *v1alpha1.Etcd) *state.Observed {
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: r.Clock, AgentImage: r.Images.Agent, EtcdImage: r.Images.Etcd}
}

func (r *Reconciler) newRemote(s *state.Observed, memory *remote.Memory) *remote.Client {
	return &remote.Client{
		State: s, Memory: memory, Live: r.Live, Cache: r.Client, Agents: r.agents,
		Dial: func(ctx context.Context, o etcdclient.Options) (remote.Conn, error) { return r.dial(ctx, o) },
	}
}

func (r *Reconciler) newOperations() *recovery.Operations {
	return &recovery.Operations{Cache: r.Client, Live: r.Live, Metrics: r.collectors(), NewFrame: func(op *v1alpha1.EtcdOperation) cycle.Frame[*v1alpha1.EtcdOperation] {
		return cycle.New(op, r.frameOptions(r.Log.WithValues("etcdoperation", op.Namespace+"/"+op.Name)))
	}}
}

func (r *Reconciler) frameOptions(log logr.Logger) cycle.Options {
	return cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Soonest: state.RequeueImmediate}
}

func (r *Reconciler) collectors() *metrics.Metrics {
	return cmp.Or(cmp.Or(r.Metrics, &Metrics{}).collectors, metrics.Discard)
}

func (r *Reconciler) dial(ctx context.Context, o etcdclient.Options) (Cluster, error) {
	if r.Dial != nil {
		return r.Dial(ctx, o)
	}
	c, err := etcdclient.New(ctx, o)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// forget ends the operations of an Etcd that is gone, and drops what this process remembers about it.
func (r *Reconciler) forget(ctx context.Context, etcd client.ObjectKey) (err error) {
	if r.Recovery {
		err = r.newOperations().PauseAll(ctx, etcd)
	}
	if m, ok := r.memories.LoadAndDelete(etcd); ok {
		m.(*memory).recovery.Stop()
	}
	r.canaries.Release(etcd)
	r.collectors().Forget(etcd)
	return err
}
