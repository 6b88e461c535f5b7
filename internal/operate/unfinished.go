package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/store"
)

// CheckNoRestore fails if an unfinished operation or a new Etcd may need the backup's objects. It also fails if a paused
// restore or any Etcd's restoreFrom names one of the objects to delete. An Etcd in any namespace can read the store, but
// a user who may not list all Etcds gets a check of the backup's namespace only.
func CheckNoRestore(ctx context.Context, kube client.Reader, b v1alpha1.Backup, deleted []string) error {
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
	err := kube.List(ctx, &etcds)
	if apierrors.IsForbidden(err) {
		err = kube.List(ctx, &etcds, namespace)
	}
	if err := cmp.Or(err, kube.List(ctx, &operations, namespace)); err != nil {
		return fmt.Errorf("check for unfinished restores: %w", err)
	}
	for _, op := range operations.Items {
		switch choice := op.Spec.Restore; {
		case op.Spec.EtcdRef.Name != spec.ClusterRef.Name:
		case !op.Ended():
			return fmt.Errorf(unfinished, "EtcdOperation", op.Name)
		case op.Status.Phase == v1alpha1.PhasePaused && choice != nil && namesAny(choice.Snapshot, choice.Target, deleted):
			return fmt.Errorf("the paused EtcdOperation %s names this data; delete that operation first, if you will not repeat it", op.Name)
		}
	}
	for _, e := range etcds.Items {
		name := client.ObjectKeyFromObject(&e)
		switch from := cmp.Or(e.Spec.Etcd, &v1alpha1.EtcdConfig{}).RestoreFrom; {
		case from == nil, store.Location(from.ObjectStore) != store.Location(spec.ObjectStore):
		case e.Status.ClusterID == "", e.Status.Recovery != nil:
			return fmt.Errorf(unfinished, "the restore of Etcd", name)
		case namesAny(from.Snapshot, from.Target, deleted):
			return fmt.Errorf("spec.etcd.restoreFrom of Etcd %s names this data, so a rebuild would fail; change that field first", name)
		}
	}
	return nil
}

func namesAny(named v1alpha1.SnapshotName, target *v1alpha1.RestoreTarget, objects []string) bool {
	if target != nil {
		named = target.BaseSnapshot
	}
	return slices.Contains(objects, string(named))
}
