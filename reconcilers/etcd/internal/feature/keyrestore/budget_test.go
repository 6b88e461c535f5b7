package keyrestore

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

func TestQuota(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := errors.Join(v1alpha1.AddToScheme(scheme), clientgoscheme.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	const old, current = 1 << 30, 4 << 30
	reported, errList := resource.NewQuantity(current, resource.BinarySI), errors.New("the cache has not started")
	for name, test := range map[string]struct {
		status  *resource.Quantity
		pods    []int64
		listErr error
		want    int64
		wantErr error
	}{
		"every pod has the quota":   {status: reported, pods: []int64{current, current}, want: current},
		"one pod has the old quota": {status: reported, pods: []int64{current, old}, wantErr: errUnknownQuota},
		"no pod has the quota":      {status: reported, pods: []int64{old, old}, wantErr: errUnknownQuota},
		"the status has no quota":   {pods: []int64{current, current}, wantErr: errUnknownQuota},
		"the pods cannot be listed": {status: reported, listErr: errList, wantErr: errList},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newWorld(t, func(w *world) {
				w.etcd.Spec.Etcd = &v1alpha1.EtcdConfig{ClientTLS: &v1alpha1.ClientTLS{}, PeerTLS: &v1alpha1.PeerTLS{}}
				w.etcd.Status.Space.Quota = test.status
				w.etcd.Status.AutoCompaction = &v1alpha1.AutoCompaction{Mode: v1alpha1.CompactionPeriodic, Retention: "1h"}
			})
			names, objects := render.Names{Etcd: w.etcd}, fake.NewClientBuilder().WithScheme(scheme).WithObjects(w.etcd)
			for i, quota := range test.pods {
				pod := &corev1.Pod{ObjectMeta: names.Meta(names.Pod(i))}
				pod.Annotations = render.StatefulSet(render.Params{Names: names, AgentImage: "agent:1", Quota: quota}, 2).Spec.Template.Annotations
				objects.WithObjects(pod)
			}
			if test.listErr != nil {
				objects.WithInterceptorFuncs(interceptor.Funcs{
					List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
						return test.listErr
					},
				})
			}
			api := objects.Build()
			j := &job{Reconciler: &Reconciler{Cache: api, Live: api}, op: w.op, spec: w.op.Spec.RestoreKeys}

			if got, err := j.quota(t.Context()); got != test.want || !errors.Is(err, test.wantErr) {
				t.Errorf("got %d, %v; want %d, %v", got, err, test.want, test.wantErr)
			}
		})
	}
}
