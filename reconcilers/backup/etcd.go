package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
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
	*backupCycle
	object *v1alpha1.EtcdBackup
	// etcd is nil if there is none. Its snapshots are listed all the same, for restoreFrom.
	etcd *v1alpha1.Etcd
}

func (c *etcdSubject) observe(ctx context.Context) (err error) {
	if c.etcd, err = cycle.Get[v1alpha1.Etcd](ctx, c.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: c.object.Spec.EtcdRef.Name}); err != nil {
		return err
	}
	if c.store, err = c.Etcds.Store(ctx, c.object); err != nil {
		return c.failed(err)
	}
	c.keys.Key, err = stored.KeyOf(ctx, c.Live, c.object)
	return c.failedOrNil(err)
}

func (c *etcdSubject) available(context.Context) error {
	isInTransition := c.observeTransition(c.etcd)
	if c.etcd == nil {
		return c.stop(trouble{v1alpha1.ReasonClusterNotFound, fmt.Sprintf("Etcd %s does not exist. Create it, or delete this backup.", c.object.Spec.EtcdRef.Name), true})
	}
	t := unavailable(c.etcd)
	if t.reason == "" {
		return nil
	}
	isWaking := t.reason == v1alpha1.ReasonEtcdNotRunning && c.etcd.Status.ClusterID != "" && isInTransition
	if isWaking {
		return c.awaitTransition()
	}
	c.trouble = &t // The Etcd's next change starts a cycle.
	return cycle.ErrOver
}

// unavailable returns why an Etcd gives no snapshot for now, or the zero value.
func unavailable(e *v1alpha1.Etcd) trouble {
	ready := cmp.Or(meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady), &metav1.Condition{})
	switch s := e.Status; {
	case s.Recovery != nil && s.Recovery.Step != v1alpha1.RecoveryRejoining:
		return trouble{reason: v1alpha1.ReasonRestoreInProgress, text: "The Etcd is being restored. No snapshots are taken or deleted until it is running again."}
	case s.ClusterID != "" && s.Replicas > 0 && len(s.Members) > 0:
		return trouble{}
	case s.Recovery != nil || ready.Reason == v1alpha1.ReasonHibernated || ready.Reason == v1alpha1.ReasonRestoreInProgress:
		return trouble{reason: v1alpha1.ReasonHibernated, text: "The Etcd is not running. Snapshots resume when it starts."}
	}
	return trouble{reason: v1alpha1.ReasonEtcdNotRunning, text: fmt.Sprintf("No snapshots are taken, because Etcd %s is not running. Check its Ready condition.", e.Name)}
}

func (c *etcdSubject) request() *v1alpha1.SnapshotRequest {
	if c.etcd == nil {
		return nil
	}
	if r := c.etcd.Status.SnapshotRequest; r != nil && !r.Done {
		return r
	}
	return nil
}

// safetyRequest leaves the request to the backup that the operation names. Two parts in another store would only delay it.
// A paused Etcd keeps the request of an operation that has ended.
func (c *etcdSubject) safetyRequest(ctx context.Context) (*v1alpha1.SnapshotRequest, error) {
	if c.request() == nil || !c.request().InParts {
		return nil, nil
	}
	op, err := cycle.Get[v1alpha1.EtcdOperation](ctx, c.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: c.request().UndoOf})
	if op == nil || op.Ended() || op.Spec.Restore == nil || op.Spec.Restore.BackupRef.Name != c.object.Name {
		return nil, err
	}
	return c.request(), nil
}

func (c *etcdSubject) isRestoring(ctx context.Context) (bool, error) {
	if c.etcd.Status.Recovery != nil {
		return true, nil
	}
	var all v1alpha1.EtcdOperationList
	if err := c.Live.List(ctx, &all, client.InNamespace(c.object.Namespace)); err != nil {
		return false, fmt.Errorf("list EtcdOperations: %w", err)
	}
	return slices.ContainsFunc(all.Items, func(op v1alpha1.EtcdOperation) bool {
		return op.Spec.Restore != nil && op.Spec.EtcdRef.Name == c.etcd.Name && !op.Ended()
	}), nil
}

func (c *etcdSubject) announce() {
	c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonTakingSnapshot, fmt.Sprintf("Taking a snapshot of Etcd %s.", c.etcd.Name))
}

func (c *etcdSubject) sources(ctx context.Context, meta *snapshot.Meta) ([]stored.Source, error) {
	c.identify(meta)
	return c.Etcds.Members(ctx, c.etcd)
}

func (c *etcdSubject) identify(meta *snapshot.Meta) {
	meta.EtcdUID, meta.EtcdClusterID = string(c.etcd.UID), string(c.etcd.Status.ClusterID)
	meta.DataDisputed = c.etcd.Status.Repair.DataDisputed
}

// pinned are the snapshots that unfinished operations name, and those of an earlier Etcd of the
// same name: one that was deleted by mistake and came back empty must not push them out. While the
// members have different data, and until the loss of a version is acknowledged, all are pinned,
// because any may be the last with the right data.
func (c *etcdSubject) pinned(ctx context.Context) (map[string]bool, error) {
	var all v1alpha1.EtcdOperationList
	if err := c.Live.List(ctx, &all, client.InNamespace(c.object.Namespace)); err != nil {
		return nil, fmt.Errorf("list EtcdOperations: %w", err)
	}
	names, isDoubtful := map[string]bool{}, c.etcd.Status.Repair.DataDisputed || !c.etcd.Status.Repair.OverwrittenDispute.IsZero()
	for _, e := range c.seen.Taken {
		names[e.Name] = e.EtcdUID != string(c.etcd.UID) || isDoubtful
	}
	from := cmp.Or(cmp.Or(c.etcd.Spec.Etcd, &v1alpha1.EtcdConfig{}).RestoreFrom, &v1alpha1.RestoreFrom{})
	for _, e := range c.seen.NotTaken {
		names[e.Name] = e.Name == string(from.Snapshot) || isDoubtful
	}
	for _, op := range all.Items {
		if r := op.Spec.Restore; r != nil && r.BackupRef.Name == c.object.Name && op.Status.Phase != v1alpha1.PhaseCompleted {
			names[string(r.Snapshot)] = true
			if resolved := op.Status.ResolvedTarget; resolved != nil && !op.Ended() {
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
