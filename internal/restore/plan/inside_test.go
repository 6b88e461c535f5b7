package plan

import (
	"slices"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
)

// A store with the address of a Service blocks the plan, unless the Service is in another cluster than the restored one.
func TestStoreInsideTheCluster(t *testing.T) {
	data, err := bundleYAML()
	must(t, err)
	var bundle secrets.Bundle
	must(t, yaml.Unmarshal(data, &bundle))
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "default", Name: name} }
	for want, ca := range map[bool][]byte{true: bundle.Certs.K8s.Crt, false: bundle.Certs.Etcd.Crt} {
		kube := apiServer(t, nil,
			&v1alpha1.TalosCluster{ObjectMeta: named("prod"), Spec: v1alpha1.TalosClusterSpec{SecretsBundleRef: v1alpha1.LocalRef{Name: "bundle"}}},
			&corev1.Secret{ObjectMeta: named("bundle"), Data: map[string][]byte{"bundle": data}},
			&corev1.ConfigMap{ObjectMeta: named("kube-root-ca.crt"), Data: map[string]string{"ca.crt": string(ca)}},
			&corev1.Service{ObjectMeta: named("objects"), Spec: corev1.ServiceSpec{ClusterIP: "127.0.0.1"}},
			&v1alpha1.TalosEtcdBackup{ObjectMeta: named("nightly"), Spec: v1alpha1.TalosEtcdBackupSpec{
				ClusterRef:  v1alpha1.LocalRef{Name: "prod"},
				ObjectStore: v1alpha1.ObjectStore{Endpoint: "http://127.0.0.1", Bucket: "backups", CredentialsRef: v1alpha1.LocalRef{Name: "missing"}},
			}},
		)
		p, err := Make(t.Context(), kube, Reacher(kube), Request{Namespace: "default", Snapshot: newest}, later)
		must(t, err)
		if got := slices.ContainsFunc(p.Blocked, func(b restoring.Block) bool { return b.Reason == restoring.BlockedStoreInCluster }); got != want {
			t.Errorf("in the restored cluster: %t; blocked by %v", want, p.Blocked)
		}
	}
}
