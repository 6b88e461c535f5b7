// Package keyring reads the keys of a backup from its Kubernetes Secrets.
package keyring

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// OfCluster derives the keys of a cluster's backups from its secrets bundle, which the
// reader gets by its name. It fails with talos.ErrBundle.
func OfCluster(ctx context.Context, live client.Reader, cluster *v1alpha1.TalosCluster) (backup.Keys, error) {
	return controlplane.ReadBundle(ctx, live, cluster, func(bundle []byte) (k backup.Keys, err error) {
		k.Key, err = snapshot.DeriveKey(bundle)
		if err != nil {
			return k, err
		}
		k.Authorities, err = snapshot.Authorities(bundle)
		if err != nil {
			return k, err
		}
		k.ClusterID, err = snapshot.ClusterID(bundle)
		return k, err
	})
}

// OfBackup reads the keys of a backup: its identity, or the secrets bundle of a TalosCluster.
func OfBackup(ctx context.Context, live client.Reader, b v1alpha1.Backup) (backup.Keys, error) {
	if b, ok := b.(v1alpha1.BackupWithIdentity); ok {
		key, err := stored.KeyOf(ctx, live, b)
		return backup.Keys{Key: key}, err
	}
	cluster, name := &v1alpha1.TalosCluster{}, client.ObjectKey{Namespace: b.GetNamespace(), Name: b.BackupSpec().ClusterRef.Name}
	if err := live.Get(ctx, name, cluster); err != nil {
		return backup.Keys{}, fmt.Errorf("get taloscluster/%s in %s: %w", name.Name, name.Namespace, err)
	}
	return OfCluster(ctx, live, cluster)
}
