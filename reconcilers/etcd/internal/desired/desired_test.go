package desired

import (
	"os"
	"regexp"
	"testing"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

func observed(t *testing.T, manifest string) *state.Observed {
	t.Helper()
	e := &v1alpha1.Etcd{}
	if err := yaml.UnmarshalStrict([]byte(manifest), e); err != nil {
		t.Fatal(err)
	}
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, EtcdImage: "etcd:v{version}"}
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
		if got := resource.NewQuantity(Quota(observed(t, c.manifest)), resource.BinarySI).String(); got != c.want {
			t.Errorf("%s: the quota is %s, want %s", c.name, got, c.want)
		}
	}
}

func TestVersionWithLeadingV(t *testing.T) {
	if image, release := RequestedImage(observed(t, "spec: {etcd: {version: v3.6.16}}")); image != "etcd:v3.6.16" || release.String() != "3.6.16" {
		t.Errorf("the members run %s, which counts as %s", image, release)
	}
}

// Without a quorum no member is ready, and an eviction takes none that runs.
func TestPDB(t *testing.T) {
	for id, want := range map[v1alpha1.HexID]policyv1.UnhealthyPodEvictionPolicyType{"": policyv1.AlwaysAllow, "c1": policyv1.IfHealthyBudget} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: ptr.To[int32](5)}, Status: v1alpha1.EtcdStatus{ClusterID: id}}
		if spec := PDB(&state.Observed{Etcd: e, Names: render.Names{Etcd: e}}).Spec; spec.MinAvailable.IntValue() != 3 || *spec.UnhealthyPodEvictionPolicy != want {
			t.Errorf("with the cluster %q: %+v, want 3 available and %s", id, spec, want)
		}
	}
}

// A new Etcd runs the release that the tests build, whose gRPC is at least the one that
// bounds what small HTTP/2 frames take of memory (GHSA-vp52-pcj8-j9qc).
func TestDefaultVersionIsTheOneThatTestsBuild(t *testing.T) {
	module, err := os.ReadFile("../../../../test/tools/etcd-3.6/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	built := regexp.MustCompile(`go\.etcd\.io/etcd/server/v3 v(\S+)`).FindSubmatch(module)
	if built == nil || string(built[1]) != DefaultRelease {
		t.Errorf("the default is %s, and the tests build %s", DefaultRelease, built)
	}
	grpc := regexp.MustCompile(`google\.golang\.org/grpc v(\S+)`).FindSubmatch(module)
	if grpc == nil || version.MustParseSemantic(string(grpc[1])).LessThan(version.MustParseSemantic("1.83.2")) {
		t.Errorf("etcd %s is built with gRPC %s", DefaultRelease, grpc)
	}
}
