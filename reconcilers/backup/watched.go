package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/store"
)

const (
	// defaultQuota is etcd's, which Talos keeps.
	defaultQuota = 2 << 30
	// targetAge is how long a restore to a target holds up the retention. One that is stuck must not fill the store.
	targetAge = 24 * time.Hour
)

// watched is a cluster as its recording sees it. Its functions outlive the reconcile, and refer to nothing of it.
type watched struct {
	source changes.Source
	// identity changes when the recorder must start again.
	identity    string
	maxResponse int
	quota       int64
	disputed    bool
	// isOverwritten is set until a user acknowledges that a version of disputed data was lost.
	isOverwritten bool
	// mismatch is an Etcd's status.repair.lastMismatch.
	mismatch   time.Time
	sources    func(context.Context) ([]recorder.Source, error)
	mayWrite   func(context.Context, store.Store) error
	onReplaced func()
}

func (r *Reconciler) member(name string, o etcd.Options) recorder.Source {
	if r.memberAt != nil {
		return r.memberAt(name, o)
	}
	return recorder.MemberAt(name, o)
}

// recordedAs is an Etcd's watched.identity. A member that was found corrupt may be the one that is being watched.
func recordedAs(e *v1alpha1.Etcd) string {
	return fmt.Sprint(e.UID, maxResponseOf(e), e.Status.Repair.CorruptMembers)
}

func maxResponseOf(e *v1alpha1.Etcd) int {
	return etcd.MaxRequestOf(e) + recorder.ResponseOverhead
}

func (c *etcdSubject) watched() (watched, bool) {
	if c.etcd == nil {
		return watched{}, false
	}
	e, r, name, uid := c.etcd, c.Reconciler, client.ObjectKeyFromObject(c.etcd), c.etcd.UID
	w := watched{
		source:   changes.Source{EtcdUID: string(e.UID), EtcdClusterID: string(e.Status.ClusterID)},
		identity: recordedAs(e), maxResponse: maxResponseOf(e), quota: defaultQuota, disputed: e.Status.Repair.DataDisputed,
		mismatch: e.Status.Repair.LastMismatch.Time, isOverwritten: !e.Status.Repair.OverwrittenDispute.IsZero(),
	}
	if quota := e.Status.Space.Quota; quota != nil {
		w.quota = quota.Value()
	}
	w.sources = func(ctx context.Context) (all []recorder.Source, _ error) {
		e := &v1alpha1.Etcd{}
		if err := r.Client.Get(ctx, name, e); err != nil {
			return nil, fmt.Errorf("get Etcd %s: %w", name, err)
		}
		if e.UID != uid || unavailable(e).reason != "" || e.Status.Repair.DataDisputed {
			return nil, errors.New("the Etcd is not running normally")
		}
		members, err := r.Etcds.Members(ctx, e)
		for _, m := range members {
			all = append(all, r.member(m.Name, m.Options))
		}
		return all, err
	}
	return w, true
}

func (c *etcdSubject) isTargeted(ctx context.Context) (bool, error) {
	var operations v1alpha1.EtcdOperationList
	var etcds v1alpha1.EtcdList
	if err := cmp.Or(c.Live.List(ctx, &operations, client.InNamespace(c.object.Namespace)), c.Client.List(ctx, &etcds, client.InNamespace(c.object.Namespace))); err != nil {
		return false, fmt.Errorf("list the restores: %w", err)
	}
	ours := c.object.Spec.ObjectStore
	return slices.ContainsFunc(operations.Items, func(op v1alpha1.EtcdOperation) bool {
		all, keys := op.Spec.Restore, op.Spec.RestoreKeys
		return !op.Ended() && c.Clock.Since(op.CreationTimestamp.Time) < targetAge &&
			(all != nil && all.Target != nil && all.BackupRef.Name == c.object.Name || keys != nil && keys.Target != nil && keys.BackupRef.Name == c.object.Name)
	}) || slices.ContainsFunc(etcds.Items, func(e v1alpha1.Etcd) bool {
		from := cmp.Or(e.Spec.Etcd, &v1alpha1.EtcdConfig{}).RestoreFrom
		return from != nil && from.Target != nil && e.Status.ClusterID == "" && c.Clock.Since(e.CreationTimestamp.Time) < targetAge &&
			from.ObjectStore.Bucket == ours.Bucket && from.ObjectStore.Prefix == ours.Prefix
	}), nil
}

var errRestoring = errors.New("a restore is in progress")

func (c *talosSubject) watched() (watched, bool) {
	if c.bundle == nil {
		return watched{}, false
	}
	r, cluster, key := c.Reconciler, c.cluster, c.keys.Key
	var known []recorder.Source
	return watched{
		source: changes.Source{EtcdClusterID: string(cluster.Status.ClusterID)}, identity: string(cluster.UID), quota: defaultQuota,
		sources: func(ctx context.Context) ([]recorder.Source, error) {
			found, err := r.talosMembers(ctx, client.ObjectKeyFromObject(cluster))
			if err == nil {
				known = found
			} else if known != nil { // The API server may be down while etcd is not.
				err = nil
			}
			return known, err
		},
		mayWrite: func(ctx context.Context, s store.Store) error {
			_, _, err := restore.Markers{Store: s, Key: key, Cluster: cluster}.Load(ctx)
			// Only the current status shows that the marker's restore has ended.
			if live := (&v1alpha1.TalosCluster{}); err == nil && r.Live.Get(ctx, client.ObjectKeyFromObject(cluster), live) == nil {
				_, _, err = restore.Markers{Store: s, Key: key, Cluster: live}.Load(ctx)
			}
			switch {
			case err == nil:
				return errRestoring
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
	for _, m := range staying(machines) {
		o := controlplane.MemberOptions(bundle, &m)
		o.ClusterID = id
		all = append(all, r.member("TalosMachine "+m.Name, o))
	}
	return all, err
}

func (c *talosSubject) isTargeted(ctx context.Context) (bool, error) {
	var all v1alpha1.TalosOperationList
	if err := c.Live.List(ctx, &all, client.InNamespace(c.object.Namespace)); err != nil {
		return false, fmt.Errorf("list TalosOperations: %w", err)
	}
	return slices.ContainsFunc(all.Items, func(op v1alpha1.TalosOperation) bool {
		r := op.Spec.EtcdRestore
		return r != nil && r.Target != nil && op.Spec.ClusterRef.Name == c.cluster.Name && op.Status.Phase != v1alpha1.PhaseCompleted && c.Clock.Since(op.CreationTimestamp.Time) < targetAge
	}), nil
}
