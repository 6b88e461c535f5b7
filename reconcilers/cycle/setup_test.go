package cycle

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
)

func of(namespace string, n int) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: fmt.Sprint("main-", n)}}
}

// A namespace whose objects all hang uses no more workers than its limit. Another namespace is
// reconciled meanwhile, and the first one again once its workers are free.
func TestShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, end := context.WithCancel(t.Context())
		var served atomic.Int64
		r := limitPerNamespace(reconcile.Func(func(_ context.Context, request reconcile.Request) (reconcile.Result, error) {
			if request.Namespace == "silent" {
				<-silent.Done()
			}
			served.Add(1)
			return reconcile.Result{}, nil
		}), 2)
		for i := range 2 {
			go func() { _, _ = r.Reconcile(t.Context(), of("silent", i)) }()
		}
		synctest.Wait()
		if result, err := r.Reconcile(t.Context(), of("silent", 2)); err != nil || result.RequeueAfter != limitedRetry || served.Load() != 0 {
			t.Errorf("got %v, %v with %d served; want it put off", result, err, served.Load())
		}
		if result, err := r.Reconcile(t.Context(), of("plant", 0)); err != nil || result.RequeueAfter != 0 || served.Load() != 1 {
			t.Errorf("another namespace: got %v, %v with %d served", result, err, served.Load())
		}
		end()
		synctest.Wait()
		if result, err := r.Reconcile(t.Context(), of("silent", 2)); err != nil || result.RequeueAfter != 0 || served.Load() != 4 {
			t.Errorf("got %v, %v with %d served; want it served", result, err, served.Load())
		}
	})
}

func TestOnlyAnEarlierVersionIsASetBack(t *testing.T) {
	for version, want := range map[string]bool{"99": true, "100": false, "1000": false, "": false} {
		was, is := &v1alpha1.TalosEtcdBackup{}, &v1alpha1.TalosEtcdBackup{}
		was.ResourceVersion, is.ResourceVersion = "100", version
		if got := SetBack().Update(event.UpdateEvent{ObjectOld: was, ObjectNew: is}); got != want {
			t.Errorf("from 100 to %q: got %t", version, got)
		}
	}
}

func TestEdited(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*v1alpha1.TalosOperation)
		want   bool
	}{
		"status":     {func(o *v1alpha1.TalosOperation) { o.Status.Phase = v1alpha1.PhasePaused }, false},
		"spec":       {func(o *v1alpha1.TalosOperation) { o.Generation++ }, true},
		"annotation": {func(o *v1alpha1.TalosOperation) { o.Annotations = map[string]string{"a": "b"} }, true},
		"recreated":  {func(o *v1alpha1.TalosOperation) { o.UID = "another" }, true},
	} {
		was, is := &v1alpha1.TalosOperation{}, &v1alpha1.TalosOperation{}
		c.change(is)
		if got := Edited().Update(event.UpdateEvent{ObjectOld: was, ObjectNew: is}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
