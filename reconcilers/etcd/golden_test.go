package etcd

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"flag"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// TestRenderedObjects pins what the controller sends to the API server for each Etcd in
// testdata/rendered. A change of the pod template restarts every member of every Etcd when the
// manager is upgraded, so it must be deliberate, and named in CHANGELOG.md.
func TestRenderedObjects(t *testing.T) {
	inputs, err := filepath.Glob("testdata/rendered/*.etcd.yaml")
	if err != nil || len(inputs) == 0 {
		t.Fatalf("found %d inputs: %v", len(inputs), err)
	}
	for _, input := range inputs {
		t.Run(filepath.Base(input), func(t *testing.T) {
			got, golden := renderedFor(t, input), strings.Replace(input, ".etcd.", ".golden.", 1)
			if *update {
				noError(t, os.WriteFile(golden, []byte(got), 0o644))
			}
			want, err := os.ReadFile(golden)
			noError(t, err)
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("the objects differ from %s (-want +got); if that is intended, run the test with -update:\n%s", golden, diff)
			}
		})
	}
}

// renderedFor reconciles the Etcd in a file, and returns the objects that were applied or created.
func renderedFor(t *testing.T, input string) string {
	content, err := os.ReadFile(input)
	noError(t, err)
	d := newDestroyed(t, func(o *destroyedObjects) { o.members = nil })
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main", UID: "main"}}
	noError(t, yaml.UnmarshalStrict(content, e))
	op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "recover", UID: "recover"}}
	if e.Status.Recovery != nil {
		op.Spec.EtcdRef.Name, op.Spec.Kind = e.Name, v1alpha1.OperationRecoverQuorum
	}
	// The controller would generate a random key.
	tokenKey := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main-quorate-token-key"}, Data: map[string][]byte{"token-key": []byte("fixed")}}
	d.api = fake.NewClientBuilder().WithScheme(d.api.Scheme()).WithStatusSubresource(e, op).WithObjects(e, op, tokenKey).WithObjects(caSecrets(t)...).Build()

	sent := map[string]string{}
	record := func(key string, object any) {
		text, err := yaml.Marshal(object)
		noError(t, err)
		sent[key] = string(text)
	}
	d.r.Client = interceptor.NewClient(d.api, interceptor.Funcs{
		Apply: func(ctx context.Context, c client.WithWatch, a runtime.ApplyConfiguration, _ ...client.ApplyOption) error {
			record(a.(interface{ GetKind() string }).GetKind()+" "+a.(metav1.Object).GetName(), a)
			return d.apply(ctx, c, a, false)
		},
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, options ...client.CreateOption) error {
			if new(client.CreateOptions).ApplyOptions(options).DryRun != nil {
				return nil
			}
			if _, hasRandomKeys := o.(*corev1.Secret); !hasRandomKeys {
				record("created "+o.GetName(), o)
			}
			return c.Create(ctx, o)
		},
	})
	d.r.Live, d.r.Recovery, d.r.Images = d.api, true, Images{Agent: "quorate:1", Etcd: "etcd:v{version}"}
	d.cycles(2)
	var documents []string
	for _, key := range slices.Sorted(maps.Keys(sent)) {
		documents = append(documents, sent[key])
	}
	return issuedCA.ReplaceAllString(strings.Join(documents, "---\n"), "${1}(random)")
}

// issuedCA matches the fingerprint of a CA that the controller has generated.
var issuedCA = regexp.MustCompile(`(main-quorate-\w+-ca\s+)\([0-9a-f]{8}\)`)

// caSecrets have the same certificate in every run, because its fingerprint is part of the template.
func caSecrets(t *testing.T) (secrets []client.Object) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	for _, name := range []string{"server", "peer", "ca"} {
		template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name + ".example.com"}, NotBefore: destroyedAt, NotAfter: destroyedAt}
		der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
		noError(t, err)
		secrets = append(secrets, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: name},
			Data:       map[string][]byte{"ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})},
		})
	}
	return secrets
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
