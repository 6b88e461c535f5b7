package backup

import (
	"context"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
)

func (w *world) requestSnapshot(value string) {
	w.t.Helper()
	b := w.backup()
	b.Annotations = map[string]string{v1alpha1.AnnotationBackupRequested: value}
	if err := w.api.Update(w.t.Context(), b); err != nil {
		w.t.Fatal(err)
	}
}

func TestRestoredRequestIsNotAnsweredAgain(t *testing.T) {
	w := newWorld(t)
	w.requestSnapshot("a")
	w.reconcile()
	w.to(11, 31)
	w.requestSnapshot("b")
	w.reconcile()

	w.to(11, 32)
	w.requestSnapshot("a")
	restored := w.backup()
	restored.Status = v1alpha1.TalosEtcdBackupStatus{}
	if err := w.api.Status().Update(t.Context(), restored); err != nil {
		t.Fatal(err)
	}
	w.restart()
	w.reconcile()
	if got := w.backup().Status; len(got.Snapshots) != 2 || got.ObservedBackupRequest != "a" {
		t.Errorf("after the restore: %+v", got)
	}

	w.requestSnapshot("b") // A value can be used again.
	w.reconcile()
	if got := w.listed(); len(got) != 3 {
		t.Errorf("after a new request: %q", got)
	}
}

func TestNewSnapshotIsNeverListedAsUnsigned(t *testing.T) {
	w := newWorld(t)
	w.api = interceptor.NewClient(w.api, interceptor.Funcs{
		SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			if all := o.(*v1alpha1.TalosEtcdBackup).Status.Snapshots; len(all) > 0 && !all[0].Signed {
				t.Errorf("the status lists %+v", all[0])
			}
			return c.SubResource(sub).Patch(ctx, o, p, opts...)
		},
	})
	w.restart()
	w.requestSnapshot("a")
	w.reconcile()
	w.lists("etcd-20300102T113000Z.snapshot.age")
}
