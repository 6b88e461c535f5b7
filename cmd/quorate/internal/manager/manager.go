// Package manager runs one replica: the webhook, its certificates, the check for
// drift, the controllers, and the endpoints for probes and metrics. Options.Role selects
// the webhook, the controllers or both. Only the replica that holds the lease reconciles.
package manager

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/admission/userrules"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/webhooks"
)

// Run serves until the context ends, then drains, and returns once the last
// request is answered. It fails when a part cannot be built or stops serving.
func Run(ctx context.Context, o Options) error {
	if err := o.Validate(); err != nil {
		return err
	}
	allowed, err := o.allowed()
	if err != nil {
		return err
	}
	dial.Restrict(allowed, func(err error) {
		o.Log.WithName("outside").V(1).Info("request to a user-specified server failed", "why", err.Error())
	})
	snapshot.LimitScratch(snapshot.Scratch{Size: o.ScratchSize, KeepFreePercent: o.KeepFreePercent})
	store.RouteLinks(o.RestoreHTTPProxy, o.RestoreHTTPSProxy, o.RestoreNoProxy)
	store.ConfirmLinkRoute(o.RestoreRouteConfirmed)
	r, err := newReplica(o)
	if err != nil {
		return err
	}
	return r.run(ctx)
}

// replica is what runs in one process. server is nil in RoleControllers, and drift, kept, audit, work and
// jobs are nil in RoleWebhook. RoleExternalBackups has only drift, work and the endpoints.
type replica struct {
	keeper *certs.Keeper
	server *webhooks.Server
	rules  *userrules.Store
	// name identifies the replica in the status of AdmissionRules.
	name   string
	audit  *userrules.Auditor
	drift  *driftWatch
	kept   *installation
	work   *controllers
	jobs   *restores
	health *endpoint
	scrape *endpoint
}

// outside is what a replica uses of the world.
type outside struct {
	client     kubernetes.Interface
	extensions apiextensionsclient.Interface
	registry   *prometheus.Registry
	clock      clock.Clock
	dynamic    dynamic.Interface
}

