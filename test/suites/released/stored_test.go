package released

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// samples holds data as release f10d3147 stored it. Do not edit or regenerate the files.
const samples = "testdata/f10d3147"

func readSample(name string) []byte { return must(os.ReadFile(filepath.Join(samples, name))) }

func TestImportedSnapshotOpens(t *testing.T) {
	const name = "etcd-20300102T150405Z.snapshot.age"
	dir := t.TempDir() // A store may write a lock file.
	if err := os.CopyFS(dir, os.DirFS(samples)); err != nil {
		t.Fatal(err)
	}
	key := must(snapshot.ParseKey(readSample("identity.txt")))
	beside := stored.Beside{Store: must(store.NewFolder(dir)), Key: key, Known: stored.KnownOf(&v1alpha1.EtcdBackup{})}
	meta, err := beside.Meta(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	if meta.Cluster != "orders" || meta.Revision != 11 || meta.Verified == nil || meta.KeyFingerprint != key.Fingerprint() {
		t.Errorf("the metadata is %+v", meta)
	}
	object, _, err := beside.Store.Get(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = object.Close() }() // It is only read.
	want := snapshot.Sealed{Size: meta.Size, PlainSize: meta.PlainSize, Sum: meta.Sum, PlainSum: meta.PlainSum}
	if got, err := snapshot.Verify(object, key); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// The sample's Secrets are in a CA rotation, which must neither restart nor skip its overlap.
func TestCARotationContinues(t *testing.T) {
	var secrets struct{ CA, Server corev1.Secret }
	if err := yaml.UnmarshalStrict(readSample("secrets.yaml"), &secrets); err != nil {
		t.Fatal(err)
	}
	if secrets.CA.Type != v1alpha1.SecretType {
		t.Errorf("the controller does not write Secrets of type %s", secrets.CA.Type)
	}
	published := time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	issuer := certs.Issuer{Overlap: time.Hour, Now: published.Add(time.Minute), IsLoaded: func(*x509.Certificate) bool { return true }}
	issued := []map[string][]byte{secrets.Server.Data}
	authority, step, err := issuer.Advance(certs.AuthorityOf(&secrets.CA, issuer.Now), issued)
	if err != nil || step != certs.Rest {
		t.Fatalf("within the overlap: got %s, %v", step, err)
	}
	server := must(issuer.Renew(authority, certs.Subject{DNSNames: []string{"etcd.example.com"}}, secrets.Server.Data))
	if !reflect.DeepEqual(authority.Write(&secrets.CA), &secrets.CA) || !reflect.DeepEqual(server, secrets.Server.Data) {
		t.Error("a Secret was changed within the overlap")
	}
	issuer.Now = published.Add(issuer.Overlap)
	if _, step, err := issuer.Advance(authority, issued); err != nil || step != certs.Promote {
		t.Errorf("after the overlap: got %s, %v", step, err)
	}
}

// production is a cluster in which only the Etcd orders has a backup, and only the namespace shop is in production.
type production struct{}

func (production) Read(cel.LiveTarget) (any, error) {
	return []any{map[string]any{"spec": map[string]any{"etcdRef": map[string]any{"name": "orders"}}}}, nil
}

func (production) NamespaceLabels(namespace string) (map[string]string, error) {
	if namespace == "shop" {
		return map[string]string{"environment": "production"}, nil
	}
	return map[string]string{}, nil
}

func TestAdmissionRuleStaysInEffect(t *testing.T) {
	var rule v1alpha1.AdmissionRule
	if err := yaml.UnmarshalStrict(readSample("admissionrule.yaml"), &rule); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		namespace, etcd string
		warnings        []string
	}{
		{"shop", "orders", nil},
		{"staging", "stock", nil},
		{"shop", "stock", []string{rule.Spec.Message + " (production-baseline)"}},
	} {
		got := new(cel.Engine).WithUserRules(cel.CompileUserRule(&rule)).Judge(t.Context(), &cel.Request{
			Operation: cel.Create, Resource: "etcds", Namespace: tt.namespace, Name: tt.etcd, Cluster: production{},
			Object: map[string]any{"metadata": map[string]any{"name": tt.etcd}, "spec": map[string]any{"etcd": map[string]any{"tls": map[string]any{}}}},
		})
		want := cel.Verdict{Outcome: cel.Allow, Warnings: tt.warnings}
		for _, warning := range tt.warnings {
			want.Bypasses = append(want.Bypasses, cel.Bypass{Type: cel.ByWarning, Rule: rule.Name, Message: warning})
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s/%s: got %+v, want %+v", tt.namespace, tt.etcd, got, want)
		}
	}
}
