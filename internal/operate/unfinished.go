package operate

import (
	"cmp"
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/store"
)

// CheckNoRestore fails if an unfinished operation or a new Etcd in the backup's namespace may need the backup's objects.
func CheckNoRestore(ctx context.Context, kube client.Reader, b v1alpha1.Backup) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	const unfinished = "%s %s may need the backup's objects; wait until it has finished"
	spec, namespace := b.BackupSpec(), client.InNamespace(b.GetNamespace())
	if _, isTalos := b.(*v1alpha1.TalosEtcdBackup); isTalos {
		operations, err := controlplane.UnfinishedOf(ctx, kube, b.GetNamespace(), spec.ClusterRef.Name)
		if len(operations) > 0 {
			return fmt.Errorf(unfinished, "TalosOperation", operations[0].Name)
		}
		return err
	}
	var operations v1alpha1.EtcdOperationList
	var etcds v1alpha1.EtcdList
	if err := cmp.Or(kube.List(ctx, &operations, namespace), kube.List(ctx, &etcds, namespace)); err != nil {
		return fmt.Errorf("check for unfinished restores: %w", err)
	}
	for _, op := range operations.Items {
		if op.Spec.EtcdRef.Name == spec.ClusterRef.Name && !op.Ended() {
			return fmt.Errorf(unfinished, "EtcdOperation", op.Name)
		}
	}
	for _, e := range etcds.Items {
		from := cmp.Or(e.Spec.Etcd, &v1alpha1.EtcdConfig{}).RestoreFrom
		isForming := e.Status.ClusterID == "" || e.Status.Recovery != nil
		if from != nil && isForming && store.Location(from.ObjectStore) == store.Location(spec.ObjectStore) {
			return fmt.Errorf(unfinished, "the restore of Etcd", e.Name)
		}
	}
	return nil
}
