package gate

import (
	"context"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
)

func TestUnlistedBackupsHoldUpOnlyWhomTheyConcern(t *testing.T) {
	for _, c := range []struct{ cluster, asking, want string }{
		{"mill", "shop", ""},
		{"mill", "heavy", "too many or too large in these namespaces: heavy"},
		{"factory", "shop", "the namespace of the TalosCluster that hosts this API server has too many or too large backups"},
	} {
		w := newWorld(t, &v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "heavy", Name: c.cluster}})
		w.gate.live = interceptor.NewClient(w.api, interceptor.Funcs{
			List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
				if _, ok := list.(*v1alpha1.TalosEtcdBackupList); ok {
					return &kube.SkippedError{Namespaces: []string{"another", "heavy"}}
				}
				return api.List(ctx, list, options...)
			},
		})
		why, err := w.gate.Wait(t.Context(), c.asking, "")
		if why != "" || (err == nil) != (c.want == "") || err != nil && !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%+v: got %q, %v", c, why, err)
		}
	}
}
