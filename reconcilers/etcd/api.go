package etcd

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/limit"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/rollout"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// DefaultLearnerGrace is how long a learner whose pod cannot run may keep other members from
// joining. etcd allows only one learner at a time.
const DefaultLearnerGrace = 2 * time.Minute

// Reconciler reconciles Etcds.
type Reconciler struct {
	// Client writes, and reads from the cache. Live reads from the API server.
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	Images Images
	// LearnerGrace replaces DefaultLearnerGrace unless it is 0.
	LearnerGrace time.Duration
	// Dial connects to etcd. If it is nil, the real client is used.
	Dial Dial
	// Gate is the restore interlock. It may be nil if Kubernetes is never restored.
	Gate cycle.Gate
	// Recovery turns on everything that needs the kinds EtcdBackup and EtcdOperation: restores,
	// recoveries, and snapshots before changes.
	Recovery bool
	// ReserveDisruptions makes the restarts and removals of healthy voters take turns with the deletions that the
	// webhook admits. It needs permission to write Leases and the status of PodDisruptionBudgets.
	ReserveDisruptions bool
	// Lend returns an error unless a store without a Secret may be reached with the process's cloud
	// identity. If it is nil, none may.
	Lend func(v1alpha1.Backup) error
	// Worker finds out which keys fill a full database. It may be nil.
	Worker *snapshot.Worker
	// Metrics may be nil.
	Metrics *Metrics
	// ManagerNamespace has the manager's pods, which an Etcd's NetworkPolicy admits. If it is empty, the
	// policy admits no manager.
	ManagerNamespace string
	// Version is Quorate's. It is noted in the snapshots that restores build.
	Version string

	// agents replaces the connections to the agents in tests.
	agents http.RoundTripper

	canaries rollout.Registry
	surveys  limit.Counter
	// memories has a *memory for each Etcd, by its namespace and name.
	memories sync.Map
}

// Images are what members run.
type Images struct {
	// Agent contains quorate-guard. It is the manager's own image.
	Agent string
	// Etcd contains etcd. {version} in it stands for the release, such as 3.6.16.
	Etcd string
}

// Cluster is a connection to an etcd cluster.
type Cluster interface {
	remote.Conn
	act.Conn
}

// Dial connects to a cluster.
type Dial func(ctx context.Context, o etcdclient.Options) (Cluster, error)

// Metrics are the reconciler's Prometheus metrics. A nil Metrics records nothing.
type Metrics struct{ collectors *metrics.Metrics }

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) (*Metrics, error) {
	collectors, err := metrics.New(registry)
	if err != nil {
		return nil, err
	}
	return &Metrics{collectors}, nil
}

// Members returns the members of an Etcd as sources of a snapshot: healthy followers first, then the
// leader, then the unhealthy members. It leaves out members whose data is wrong, or was rejected in a dispute.
func (r *Reconciler) Members(ctx context.Context, e *v1alpha1.Etcd) ([]stored.Source, error) {
	s, err := r.observeForConnection(ctx, e)
	if err != nil {
		return nil, err
	}
	o, err := r.newRemote(s, nil).Options(ctx)
	if err != nil {
		return nil, err
	}
	var chosen []v1alpha1.HexID
	if e.Status.Repair.DataDisputed {
		chosen = guard.TrustedMembers(e)
	}
	members := guard.MembersWithoutForeign(e)
	var followers, leader, unhealthy []stored.Source
	for ordinal := range int(e.Status.Replicas) {
		name := s.Names.Pod(ordinal)
		o.Endpoints = []string{s.ClientURL(ordinal)}
		source := stored.MemberAt("member "+name, o)
		switch i := slices.IndexFunc(members, func(m v1alpha1.EtcdMember) bool { return m.Name == name }); {
		case i >= 0 && slices.Contains(e.Status.Repair.CorruptMembers, members[i].ID):
		case i >= 0 && len(chosen) > 0 && !slices.Contains(chosen, members[i].ID):
		case i < 0 && len(e.Status.Members) > 0: // A member that was removed for its data may still run.
		case i < 0 || !members[i].Healthy:
			unhealthy = append(unhealthy, source)
		case members[i].Leader:
			leader = append(leader, source)
		default:
			followers = append(followers, source)
		}
	}
	return slices.Concat(followers, leader, unhealthy), nil
}

// observeForConnection reads what a connection to an Etcd depends on, outside of a reconcile.
func (r *Reconciler) observeForConnection(ctx context.Context, e *v1alpha1.Etcd) (*state.Observed, error) {
	s := r.newObserved(e)
	if s.Names.Settings().ClientTLS != nil {
		// The pod template says which issuer's client certificate is in effect. The cache does not keep its volumes.
		set, err := cycle.Get[appsv1.StatefulSet](ctx, r.Live, s.Names.Key(s.Names.StatefulSet()))
		if err != nil {
			return nil, err
		}
		if set != nil && (s.Owns(set) || s.IsOrphan(set)) {
			s.Set = set
		}
	}
	return s, observe.ReadPods(ctx, r.cache(), s)
}

// Store opens the object store of a backup.
func (r *Reconciler) Store(ctx context.Context, b *v1alpha1.EtcdBackup) (store.Store, error) {
	return keyring.Lender(r.Lend).FromBackup(ctx, r.Live, b)
}
