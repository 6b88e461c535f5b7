package etcd

import (
	"cmp"
	"context"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/cached"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/access"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/adoption"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/integrity"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/maintenance"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/membership"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/recovery"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/repair"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/rollout"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/status"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/storage"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/upgrade"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/workload"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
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
	membership  *membership.Reconciler
	workload    *workload.Reconciler
	storage     *storage.Reconciler
	rollout     *rollout.Reconciler
	integrity   *integrity.Reconciler
	repair      *repair.Reconciler
	upgrade     *upgrade.Reconciler
	maintenance *maintenance.Reconciler
	recovery    *recovery.Reconciler
	status      *status.Reconciler
}

// newFeatures gives each feature what it needs. Only the Actor gets clients with the destructive calls.
func (r *Reconciler) newFeatures(e *v1alpha1.Etcd) *features {
	runID := string(uuid.NewUUID())
	log := r.Log.WithValues("etcd", e.Namespace+"/"+e.Name, "run", runID)
	memory, _ := r.memories.LoadOrStore(client.ObjectKeyFromObject(e), &state.Memory{Applied: map[string]string{}})
	s := r.newObserved(e, memory.(*state.Memory))
	out := &state.Outcome{Frame: cycle.New(e, r.frameOptions(log)), Status: &e.Status, Log: log, Metrics: r.collectors()}

	etcd := r.newRemote(s)
	observer := &observe.Observer{State: s, Out: out, Cache: r.cache(), Live: r.Live, Remote: etcd}
	applier := &apply.Applier{State: s, Client: r.Client, Live: r.Live}
	actor := act.New(s, out, act.Clients{
		Kubernetes: r.Client, Remote: etcd, Interlock: r.Gate, Successors: &successor.Checker{State: s, Client: r.Client, Live: r.Live},
		Dial: func(ctx context.Context, o etcdclient.Options) (act.Conn, error) { return r.dial(ctx, o) },
	})
	members := &membership.Reconciler{
		State: s, Out: out, Observe: observer, Remote: etcd, Apply: applier, Act: actor, Live: r.Live,
		LearnerGrace: cmp.Or(r.LearnerGrace, DefaultLearnerGrace),
	}
	canary := &rollout.Canary{State: s, Out: out, Cache: r.Client, Live: r.Live, Registry: &r.canaries}
	restarter := &rollout.Reconciler{State: s, Out: out, Observe: observer, Act: actor, Live: r.Live}
	return &features{
		state: s, out: out, observe: observer, membership: members,
		access:      &access.Reconciler{State: s, Out: out, Remote: etcd, Client: r.Client},
		adoption:    &adoption.Reconciler{State: s, Out: out, Remote: etcd, Live: r.Live},
		workload:    &workload.Reconciler{State: s, Out: out, Observe: observer, Apply: applier, Act: actor, Canary: canary, ManagerNamespace: r.ManagerNamespace},
		storage:     &storage.Reconciler{State: s, Out: out, Client: r.Client, Act: actor, Remover: members},
		rollout:     restarter,
		integrity:   &integrity.Reconciler{State: s, Out: out, Observe: observer, Remote: etcd, Act: actor},
		repair:      &repair.Reconciler{State: s, Out: out, Remote: etcd, Act: actor, Client: r.Client, Live: r.Live, Remover: members},
		upgrade:     &upgrade.Reconciler{State: s, Out: out, Observe: observer, Remote: etcd, Act: actor},
		maintenance: &maintenance.Reconciler{State: s, Out: out, Remote: etcd, Apply: applier, Act: actor, Restarter: restarter, Worker: r.Worker},
		recovery: &recovery.Reconciler{
			State: s, Out: out, Observe: observer, Remote: etcd, Apply: applier, Act: actor, Live: r.Live,
			Operations: r.newOperations(), OpenStore: r.Store, Enabled: r.Recovery,
		},
		status: &status.Reconciler{State: s, Out: out, RunID: runID},
	}
}

func (r *Reconciler) cache() client.Reader { return cached.Reader{Reader: r.Client, Live: r.Live} }

func (r *Reconciler) newObserved(e *v1alpha1.Etcd, memory *state.Memory) *state.Observed {
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: r.Clock, AgentImage: r.Images.Agent, EtcdImage: r.Images.Etcd, Memory: memory}
}

func (r *Reconciler) newRemote(s *state.Observed) *remote.Client {
	return &remote.Client{
		State: s, Live: r.Live, Cache: r.Client, Agents: r.agents,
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

func (r *Reconciler) collectors() *metrics.Metrics { return cmp.Or(r.Metrics, &Metrics{}).collectors }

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
	r.memories.LoadAndDelete(etcd)
	r.canaries.Release(etcd)
	r.collectors().Forget(etcd)
	return err
}
