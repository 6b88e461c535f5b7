package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Etcds reaches the members of Etcds and the stores of their backups. The reconciler of Etcds is one.
type Etcds interface {
	Members(context.Context, *v1alpha1.Etcd) ([]stored.Source, error)
	Store(context.Context, *v1alpha1.EtcdBackup) (store.Store, error)
}

// etcdSubject is the Etcd of an EtcdBackup.
type etcdSubject struct {
	reconciler *Reconciler
	object     *v1alpha1.EtcdBackup
	transition *transition
	// etcd is nil if there is none. Its snapshots are listed all the same, for restoreFrom.
	etcd *v1alpha1.Etcd
}

func (c *etcdSubject) open(ctx context.Context) (s store.Store, keys backup.Keys, err error) {
	r, name := c.reconciler, client.ObjectKey{Namespace: c.object.Namespace, Name: c.object.Spec.EtcdRef.Name}
	c.etcd, err = cycle.Get[v1alpha1.Etcd](ctx, r.Live, name)
	if err != nil {
		return nil, keys, err
	}
	if s, err = r.Etcds.Store(ctx, c.object); err != nil {
		return nil, keys, err
	}
	keys, err = keyring.OfBackup(ctx, r.Live, c.object)
	return s, keys, err
}

// CheckAvailable implements engine.Source.
func (c *etcdSubject) CheckAvailable(context.Context) error {
	isInTransition := c.observeTransition(c.etcd)
	if c.etcd == nil {
		return engine.Problem{
			Reason: v1alpha1.ReasonClusterNotFound, Stalls: true,
			Text: fmt.Sprintf("Etcd %s does not exist. Create it, or delete this backup.", c.object.Spec.EtcdRef.Name),
		}
	}
	t := unavailable(c.etcd)
	if t.Reason == "" {
		return nil
	}
	isWaking := t.Reason == v1alpha1.ReasonEtcdNotRunning && c.etcd.Status.ClusterID != "" && isInTransition
	if isWaking {
		return engine.InTransition
	}
	t.IsWatched = true
	return t
}

// unavailable returns why an Etcd gives no snapshot for now, or the zero value.
func unavailable(e *v1alpha1.Etcd) engine.Problem {
	ready := cmp.Or(meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady), &metav1.Condition{})
	switch s := e.Status; {
	case s.Recovery != nil && s.Recovery.Step != v1alpha1.RecoveryRejoining:
		return engine.Problem{
			Reason: v1alpha1.ReasonRestoreInProgress,
			Text:   "The Etcd is being restored. No snapshots are taken or deleted until it is running again.",
		}
	case s.ClusterID != "" && s.Replicas > 0 && len(s.Members) > 0:
		return engine.Problem{}
	case s.Recovery != nil || ready.Reason == v1alpha1.ReasonHibernated || ready.Reason == v1alpha1.ReasonRestoreInProgress:
		return engine.Problem{Reason: v1alpha1.ReasonHibernated, Text: "The Etcd is not running. Snapshots resume when it starts."}
	}
	return engine.Problem{
		Reason: v1alpha1.ReasonEtcdNotRunning,
		Text:   fmt.Sprintf("No snapshots are taken, because Etcd %s is not running. Check its Ready condition.", e.Name),
	}
}

// Request implements engine.Operator.
func (c *etcdSubject) Request() *v1alpha1.SnapshotRequest {
	if c.etcd == nil {
		return nil
	}
	if r := c.etcd.Status.SnapshotRequest; r != nil && !r.Done {
		return r
	}
	return nil
}

// SafetyRequest leaves the request to the backup that the operation names. Two parts in another store would only delay it.
// A paused Etcd keeps the request of an operation that has ended.
func (c *etcdSubject) SafetyRequest(ctx context.Context) (*v1alpha1.SnapshotRequest, error) {
	if c.Request() == nil || !c.Request().InParts {
		return nil, nil
	}
	op, err := cycle.Get[v1alpha1.EtcdOperation](ctx, c.reconciler.Live,
		client.ObjectKey{Namespace: c.object.Namespace, Name: c.Request().UndoOf})
	if op == nil || op.Ended() || op.Spec.Restore == nil || op.Spec.Restore.BackupRef.Name != c.object.Name {
		return nil, err
	}
	return c.Request(), nil
}

