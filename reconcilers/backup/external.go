package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// replacedFor is how long a condition reports that the cluster was replaced.
const replacedFor = 24 * time.Hour

// externalSubject is the cluster of an ExternalEtcdBackup.
type externalSubject struct {
	external.Source
	reconciler *Reconciler
	object     *v1alpha1.ExternalEtcdBackup
	tracker    *atomic.Pointer[external.Tracker]

	// endpoints and secret are the backup's own, or those of its ExternalEtcd.
	endpoints []v1alpha1.URL
	secret    string
	// caSecret is the name in the ExternalEtcd's spec.caRef.
	caSecret    string
	credentials external.Credentials
	// unusable is why there are no endpoints, or why the credentials cannot be used.
	unusable error
}

func (c *externalSubject) open(ctx context.Context) (s store.Store, keys backup.Keys, err error) {
	r := c.reconciler
	if s, err = r.ExternalStores(ctx, c.object); err != nil {
		return nil, keys, err
	}
	if keys, err = keyring.OfBackup(ctx, r.Live, c.object); err != nil {
		return nil, keys, err
	}
	tracker := c.tracker.Load()
	if tracker == nil {
		if tracker, err = c.newTracker(ctx, backup.OpenFor(c.object, s, keys)); err != nil {
			return nil, keys, err
		}
	}
	c.Source = tracker.Source()
	if err := c.readEndpoints(ctx); err != nil || c.unusable != nil {
		return s, keys, err
	}
	if err := c.readCredentials(ctx); err != nil || c.unusable != nil {
		return s, keys, err
	}
	c.Source = tracker.Survey(ctx, urlsOf(c.endpoints), c.credentials)
	c.tracker.Store(tracker)
	r.backups.wake(trackerController, client.ObjectKeyFromObject(c.object), external.TrackEvery)
	c.object.Status.MemberURLs, c.object.Status.ObservedEndpoints = c.MemberURLs(), slices.Clone(c.endpoints)
	return s, keys, nil
}

// newTracker continues from the store and the status after a start of the manager.
func (c *externalSubject) newTracker(ctx context.Context, repository backup.Repository) (*external.Tracker, error) {
	r, status := c.reconciler, c.object.Status
	catalog, err := r.metadata.List(ctx, string(c.object.UID), repository)
	if err != nil {
		return nil, err
	}
	read := external.ReadProgress
	if r.readProgress != nil {
		read = r.readProgress
	}
	known := external.Known{Catalog: catalog, Endpoints: urlsOf(status.ObservedEndpoints), MemberURLs: status.MemberURLs}
	if len(status.Snapshots) > 0 {
		known.LastListed = status.Snapshots[0].Name
	}
	return external.NewTracker(known, read, r.Clock), nil
}

// readCredentials returns only the API server's errors. The snapshots are listed even if the credentials are unusable.
func (c *externalSubject) readCredentials(ctx context.Context) error {
	field, ofReference := "spec.credentialsRef", " of ExternalEtcd "+c.object.Spec.ExternalEtcdRef.Name
	if c.secret != c.object.Spec.CredentialsRef.Name {
		field += ofReference
	}
	var data map[string][]byte
	if c.secret != "" {
		secret, err := c.readSecret(ctx, field, c.secret)
		if secret == nil {
			return err
		}
		data = map[string][]byte{} // An empty Secret has no map.
		maps.Copy(data, secret.Data)
	}
	var invalid error
	if c.caSecret != "" {
		caField := "spec.caRef" + ofReference
		secret, err := c.readSecret(ctx, caField, c.caSecret)
		if secret == nil {
			return err
		}
		if data, invalid = external.WithCA(data, secret); invalid != nil {
			c.reject(caField, invalid)
			return nil
		}
		field += " or " + caField
	}
	if c.hasReference() {
		c.credentials, invalid = external.ParsePodCredentials(data, c.caSecret)
	} else {
		c.credentials, invalid = external.ParseCredentials(data, urlsOf(c.endpoints))
	}
	if invalid != nil {
		c.reject(field, invalid)
	}
	return nil
}

