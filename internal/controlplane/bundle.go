package controlplane

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/talos"
)

// bundleKey is where a Secret holds the bundle, as YAML.
const bundleKey = "bundle"

// kept is the bundle of a Secret as it was at one version.
type kept struct {
	uid     types.UID
	version string
	bundle  *talos.Bundle
}

// ErrForeignBundle: the secrets bundle is of another Talos cluster than the one that the
// TalosCluster stands for. It is a talos.ErrBundle too.
var ErrForeignBundle = fmt.Errorf("%w: it belongs to a different Talos cluster", talos.ErrBundle)

// Bundle is the cluster's secrets bundle. It fails with talos.ErrBundle if the Secret
// is missing or holds no usable one, and with ErrForeignBundle; an error of the API server
// is none of those. A bundle is parsed once a version of its Secret.
func (a *Access) Bundle(ctx context.Context, cluster *v1alpha1.TalosCluster) (*talos.Bundle, error) {
	name := bundleName(cluster)
	secret, err := bundleSecret(ctx, a.live, name)
	if errors.Is(err, talos.ErrBundle) {
		a.drop(name)
	}
	if err != nil {
		return nil, err
	}
	bundle, err := a.parsed(name, secret)
	if err != nil {
		return nil, fmt.Errorf("Secret %s: %w", name, err)
	}
	if err := a.isOf(ctx, cluster, bundle.ClusterID()); err != nil {
		return nil, fmt.Errorf("Secret %s: %w", name, err)
	}
	return bundle, nil
}

// isOf fails unless the ID is that of the Talos cluster that the object stands for. Rights on
// a TalosCluster are rights on that one cluster, so whoever may edit the object cannot have it
// stand for another: neither for one that it never was, nor for that of an object beside it.
func (a *Access) isOf(ctx context.Context, cluster *v1alpha1.TalosCluster, id string) error {
	switch cluster.Status.TalosClusterID {
	case id:
		return nil
	case "":
		return a.isFree(ctx, cluster, id)
	}
	return fmt.Errorf("%w (%s), but TalosCluster %s manages %s; put the original secrets bundle back, or create a separate TalosCluster for the other cluster",
		ErrForeignBundle, id, cluster.Name, cluster.Status.TalosClusterID)
}

// isFree fails if another TalosCluster of the namespace stands for the Talos cluster.
func (a *Access) isFree(ctx context.Context, cluster *v1alpha1.TalosCluster, id string) error {
	var list v1alpha1.TalosClusterList
	if err := a.live.List(ctx, &list, client.InNamespace(cluster.Namespace)); err != nil {
		return fmt.Errorf("list the TalosClusters in %s: %w", cluster.Namespace, err)
	}
	for _, other := range list.Items {
		if other.Name != cluster.Name && other.Status.TalosClusterID == id {
			return fmt.Errorf("%w (%s), which TalosCluster %s already manages; use that TalosCluster, or delete it first", ErrForeignBundle, id, other.Name)
		}
	}
	return nil
}

func (a *Access) parsed(name types.NamespacedName, secret *corev1.Secret) (*talos.Bundle, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if k, ok := a.bundles[name]; ok && k.uid == secret.UID && k.version == secret.ResourceVersion {
		return k.bundle, nil
	}
	delete(a.bundles, name)
	bundle, err := talos.LoadBundle(secret.Data[bundleKey])
	if err != nil {
		return nil, err
	}
	a.bundles[name] = kept{secret.UID, secret.ResourceVersion, bundle}
	return bundle, nil
}

// drop forgets the keys of a Secret that is gone.
func (a *Access) drop(name types.NamespacedName) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.bundles, name)
}

// ReadBundle gets a cluster's secrets bundle, and gives its YAML to parse. It fails with
// talos.ErrBundle if the bundle is missing or parse refuses it; any other error is the API
// server's.
func ReadBundle[T any](ctx context.Context, live client.Reader, cluster *v1alpha1.TalosCluster, parse func([]byte) (T, error)) (none T, _ error) {
	name := bundleName(cluster)
	secret, err := bundleSecret(ctx, live, name)
	if err != nil {
		return none, err
	}
	parsed, err := parse(secret.Data[bundleKey])
	switch {
	case errors.Is(err, talos.ErrBundle):
		return none, fmt.Errorf("Secret %s: %w", name, err)
	case err != nil:
		return none, fmt.Errorf("Secret %s: %w: %w", name, talos.ErrBundle, err)
	}
	return parsed, nil
}

func bundleName(cluster *v1alpha1.TalosCluster) types.NamespacedName {
	return types.NamespacedName{Namespace: cluster.Namespace, Name: cluster.Spec.SecretsBundleRef.Name}
}

func bundleSecret(ctx context.Context, live client.Reader, name types.NamespacedName) (*corev1.Secret, error) {
	secret := &corev1.Secret{}
	switch err := live.Get(ctx, name, secret); {
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("Secret %s: %w: the Secret does not exist; create it with the output of talosctl gen secrets under the key %s", name, talos.ErrBundle, bundleKey)
	case err != nil:
		return nil, fmt.Errorf("get Secret %s: %w", name, err)
	}
	if _, ok := secret.Data[bundleKey]; !ok {
		return nil, fmt.Errorf("Secret %s: %w: the key %s is missing; store the output of talosctl gen secrets under that key", name, talos.ErrBundle, bundleKey)
	}
	return secret, nil
}
