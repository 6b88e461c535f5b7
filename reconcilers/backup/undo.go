package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// turnPause is how long one waits for its turn, or for the next second, before it looks
// again.
const turnPause = time.Second

// Undo takes a snapshot that leads back from a restore, and proves it as any other; it
// gives its name. It waits for a backup that is at work.
func (r *Reconciler) Undo(ctx context.Context, b *v1alpha1.TalosEtcdBackup, restore string) (string, error) {
	ctx, cancel := progress.WithTimeout(ctx, reconcileTimeout)
	defer cancel()
	free, err := r.turn(ctx, types.NamespacedName{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name})
	if err != nil {
		return "", err
	}
	defer free()
	c := &taker{backupCycle: r.newCycle(b.DeepCopy()), due: dueSnapshot{kind: snapshot.KindSafety, restore: restore}}
	for _, do := range []func(context.Context) error{c.subject.observe, c.readCatalog, c.free} {
		if err := do(ctx); errors.Is(err, cycle.ErrOver) {
			return "", errors.New(c.trouble.text)
		} else if err != nil {
			return "", err
		}
	}
	meta, err := c.takeSnapshot(ctx)
	return meta.Name, err
}

// turn waits until no other backup of the cluster is at work.
func (r *Reconciler) turn(ctx context.Context, cluster types.NamespacedName) (free func(), err error) {
	for {
		if free := r.turns.tryLock(turn{talosKind, cluster}); free != nil {
			return free, nil
		}
		if err := pause.For(ctx, turnPause); err != nil {
			return nil, fmt.Errorf("wait for the running backup of TalosCluster %s: %w", cluster.Name, err)
		}
	}
}

// free waits for a second of which there is no snapshot.
func (c *taker) free(ctx context.Context) error {
	for c.seen.HasName(snapshot.SnapshotName(c.Clock.Now())) {
		if err := pause.For(ctx, turnPause); err != nil {
			return err
		}
	}
	return nil
}
