package etcd

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
)

func cycleOf(t *testing.T, manifest string) *etcdCycle {
	t.Helper()
	e := &v1alpha1.Etcd{}
	if err := yaml.UnmarshalStrict([]byte(manifest), e); err != nil {
		t.Fatal(err)
	}
	return (&Reconciler{Images: Images{Etcd: "etcd:v{version}"}}).newCycle(e)
}

func TestQuota(t *testing.T) {
	for _, c := range []struct{ name, manifest, want string }{
		{"a new Etcd on a small volume", "spec: {storage: {size: 1Gi}}", "256Mi"},
		{"a new Etcd on the default volume", "spec: {}", "2Gi"},
		{"a new Etcd on a large volume", "spec: {storage: {size: 64Gi}}", "8Gi"},
		{"it rises with the volume", "{spec: {storage: {size: 2Gi}}, status: {clusterID: c1, space: {quota: 256Mi}}}", "512Mi"},
		{"it never falls", "{spec: {storage: {size: 1Gi}}, status: {clusterID: c1, space: {quota: 2Gi}}}", "2Gi"},
		{"the first release recorded none", "{spec: {storage: {size: 1Gi}}, status: {clusterID: c1}}", "2Gi"},
		{"adopted volumes", "spec: {storage: {size: 1Gi, adoptClusterID: c1}}", "2Gi"},
		{"a joined cluster", "spec: {storage: {size: 1Gi}, etcd: {bootstrapWithExistingCluster: {}}}", "2Gi"},
		{"a snapshot", "spec: {storage: {size: 1Gi}, etcd: {restoreFrom: {}}}", "512Mi"},
		{"a quantity", "spec: {etcd: {quota: 3Gi}}", "3Gi"},
		{"bytes", "spec: {etcd: {quotaBackendBytes: 67108864}}", "64Mi"},
	} {
		if got := resource.NewQuantity(cycleOf(t, c.manifest).quota(), resource.BinarySI).String(); got != c.want {
			t.Errorf("%s: the quota is %s, want %s", c.name, got, c.want)
		}
	}
}

func TestVersionWithLeadingV(t *testing.T) {
	if image, release := cycleOf(t, "spec: {etcd: {version: v3.6.16}}").askedImage(); image != "etcd:v3.6.16" || release.String() != "3.6.16" {
		t.Errorf("the members run %s, which counts as %s", image, release)
	}
}
