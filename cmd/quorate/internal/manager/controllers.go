package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/backup"
	"github.com/quorate/quorate/reconcilers/cluster"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/reconcilers/external"
	"github.com/quorate/quorate/reconcilers/machine"
)

// pause is how long a replica waits before it competes again after it lost the lease.
const pause = 2 * time.Second

// controllers run in one replica at a time, unlike the gate.
type controllers struct {
	options Options
	// termMetrics has registered all metrics below.
	termMetrics *lease.TermMetrics
	metrics     *etcd.Metrics
	// clusterMetrics are of TalosClusters.
	clusterMetrics *cluster.Metrics
	// externalMetrics are of ExternalEtcds.
	externalMetrics *external.Metrics
	// backupMetrics are of all kinds of backups; backups follows them in this term.
	backupMetrics *backup.Metrics
	backups       *backup.Reconciler
	// members follows Etcds in this term.
	members *etcd.Reconciler
	engine  *cel.Engine
	// restores outlive each term; delayer ends a process that lost the lease to one.
	restores *restores
	delayer  *shutdownDelayer
	// on is false where nothing but the gate is wanted.
	on bool
	// wereSetUp is set once this replica has been able to compete for the lease.
	wereSetUp atomic.Bool
}

// ready is the readiness of a manager in an installation without a webhook.
func (c *controllers) ready(*http.Request) error {
	if !c.wereSetUp.Load() {
		return errors.New("the controllers have not been set up; see the manager's log")
	}
	return nil
}

func newControllers(o Options, engine *cel.Engine, registry prometheus.Registerer, jobs *restores) (*controllers, error) {
	if o.GateOnly { // It never competes for the lease, so its gauge would report a missing leader for ever.
		registry = prometheus.NewRegistry()
	}
	termMetrics, err := lease.NewTermMetrics(registry)
	if err != nil {
		return nil, err
	}
	metrics, err := etcd.NewMetrics(termMetrics)
	if err != nil {
		return nil, err
	}
	clusterMetrics, err := cluster.NewMetrics(termMetrics)
	if err != nil {
		return nil, err
	}
	backupMetrics, err := backup.NewMetrics(termMetrics)
	if err != nil {
		return nil, err
	}
	externalMetrics, err := external.NewMetrics(termMetrics)
	if err != nil {
		return nil, err
	}
	return &controllers{
		options: o, termMetrics: termMetrics, metrics: metrics, clusterMetrics: clusterMetrics, backupMetrics: backupMetrics,
		externalMetrics: externalMetrics, engine: engine, restores: jobs, delayer: newShutdownDelayer(o, jobs), on: !o.GateOnly,
	}, nil
}

