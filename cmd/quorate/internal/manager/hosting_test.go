package manager

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/talos"
)

// unproven is what clusters prove where there are none.
type unproven struct{}

func (unproven) Hosts(context.Context, types.NamespacedName) (gate.Hosting, error) {
	return gate.Unproven, nil
}

// newBundle is a cluster's secrets bundle, and its authority of Kubernetes.
func newBundle(t *testing.T) (data, authority []byte) {
	t.Helper()
	b, err := secrets.NewBundle(secrets.NewFixedClock(time.Now()), config.TalosVersion1_6)
	if err != nil {
		t.Fatal(err)
	}
	if data, err = yaml.Marshal(b); err != nil {
		t.Fatal(err)
	}
	return data, b.Certs.K8s.Crt
}

// A cluster proves by the key of its Kubernetes authority that it hosts this API server. Who
// has no such key proves nothing, and an API server that does not answer is no proof either.
func TestHosting(t *testing.T) {
	host, authority := newBundle(t)
	tenant, _ := newBundle(t)
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	var objects []client.Object
	for name, data := range map[string][]byte{"host": host, "tenant": tenant, "broken": []byte("cluster: {}"), "none": nil} {
		cluster := &v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: name}}
		cluster.Spec.SecretsBundleRef.Name = name
		objects = append(objects, cluster)
		if data != nil {
			objects = append(objects, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: name}, Data: map[string][]byte{"bundle": data}})
		}
	}
	var away error
	api := interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build(), interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			if away != nil {
				return away
			}
			return c.Get(ctx, key, o, opts...)
		},
	})
	r, err := newRestores(Options{RestoreDir: t.TempDir(), RestoreKeysDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	hosts := func(known []byte, name string) (gate.Hosting, error) {
		t.Helper()
		elsewhere, err := controlplane.NewElsewhere(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: known}}, scheme)
		if err != nil {
			t.Fatal(err)
		}
		return hosting{api, controlplane.New(api, talos.Timeouts{}), elsewhere, r.jobs}.Hosts(t.Context(), types.NamespacedName{Namespace: "factory", Name: name})
	}
	for name, want := range map[string]gate.Hosting{
		"host": gate.Here, "tenant": gate.Elsewhere, "broken": gate.Unproven, "none": gate.Unproven, "gone": gate.Unproven,
	} {
		if got, err := hosts(authority, name); err != nil || got != want {
			t.Errorf("%s: got %d, %v; want %d", name, got, err, want)
		}
	}
	if got, err := hosts(nil, "tenant"); err != nil || got != gate.Unproven {
		t.Errorf("an API server without an authority of its own: %d, %v", got, err)
	}
	away = errors.New("away")
	if _, err := hosts(authority, "host"); !errors.Is(err, away) {
		t.Errorf("an API server that does not answer: %v", err)
	}

	// While the API server is rewound, the folder of the restore tells.
	folder, err := r.jobs.Folder(types.NamespacedName{Namespace: "factory", Name: "gone"})
	if err == nil {
		err = errors.Join(folder.SaveMarker(markerOf("gone")), folder.PutKey("bundle", host))
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := hosts(authority, "gone"); err != nil || got != gate.Here {
		t.Errorf("a restore of this process: got %d, %v", got, err)
	}
}
