package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

// run returns the output of a command that must succeed.
func run(t *testing.T, dir string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

const root = "../../.."

func skipWithout(t *testing.T, commit string) {
	t.Helper()
	if exec.CommandContext(t.Context(), "git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		t.Skipf("NOT TESTED: this clone does not have %s; git fetch --unshallow brings it", commit)
	}
}

// unpack returns a directory with the sources of a commit.
func unpack(t *testing.T, commit string) string {
	t.Helper()
	skipWithout(t, commit)
	dir := t.TempDir()
	run(t, root, "git", "archive", "--output", filepath.Join(dir, "released.tar"), commit)
	run(t, dir, "tar", "-xf", "released.tar")
	return dir
}

// An API server drops a field that its CRD lacks. A target is therefore safe only where the snapshot is required.
func TestReleasedCRDsRefuseATarget(t *testing.T) {
	all := []string{"talosoperations.spec.etcdRestore", "etcdoperations.spec.restore", "etcds.spec.etcd.restoreFrom"}
	for commit, paths := range map[string][]string{"f10d3147": all, "77a6fe7": all, "8b7e0f1": all[:1]} { // The first release restores no Etcd.
		skipWithout(t, commit)
		for _, path := range paths {
			names := strings.Split(path, ".")
			var crd apiextensionsv1.CustomResourceDefinition
			if err := yaml.Unmarshal(run(t, root, "git", "show", commit+":manifests/crd/quorate.dev_"+names[0]+".yaml"), &crd); err != nil {
				t.Fatal(err)
			}
			schema := *crd.Spec.Versions[0].Schema.OpenAPIV3Schema
			for _, name := range names[1:] {
				schema = schema.Properties[name]
			}
			if !slices.Contains(schema.Required, "snapshot") || schema.Properties["snapshot"].Default != nil {
				t.Errorf("%s: %s does not require a snapshot", commit, path)
			}
		}
	}
}

// Under today's CRDs, a released manager decodes a restore to a target as one with an empty snapshot name.
// The tests in testdata/targets give it that, in the simulated worlds of its own sources.
func TestReleasedManagerRefusesATarget(t *testing.T) {
	dir := unpack(t, "f10d3147")
	for _, name := range []string{"etcd", "restore"} {
		test := must(os.ReadFile(filepath.Join("testdata", "targets", name+"_test.go")))
		if err := os.WriteFile(filepath.Join(dir, "reconcilers", name, "target_test.go"), test, 0o600); err != nil {
			t.Fatal(err)
		}
		if out := run(t, dir, "go", "test", "-v", "-run", "^TestTargetIsRefused$", "./reconcilers/"+name); !strings.Contains(string(out), "--- PASS: TestTargetIsRefused") {
			t.Errorf("the test did not run:\n%s", out)
		}
	}
}