// run competes for the lease and reconciles while it holds it. Who loses it, since the
// API server was away say, competes again, and the gate serves on meanwhile; shutdownDelayer says for
// how long.
func (c *controllers) run(ctx context.Context) error {
	if !c.on {
		<-ctx.Done()
		return nil
	}
	log := c.options.Log.WithName("controllers")
	for {
		err := c.once(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // The process is shutting down, which is what ended the term.
		}
		if errors.Is(err, errControllers) {
			return err
		}
		log.Info("the controllers stopped; restarting them", "why", fmt.Sprint(err))
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// errControllers marks what no second try mends.
var errControllers = errors.New("build the controllers")

func (c *controllers) once(ctx context.Context) error {
	scheme, err := etcd.Scheme()
	if err != nil {
		return fmt.Errorf("%w: %w", errControllers, err)
	}
	config, watches, err := controllerConfig(c.options.Config)
	if err != nil {
		return fmt.Errorf("%w: %w", errControllers, err)
	}
	lease, err := newLeaderLock(config, c.options.Namespace)
	if err != nil {
		return err
	}
	defer lease.events.Shutdown()
	options := c.termOptions(scheme, lease)
	options.Cache.HTTPClient = watches
	m, err := ctrl.NewManager(config, options)
	if err != nil {
		return err
	}
	t, err := c.newTerm(m)
	if err != nil {
		return err
	}
	if !c.options.DisableEtcd {
		if t.agentImage, err = agentImage(ctx, t.live, c.options); err != nil {
			return err
		}
	}
	if t.recovery, err = c.readsRecoveryKinds(ctx, t.live); err != nil {
		return err
	}
	if t.external, err = c.readsKinds(ctx, t.live, "backups of external clusters are disabled because ExternalEtcdBackups", &v1alpha1.ExternalEtcdBackupList{}); err != nil {
		return err
	}
	setups := []func(term) error{c.snapshots}
	if !c.options.DisableEtcd {
		setups = slices.Insert(setups, 0, c.etcds)
		const without = "external clusters are not protected because ExternalEtcds"
		if t.servesExternalEtcds, err = c.readsKinds(ctx, t.live, without, &v1alpha1.ExternalEtcdList{}); err != nil {
			return err
		}
		if t.servesExternalEtcds {
			setups = append(setups, c.externalEtcds)
		}
	}
	if !c.options.DisableTalos {
		setups = append(setups, c.talosClusters, c.talosOperations)
	}
	for _, setup := range setups {
		if err := setup(t); err != nil {
			return fmt.Errorf("%w: %w", errControllers, err)
		}
	}
	if err := errors.Join(m.Add(c.delayer.term(ctx)), m.Add(manager.RunnableFunc(c.reportTerm))); err != nil {
		return fmt.Errorf("%w: %w", errControllers, err)
	}
	c.wereSetUp.Store(true)
	defer c.termMetrics.End() // The last reconciles may have set gauges again.
	return lease.hold(ctx, c.options.Log.WithName("controllers"), m.Start)
}

// reportTerm runs while this process holds the lease.
func (c *controllers) reportTerm(ctx context.Context) error {
	c.termMetrics.Begin()
	<-ctx.Done()
	c.termMetrics.End()
	return nil
}

// readTimeout bounds each uncached read of the controllers. Reads do not wait for admission webhooks.
const readTimeout = 5 * time.Second

// newLiveReader returns a reader that bypasses the cache.
func newLiveReader(m ctrl.Manager) (client.Reader, error) {
	reads := *m.GetHTTPClient()
	reads.Timeout = readTimeout
	return client.New(m.GetConfig(), client.Options{HTTPClient: &reads, Scheme: m.GetScheme(), Mapper: m.GetRESTMapper()})
}

// controllerConfig also returns a client for the cache, whose watches must not time out.
func controllerConfig(base *rest.Config) (_ *rest.Config, watches *http.Client, err error) {
	config := rest.CopyConfig(base)
	config.QPS, config.Burst, config.Timeout, config.UserAgent = 100, 200, 0, cmp.Or(config.UserAgent, rest.DefaultKubernetesUserAgent())
	watches, err = rest.HTTPClientFor(config)
	config.Timeout = kube.WriteTimeout
	return config, watches, err
}

func (c *controllers) readsRecoveryKinds(ctx context.Context, live client.Reader) (bool, error) {
	return c.readsKinds(ctx, live, "Etcd backups and restores are disabled because EtcdBackups or EtcdOperations", &v1alpha1.EtcdBackupList{}, &v1alpha1.EtcdOperationList{})
}

// readsKinds reports whether newer kinds are installed. A live restore may have put the
// API back to a release without them, and the controllers that end it must start all the same.
func (c *controllers) readsKinds(ctx context.Context, live client.Reader, disabled string, lists ...client.ObjectList) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	probe := func(list client.ObjectList) error {
		err := live.List(ctx, list, client.Limit(1))
		for _, namespace := range c.options.WatchNamespaces { // A page is of only one of them.
			err = cmp.Or(err, live.List(ctx, list, client.InNamespace(namespace), client.Limit(1)))
		}
		return err
	}
	// An API server that has just started refuses every kind, so the oldest one is asked for first.
	kind, oldest := c.options.oldestKind()
	if err := probe(oldest); err != nil {
		return false, fmt.Errorf("list the %s: %w", kind, err)
	}
	var err error
	for _, list := range lists {
		err = cmp.Or(err, probe(list))
	}
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		c.options.Log.Error(err, disabled+" cannot be listed: apply the manifests of this version and restart the manager")
		return false, nil
	}
	return err == nil, err
}

// termOptions let a term end only once its last reconcile has, however long that takes.
func (c *controllers) termOptions(scheme *runtime.Scheme, lease resourcelock.Interface) manager.Options {
	return manager.Options{
		Scheme: scheme, Logger: c.options.Log.WithName("controllers"), Cache: cacheOptions(c.options),
		Metrics: server.Options{BindAddress: "0"}, HealthProbeBindAddress: "0",
		LeaderElection: true, LeaderElectionResourceLockInterface: lease, GracefulShutdownTimeout: new(time.Duration(-1)),
	}
}

// term is what the controllers share from winning the lease until it is lost. What was
// read of secrets bundles, and the locks, are for all that follows Talos clusters.
type term struct {
	ctrl.Manager
	// live reads from the API server, within the manager's scope.
	live  client.Reader
	gate  *gate.Gate
	plane *controlplane.Access
	// elsewhere are the Kubernetes APIs of other clusters than this API server's.
	elsewhere *controlplane.Elsewhere
	locks     *lease.Locks
	// agentImage is what members' pods run quorate-guard from.
	agentImage string
	// recovery is set if EtcdBackups and EtcdOperations can be read.
	recovery bool
	// external is set if ExternalEtcdBackups can be read.
	external bool
	// servesExternalEtcds is set if the controller for ExternalEtcds runs.
	servesExternalEtcds bool
}

