package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// micromambaScript records its arguments and creates the control plane's programs below --prefix.
const micromambaScript = `#!/bin/sh
echo "$@" >>"$0.calls"
if [ -e "$0.broken" ]; then echo "no such package" >&2; exit 1; fi
while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"
for name in kube-apiserver kube-controller-manager kubectl; do printf 'conda %s' $name >"$2/bin/$name"; done
`

// fakeMicromamba puts a micromamba that has Kubernetes 1.8 on the PATH, adds that minor to
// the repository, and returns the script's path.
func fakeMicromamba(t *testing.T, root string) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("conda-forge is used only on Linux")
	}
	script := filepath.Join(t.TempDir(), "micromamba")
	if err := os.WriteFile(script, []byte(micromambaScript), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Dir(script)+string(os.PathListSeparator)+os.Getenv("PATH"))
	write(t, filepath.Join(root, "test/tools/kubernetes-1.8/go.mod"), "module tools\n\nrequire k8s.io/kubernetes v1.8.4\n")
	condaKubernetes["1.8"] = "1.8.3"
	t.Cleanup(func() { delete(condaKubernetes, "1.8") })
	return script
}

func TestOrderOfSources(t *testing.T) {
	const call = "--override-channels --channel conda-forge --no-deps --always-copy kubernetes-client==1.8.3 kubernetes-server==1.8.3\n"
	for _, c := range []struct {
		name, downloads       string
		published, broken     bool
		minor, origin, stderr string // origin is empty for a compiled program
		calls                 int
	}{
		{name: "official releases come first", downloads: "on", published: true, minor: "1.9", origin: "official https://dl.k8s.io/"},
		{name: "an older minor from conda-forge is preferred to compiling", downloads: "on", minor: "1.8", origin: "conda-forge kubernetes-client==1.8.3", calls: 1},
		{name: "only conda-forge is allowed", downloads: "conda", published: true, minor: "1.8", origin: "conda-forge ", calls: 1},
		{name: "downloads are off", downloads: "off", published: true, minor: "1.9"},
		{name: "micromamba fails", downloads: "conda", broken: true, minor: "1.9", stderr: "from conda-forge: micromamba: exit status 1: no such package", calls: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			root, files := repository(t), releases(t)
			script := fakeMicromamba(t, root)
			pinAll(t, root, files)
			if !c.published {
				files = nil
			}
			server := publish(t, files)
			t.Setenv(downloadsVariable, c.downloads)
			if c.broken {
				write(t, script+".broken", "")
			}

			dir := filepath.Join(root, "bin", "k8s-"+c.minor)
			stdout, stderr, err := build(t, root)
			if err != nil || stdout != dir+"\n" || !strings.Contains(stderr, c.stderr) {
				t.Fatalf("printed %q, %v; want %q, and %q in:\n%s", stdout, err, dir, c.stderr, stderr)
			}
			if c.origin == "" {
				says(t, filepath.Join(dir, "kubectl"), "v1.9.3 1 9\n")
			} else if origin, err := os.ReadFile(filepath.Join(dir, ".kubectl.origin")); err != nil || !strings.HasPrefix(string(origin), c.origin) {
				t.Errorf("kubectl is from %q, %v; want %q", origin, err, c.origin)
			}
			if c.downloads != "on" && len(server.asked) > 0 {
				t.Errorf("downloaded %q", server.asked)
			}

			if stdout, stderr, err := build(t, root); err != nil || stdout != dir+"\n" || stderr != "" {
				t.Errorf("the second run printed %q and %q, %v; want the same folder and no work", stdout, stderr, err)
			}
			calls, _ := os.ReadFile(script + ".calls") // absent if micromamba never ran
			if strings.Count(string(calls), "\n") != c.calls || strings.Count(string(calls), call) != c.calls {
				t.Errorf("micromamba was called with %q, want %d calls ending in %q", calls, c.calls, call)
			}
		})
	}
}

func TestRequestedMinorIsNeverReplaced(t *testing.T) {
	root := repository(t)
	fakeMicromamba(t, root)
	t.Setenv(downloadsVariable, "conda")
	t.Setenv(versionVariable, "1.9")
	if stdout, _, err := build(t, root); err != nil || stdout != filepath.Join(root, "bin", "k8s-1.9")+"\n" {
		t.Errorf("printed %q, %v; want the folder of 1.9", stdout, err)
	}
}

func TestOldestMinorDoesNotBecomeTheDefault(t *testing.T) {
	root := repository(t)
	fakeMicromamba(t, root)
	t.Setenv(downloadsVariable, "conda")
	for _, minor := range []string{"1.34", "1.33"} {
		write(t, filepath.Join(root, "test/tools/kubernetes-"+minor, "go.mod"), "module tools\n\nrequire k8s.io/kubernetes v"+minor+".4\n")
		if _, stderr, err := build(t, root, "--version", minor); err != nil {
			t.Fatal(err, stderr)
		}
	}
	if stdout, _, err := build(t, root); err != nil || stdout != filepath.Join(root, "bin", "k8s-1.34")+"\n" {
		t.Errorf("printed %q, %v; want the folder of 1.34", stdout, err)
	}
}

func TestCommandIsLinkedOnlyAfterAChange(t *testing.T) {
	root := repository(t)
	write(t, filepath.Join(root, "test/go.mod"), "module example.com/test\n\ngo 1.26.0\n")
	binary := filepath.Join(root, "bin/cmd/hello")
	var previous os.FileInfo
	for i, word := range []string{"one", "one", "two"} {
		write(t, filepath.Join(root, "test/cmd/hello/main.go"), "package main\n\nfunc main() { print(\""+word+"\") }\n")
		if _, _, err := build(t, root, "--command", "hello"); err != nil {
			t.Fatal(err)
		}
		says(t, binary, word)
		current, err := os.Stat(binary)
		if err != nil {
			t.Fatal(err)
		}
		if kept := os.SameFile(previous, current); kept != (i == 1) {
			t.Errorf("build %d: the previous binary was kept: %t", i+1, kept)
		}
		previous = current
	}
}
