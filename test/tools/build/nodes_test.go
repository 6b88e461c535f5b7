package main

import (
	goversion "go/version"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// names answers what a plan builds, in its order.
func names(p *plan) string {
	var out []string
	for _, t := range p.targets {
		out = append(out, t.name)
	}
	return strings.Join(out, " ")
}

func TestNodesAndHelmOfThisRepositoryHavePlans(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("nodes run on Linux alone")
	}
	root, err := findRoot("")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		asked          request
		folder, builds string
	}{
		{request{nodes: true, minor: "1.34"}, "nodes-1.34", "containerd containerd-shim-runc-v2 ctr kubelet kube-proxy kube-scheduler coredns pause etcdctl"},
		{request{helm: true}, "helm", "helm"},
		{request{linter: true}, "golangci-lint-" + goversion.Lang(runtime.Version()), "golangci-lint"},
		{request{actionlint: true}, "actionlint", "actionlint"},
		{request{command: "demo"}, "cmd", "demo"},
	} {
		plans, err := c.asked.plans(root)
		if err != nil {
			t.Fatal(err)
		}
		if p := plans[0]; len(plans) != 1 || filepath.Base(p.dir) != c.folder || names(p) != c.builds {
			t.Errorf("plan of %s: %q, want %s: %q", filepath.Base(p.dir), names(p), c.folder, c.builds)
		}
	}
}

func TestBuildsHelmWithItsVersion(t *testing.T) {
	root := repository(t)
	for name, content := range map[string]string{
		"go.mod":                           "module tools\n\ngo 1.26.0\n\nrequire helm.sh/helm/v4 v4.0.7\n\nreplace helm.sh/helm/v4 => ./helm\n",
		"helm/go.mod":                      "module helm.sh/helm/v4\n\ngo 1.26.0\n",
		"helm/internal/version/version.go": "package version\n\nvar version string\n\nfunc Text() string { return version }\n",
		"helm/cmd/helm/main.go":            "package main\n\nimport \"helm.sh/helm/v4/internal/version\"\n\nfunc main() { print(version.Text()) }\n",
	} {
		write(t, filepath.Join(root, "test/tools/helm", name), content)
	}
	stdout, _, err := build(t, root, "--helm")
	if dir := filepath.Join(root, "bin", "helm"); err != nil || stdout != dir+"\n" {
		t.Fatalf("printed %q, %v; want %q", stdout, err, dir)
	}
	says(t, filepath.Join(root, "bin/helm/helm"), "v4.0.7")
}

// A program of this repository has no version that changes with its source.
func TestASourceOfOurOwnIsPartOfTheStamp(t *testing.T) {
	module := t.TempDir()
	own, foreign := target{module: module, pkg: "./own"}, target{module: module, pkg: "example.com/own"}
	stamps := make(map[string]bool)
	for _, source := range []string{"package main\n", "package main // changed\n"} {
		write(t, filepath.Join(module, "own", "main.go"), source)
		for _, one := range []target{own, foreign} {
			stamp, err := one.stamp()
			if err != nil {
				t.Fatal(err)
			}
			stamps[stamp] = true
		}
	}
	if len(stamps) != 3 { // two of the own program, one of the other
		t.Errorf("%d stamps, want 3", len(stamps))
	}
}
