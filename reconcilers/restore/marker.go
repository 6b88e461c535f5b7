package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// storeTimeout bounds a look for the marker.
const storeTimeout = 20 * time.Second

// findMarker reads the marker beside the backup, by the key of the operation's cluster. An
// error is that of the API server.
func (c *restoreCycle) findMarker(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if c.store, c.storeErr = c.Stores(ctx, c.backup); c.storeErr == nil {
		if c.markers, err = restore.MarkersOf(ctx, c.Live, c.clusterKey(), c.store); err == nil {
			c.loadMarker(ctx)
		}
	}
	return err
}

func (c *restoreCycle) loadMarker(ctx context.Context) {
	m, version, err := c.markers.Load(ctx)
	var unproved *restore.UnprovedError
	switch {
	case err == nil:
		c.marker, c.version = m, version
	case errors.Is(err, restore.ErrNoMarker):
	case errors.Is(err, restore.ErrEnded) && errors.As(err, &unproved): // removeMarker was cut short
		c.storeErr = c.deleteMarker(ctx, unproved.Claimed, version)
	case restore.Unusable(err):
		c.markerErr = err
	default:
		c.storeErr = err
	}
}

func (c *restoreCycle) saveMarker(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	version, err := c.markers.Save(ctx, c.marker, c.version)
	if err != nil {
		return err
	}
	c.version = version
	return nil
}

// recordMarker writes into the cluster's status that the restore has paused or ended with this
// marker. Whoever puts an earlier one back would otherwise have it go on without a person.
func (c *restoreCycle) recordMarker(ctx context.Context, ended bool) error {
	is := v1alpha1.RestoreMarker{Epoch: c.marker.Epoch, Sequence: c.marker.Sequence, Ended: ended}
	if c.cluster == nil || c.cluster.Status.RestoreMarker != nil && *c.cluster.Status.RestoreMarker == is {
		return nil
	}
	if err := cycle.PatchStatus(ctx, c.Client, c.cluster, func(o *v1alpha1.TalosCluster) { o.Status.RestoreMarker = &is }); err != nil {
		return fmt.Errorf("record the restore's marker in the cluster's status: %w", err)
	}
	return nil
}

// removeMarker ends the restore in the store.
func (c *restoreCycle) removeMarker(ctx context.Context) error {
	// Whoever has taken the restore over meanwhile needs the copy.
	if err := c.saveMarker(ctx); err != nil {
		return err
	}
	if err := c.recordMarker(ctx, true); err != nil {
		return err
	}
	return c.deleteMarker(ctx, c.marker, c.version)
}

// deleteMarker deletes the copy and then the marker: while there is one, nothing else begins.
func (c *restoreCycle) deleteMarker(ctx context.Context, m *restore.Marker, version store.Version) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := c.store.Delete(ctx, m.Pinned.Object()); err != nil {
		return fmt.Errorf("remove the copy of the snapshot: %w", err)
	}
	return c.markers.Delete(ctx, version)
}
