package cli

import (
	"os"
	"path/filepath"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestEveryNameThatACRDDeclaresIsKnown(t *testing.T) {
	paths, err := filepath.Glob("../../../manifests/crd/quorate.dev_*.yaml")
	if err != nil || len(paths) != len(shortNames) {
		t.Fatalf("found %d CRDs for %d short names: %v", len(paths), len(shortNames), err)
	}
	for _, path := range paths {
		var crd struct {
			Spec struct {
				Names struct {
					Kind, Singular, Plural string
					ShortNames             []string
				}
			}
		}
		data, err := os.ReadFile(path)
		if err == nil {
			err = yaml.Unmarshal(data, &crd)
		}
		if err != nil {
			t.Fatal(err)
		}
		names := crd.Spec.Names
		for _, name := range append(names.ShortNames, names.Kind, names.Singular, names.Plural) {
			for _, text := range []string{name, name + ".quorate.dev"} {
				if got := ParseKind(text, "Etcd", names.Kind); got != names.Kind {
					t.Errorf("%s stands for %q, want %s", text, got, names.Kind)
				}
			}
		}
	}
	for _, text := range []string{"", "shop", "qeb", "etcd.example.com"} {
		if got := ParseKind(text, "Etcd"); got != "" {
			t.Errorf("%q stands for %s", text, got)
		}
	}
}
