package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// replacedFor is how long a condition reports that the cluster was replaced.
const replacedFor = 24 * time.Hour

// emptiedFactor allows for the keys that clients write again at once after all were deleted.
const emptiedFactor = 10

// externalSubject is the cluster of an ExternalEtcdBackup.
type externalSubject struct {
	*backupCycle
	withoutEtcd
	object  *v1alpha1.ExternalEtcdBackup
	tracker *tracker
	// cluster is what this reconcile's survey has found. Later changes are left to the next reconcile.
	cluster tracked
	// unusable is why the credentials cannot be used.
	unusable error
}

func (c *externalSubject) observe(ctx context.Context) (err error) {
	if c.store, err = c.ExternalStores(ctx, c.object); err != nil {
		return c.failed(err)
	}
	if c.keys.Key, err = stored.KeyOf(ctx, c.Live, c.object); err != nil {
		return c.failed(err)
	}
	if err := c.findTracker(ctx); err != nil {
		return c.failed(err)
	}
	c.cluster = c.tracker.get()

	var secret *corev1.Secret
	if name := c.object.Spec.CredentialsRef.Name; name != "" {
		if secret, err = cycle.Get[corev1.Secret](ctx, c.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name}); secret == nil {
			c.unusable = fmt.Errorf("there is no Secret %s; create it", name)
			return err
		}
	}
	endpoints := urlsOf(c.object.Spec.Endpoints)
	var access credentials
	if access, c.unusable = parseCredentials(secret, endpoints); c.unusable == nil {
		c.survey(ctx, endpoints, access)
	}
	return nil
}

// findTracker continues from the store and the status after a start of the manager.
func (c *externalSubject) findTracker(ctx context.Context) error {
	if c.tracker = c.memory.get().tracker; c.tracker != nil {
		return nil
	}
	if err := c.readCatalog(ctx); err != nil {
		return err
	}
	status := c.object.Status
	known := tracked{history: historyOf(c.seen.Newest(c.Clock.Now())), endpoints: urlsOf(status.ObservedEndpoints), memberURLs: slices.Clone(status.MemberURLs)}
	c.tracker = &tracker{read: etcd.ReadProgress, clock: c.Clock, state: known}
	if c.readProgress != nil {
		c.tracker.read = c.readProgress
	}
	c.seen = nil // It lacks the current history.
	return nil
}

func (c *externalSubject) survey(ctx context.Context, endpoints []string, access credentials) {
	c.cluster = c.tracker.survey(ctx, func(s *tracked) {
		if !slices.Equal(s.endpoints, endpoints) { // The user may mean another cluster, while the previous one still runs.
			s.memberURLs, s.usable = nil, endpoints
		}
		s.endpoints, s.credentials = endpoints, access
	})
	c.memory.update(func(r *remembered) {
		if r.history != c.cluster.history.id { // The predecessor's failures must not delay the first snapshot.
			r.snapshots = patience{}
		}
		r.tracker, r.history = c.tracker, c.cluster.history.id
	})
	c.recordings.wake(trackerController, client.ObjectKeyFromObject(c.object), trackEvery)
	c.object.Status.MemberURLs, c.object.Status.ObservedEndpoints = slices.Clone(c.cluster.memberURLs), slices.Clone(c.object.Spec.Endpoints)
}

func urlsOf(urls []v1alpha1.URL) (texts []string) {
	for _, url := range urls {
		texts = append(texts, string(url))
	}
	return texts
}

func (c *externalSubject) available(context.Context) error {
	switch failure := c.cluster.failure; {
	case c.unusable != nil:
		return c.stop(trouble{v1alpha1.ReasonCredentialsUnusable, "Cannot use spec.credentialsRef: " + conditions.Sentence(c.unusable), true})
	case login.IsDenied(failure):
		return c.stop(accessDenied)
	case failure != nil:
		remedy := " Check that etcd has a quorum, that the manager can reach spec.endpoints, and that the certificates are valid. " + retrying
		if errors.Is(failure, errReplaced) || errors.Is(failure, errTwoClusters) {
			remedy = " Set spec.endpoints to the members of the cluster to back up."
		}
		return c.stop(trouble{v1alpha1.ReasonClusterUnavailable, "No member can be used: " + conditions.Cut(conditions.Sentence(failure), maxLogged) + remedy, false})
	case c.cluster.isCorrupt:
		return c.stop(trouble{v1alpha1.ReasonClusterUnavailable, "etcd has the CORRUPT alarm, so a member's data may be wrong. " +
			"No snapshots are taken or deleted until you have replaced that member and run etcdctl alarm disarm.", true})
	}
	return nil
}

var accessDenied = trouble{v1alpha1.ReasonCredentialsUnusable, "etcd denies access. The Secret of spec.credentialsRef needs the password or the certificate of a user with the role root.", true}

func (c *externalSubject) announce() {
	c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonTakingSnapshot, "Taking a snapshot.")
}

