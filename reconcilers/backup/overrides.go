package backup

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/override"
)

// recordOverride sets status.overrides in memory. An Etcd or an ExternalEtcd lists the keys of its backups too, but a backup
// can outlive its cluster, or have no resource for it.
func (h *host) recordOverride(ctx context.Context) {
	r, status, namespace := h.reconciler, h.backup.BackupStatus(), h.backup.GetNamespace()
	name, err := h.keySecret(ctx)
	if err != nil { // The cycle reports that, and a read that has failed does not end an override.
		return
	}
	scanner := override.Scanner{Live: r.Live, Clock: r.Clock, Log: h.log, Namespace: namespace, Recorded: status.Overrides}
	inForce, unreported := override.Update(status.Overrides, scanner.Find(ctx, override.Ref{Resource: "secrets", Name: name}), nil)
	status.Overrides = inForce
	for _, o := range unreported {
		h.frame.Warn(v1alpha1.EventCheckSkipped, override.Describe(namespace, o, true))
	}
}

// keySecret names the Secret with the backup's key. The name is empty for the backup of a TalosCluster that does not exist.
func (h *host) keySecret(ctx context.Context) (string, error) {
	if b, ok := h.backup.(v1alpha1.BackupWithIdentity); ok {
		identity, _ := b.Identity()
		return identity.Name, nil
	}
	key := client.ObjectKey{Namespace: h.backup.GetNamespace(), Name: h.backup.BackupSpec().ClusterRef.Name}
	cluster, err := cycle.Get[v1alpha1.TalosCluster](ctx, h.reconciler.Live, key)
	if cluster == nil {
		return "", err
	}
	return cluster.Spec.SecretsBundleRef.Name, nil
}
