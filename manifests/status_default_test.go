package manifests

import (
	"slices"
	"testing"
)

// GitOps tools take an object without a status for healthy, and would go on before the controller has seen it.
func TestNewObjectsAreNotObservedYet(t *testing.T) {
	crds, err := LoadCRDs()
	if err != nil {
		t.Fatal(err)
	}
	for _, crd := range crds {
		if !slices.Contains([]string{"Etcd", "EtcdBackup", "EtcdOperation", "ExternalEtcd", "ExternalEtcdBackup"}, crd.Spec.Names.Kind) {
			continue
		}
		status := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"]
		if status.Default == nil || string(status.Default.Raw) != `{"observedGeneration":-1}` {
			t.Errorf("%s: the default status is %s", crd.Name, status.Default)
		}
	}
}
