package backup

import (
	"context"
	"fmt"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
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

func TestRequestIsTriedAtOnceAfterAFailure(t *testing.T) {
	w := newWorld(t)
	w.broken.Store("put", store.ErrDenied)
	w.requestSnapshot("unanswered")
	for hour := 12; hour < 20; hour++ {
		w.to(hour, 0)
		w.reconcile()
	}
	w.broken.Clear()
	w.to(19, 1)
	w.reconcile()
	w.lists()
	w.requestSnapshot("the store is fixed")
	w.reconcile()
	w.lists("etcd-20300102T190100Z.snapshot.age")
}

func TestFloodOfFailingRequestsIsLimited(t *testing.T) {
	const requestBurst = 3
	w := newWorld(t)
	w.broken.Store("put", store.ErrDenied)
	for n := range 120 {
		w.clock.SetTime(start.Add(time.Duration(n) * 5 * time.Second))
		w.requestSnapshot(fmt.Sprint(n))
		w.reconcile()
	}
	if got := w.count("put"); got != requestBurst+9 {
		t.Errorf("%d attempts in ten minutes, want %d at once and then one a minute", got, requestBurst)
	}
}
