package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// signedAs keeps the signature of a marker from fitting anything else.
const signedAs = "marker"

var (
	// ErrNoKey says that there is no key to check a signature with.
	ErrNoKey = errors.New("its signature cannot be checked without the TalosCluster and its secrets bundle")
	// ErrOtherCluster says that the marker names another TalosCluster.
	ErrOtherCluster = errors.New("it names another TalosCluster")
	// ErrOutdated says that somebody has put an earlier marker back.
	ErrOutdated = errors.New("it is older than the marker that the TalosCluster's status records")
	// ErrEnded says that the marker is the last one of a restore that has ended.
	ErrEnded = errors.New("its restore has ended")
)

// UnprovedError is the error for a marker that can be read and must not be obeyed.
type UnprovedError struct {
	// Claimed is what the marker says, for a person who may vouch for it.
	Claimed *Marker
	Why     error
}

func (e *UnprovedError) Unwrap() error { return e.Why }

// Error repeats nothing of the marker, whose author is not known.
func (e *UnprovedError) Error() string {
	way := "Delete it there, and find out who writes to the store"
	switch {
	case errors.Is(e.Why, ErrNoKey):
		way = "Put them back"
	case e.Adoptable():
		way = "If an older Quorate began this restore, or you copied it from another store, take it over with quorate restore --recover-cluster --adopt-marker. " +
			"Else delete it there, and find out who writes to the store"
	}
	return fmt.Sprintf("the marker %s in the object store is not obeyed, since %s. %s", MarkerName, e.Why, way)
}

// Adoptable reports whether a signature is all that the marker lacks.
func (e *UnprovedError) Adoptable() bool {
	return errors.Is(e.Why, snapshot.ErrUnsigned) || errors.Is(e.Why, snapshot.ErrSignature)
}

// Unusable reports whether the store has answered with a marker that nobody may go by: it is
// damaged, of a newer Quorate, or unproved.
func Unusable(err error) bool {
	var unproved *UnprovedError
	return errors.Is(err, ErrNewerMarker) || errors.Is(err, ErrMarker) || errors.As(err, &unproved)
}

// MarkersOf returns the markers of a TalosCluster in a store. They have no key where the
// cluster or a usable secrets bundle is missing. An error is that of the API server.
func MarkersOf(ctx context.Context, live client.Reader, cluster types.NamespacedName, at Store) (Markers, error) {
	s, of, secret := Markers{Store: at}, &v1alpha1.TalosCluster{}, &corev1.Secret{}
	err := live.Get(ctx, cluster, of)
	if err == nil {
		s.Cluster = of
		err = live.Get(ctx, types.NamespacedName{Namespace: of.Namespace, Name: of.Spec.SecretsBundleRef.Name}, secret)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return s, fmt.Errorf("read TalosCluster %s and its secrets bundle: %w", cluster, err)
	}
	if key, err := snapshot.DeriveKey(secret.Data["bundle"]); err == nil {
		s.Key = key
	}
	return s, nil
}

// signed encodes a marker with a signature that holds for this cluster and this store.
func (s Markers) signed(m *Marker) ([]byte, error) {
	if s.Key == nil {
		return nil, fmt.Errorf("write %s: %w", MarkerName, ErrNoKey)
	}
	data, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("write %s: %w", MarkerName, err)
	}
	// The rewind may bring back the bundle as it was earlier.
	signature, err := s.Key.Earliest().Signature(data, signedAs, s.Store.Place())
	if err != nil {
		return nil, err
	}
	return encode(struct {
		*Marker
		Signature string `json:"signature"`
	}{m, signature})
}

// doubt returns why a marker, which was decoded from data, is not to be believed.
func (s Markers) doubt(m *Marker, data []byte) error {
	if s.Key == nil {
		return ErrNoKey
	}
	if err := s.Key.CheckSignature(data, signedAs, s.Store.Place()); err != nil || s.Cluster == nil {
		return err
	}
	// Whoever has the secrets of one cluster can sign anything, an order for another one too.
	// A restore from the command line has no order: it is of the cluster that has the key.
	if m.Operation.Name != "" && (m.Namespace != s.Cluster.Namespace || m.Cluster != s.Cluster.Name || !m.Operation.isFor(m.Cluster)) {
		return ErrOtherCluster
	}
	return m.outdatedBy(s.Cluster.Status.RestoreMarker)
}

// isFor reports whether the order, which earlier markers do not have, is for a cluster.
func (o Operation) isFor(cluster string) bool {
	return o.Spec.Kind == "" || o.Spec.ClusterRef.Name == cluster
}

// outdatedBy fails for a marker that was true once: its signature fits for ever.
func (m *Marker) outdatedBy(last *v1alpha1.RestoreMarker) error {
	switch {
	case last == nil, m.Epoch > last.Epoch:
		return nil
	case m.Epoch < last.Epoch, m.Sequence < last.Sequence:
		return ErrOutdated
	case m.Sequence == last.Sequence && last.Ended:
		return ErrEnded
	}
	return nil
}
