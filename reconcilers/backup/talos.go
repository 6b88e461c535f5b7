package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// talosSubject is the TalosCluster of a TalosEtcdBackup.
type talosSubject struct {
	engine.NoOperator
	reconciler *Reconciler
	object     *v1alpha1.TalosEtcdBackup
	cluster    *v1alpha1.TalosCluster
	bundle     *talos.Bundle
	machines   []v1alpha1.TalosMachine
	store      store.Store
	keys       backup.Keys
	// markerDoubt is why the marker in the store is ignored. It is nil without such a marker.
	markerDoubt error
}

func (c *talosSubject) report(f frame, _ *backup.Catalog) {
	health.SetChangedInStore(f, v1alpha1.ConditionMarkerUnproved, markerProblem(c.markerDoubt))
}

func (c *talosSubject) announcement() (reason, text string) {
	return v1alpha1.ReasonInProgress, fmt.Sprintf("Taking a snapshot of TalosCluster %s.", c.cluster.Name)
}

func (c *talosSubject) open(ctx context.Context) (_ store.Store, _ backup.Keys, err error) {
	r, name := c.reconciler, client.ObjectKey{Namespace: c.object.Namespace, Name: c.object.Spec.ClusterRef.Name}
	c.cluster, err = cycle.Get[v1alpha1.TalosCluster](ctx, r.Live, name)
	if err == nil && c.cluster == nil {
		text := fmt.Sprintf("TalosCluster %s does not exist. Create it, or delete this backup.", name.Name)
		err = engine.Problem{Reason: v1alpha1.ReasonClusterNotFound, Text: text, Stalls: true}
	}
	if err == nil {
		c.store, err = r.Stores(ctx, c.object)
	}
	if err == nil {
		c.bundle, err = r.Plane.Bundle(ctx, c.cluster)
	}
	if err == nil {
		c.keys, err = keyring.OfCluster(ctx, r.Live, c.cluster)
	}
	if err == nil {
		c.machines, err = r.Plane.Machines(ctx, name.Namespace, name.Name)
	}
	if errors.Is(err, talos.ErrBundle) {
		err = engine.Problem{Reason: v1alpha1.ReasonBundleUnusable, Stalls: true}.Because("Cannot encrypt snapshots", err)
	}
	return c.store, c.keys, err
}

// rejoinPatience is how long a recovered etcd may go without backups before the backup is not Ready.
const rejoinPatience = 15 * time.Minute

// CheckAvailable fails while the store has a restore's marker. A marker that cannot be verified stops no snapshot, because
// anybody who can write to the store could otherwise end all backups.
func (c *talosSubject) CheckAvailable(ctx context.Context) error {
	m, _, err := restore.Markers{Store: c.store, Key: c.keys.Key, Cluster: c.cluster}.Load(ctx)
	c.markerDoubt = nil
	switch {
	case err == nil:
		text := fmt.Sprintf("A restore is in progress (the store contains its marker %s). No snapshots are taken or deleted until the restore ends.", snapshot.MarkerName)
		isOverdue := m.Failure != "" || m.RejoinSince != nil && c.reconciler.Clock.Since(*m.RejoinSince) > rejoinPatience
		p := v1alpha1.Problem{Cause: text}
		if isOverdue {
			p.Risk = "The restore is paused or waiting, so new writes are not backed up."
			p.Steps = conditions.Run("To see why, run", shell.Command("quorate", "operation", "list", "-n", c.object.Namespace))
		}
		return engine.Problem{Reason: v1alpha1.ReasonRestoreInProgress, IsOverdue: isOverdue}.With(p)
	case errors.Is(err, restore.ErrNoMarker), errors.Is(err, restore.ErrEnded):
		return nil
	case restore.Unusable(err):
		c.markerDoubt = err
		return nil
	}
	return err
}

// Members implements engine.Source.
func (c *talosSubject) Members(_ context.Context, meta *snapshot.Meta) (out []stored.Source, _ error) {
	meta.TalosClusterID, meta.EtcdClusterID, meta.Authorities = c.bundle.ClusterID(), string(c.cluster.Status.ClusterID), c.keys.Authorities
	machines, doubtful := splitByVoters(c.machines)
	if meta.Kind() == snapshot.KindSafety { // Doubtful data is better than none to undo a restore with.
		machines = append(machines, doubtful...)
	}
	for _, m := range machines {
		out = append(out, stored.Source{
			Name: "TalosMachine " + m.Name,
			Open: func(ctx context.Context) (io.ReadCloser, error) { return c.reconciler.Source(ctx, c.bundle, &m) },
			Standing: func(ctx context.Context) (stored.Standing, error) {
				return c.reconciler.Etcd.Standing(ctx, c.bundle, &m)
			},
			Quorum: func(ctx context.Context) (stored.Quorum, error) { return c.reconciler.Etcd.Quorum(ctx, c.bundle, &m) },
			IsDown: talos.IsDown,
		})
	}
	if len(out) == 0 {
		return nil, engine.ErrNoControlPlane
	}
	return out, nil
}