// IsRestoring implements engine.Operator.
func (c *etcdSubject) IsRestoring(ctx context.Context) (bool, error) {
	if c.etcd.Status.Recovery != nil {
		return true, nil
	}
	var all v1alpha1.EtcdOperationList
	if err := c.reconciler.Live.List(ctx, &all, client.InNamespace(c.object.Namespace)); err != nil {
		return false, fmt.Errorf("list EtcdOperations: %w", err)
	}
	return slices.ContainsFunc(all.Items, func(op v1alpha1.EtcdOperation) bool {
		return op.Spec.Restore != nil && op.Spec.EtcdRef.Name == c.etcd.Name && !op.Ended()
	}), nil
}

func (c *etcdSubject) announcement() (reason, text string) {
	return v1alpha1.ReasonTakingSnapshot, fmt.Sprintf("Taking a snapshot of Etcd %s.", c.etcd.Name)
}

// Members implements engine.Source.
func (c *etcdSubject) Members(ctx context.Context, meta *snapshot.Meta) ([]stored.Source, error) {
	c.identify(meta)
	return c.reconciler.Etcds.Members(ctx, c.etcd)
}

func (c *etcdSubject) identify(meta *snapshot.Meta) {
	meta.EtcdUID, meta.EtcdClusterID = string(c.etcd.UID), string(c.etcd.Status.ClusterID)
	meta.DataDisputed = c.etcd.Status.Repair.DataDisputed
	backup.SetOrigin(meta, c.etcd)
	if status := c.etcd.Status; status.Connection != nil {
		hasClientTLS := strings.HasPrefix(string(status.Connection.Endpoint), "https://")
		meta.Protocols = &snapshot.Protocols{PeerTLS: status.PeerTLS.ListensWithTLS(), ClientTLS: hasClientTLS}
	}
}

// Pinned returns the snapshots that unfinished operations name. While the members have different data, and until the
// loss of a version is acknowledged, all are pinned, because any may be the last with the right data.
func (c *etcdSubject) Pinned(ctx context.Context, catalog *backup.Catalog) (map[string]bool, error) {
	var all v1alpha1.EtcdOperationList
	if err := c.reconciler.Live.List(ctx, &all, client.InNamespace(c.object.Namespace)); err != nil {
		return nil, fmt.Errorf("list EtcdOperations: %w", err)
	}
	names, isDoubtful := map[string]bool{}, c.etcd.Status.Repair.DataDisputed || !c.etcd.Status.Repair.OverwrittenDispute.IsZero()
	for _, e := range catalog.Taken {
		names[e.Name] = isDoubtful
	}
	from := cmp.Or(cmp.Or(c.etcd.Spec.Etcd, &v1alpha1.EtcdConfig{}).RestoreFrom, &v1alpha1.RestoreFrom{})
	for _, e := range catalog.NotTaken {
		names[e.Name] = e.Name == string(from.Snapshot) || isDoubtful
	}
	for _, op := range all.Items {
		if r := op.Spec.Restore; r != nil && r.BackupRef.Name == c.object.Name && op.Status.Phase != v1alpha1.PhaseCompleted {
			names[string(r.Snapshot)] = true
			if resolved := op.Status.ResolvedTarget; resolved != nil {
				names[string(resolved.BaseSnapshot)], names[string(resolved.Snapshot)] = true, true
			}
		}
		if r := op.Spec.RestoreKeys; r != nil && r.BackupRef.Name == c.object.Name && !op.Ended() {
			names[string(cmp.Or(r.Snapshot, cmp.Or(r.Target, &v1alpha1.RestoreTarget{}).BaseSnapshot))] = true
		}
	}
	return names, nil
}

// concernsBackups spares the store a list for each write of an Etcd's status.
func concernsBackups(e event.UpdateEvent) bool {
	was, is := e.ObjectOld.(*v1alpha1.Etcd), e.ObjectNew.(*v1alpha1.Etcd)
	return unavailable(was) != unavailable(is) || !equality.Semantic.DeepEqual(withoutLastRevision(was), withoutLastRevision(is)) ||
		recordedAs(was) != recordedAs(is) || was.Status.Repair.DataDisputed != is.Status.Repair.DataDisputed || was.Status.Recovery != nil && is.Status.Recovery == nil ||
		!equality.Semantic.DeepEqual(versionsToSave(was), versionsToSave(is)) || !was.Status.Repair.OverwrittenDispute.Equal(&is.Status.Repair.OverwrittenDispute)
}

// withoutLastRevision returns an Etcd's request without what only saveSecondPart reacts to.
func withoutLastRevision(e *v1alpha1.Etcd) *v1alpha1.SnapshotRequest {
	r := e.Status.SnapshotRequest.DeepCopy()
	if r != nil {
		r.LastRevision = 0
	}
	return r
}