func (c *externalSubject) sources(_ context.Context, meta *snapshot.Meta) (all []stored.Source, _ error) {
	h := c.cluster.history
	meta.EtcdUID, meta.External = h.id, &h.External
	for _, url := range c.cluster.usable {
		o := c.cluster.options(url)
		o.ClusterID = h.clusterID
		source := stored.MemberAt(url, o)
		standing := source.Standing
		source.Standing = func(ctx context.Context) (stored.Standing, error) { // It is called before and after the transfer.
			if _, err := c.tracker.verify(ctx, h.id, url); err != nil {
				return stored.Standing{}, err
			}
			return standing(ctx)
		}
		all = append(all, source)
	}
	return all, nil
}

// pinned are the snapshots of earlier histories, and those from before nearly all keys were deleted.
func (c *externalSubject) pinned(context.Context) (map[string]bool, error) {
	names := map[string]bool{}
	for _, e := range c.seen.Taken {
		names[e.Name] = e.EtcdUID != c.cluster.history.id || e.Keys > emptiedFactor*c.seen.Taken[0].Keys
	}
	return names, nil
}

func (c *externalSubject) watched() (watched, bool) {
	h, t, r := c.cluster.history, c.tracker, c.Reconciler
	if h.id == "" {
		return watched{}, false
	}
	w := watched{
		source: changes.Source{EtcdUID: h.id, EtcdClusterID: string(etcd.FormatID(h.clusterID))}, identity: h.id,
		quota: max(defaultQuota, c.cluster.quota), mismatch: c.cluster.corruptAt.Truncate(time.Second),
	}
	w.onReplaced = func() {
		t.update(func(s *tracked) { s.history.isContradicted = s.history.isContradicted || s.history.id == h.id })
	}
	w.sources = func(context.Context) (all []recorder.Source, _ error) {
		cluster := t.get()
		for _, url := range cluster.usable {
			all = append(all, recorder.Source{Name: url, Connect: func(ctx context.Context) (recorder.Member, error) {
				if _, err := t.verify(ctx, h.id, url); err != nil {
					return nil, err
				}
				return r.member(url, cluster.options(url)).Connect(ctx)
			}})
		}
		return all, nil
	}
	return w, true
}

// isTargeted is false, because no operation restores an external cluster.
func (*externalSubject) isTargeted(context.Context) (bool, error) { return false, nil }

func (c *externalSubject) report() {
	if c.seen == nil || c.unusable != nil {
		return
	}
	set := func(kind, text string) { c.setWarning(kind, kind, text) }
	set(v1alpha1.ConditionCertificateExpiring, c.cluster.credentials.expiryText(c.object.Spec.CredentialsRef.Name, c.Clock.Now()))
	set(v1alpha1.ConditionEndpointsOutdated, outdatedText(c.cluster))
	set(v1alpha1.ConditionClusterReplaced, c.replacedText())
}

func outdatedText(s tracked) string {
	remedy := " Set spec.endpoints to the current members, which advertise " + conditions.List(s.memberURLs, maxNamed) + "."
	switch {
	case s.failure != nil: // Ready reports it.
	case len(s.strangers) > 0:
		return "Another cluster, or a member that has lost data, responds at " + conditions.List(s.strangers, maxNamed) + ", and is not backed up." + remedy
	case s.hasLeftEndpoints:
		return "No member responds at spec.endpoints. Backups continue, but would stop after a restore." + remedy
	}
	return ""
}

func (c *externalSubject) replacedText() string {
	since := c.cluster.history.Since
	if len(c.seen.EarlierUIDs()) == 0 || c.Clock.Since(since) >= replacedFor {
		return ""
	}
	return fmt.Sprintf("At %s, Quorate found that the cluster was restored, emptied or replaced. It backs up the new data, and keeps all earlier snapshots. To list them, run %s.",
		conditions.Time(since), shell.Command("quorate", "backup", "list", externalKind+"/"+c.object.Name, "-n", c.object.Namespace))
}

// trackerController follows the members between reconciles, which are rare because each one lists the store.
const trackerController = "externaletcdbackup-members"

var trackerWorkers = cycle.Workers{All: 32, PerNamespace: 16, FirstRetry: trackEvery, LastRetry: trackEvery}

func (r *Reconciler) track(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	t := r.memories.tracker(request.NamespacedName)
	if t == nil {
		return reconcile.Result{}, nil
	}
	if t.refresh(ctx) {
		r.recordings.wake(externalKind, request.NamespacedName, 0)
	}
	return reconcile.Result{RequeueAfter: trackEvery}, nil
}

func (r *Reconciler) setupExternal(m ctrl.Manager, edited builder.Predicates) error {
	b := ctrl.NewControllerManagedBy(m).Named(trackerController).For(&v1alpha1.ExternalEtcdBackup{}, edited).WatchesRawSource(r.recordings.source(trackerController))
	if err := trackerWorkers.Complete(b, reconcile.Func(r.track), "the members of external clusters"); err != nil {
		return err
	}
	b = ctrl.NewControllerManagedBy(m).Named(externalKind).For(&v1alpha1.ExternalEtcdBackup{}, edited).WatchesRawSource(r.recordings.source(externalKind))
	return workers.Complete(b, reconcile.Func(func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		return r.reconcile(ctx, request, &v1alpha1.ExternalEtcdBackup{})
	}), "ExternalEtcdBackups")
}