// splitByVoters returns the control planes that stay. A member with the wrong voters can pass for a quorum while its
// data differs from the cluster's, so it is doubtful. If all are, all are usable: the remedy is a backup and a restore.
func splitByVoters(machines []v1alpha1.TalosMachine) (usable, doubtful []v1alpha1.TalosMachine) {
	for _, m := range machines {
		switch {
		case !controlplane.Approved(&m) || !m.DeletionTimestamp.IsZero():
		case meta.IsStatusConditionTrue(m.Status.Conditions, v1alpha1.ConditionWrongVoters):
			doubtful = append(doubtful, m)
		default:
			usable = append(usable, m)
		}
	}
	if len(usable) == 0 {
		return doubtful, nil
	}
	return usable, doubtful
}

// Pinned returns the snapshots that unfinished operations name, and those that spec.keep may have retained before a
// restore reverted it.
func (c *talosSubject) Pinned(ctx context.Context, catalog *backup.Catalog) (map[string]bool, error) {
	all := &v1alpha1.TalosOperationList{}
	if err := c.reconciler.Live.List(ctx, all, client.InNamespace(c.object.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosOperations: %w", err)
	}
	names := catalog.DaysBeforeRestore(c.reconciler.Clock.Now())
	for _, op := range all.Items {
		if r := op.Spec.EtcdRestore; r != nil && op.Spec.ClusterRef.Name == c.cluster.Name && op.Status.Phase != v1alpha1.PhaseCompleted {
			names[r.Snapshot] = true
			if r.Target != nil {
				names[string(r.Target.BaseSnapshot)] = true
			}
		}
	}
	return names, nil
}

// Cluster implements engine.Source.
func (c *talosSubject) Cluster() (engine.Cluster, bool) {
	if c.bundle == nil {
		return engine.Cluster{}, false
	}
	r, cluster, key := c.reconciler, c.cluster, c.keys.Key
	identity, mismatch := string(cluster.UID), time.Time{}
	_, doubtful := splitByVoters(c.machines)
	for _, m := range doubtful { // The recording and its base may be of such a member.
		identity += " " + m.Name
		mismatch = timeline.Later(mismatch, meta.FindStatusCondition(m.Status.Conditions, v1alpha1.ConditionWrongVoters).LastTransitionTime.Time)
	}
	var known []recorder.Source
	return engine.Cluster{
		Source: changes.Source{EtcdClusterID: string(cluster.Status.ClusterID)}, Identity: identity, Mismatch: mismatch,
		Quota: engine.DefaultQuota, ForbidsDeletions: c.markerDoubt != nil, LastRestore: timeline.Restore{Began: cluster.Status.RestoreEpoch},
		CompletedOperations: cluster.Status.CompletedOperations,
		Members: func(ctx context.Context) ([]recorder.Source, error) {
			found, err := r.talosMembers(ctx, client.ObjectKeyFromObject(cluster))
			if err == nil {
				known = found
			} else if known != nil { // The API server may be down while etcd is not.
				err = nil
			}
			return known, err
		},
		MayWrite: func(ctx context.Context, s store.Store) error {
			_, _, err := restore.Markers{Store: s, Key: key, Cluster: cluster}.Load(ctx)
			// Only the current status shows that the marker's restore has ended.
			if live := (&v1alpha1.TalosCluster{}); err == nil && r.Live.Get(ctx, client.ObjectKeyFromObject(cluster), live) == nil {
				_, _, err = restore.Markers{Store: s, Key: key, Cluster: live}.Load(ctx)
			}
			switch {
			case err == nil:
				return engine.ErrRestoring
			case !errors.Is(err, restore.ErrNoMarker) && !errors.Is(err, restore.ErrEnded) && !restore.Unusable(err):
				return err
			}
			return nil
		},
	}, true
}

func (r *Reconciler) talosMembers(ctx context.Context, name client.ObjectKey) (all []recorder.Source, _ error) {
	cluster := &v1alpha1.TalosCluster{}
	if err := r.Live.Get(ctx, name, cluster); err != nil {
		return nil, fmt.Errorf("get TalosCluster %s: %w", name, err)
	}
	id, err := etcd.ParseID(cluster.Status.ClusterID)
	if err != nil {
		return nil, err
	}
	bundle, err := r.Plane.Bundle(ctx, cluster)
	if err != nil {
		return nil, err
	}
	machines, err := r.Plane.Machines(ctx, name.Namespace, name.Name)
	machines, _ = splitByVoters(machines)
	for _, m := range machines {
		o := controlplane.MemberOptions(bundle, &m)
		o.ClusterID = id
		all = append(all, r.member("TalosMachine "+m.Name, o))
	}
	return all, err
}

// IsTargeted implements engine.Source.
func (c *talosSubject) IsTargeted(ctx context.Context) (bool, error) {
	var all v1alpha1.TalosOperationList
	if err := c.reconciler.Live.List(ctx, &all, client.InNamespace(c.object.Namespace)); err != nil {
		return false, fmt.Errorf("list TalosOperations: %w", err)
	}
	return slices.ContainsFunc(all.Items, func(op v1alpha1.TalosOperation) bool {
		r := op.Spec.EtcdRestore
		return r != nil && r.Target != nil && op.Spec.ClusterRef.Name == c.cluster.Name && op.Status.Phase != v1alpha1.PhaseCompleted &&
			c.reconciler.Clock.Since(op.CreationTimestamp.Time) < targetAge
	}), nil
}

func markerProblem(doubt error) v1alpha1.Problem {
	if doubt == nil {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause: "Snapshots are still taken, but none are deleted and no restore can start", Detail: conditions.OneLine(doubt),
	}
}
