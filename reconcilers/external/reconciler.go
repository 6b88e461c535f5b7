// Package external reports the members of ExternalEtcds, and lists their objects in the webhook configuration. It changes neither etcd
// nor a chart's objects.
package external

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	backup "github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Reconciler follows ExternalEtcds.
type Reconciler struct {
	// Client writes, and Live reads from the API server. The cache has no chart's objects.
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Clock  clock.PassiveClock
	Log    logr.Logger
	// Metrics may be nil.
	Metrics *Metrics

	router *router
	// These are the calls to etcd.
	probe     func(context.Context, etcd.Options) (etcd.ProbeResult, error)
	hasLeader func(context.Context, etcd.Options) (bool, etcd.ProbeResult, error)
	view      func(context.Context, etcd.Options) (*etcd.View, error)
	// logins has the last access of each ExternalEtcd, by its key. Reusing it spares etcd a password hash for each check.
	logins sync.Map
	// surroundings has the last *surroundings of each ExternalEtcd, by its key.
	surroundings sync.Map
	// scans has the last *override.Scan of each ExternalEtcd, by its key.
	scans sync.Map
}

const (
	soonest = 200 * time.Millisecond
	// A cluster is checked often for unsettledFor after it has stopped being Ready, because a rolling update waits for the status.
	unsettled, unsettledFor = time.Second, 5 * time.Minute
	usual                   = 10 * time.Second
	cycleTimeout            = 20*time.Second + kube.WriteTimeout
)

// check is one reconcile of one ExternalEtcd.
type check struct {
	cycle.Frame[*v1alpha1.ExternalEtcd]
	reconciler *Reconciler
	object     *v1alpha1.ExternalEtcd

	// set is nil if the StatefulSet is missing or cannot be protected.
	set  *appsv1.StatefulSet
	pods []corev1.Pod
	pvcs []*corev1.PersistentVolumeClaim
	// surroundings is nil if set is, or if they could not be read.
	surroundings *surroundings
	// unusable is what is wrong with the StatefulSet.
	unusable v1alpha1.Problem
	// secret has the data of spec.credentialsRef, with the CA of spec.caRef.
	secret      map[string][]byte
	credentials backup.Credentials
	// hosts has the addresses of the running pods.
	hosts map[string][]netip.Addr
	// replaced is the cluster that was protected until this check, or nil.
	replaced *identity
	// cluster is the list on which admission will decide once the status is written.
	cluster members.Cluster
	// view is nil if there is no member list, and failure then says why.
	view    *etcd.View
	failure failure
	// podsOfMembers names the pod of each member of the view that has one, by its ID.
	podsOfMembers map[uint64]string
	// expiry is about the certificates of spec.credentialsRef.
	expiry v1alpha1.Problem
	// newOverrides are reported once the status is written.
	newOverrides []v1alpha1.Override
}

// Reconcile checks one cluster and reports what it finds.
func (r *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	object, err := cycle.Get[v1alpha1.ExternalEtcd](ctx, r.Live, request.NamespacedName)
	if err != nil {
		return reconcile.Result{}, err
	}
	if object == nil {
		for _, memory := range []*sync.Map{&r.logins, &r.surroundings, &r.scans} {
			memory.Delete(request.NamespacedName) //nolint:forbidigo // This is a map in memory.
		}
		r.Metrics.forget(request.NamespacedName)
		r.router.wake()
		return reconcile.Result{}, nil
	}
	options := cycle.Options{
		Client: r.Client, Events: r.Events, Clock: r.Clock, Log: r.Log.WithValues("externaletcd", request.String()), Soonest: soonest,
	}
	c := &check{Frame: cycle.New(object, options), reconciler: r, object: object}
	return c.Result(cycle.Steps{
		{"read the StatefulSet", c.readStatefulSet}, // The pods are read before etcd, so that a member's health belongs to their UIDs.
		{"read the PVCs", c.readPVCs},
		{"record overrides", c.recordOverrides},
		{"read the members", c.readMembers},
		{"status", c.writeStatus},
		{"report overrides", c.reportOverrides}, // The stored status keeps them from being reported again.
	}.Run(ctx))
}

func (c *check) writeStatus(ctx context.Context) error {
	outcome, isCurrent := c.reconciler.router.outcomeOf(c.object)
	c.answerNotice()
	c.cluster = c.listMembers()
	c.report(c.withServices(ctx, c.observe()), outcome, isCurrent)
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	c.reconciler.Metrics.observe(c.object, c.cluster)
	c.AgainWithin(usual)
	ready := meta.FindStatusCondition(c.object.Status.Conditions, v1alpha1.ConditionReady)
	isNew := c.reconciler.Clock.Since(ready.LastTransitionTime.Time) < unsettledFor
	if isNew && ready.Reason != v1alpha1.ReasonAsAsked && len(c.pods) > 0 {
		c.AgainWithin(unsettled)
	}
	if !isCurrent { // The router reads the stored status.
		c.reconciler.router.wake()
		c.AgainWithin(unsettled)
	}
	return nil
}

func (c *check) listMembers() members.Cluster {
	state := &members.State{External: c.object, StatefulSet: c.set, PVCs: c.pvcs, Now: c.reconciler.Clock.Now()}
	for i := range c.pods {
		state.Pods = append(state.Pods, &c.pods[i])
	}
	return members.Of(state)
}

// The workers are many, since they wait for etcd most of the time.
var workers = cycle.Workers{All: 32, PerNamespace: 16, FirstRetry: 500 * time.Millisecond, LastRetry: usual}

// A conflict with a check must not use up the time for which the webhook waits.
var noticeWorkers = cycle.Workers{All: 8, PerNamespace: 4, FirstRetry: 10 * time.Millisecond, LastRetry: usual}

// Setup lets the manager run the reconciler. configuration names the ValidatingWebhookConfiguration, and controller is the manager's user.
func (r *Reconciler) Setup(m ctrl.Manager, configuration, controller string) (err error) {
	r.probe, r.hasLeader, r.view = etcd.Probe, etcd.HasLeader, readView
	if r.router, err = newRouter(r, configuration, controller); err != nil {
		return err
	}
	if err := m.Add(r.router); err != nil {
		return err
	}
	owner := handler.EnqueueRequestForOwner(m.GetScheme(), m.GetRESTMapper(), &v1alpha1.ExternalEtcd{})
	notices := ctrl.NewControllerManagedBy(m).Named("externaletcd-notices").Watches(&coordinationv1.Lease{}, owner)
	if err := noticeWorkers.Complete(notices, reconcile.Func(r.copyNotice), "notices"); err != nil {
		return err
	}
	isDue := predicate.Or(cycle.Edited(), predicate.Funcs{UpdateFunc: getsNotice})
	b := ctrl.NewControllerManagedBy(m).Named("externaletcd").For(&v1alpha1.ExternalEtcd{}, builder.WithPredicates(isDue))
	return workers.Complete(b, r, "ExternalEtcds")
}

func readView(ctx context.Context, o etcd.Options) (*etcd.View, error) {
	c, err := etcd.New(ctx, o)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // Nothing is written through it.
	return c.View(ctx)
}