func newReplica(o Options) (*replica, error) {
	o.Config = kube.Bound(o.Config) // Every client of the process is made from this.
	// A client's timeout would also end its watches. Every other call of these clients has a deadline.
	watching := rest.CopyConfig(o.Config)
	watching.Timeout = 0
	client, err := kubernetes.NewForConfig(watching)
	if err != nil {
		return nil, fmt.Errorf("create the Kubernetes client: %w", err)
	}
	extensions, err := apiextensionsclient.NewForConfig(o.Config)
	if err != nil {
		return nil, fmt.Errorf("create the CRD client: %w", err)
	}
	// The default of 5 requests per second would take minutes for the status of 100 AdmissionRules.
	faster := rest.CopyConfig(watching)
	faster.QPS, faster.Burst = 50, 100
	rules, err := dynamic.NewForConfig(faster)
	if err != nil {
		return nil, fmt.Errorf("create the client for AdmissionRules: %w", err)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return assemble(o, outside{client, extensions, registry, clock.RealClock{}, rules})
}

// assemble puts the parts together; nothing runs yet.
func assemble(o Options, out outside) (*replica, error) {
	metrics, err := webhooks.NewMetrics(out.registry)
	if err != nil {
		return nil, err
	}
	if o.Role == RoleExternalBackups {
		return assembleExternalBackups(o, out, metrics)
	}
	keeper, err := newKeeper(o, out, metrics)
	if err != nil {
		return nil, err
	}
	engine, builtIn, err := newEngine()
	if err != nil {
		return nil, err
	}
	live, err := kube.NewLive(o.Config, v1alpha1.GroupVersion)
	if err != nil {
		return nil, err
	}
	host, _ := os.Hostname() // It is needed only outside a pod.
	r := &replica{
		keeper: keeper, scrape: metricsEndpoint(o.MetricsAddress, out.registry), name: cmp.Or(o.PodName, host, "manager"),
		rules: &userrules.Store{
			RuleChecker: builtIn, Engine: *engine, Client: out.client, Dynamic: out.dynamic, Live: live, Log: o.Log.WithName("admissionrules"),
		},
	}
	if o.Role == RoleControllers {
		r.health = healthEndpoint(o.HealthAddress, onceWebhookIsReady(out.client, o.Namespace))
	} else {
		g, err := newGate(o, r.rules, live, metrics)
		if err != nil {
			return nil, err
		}
		if r.server, err = newServer(o, out, keeper, g); err != nil {
			return nil, err
		}
		r.health = healthEndpoint(o.HealthAddress, func(request *http.Request) error { return cmp.Or(r.server.Ready(request), r.rules.Ready()) })
	}
	if o.Role == RoleWebhook {
		return r, nil
	}
	r.audit = &userrules.Auditor{Store: r.rules, Objects: live, Configuration: o.Configuration, Namespace: o.Namespace, WatchNamespaces: o.WatchNamespaces}
	if r.audit.Metrics, err = userrules.NewMetrics(out.registry); err != nil {
		return nil, err
	}
	if r.drift, err = newDriftWatch(o, out.client, out.extensions, metrics); err != nil {
		return nil, err
	}
	if r.kept, err = newInstallation(o, out.client); err != nil {
		return nil, err
	}
	if r.jobs, err = newRestores(o); err != nil {
		return nil, err
	}
	r.work, err = newControllers(o, engine, out.registry, r.jobs)
	return r, err
}

// assembleExternalBackups leaves out every part that needs permissions for admission or for other kinds.
func assembleExternalBackups(o Options, out outside, metrics *webhooks.Metrics) (*replica, error) {
	o.DisableEtcd, o.DisableTalos = true, true
	drift, err := newDriftWatch(o, out.client, out.extensions, metrics)
	if err != nil {
		return nil, err
	}
	jobs, err := newRestores(o) // It also has the cloud identities.
	if err != nil {
		return nil, err
	}
	work, err := newControllers(o, nil, out.registry, jobs)
	if err != nil {
		return nil, err
	}
	return &replica{
		drift: drift, work: work, health: healthEndpoint(o.HealthAddress, work.ready), scrape: metricsEndpoint(o.MetricsAddress, out.registry),
	}, nil
}

func newKeeper(o Options, out outside, metrics *webhooks.Metrics) (*certs.Keeper, error) {
	policy := o.Certificates
	policy.CallTimeout = max(policy.CallTimeout, min(kube.WriteTimeout, policy.Skew/2)) // The skew must cover two calls.
	return certs.New(certs.Options{
		Secrets:           out.client.CoreV1().Secrets(o.Namespace),
		Configurations:    out.client.AdmissionregistrationV1().ValidatingWebhookConfigurations(),
		SecretName:        o.Secret,
		ConfigurationName: o.Configuration,
		Names:             o.names(),
		Policy:            policy,
		Clock:             out.clock,
		Log:               o.Log.WithName("certs"),
		ReadOnly:          o.Role == RoleWebhook,
		OnExpiry: func(name string, at time.Time) {
			if o.Role != RoleControllers || name == "ca" { // An alert takes the serving certificate for a running webhook.
				metrics.SetCertificateExpiry(name, at)
			}
		},
	})
}

func newServer(o Options, out outside, keeper *certs.Keeper, g *webhooks.Gate) (*webhooks.Server, error) {
	clients, err := clientAuthorities(o.WebhookClientCA)
	if err != nil {
		return nil, err
	}
	return webhooks.NewServer(webhooks.ServerOptions{
		Clients:    clients,
		Address:    o.WebhookAddress,
		Gate:       g,
		TLS:        &tls.Config{GetCertificate: keeper.GetCertificate, MinVersion: tls.VersionTLS12},
		ServerName: o.names().DNS[0],
		Roots:      keeper.Roots,
		DrainDelay: o.DrainDelay,
		Clock:      out.clock,
		Log:        o.Log.WithName("webhook"),
	})
}

// clientAuthorities reads who signs the certificates of API servers; nil if nobody is to.
func clientAuthorities(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the webhook's client CA bundle: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%w: --webhook-client-ca: %s contains no certificate", ErrOptions, file)
	}
	return pool, nil
}

// run keeps everything else going until the webhook has drained: probes must say
// that it drains, and a leaf may fall due meanwhile.
func (r *replica) run(ctx context.Context) error {
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	others, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	group, others := errgroup.WithContext(others)
	working, end := whileBoth(ctx, others)
	defer end()
	if r.jobs != nil {
		r.work.delayer.leave = leave
		// First: a restore goes on from its folder before anybody asks the API server, which
		// may be away for want of it.
		group.Go(func() error { return r.jobs.run(working) })
		group.Go(func() error { r.kept.run(working); return nil })
		group.Go(func() error { r.audit.Run(working); return nil })
	}
	if r.work != nil {
		group.Go(func() error { return r.drift.run(others) })
		group.Go(func() error { return r.work.run(working) })
	}
	if r.server != nil {
		group.Go(func() error { r.rules.Report(others, r.name); return nil })
	}
	if r.keeper != nil {
		group.Go(func() error { return r.rules.Run(others) })
		group.Go(func() error { return r.keeper.Run(others) })
	}
	group.Go(func() error { return r.health.serve(others) })
	group.Go(func() error { return r.scrape.serve(others) })
	group.Go(func() error {
		defer stop()
		if r.server == nil {
			<-working.Done()
			return nil
		}
		return r.server.Start(working)
	})
	return group.Wait()
}

// whileBoth is a context that ends with either.
func whileBoth(a, b context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(a)
	unhook := context.AfterFunc(b, cancel)
	return ctx, func() { unhook(); cancel() }
}
