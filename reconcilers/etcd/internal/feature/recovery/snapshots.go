package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// SnapshotBeforeChange holds back hibernation, a scale-in or a new release until each EtcdBackup has a snapshot.
func (r *Reconciler) SnapshotBeforeChange(ctx context.Context) error {
	s := r.State
	var backups v1alpha1.EtcdBackupList
	change := riskyChange(s, r.Out.ReleaseHeld)
	if r.Enabled && change != "" {
		if err := r.Live.List(ctx, &backups, client.InNamespace(s.Etcd.Namespace)); err != nil {
			return fmt.Errorf("list the EtcdBackups: %w", err)
		}
	}
	own := slices.DeleteFunc(backups.Items, func(b v1alpha1.EtcdBackup) bool {
		return b.Spec.EtcdRef.Name != s.Etcd.Name || !b.DeletionTimestamp.IsZero()
	})
	if len(own) == 0 {
		r.Out.Status.SnapshotRequest = nil
		return nil
	}
	request := r.requestSnapshot(change, "")
	if request.Done {
		return nil
	}
	if change == beforeHibernation {
		change = "hibernation"
	}
	var skipped []string
	for _, b := range own {
		switch why := guard.SnapshotFailure(&b, s.Clock.Since(request.Since.Time), s.ProgressDeadline()); {
		case guard.Answered(request, b.Status.Snapshots, s.Clock.Now()):
		case why == "":
			r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, fmt.Sprintf("Waiting for EtcdBackup %s to take a snapshot before %s.", b.Name, change))
		case b.Spec.HoldChanges:
			r.Out.HoldChanges(v1alpha1.ReasonTakingSnapshot, fmt.Sprintf("The change is waiting for a snapshot. To continue without one, unset spec.holdChanges of EtcdBackup %s.", b.Name))
			r.Out.Fail(v1alpha1.ErrSnapshotBefore, fmt.Sprintf("The snapshot before %s has not been taken yet. %s", change, why))
		default:
			skipped = append(skipped, why)
		}
	}
	if request.Done = !r.Out.ChangesHeld; request.Done && len(skipped) > 0 {
		r.Out.Warn(v1alpha1.EventSnapshotSkipped, fmt.Sprintf("Continuing with %s without a snapshot. %s", change, strings.Join(skipped, " ")))
	}
	return r.Out.WriteStatus(ctx)
}

// beforeHibernation is a stored value of status.snapshotRequest.before.
const beforeHibernation = "sleep"

// riskyChange names the imminent change that a snapshot should precede, or is empty.
func riskyChange(s *state.Observed, releaseHeld bool) string {
	if !s.HasFormed() || s.SetReplicas() == 0 || diagnose.IsDecommissioned(s) {
		return ""
	}
	image, release := desired.RequestedImage(s)
	changes := image != render.EtcdImageOf(s.Set) && (!release.Known() || release != render.ReleaseOf(s.Set))
	switch op := s.Etcd.Status.ScaleOperation; {
	case s.Replicas() == 0:
		return beforeHibernation
	case changes && !releaseHeld && s.Running().Reaches(release) == nil:
		// A downgrade gets two snapshots, because only the second can be restored into the older release.
		if s.Running().Downgrades(release) {
			return "the downgrade for " + image
		}
		return "the change to " + image
	case op != nil && op.Type == v1alpha1.ScaleIn:
		return fmt.Sprintf("the scale-in to %d members", op.To)
	}
	return ""
}

// requestSnapshot returns status.snapshotRequest, which the backup controller answers. It replaces a
// request for another change.
func (r *Reconciler) requestSnapshot(before, undoOf string) *v1alpha1.SnapshotRequest {
	status := r.Out.Status
	if status.SnapshotRequest == nil || status.SnapshotRequest.Before != before {
		status.SnapshotRequest = &v1alpha1.SnapshotRequest{Before: before, Since: r.State.Now(), UndoOf: undoOf}
	}
	return status.SnapshotRequest
}

// withdrawOutdatedRequest runs before the writes resume for a wait, such as another staging. The safety snapshot will lack
// those writes, and a later reconcile without a member list could not tell. Only a first part stays valid.
func (r *Reconciler) withdrawOutdatedRequest(ctx context.Context) error {
	request := r.Out.Status.SnapshotRequest
	if request == nil || r.State.View == nil || r.keepsFrozen || !strings.Contains(request.Before, string(r.operation.UID)) ||
		strings.HasSuffix(request.Before, inParts) && request.LastRevision == 0 {
		return nil
	}
	r.Out.Status.SnapshotRequest = nil
	return r.Out.WriteStatus(ctx)
}

// verifiedSnapshot has metadata that the backup's identity has signed.
type verifiedSnapshot struct {
	snapshot.Meta
	backup *v1alpha1.EtcdBackup
	store  store.Store
	beside *stored.Beside
}