func (r *Reconciler) backupsOf(ctx context.Context, etcd client.Object) (out []reconcile.Request) {
	var all v1alpha1.EtcdBackupList
	if err := r.Client.List(ctx, &all, client.InNamespace(etcd.GetNamespace())); err != nil {
		r.Log.Error(err, "could not list the backups of an Etcd", "etcd", client.ObjectKeyFromObject(etcd))
	}
	for _, b := range all.Items {
		if b.Spec.EtcdRef.Name == etcd.GetName() {
			out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&b)})
		}
	}
	return out
}

// recordedAs is an Etcd's Cluster.Identity. A member that was found corrupt may be the one that is being watched.
func recordedAs(e *v1alpha1.Etcd) string {
	return fmt.Sprint(e.UID, maxResponseOf(e), e.Status.Repair.CorruptMembers)
}

func maxResponseOf(e *v1alpha1.Etcd) int {
	return etcd.MaxRequestOf(e) + recorder.ResponseOverhead
}

// Cluster implements engine.Source.
func (c *etcdSubject) Cluster() (engine.Cluster, bool) {
	if c.etcd == nil {
		return engine.Cluster{}, false
	}
	e, r, name, uid := c.etcd, c.reconciler, client.ObjectKeyFromObject(c.etcd), c.etcd.UID
	described := engine.Cluster{
		Source:   changes.Source{EtcdUID: string(e.UID), EtcdClusterID: string(e.Status.ClusterID)},
		Identity: recordedAs(e), MaxResponse: maxResponseOf(e), Quota: engine.DefaultQuota, IsDisputed: e.Status.Repair.DataDisputed,
		Mismatch: e.Status.Repair.LastMismatch.Time, IsOverwritten: !e.Status.Repair.OverwrittenDispute.IsZero(),
	}
	_, described.ForbidsDeletions = gate.Held(e)
	if lineage := e.Status.Lineage; lineage != nil {
		described.LastRestore.Revision, described.CompletedOperations = lineage.Revision, lineage.CompletedOperations
	}
	if quota := e.Status.Space.Quota; quota != nil {
		described.Quota = quota.Value()
	}
	described.Members = func(ctx context.Context) (all []recorder.Source, _ error) {
		e := &v1alpha1.Etcd{}
		if err := r.Client.Get(ctx, name, e); err != nil {
			return nil, fmt.Errorf("get Etcd %s: %w", name, err)
		}
		if e.UID != uid || unavailable(e).Reason != "" || e.Status.Repair.DataDisputed {
			return nil, errors.New("the Etcd is not running normally")
		}
		members, err := r.Etcds.Members(ctx, e)
		for _, m := range members {
			all = append(all, r.member(m.Name, m.Options))
		}
		return all, err
	}
	return described, true
}

// IsTargeted implements engine.Source.
func (c *etcdSubject) IsTargeted(ctx context.Context) (bool, error) {
	var operations v1alpha1.EtcdOperationList
	var etcds v1alpha1.EtcdList
	if err := cmp.Or(c.reconciler.Live.List(ctx, &operations, client.InNamespace(c.object.Namespace)),
		c.reconciler.Client.List(ctx, &etcds, client.InNamespace(c.object.Namespace))); err != nil {
		return false, fmt.Errorf("list the restores: %w", err)
	}
	ours := c.object.Spec.ObjectStore
	return slices.ContainsFunc(operations.Items, func(op v1alpha1.EtcdOperation) bool {
		all, keys := op.Spec.Restore, op.Spec.RestoreKeys
		return !op.Ended() && c.reconciler.Clock.Since(op.CreationTimestamp.Time) < targetAge &&
			(all != nil && all.Target != nil && all.BackupRef.Name == c.object.Name || keys != nil && keys.Target != nil && keys.BackupRef.Name == c.object.Name)
	}) || slices.ContainsFunc(etcds.Items, func(e v1alpha1.Etcd) bool {
		from := cmp.Or(e.Spec.Etcd, &v1alpha1.EtcdConfig{}).RestoreFrom
		return from != nil && from.Target != nil && e.Status.ClusterID == "" && c.reconciler.Clock.Since(e.CreationTimestamp.Time) < targetAge &&
			from.ObjectStore.Bucket == ours.Bucket && from.ObjectStore.Prefix == ours.Prefix
	}), nil
}
