package observe

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// BackupsOf returns the EtcdBackups that name an Etcd. Only some steps need them, so they are not part of the observed state.
func BackupsOf(ctx context.Context, reader client.Reader, e *v1alpha1.Etcd) ([]v1alpha1.EtcdBackup, error) {
	var all v1alpha1.EtcdBackupList
	if err := reader.List(ctx, &all, client.InNamespace(e.Namespace)); err != nil {
		return nil, fmt.Errorf("list the EtcdBackups: %w", err)
	}
	return slices.DeleteFunc(all.Items, func(b v1alpha1.EtcdBackup) bool { return b.Spec.EtcdRef.Name != e.Name }), nil
}
