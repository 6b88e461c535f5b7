package backup

import (
	"encoding/base64"
	"os"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/sample"
)

// encryptAsTalos encrypts a value with the key in the cluster's bundle.
func (w *backupWorld) encryptAsTalos(plain string) string {
	secret := &corev1.Secret{}
	check(w.t, w.api.Get(w.t.Context(), client.ObjectKey{Namespace: "factory", Name: "mill-secrets"}, secret))
	encoded, _, err := snapshot.EncryptionSecrets(secret.Data["bundle"])
	check(w.t, err)
	key, err := base64.StdEncoding.DecodeString(encoded)
	check(w.t, err)
	data, err := secretbox.NewSecretboxTransformer([32]byte(key)).TransformToStorage(w.t.Context(), []byte(plain), nil)
	check(w.t, err)
	return "k8s:enc:secretbox:v1:key2:" + string(data)
}

func TestExport(t *testing.T) {
	w := newReadWorld(t, nil)
	check(t, os.WriteFile("a.db", sample.After(t, func(kv mvcc.KV) {
		putKey(kv, "/registry/namespaces/shop", `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "uid": "u"}}`)
		putKey(kv, "/registry/secrets/shop/db", w.encryptAsTalos(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "data": {"a": "Yg=="}}`))
		putKey(kv, "/registry/events/shop/e", "unread")
		putKey(kv, "/registry/services/specs/shop/web", `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {"clusterIP": "192.0.2.1"}}`)
		putKey(kv, "/registry/configmaps/other/a", "k8s:enc:kms:v2:vault:data")
		kv.DeleteRange([]byte("/registry/services/specs/shop/web"), nil)
	}), 0o600))
	w.storesFile(threeOClock, "a.db", 7)
	const (
		reading   = "Reading " + threeOClock + ".\n"
		namespace = "---\napiVersion: v1\nkind: Namespace\nmetadata:\n  name: shop\n"
		secret    = "---\napiVersion: v1\ndata:\n  a: Yg==\nkind: Secret\nmetadata:\n  name: db\n"
		noSecret  = "Left out 1 Secret; see --include-secrets.\n"
		noEvent   = "Left out 1 object that Kubernetes maintains (events: 1); see --include-generated.\n"
	)
	w.gives(0, namespace, reading+"Exported 1 object.\n"+noSecret+noEvent, "export", "hourly", "--from-namespace", "shop")
	w.gives(0, secret, reading+"Exported 1 object.\n", "export", "hourly", "--kind", "Secret")
	w.gives(0, "---\napiVersion: v1\nkind: Service\nmetadata:\n  name: web\n",
		reading+"Exported 1 object.\nWarning: the Service gets a new cluster IP:\n  services shop/web\n", "export", "hourly", "--name", "web", "--revision", "6")
	w.gives(1, namespace+secret, reading+"Exported 2 objects.\n"+noEvent+
		"Not exported: encrypted by the KMS plugin \"vault\", which export cannot call; restore the snapshot for an API server that has the plugin:\n  configmaps other/a\n"+
		"1 object could not be exported\n", "export", "hourly", "--include-secrets")
	w.gives(1, "", reading+"Exported 0 objects.\n"+noSecret+"all selected objects were left out\n", "export", "hourly", "--name", "db")
	w.gives(1, "", reading+"Exported 0 objects.\nWarning: the selection has no object for name \"web\".\n"+
		"no object matches; if the objects were deleted before this snapshot, name an earlier snapshot or use --revision\n", "export", "hourly", "--name", "web")

	w.gives(2, "", "-n is the namespace of a backup; to select objects, use --from-namespace\n", "export", "--file", "a.db")
	w.gives(2, "", "--from-namespace has an empty value\n", "export", "hourly", "--from-namespace", "")
	w.gives(2, "", "--selector has an empty value\n", "export", "hourly", "-l", "")
	w.gives(2, "", "--encryption-config: not a valid EncryptionConfiguration in YAML or JSON\n", "export", "hourly", "--encryption-config", "a.db")
}

func TestExportOfOpenShift(t *testing.T) {
	route, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "route.openshift.io/v1", Kind: "Route"}}).Marshal()
	check(t, err)
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": func(kv mvcc.KV) {
		putKey(kv, "/kubernetes.io/namespaces/kube-system", `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "kube-system"}}`)
		putKey(kv, "/openshift.io/routes/shop/json", `{"apiVersion": "route.openshift.io/v1", "kind": "Route", "metadata": {"name": "json"}}`)
		putKey(kv, "/openshift.io/routes/shop/protobuf", "k8s\x00"+string(route))
		for _, key := range []string{"compact_rev_key", "/calico/a", "b"} {
			putKey(kv, key, "1")
		}
	}})
	for _, flags := range []string{"", "--etcd-prefix /kubernetes.io", "--etcd-prefix openshift.io", "--kind ns,Route"} {
		w.says(1, "export --file a.db "+flags, "kind: Namespace", "kind: Route", "Skipped 2 keys outside /kubernetes.io/ and /openshift.io/;",
			"does not know the kind Route of route.openshift.io/v1:\n  routes shop/protobuf")
	}
}