// named describes a snapshot in the same store.
func (v verifiedSnapshot) named(ctx context.Context, name string) (snapshot.Meta, error) {
	p, err := changes.Archive{Store: v.store, Key: v.beside.Key, Known: v.beside.Known}.Named(ctx, name)
	return p.Meta(), err
}

// storeTimeout leaves the reconcile time to report that a store does not answer.
const storeTimeout = 45 * time.Second

// verifySnapshot checks the snapshot of the operation, or that of spec.etcd.restoreFrom if there is no operation.
func (r *Reconciler) verifySnapshot(ctx context.Context) (v verifiedSnapshot, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	v, name, err := r.openSource(ctx)
	if err != nil {
		return v, err
	}
	v.Meta, err = v.named(ctx, string(name))
	e := r.State.Etcd
	_, release := desired.RequestedImage(r.State) // The new cluster starts with it, whatever the old one ran.
	switch needs := guard.ReleaseOf(v.ClusterVersion); {
	case errors.Is(err, store.ErrNotFound):
		if r.operation == nil { // The source's retention may have deleted the snapshot of a target, which is then built again.
			r.Out.Status.Recovery.Snapshot = ""
		}
		return v, fmt.Errorf("snapshot %s is missing or incomplete in %s", name, v.store.Place())
	case errors.Is(err, snapshot.ErrUnproved):
		return v, fmt.Errorf("snapshot %s was not signed with the identity in Secret %s, or its metadata was changed", name, v.backup.Spec.IdentityRef.Name)
	case err != nil:
		return v, err
	case r.operation != nil && (v.Namespace != e.Namespace || v.Cluster != e.Name):
		return v, fmt.Errorf("snapshot %s belongs to Etcd %s/%s; create a new Etcd from it with spec.etcd.restoreFrom", name, v.Namespace, v.Cluster)
	case r.operation == nil && !slices.Contains([]string{"", v.Namespace + "/" + v.Cluster}, r.State.Names.Settings().RestoreFrom.SourceEtcd):
		return v, fmt.Errorf("snapshot %s belongs to Etcd %s/%s, and not to the Etcd in spec.etcd.restoreFrom.sourceEtcd", name, v.Namespace, v.Cluster)
	case release.Known() && needs.Minor > release.Minor:
		return v, fmt.Errorf("snapshot %s was taken with etcd %s, and etcd %s cannot read it; raise %s", name, needs, release, desired.ReleaseField(r.State))
	case v.InParts:
		return v, r.awaitMerge(ctx, name)
	case v.UndoOf != "" && v.Verified != nil: // The operation may have waited for its merge.
		r.builtAt = v.Verified.At
	}
	if _, err = v.store.Stat(ctx, v.Name); err == nil {
		r.Memory.outageSince = time.Time{}
	}
	return v, err
}

// openSource opens the store of the restore, and returns the name of its snapshot.
func (r *Reconciler) openSource(ctx context.Context) (v verifiedSnapshot, name v1alpha1.SnapshotName, err error) {
	if v.backup, name, err = r.snapshotSource(ctx); err != nil {
		return v, name, err
	}
	key, err := stored.KeyOf(ctx, r.Live, v.backup)
	if err == nil {
		v.store, err = r.OpenStore(ctx, v.backup)
	}
	v.beside = &stored.Beside{Store: v.store, Key: key, Known: stored.KnownOf(v.backup)}
	return v, name, err
}

// snapshotSource returns no name for a target that has not been built yet.
func (r *Reconciler) snapshotSource(ctx context.Context) (*v1alpha1.EtcdBackup, v1alpha1.SnapshotName, error) {
	n := r.State.Names
	var built v1alpha1.SnapshotName
	if recorded := r.Out.Status.Recovery; recorded != nil {
		built = recorded.Snapshot
	} else if r.operation != nil && r.operation.Status.ResolvedTarget != nil {
		built = r.operation.Status.ResolvedTarget.Snapshot
	}
	if r.operation == nil {
		from := n.Settings().RestoreFrom
		return &v1alpha1.EtcdBackup{ObjectMeta: n.Meta("of restoreFrom"), Spec: v1alpha1.EtcdBackupSpec{ObjectStore: from.ObjectStore, IdentityRef: from.IdentityRef}}, cmp.Or(from.Snapshot, built), nil
	}
	choice := r.operation.Spec.Restore
	b, err := cycle.Get[v1alpha1.EtcdBackup](ctx, r.Live, n.Key(choice.BackupRef.Name))
	if err == nil && (b == nil || b.Spec.EtcdRef.Name != n.Etcd.Name) {
		err = fmt.Errorf("this Etcd has no EtcdBackup named %s", choice.BackupRef.Name)
	}
	return b, cmp.Or(choice.Snapshot, built), err
}
