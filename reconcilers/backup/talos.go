package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/talos"
)

// talosSubject is the TalosCluster of a TalosEtcdBackup.
type talosSubject struct {
	*backupCycle
	withoutEtcd
	object   *v1alpha1.TalosEtcdBackup
	cluster  *v1alpha1.TalosCluster
	bundle   *talos.Bundle
	machines []v1alpha1.TalosMachine
}

func (*talosSubject) report() {}

func (c *talosSubject) announce() {
	c.SetCondition(v1alpha1.ConditionReconciling, true, v1alpha1.ReasonInProgress, fmt.Sprintf("Taking a snapshot of TalosCluster %s.", c.cluster.Name))
}

// observe reads what the cluster is, and opens the store.
func (c *talosSubject) observe(ctx context.Context) error {
	name := types.NamespacedName{Namespace: c.object.Namespace, Name: c.object.Spec.ClusterRef.Name}
	c.cluster = &v1alpha1.TalosCluster{}
	err := c.Live.Get(ctx, name, c.cluster)
	switch {
	case apierrors.IsNotFound(err):
		return c.stop(trouble{v1alpha1.ReasonClusterNotFound, fmt.Sprintf("TalosCluster %s does not exist. Create it, or delete this backup.", name.Name), true})
	case err != nil:
		return fmt.Errorf("get TalosCluster %s: %w", name, err)
	}
	if c.store, err = c.Stores(ctx, c.object); err != nil {
		return c.failed(err)
	}
	if c.bundle, err = c.Plane.Bundle(ctx, c.cluster); err != nil {
		return c.failed(err)
	}
	if c.keys, err = keyring.OfCluster(ctx, c.Live, c.cluster); err != nil {
		return c.failed(err)
	}
	c.machines, err = c.Plane.Machines(ctx, c.object.Namespace, c.cluster.Name)
	return err
}

// rejoinPatience is how long a recovered etcd may go without backups before the backup is not Ready.
const rejoinPatience = 15 * time.Minute

// available ends the steps while a restore's marker is there. One that is not obeyed is told,
// and stops no snapshot: else whoever writes to the store could end all backups with it.
func (c *talosSubject) available(ctx context.Context) error {
	m, _, err := restore.Markers{Store: c.store, Key: c.keys.Key, Cluster: c.cluster}.Load(ctx)
	c.markerDoubt = nil
	switch {
	case err == nil:
		text := fmt.Sprintf("A restore is in progress (the store contains its marker %s). No snapshots are taken or deleted until the restore ends.", restore.MarkerName)
		if c.restoreOverdue = m.Failure != "" || m.RejoinSince != nil && c.Clock.Since(*m.RejoinSince) > rejoinPatience; c.restoreOverdue {
			text += " The restore is paused or waiting, so new writes are not backed up. To see why, run " + shell.Command("quorate", "operation", "list", "-n", c.object.Namespace) + "."
		}
		return c.stop(trouble{v1alpha1.ReasonRestoreInProgress, text, false})
	case errors.Is(err, restore.ErrNoMarker), errors.Is(err, restore.ErrEnded):
		return nil
	case restore.Unusable(err):
		c.markerDoubt = err
		return nil
	}
	return c.failed(err)
}

// errNobody says that there is no control plane to ask.
var errNobody = errors.New("every control plane TalosMachine is missing, unapproved or being deleted; set spec.approved on at least one")

// sources are the control planes that stay.
func (c *talosSubject) sources(_ context.Context, meta *snapshot.Meta) (out []stored.Source, _ error) {
	meta.TalosClusterID, meta.EtcdClusterID, meta.Authorities = c.bundle.ClusterID(), string(c.cluster.Status.ClusterID), c.keys.Authorities
	for _, m := range staying(c.machines) {
		out = append(out, stored.Source{
			Name:     "TalosMachine " + m.Name,
			Open:     func(ctx context.Context) (io.ReadCloser, error) { return c.Source(ctx, c.bundle, &m) },
			Standing: func(ctx context.Context) (stored.Standing, error) { return c.Etcd.Standing(ctx, c.bundle, &m) },
			Quorum:   func(ctx context.Context) (stored.Quorum, error) { return c.Etcd.Quorum(ctx, c.bundle, &m) },
		})
	}
	if len(out) == 0 {
		return nil, errNobody
	}
	return out, nil
}

// staying returns the control planes that stay.
func staying(machines []v1alpha1.TalosMachine) []v1alpha1.TalosMachine {
	return slices.DeleteFunc(slices.Clone(machines), func(m v1alpha1.TalosMachine) bool {
		return !controlplane.Approved(&m) || !m.DeletionTimestamp.IsZero()
	})
}

// pinned are the snapshots that operations of the cluster name which are not at their
// end, and those that a spec.keep may have retained before a restore reverted it.
func (c *talosSubject) pinned(ctx context.Context) (map[string]bool, error) {
	all := &v1alpha1.TalosOperationList{}
	if err := c.Live.List(ctx, all, client.InNamespace(c.object.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosOperations: %w", err)
	}
	names := c.seen.DaysBeforeRestore(c.Clock.Now())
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
