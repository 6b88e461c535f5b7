package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// window passes only if Berlin's summer time is known.
var window = map[string]string{
	"window.yaml": `apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata: {name: window}
spec:
  resource: etcds
  expression: now.getDayOfWeek('Europe/Berlin') != 5
  message: No changes on Fridays.
`,
	"window_test.yaml": `rule: window
defaults: {new: {spec: {replicas: 3}}}
cases:
- {name: Thursday, now: '2030-07-04T21:30:00Z', expect: allow}
- {name: Friday, now: '2030-07-04T22:30:00Z', expect: deny}
`,
}

// TestRulesInTheImage finds what a rule needs from a developer's machine, such as its time zones.
func TestRulesInTheImage(t *testing.T) {
	root := unpackedImage(t)
	for _, dir := range []string{"cel/rules", "manifests/crd", "manifests/samples"} {
		if err := os.CopyFS(filepath.Join(root, "tmp", dir), os.DirFS(filepath.Join("..", dir))); err != nil {
			t.Fatal(err)
		}
	}
	// The sample for TLS is an alternative to etcd.yaml. Two Etcds with one name fail the check.
	if err := os.Remove(filepath.Join(root, "tmp", "manifests/samples/etcd-tls.yaml")); err != nil {
		t.Fatal(err)
	}
	for file, text := range window {
		write(t, filepath.Join(root, "tmp", "window", file), text, 0o644)
	}
	for _, command := range []string{
		"test cel/rules/...", "test window", "check --rules cel/rules/samples --namespace-labels environment=production manifests/samples",
	} {
		cmd := exec.CommandContext(t.Context(), "/quorate", strings.Fields("policy "+command)...)
		cmd.Dir, cmd.Env, cmd.SysProcAttr = "/tmp", []string{}, &syscall.SysProcAttr{Chroot: root}
		if os.Getuid() != 0 { // Only the root of a user namespace may change its root directory.
			cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
			cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		}
		said, err := cmd.CombinedOutput()
		lines := strings.Split(strings.TrimSpace(string(said)), "\n")
		summary := lines[len(lines)-1]
		hasWarning := strings.HasPrefix(command, "test") && strings.Contains(string(said), "WARN")
		if err != nil || strings.HasPrefix(summary, "0 passed") || hasWarning {
			t.Errorf("quorate policy %s: %v\n%s", command, err, said)
		}
		t.Logf("quorate policy %s: %s", command, summary)
	}
}

// unpackedImage returns a directory with the files of the manager's image.
func unpackedImage(t *testing.T) string {
	t.Helper()
	programs, root, names := t.TempDir(), t.TempDir(), []string{"quorate"}
	if err := build(t.Context(), "..", programs, published.version, platform{runtime.GOOS, runtime.GOARCH}, names, &step{}); err != nil {
		t.Fatal(err)
	}
	made, err := published.newImage(programs, runtime.GOARCH, names)
	if err != nil {
		t.Fatal(err)
	}
	files := mutate.Extract(made)
	defer files.Close()
	untar := exec.CommandContext(t.Context(), "tar", "-x", "-f", "-", "-C", root)
	untar.Stdin = files
	if said, err := untar.CombinedOutput(); err != nil {
		t.Fatalf("unpack the image: %v\n%s", err, said)
	}
	return root
}
