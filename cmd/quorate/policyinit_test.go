package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEverySamplePassesItsTests(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my policies")
	for _, sample := range []string{"recent-backup", "production-baseline", "change-freeze"} {
		if got := quorate("policy", "init", dir, "--sample", sample); got.code != 0 {
			t.Fatalf("init %s: %+v", sample, got)
		}
	}
	if cases, _ := filepath.Glob(filepath.Join(dir, "*_test.yaml")); cases != nil {
		t.Errorf("kubectl apply -f would read %v", cases)
	}
	for _, args := range [][]string{
		{"test", "--coverage", "--mutate", dir}, {"test", dir + "/..."}, {"test", filepath.Join(dir, "recent-backup.yaml")},
		{"check", dir}, {"explain", "change-freeze", "--rules", dir},
		{"explain", "-f", filepath.Join(dir, "tests", "recent-backup_test.yaml"), "--case", "scale out"},
	} {
		if got := quorate(append([]string{"policy"}, args...)...); got.code != 0 {
			t.Errorf("%v: %+v", args, got)
		}
	}
}

func TestInitKeepsExistingFiles(t *testing.T) {
	dir := t.TempDir()
	cases := filepath.Join(dir, "tests", "recent-backup_test.yaml")
	check(t, os.Mkdir(filepath.Dir(cases), 0o700))
	if err := os.WriteFile(cases, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := quorate("policy", "init", dir)
	entries, _ := os.ReadDir(dir)
	kept, _ := os.ReadFile(cases)
	if got.code != 1 || !strings.Contains(got.stderr, "file already exists") || len(entries) != 1 || string(kept) != "mine" {
		t.Errorf("got %+v, and the files %v", got, entries)
	}
}

func TestPolicyCheckExitCodes(t *testing.T) {
	refused := filepath.Join(t.TempDir(), "etcd.yaml")
	if err := os.WriteFile(refused, []byte("{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: a}, spec: {replicas: 99}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]int{"../../manifests/samples/etcd.yaml": 0, refused: 1, refused + ".missing": 2, t.TempDir(): 2} {
		if got := quorate("policy", "check", path); got.code != want {
			t.Errorf("%s: got %+v, want exit code %d", path, got, want)
		}
	}
}