func (c *controllers) newTerm(m ctrl.Manager) (term, error) {
	elsewhere, err := controlplane.NewElsewhere(m.GetConfig(), m.GetScheme())
	if err != nil {
		return term{}, err
	}
	reader, err := newLiveReader(m)
	if err != nil {
		return term{}, fmt.Errorf("create the API reader: %w", err)
	}
	live := scopedReader{&oversizedReader{Reader: kube.BoundedReader{Reader: reader}}, c.options}
	plane := controlplane.New(live, talos.Timeouts{})
	return term{
		Manager: m, live: live, gate: c.newEpochGate(live, plane, elsewhere), plane: plane, elsewhere: elsewhere,
		locks: &lease.Locks{Live: live, Client: m.GetClient(), Clock: clock.RealClock{}, Identity: c.options.Identity(), Home: c.options.Namespace},
	}, nil
}

func (c *controllers) etcds(m term) error {
	c.members = &etcd.Reconciler{
		Recovery: m.recovery, Lend: c.restores.lends, ManagerNamespace: c.options.Namespace, Version: c.options.Version,
		Client: strictStatus{m.GetClient()}, Live: m.live, Events: m.GetEventRecorder("quorate"), Clock: clock.RealClock{},
		Log: c.options.Log.WithName("etcd"), Metrics: c.metrics,
		Images: etcd.Images{Agent: m.agentImage, Etcd: c.options.EtcdImage}, LearnerGrace: c.options.LearnerGrace, Gate: m.gate,
		ReserveDisruptions: !c.options.DisableReservations,
	}
	if !c.options.HideKeyPrefixes {
		c.members.Worker = &snapshot.Worker{}
	}
	return c.members.Setup(m.Manager)
}

func (c *controllers) externalEtcds(m term) error {
	r := &external.Reconciler{
		Client: strictStatus{m.GetClient()}, Live: m.live, Events: m.GetEventRecorder("quorate"), Clock: clock.RealClock{},
		Log: c.options.Log.WithName("externaletcd"), Metrics: c.externalMetrics,
	}
	return r.Setup(m.Manager, c.options.Configuration, c.options.Identity())
}

// snapshots sets up what follows all kinds of backups. What it reads back of a snapshot
// lies in the system's folder for temporary files, and is opened by this program in
// another role.
func (c *controllers) snapshots(m term) error {
	c.backups = &backup.Reconciler{
		Client: m.GetClient(), Live: m.live, Events: m.GetEventRecorder("quorate"), Clock: clock.RealClock{},
		Log: c.options.Log.WithName("backup"), Plane: m.plane, Source: backup.SourceBy(m.plane), Etcd: backup.EtcdBy(m.plane), Stores: c.restores.lends.Stores(m.live),
		Inspector: &snapshot.Worker{}, Version: c.options.Version, Metrics: c.backupMetrics, WithoutTalos: c.options.DisableTalos,
		ServesExternalEtcds: m.servesExternalEtcds,
	}
	if m.recovery && !c.options.DisableEtcd {
		c.backups.Etcds = c.members
	}
	if m.external && !c.options.disablesExternal() {
		c.backups.ExternalStores = func(ctx context.Context, b *v1alpha1.ExternalEtcdBackup) (store.Store, error) {
			return c.restores.lends.FromBackup(ctx, m.live, b)
		}
	}
	return c.backups.Setup(m.Manager)
}

// talosClusters sets up what follows TalosClusters and TalosMachines.
func (c *controllers) talosClusters(m term) error {
	clusters := &cluster.Reconciler{
		Client: m.GetClient(), Live: m.live, Events: m.GetEventRecorder("quorate"), Clock: clock.RealClock{},
		Log: c.options.Log.WithName("taloscluster"), Plane: m.plane, Dial: cluster.DialBy(m.plane), Lock: m.locks.Take, Home: m.locks.Home,
		Grace: c.options.UnknownMemberGrace, Metrics: c.clusterMetrics, Gate: m.gate,
	}
	if err := clusters.Setup(m.Manager); err != nil {
		return err
	}
	return c.talosMachines(m)
}

func (c *controllers) talosMachines(m term) error {
	objects, err := kube.NewLive(m.GetConfig(), v1alpha1.GroupVersion)
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfigAndClient(m.GetConfig(), m.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("create the client for Node drains: %w", err)
	}
	machines := &machine.Reconciler{
		Client: m.GetClient(), Live: m.live, Events: m.GetEventRecorder("quorate"), Clock: clock.RealClock{},
		Log: c.options.Log.WithName("talosmachine"), Plane: m.plane, Dial: machine.DialBy(m.plane), Lock: m.locks.Take,
		Judge: c.engine, Objects: objects, Drainer: &drain.Drainer{Client: client}, Elsewhere: machine.ElsewhereBy(m.elsewhere), Gate: m.gate,
	}
	return machines.Setup(m.Manager)
}
