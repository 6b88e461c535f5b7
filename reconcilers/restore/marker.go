package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// storeTimeout bounds each read and write of the marker.
const storeTimeout = 20 * time.Second

// storedMarker is the restore marker in a backup's store. It may belong to another operation.
type storedMarker struct {
	// store is nil if its settings are unusable. storeErr also reports a store that did not respond.
	store    store.Store
	storeErr error
	markers  restore.Markers
	// marker is nil if there is none, or if markerErr says why it is restore.Unusable.
	marker    *restore.Marker
	version   store.Version
	markerErr error
}

// readMarker reads the marker in a backup's store with the key of a cluster. It returns only errors of the API server.
func (r *Reconciler) readMarker(ctx context.Context, cluster types.NamespacedName, backup *v1alpha1.TalosEtcdBackup) (s storedMarker, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if s.store, s.storeErr = r.Stores(ctx, backup); s.storeErr == nil {
		if s.markers, err = restore.MarkersOf(ctx, r.Live, cluster, s.store); err == nil {
			s.loadMarker(ctx)
		}
	}
	return s, err
}

func (s *storedMarker) loadMarker(ctx context.Context) {
	m, version, err := s.markers.Load(ctx)
	var unproved *restore.UnprovedError
	switch {
	case err == nil:
		s.marker, s.version = m, version
	case errors.Is(err, restore.ErrNoMarker):
	case errors.Is(err, restore.ErrEnded) && errors.As(err, &unproved): // removeMarker was cut short
		s.storeErr = s.deleteMarker(ctx, unproved.Claimed, version)
	case restore.Unusable(err):
		s.markerErr = err
	default:
		s.storeErr = err
	}
}

func (s *storedMarker) saveMarker(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	version, err := s.markers.Save(ctx, s.marker, s.version)
	if err != nil {
		return err
	}
	s.version = version
	return nil
}

// deleteMarker deletes the copy and then the marker: while there is one, nothing else begins.
func (s *storedMarker) deleteMarker(ctx context.Context, m *restore.Marker, version store.Version) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := s.store.Delete(ctx, m.Pinned.Object()); err != nil {
		return fmt.Errorf("remove the copy of the snapshot: %w", err)
	}
	return s.markers.Delete(ctx, version)
}
