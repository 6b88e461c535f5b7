package plan

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

var bundleYAML = sync.OnceValues(func() ([]byte, error) {
	b, err := secrets.NewBundle(secrets.NewClock(), config.TalosVersion1_6)
	if err != nil {
		return nil, err
	}
	return yaml.Marshal(b)
})

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The snapshot is inspected and listed from one decrypted copy, which Close removes.
func TestAccessToTheSnapshot(t *testing.T) {
	at, err := store.NewFolder(t.TempDir())
	must(t, err)
	object, sealed := sample.Seal(t, sample.Of(t, "/registry/pods/shop/b", "/registry/pods/shop/a", "/other"), key, true)
	_, err = at.Put(t.Context(), newest, bytes.NewReader(object))
	must(t, err)
	a := &secretAccess{sources: preflight.Sources{Store: at, Key: key}}
	if _, err := a.Inspect(t.Context(), newest, sealed.PlainSize-1); !errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("more than the signed size gives %v, want %v", err, snapshot.ErrDamaged)
	}
	if found, err := a.Inspect(t.Context(), newest, 0); err != nil || found.Keys != 3 || found.Revision != 4 {
		t.Fatalf("%v, %+v", err, found)
	}
	must(t, at.Delete(t.Context(), newest))
	var got []string
	for key, err := range a.KeysThen(t.Context(), registry) {
		must(t, err)
		got = append(got, key)
	}
	if !slices.Equal(got, []string{"/registry/pods/shop/a", "/registry/pods/shop/b"}) {
		t.Errorf("got %v", got)
	}
	must(t, a.Close())
	if _, err := os.ReadFile(a.path); err == nil {
		t.Errorf("the decrypted snapshot is left at %s", a.path)
	}
}

// Neither Secret there: nothing beyond; one there: what it opens.
func TestReacher(t *testing.T) {
	cluster := &v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "prod"}, Spec: v1alpha1.TalosClusterSpec{SecretsBundleRef: v1alpha1.LocalRef{Name: "bundle"}}}
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly"}, Spec: v1alpha1.TalosEtcdBackupSpec{ObjectStore: v1alpha1.ObjectStore{Bucket: "backups", CredentialsRef: v1alpha1.LocalRef{Name: "keys"}}}}
	if _, err := Reacher(apiServer(t, nil))(t.Context(), cluster, backup, nil); err == nil || !strings.Contains(err.Error(), "Secret default/keys not found") || !strings.Contains(err.Error(), "Secret default/bundle: the secrets bundle is unusable: the Secret does not exist") {
		t.Errorf("got %v", err)
	}
	data, err := bundleYAML()
	must(t, err)
	bundle := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "bundle"}, Data: map[string][]byte{"bundle": data}}
	b, err := Reacher(apiServer(t, nil, bundle))(t.Context(), cluster, backup, nil)
	must(t, err)
	if s := b.Sources(); s.Key == nil || s.BundleErr != nil || !errors.Is(s.StoreErr, store.ErrSettings) {
		t.Errorf("got %+v", s)
	}
	if a, ok := b.(*secretAccess); !ok || len(a.closers) != 1 {
		t.Error("Close would leave the connections of the probes open")
	}
	must(t, b.Close())
}
