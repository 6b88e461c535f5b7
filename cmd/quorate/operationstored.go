package main

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// markerTimeout bounds a look at a marker, which only adds to what the API says.
const markerTimeout = 3 * time.Second

// markerOf reads a backup's Secrets now, and returns what reads its marker without an API. That
// gives nil where there is no signed marker, or the person may not read it.
func markerOf(ctx context.Context, kube client.Reader, b *v1alpha1.TalosEtcdBackup) func(context.Context) *restore.Marker {
	var markers restore.Markers
	if at, err := store.Personal.FromBackup(ctx, kube, b); err == nil {
		markers, _ = restore.MarkersOf(ctx, kube, client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name}, at)
	}
	return func(ctx context.Context) *restore.Marker {
		if markers.Key == nil {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, markerTimeout)
		defer cancel()
		m, _, _ := markers.Load(ctx)
		return m
	}
}

// underWay says that a backup shows a restore on its way; empty if none does. Between the rewind
// and the controller's return such a restore has no operation. The stores of all namespaces are
// not asked: strangers name them.
func (o *operationOptions) underWay(ctx context.Context, namespace string) string {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var backups v1alpha1.TalosEtcdBackupList
	_ = o.client.List(ctx, &backups, client.InNamespace(namespace)) // who may not list them is told nothing
	for _, b := range backups.Items {
		c := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReconciling)
		if c != nil && c.Reason == v1alpha1.ReasonRestoreInProgress || namespace != "" && markerOf(ctx, o.client, &b)(ctx) != nil {
			return fmt.Sprintf("TalosEtcdBackup %s/%s shows a restore of TalosCluster %s on its way. The rewind takes its operation, and the controller makes that anew within %s.",
				b.Namespace, b.Name, b.Spec.ClusterRef.Name, missingLimit)
		}
	}
	return ""
}
