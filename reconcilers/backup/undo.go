package backup

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// Undo takes and verifies a restore's safety snapshot, and returns its name. It waits for a backup that is at work.
func (r *Reconciler) Undo(ctx context.Context, b *v1alpha1.TalosEtcdBackup, restore string) (string, error) {
	ctx, cancel := progress.WithTimeout(ctx, reconcileTimeout)
	defer cancel()
	free, err := r.turn(ctx, types.NamespacedName{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name})
	if err != nil {
		return "", err
	}
	defer free()
	taken, err := engine.TakeSafetySnapshot(ctx, r.newHost(b.DeepCopy(), &backupState{}).input(), restore)
	if errors.Is(err, stored.ErrBehind) {
		err = fmt.Errorf("%w; if etcd has lost its quorum, restore with quorate restore talos-offline, "+
			"which saves the members' disks first", err)
	}
	return taken.Name, err
}

// turn waits until no other backup of the cluster is at work.
func (r *Reconciler) turn(ctx context.Context, cluster types.NamespacedName) (free func(), err error) {
	key := clusterKey(talosKind, cluster.Namespace, cluster.Name)
	if err := r.turns.Acquire(ctx, key, 1, onePerCluster); err != nil {
		return nil, fmt.Errorf("wait for the running backup of TalosCluster %s: %w", cluster.Name, err)
	}
	return func() { r.turns.Release(key, 1) }, nil
}