// readSecret returns nil, and rejects the field that names the Secret, if that cannot be read.
func (c *externalSubject) readSecret(ctx context.Context, field, name string) (*corev1.Secret, error) {
	secret, err := cycle.Get[corev1.Secret](ctx, c.reconciler.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name})
	if secret == nil {
		c.reject(field, fmt.Errorf("there is no Secret %s; create it", name))
	}
	return secret, err
}

func (c *externalSubject) reject(field string, cause error) {
	c.unusable = engine.Problem{Reason: v1alpha1.ReasonCredentialsUnusable, Stalls: true}.Because("Cannot use "+field, cause)
}

// CheckAvailable implements engine.Source.
func (c *externalSubject) CheckAvailable(ctx context.Context) error {
	if c.unusable != nil {
		return c.unusable
	}
	return c.Source.CheckAvailable(ctx)
}

func urlsOf(urls []v1alpha1.URL) (texts []string) {
	for _, url := range urls {
		texts = append(texts, string(url))
	}
	return texts
}

func (c *externalSubject) announcement() (reason, text string) {
	return v1alpha1.ReasonTakingSnapshot, "Taking a snapshot."
}

func (c *externalSubject) report(f frame, catalog *backup.Catalog) {
	if c.unusable != nil {
		return
	}
	set := func(kind string, p v1alpha1.Problem) { health.SetWarning(f, kind, kind, p) }
	set(v1alpha1.ConditionCertificateExpiring, c.credentials.ExpiryProblem(c.secret, c.reconciler.Clock.Now()))
	if c.hasReference() { // The ExternalEtcd keeps its endpoints current, and reports its members.
		f.RemoveConditions(v1alpha1.ConditionEndpointsOutdated, v1alpha1.ConditionMemberUnreachable)
	} else {
		set(v1alpha1.ConditionEndpointsOutdated, c.OutdatedProblem())
		set(v1alpha1.ConditionMemberUnreachable, c.UnreachableProblem())
	}
	set(v1alpha1.ConditionClusterReplaced, c.replacedProblem(catalog))
}

func (c *externalSubject) replacedProblem(catalog *backup.Catalog) v1alpha1.Problem {
	since := c.Since()
	if len(catalog.EarlierUIDs()) == 0 || c.reconciler.Clock.Since(since) >= replacedFor {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause: "At " + conditions.Time(since) + ", Quorate found that the cluster was restored, emptied or replaced. " +
			"It backs up the new data, and keeps all earlier snapshots.",
		Steps: conditions.Run("To list them, run", commandFor(c.object, "list")),
	}
}

// trackerController follows the members between reconciles, which are rare because each one lists the store.
const trackerController = "externaletcdbackup-members"

var trackerWorkers = cycle.Workers{All: 32, PerNamespace: 16, FirstRetry: external.TrackEvery, LastRetry: external.TrackEvery}

func (r *Reconciler) track(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	t := r.backups.find(externalKind, request.NamespacedName).tracker.Load()
	if t == nil {
		return reconcile.Result{}, nil
	}
	if t.Refresh(ctx) {
		r.backups.wake(externalKind, request.NamespacedName, 0)
	}
	return reconcile.Result{RequeueAfter: external.TrackEvery}, nil
}

func (r *Reconciler) setupExternal(m ctrl.Manager, edited builder.Predicates) error {
	b := ctrl.NewControllerManagedBy(m).Named(trackerController).For(&v1alpha1.ExternalEtcdBackup{}, edited).
		WatchesRawSource(r.backups.source(trackerController))
	if err := trackerWorkers.Complete(b, reconcile.Func(r.track), "the members of external clusters"); err != nil {
		return err
	}
	b = ctrl.NewControllerManagedBy(m).Named(externalKind).For(&v1alpha1.ExternalEtcdBackup{}, edited).
		WatchesRawSource(r.backups.source(externalKind))
	if r.ServesExternalEtcds {
		b = b.Watches(&v1alpha1.ExternalEtcd{}, handler.EnqueueRequestsFromMapFunc(r.backupsOfExternalEtcd),
			builder.WithPredicates(predicate.Funcs{UpdateFunc: hasChangedAccess}))
	}
	return workers.Complete(b, reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		return r.reconcile(ctx, request, &v1alpha1.ExternalEtcdBackup{})
	}), "ExternalEtcdBackups")
}
