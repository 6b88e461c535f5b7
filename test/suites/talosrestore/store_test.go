package talosrestore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/restoreworld"
	"github.com/quorate/quorate/test/harness/s3"
)

// wantStoreChecked requires that the backup says in advance whether a restore would be refused. It needs a snapshot.
func wantStoreChecked(t *testing.T) {
	t.Helper()
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
	var got *metav1.Condition
	must(t, cluster.Until(within(t), "the check of the store", func(ctx context.Context) error {
		if err := shared.Client.Get(ctx, client.ObjectKeyFromObject(backup), backup); err != nil {
			return err
		}
		if got = meta.FindStatusCondition(backup.Status.Conditions, v1alpha1.ConditionRestoreReady); got == nil || got.Status == metav1.ConditionUnknown {
			return fmt.Errorf("%w: %+v", errNotYet, backup.Status.Conditions)
		}
		return nil
	}))
	status, reason := metav1.ConditionTrue, v1alpha1.ReasonStoreChecked
	if s3.Selected().IgnoresConditions {
		status, reason = metav1.ConditionFalse, v1alpha1.ReasonNoConditionalWrites
		wantRefusedAsUnconditional(t, backup.Status.Snapshots[0].Name)
	}
	if got.Status != status || got.Reason != reason {
		t.Errorf("got %+v, want %s with the reason %s", got, status, reason)
	}
}

func wantRefusedAsUnconditional(t *testing.T, snapshot string) {
	t.Helper()
	ctx, resets := within(t), len(shared.Calls("Reset"))
	order := restoreworld.Order("refused", restoreworld.Backup, snapshot)
	must(t, shared.Client.Create(ctx, order))
	_, err := shared.Completed(ctx, order.Name)
	wiped := len(shared.Calls("Reset")) - resets
	if !errors.Is(err, restoreworld.ErrPaused) || !strings.Contains(err.Error(), "allowUnconditionalStore") || wiped > 0 {
		t.Fatalf("got %v after %d wipes, want a refusal that names allowUnconditionalStore", err, wiped)
	}
	must(t, shared.Client.Delete(ctx, order))
	until(t, "the refused operation to be deleted", func() bool {
		return apierrors.IsNotFound(shared.Client.Get(ctx, client.ObjectKeyFromObject(order), order))
	})
	must(t, shared.Ready(ctx))
}
