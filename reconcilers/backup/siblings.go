package backup

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// hasSibling reports whether another resource backs up the same cluster into the same place. Admission refuses that, but a pair may be
// older than the rule, or have been created at the same moment.
func (r *Reconciler) hasSibling(ctx context.Context, b v1alpha1.Backup) (found bool, _ error) {
	var all client.ObjectList
	switch kindOf(b) {
	case etcdKind:
		all = &v1alpha1.EtcdBackupList{}
	case talosKind:
		all = &v1alpha1.TalosEtcdBackupList{}
	default: // The name of an external cluster in the store is that of its backup.
		return false, nil
	}
	if err := r.Client.List(ctx, all, client.InNamespace(b.GetNamespace()), client.UnsafeDisableDeepCopy); err != nil {
		return false, fmt.Errorf("list the other backups: %w", err)
	}
	err := meta.EachListItem(all, func(o runtime.Object) error {
		other := o.(v1alpha1.Backup)
		found = found || other.GetName() != b.GetName() && isSamePlace(other.BackupSpec(), b.BackupSpec())
		return nil
	})
	return found, err
}

// isSamePlace ignores the endpoints, because one server can have many names.
func isSamePlace(a, b v1alpha1.TalosEtcdBackupSpec) bool {
	return a.ClusterRef == b.ClusterRef && a.ObjectStore.Bucket == b.ObjectStore.Bucket && a.ObjectStore.Prefix == b.ObjectStore.Prefix
}
