//go:build linux && upgrade

package realnodes

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/test/harness/cluster"
)

// installer runs the manual's commands in the checkout.
type installer struct {
	// bin takes the place of /usr/local/bin.
	bin string
	// path has bin, and the programs that the manual takes for granted.
	path string
}

func newInstaller(t *testing.T) installer {
	t.Helper()
	helm, err := shared.Helm(within(t, buildTimeout))
	must(t, err)
	bin := t.TempDir()
	return installer{bin: bin, path: strings.Join([]string{bin, helm, shared.Assets(), os.Getenv("PATH")}, ":")}
}

// try runs a command with access to the cluster. It builds only for the nodes' platform.
func (i installer) try(t *testing.T, command string) cluster.Result {
	t.Helper()
	t.Log("$ " + command)
	command = strings.NewReplacer("sudo ", "", "/usr/local/bin", i.bin).Replace(command)
	// Go finds what it has built in the folders that it has outside of the cluster's network.
	const script = `cd "$1" && export PATH="$2" PLATFORMS="$3" GOCACHE="$4" GOMODCACHE="$5" GOENV="$6" GOPROXY=off && eval "$7"`
	folders, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE", "GOMODCACHE", "GOENV").Output()
	must(t, err)
	args := append([]string{"-c", script, "bash", shared.Root(), i.path, "linux/" + runtime.GOARCH}, strings.Fields(string(folders))...)
	result, err := shared.Command(within(t, buildTimeout), "", "bash", append(args, command)...)
	must(t, err)
	t.Log(result.Stdout + result.Stderr)
	return result
}

// run runs commands that must succeed. The nodes can reach no registry, so a push loads the
// archive onto them under the pushed name.
func (i installer) run(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		if push, ok := strings.CutPrefix(command, "skopeo copy --all oci-archive:"); ok {
			archive, name, _ := strings.Cut(push, " docker://")
			must(t, shared.LoadArchiveAs(within(t, limit), filepath.Join(shared.Root(), archive), name))
		} else if result := i.try(t, command); result.Code != 0 {
			t.Fatalf("%s ends with exit code %d", command, result.Code)
		}
	}
}

// except returns the section's commands without those of the tool that the reader has not chosen.
func (s pageSection) except(prefix string) []string {
	return slices.DeleteFunc(slices.Clone(s.commands), func(command string) bool { return strings.HasPrefix(command, prefix) })
}

func wantDeployedImage(t *testing.T, want string) {
	t.Helper()
	got := kubectl(t, "-n", "quorate-system", "get", "deployments", "-o", "jsonpath={.items[*].spec.template.spec.containers[*].image}")
	if !slices.Equal(strings.Fields(got), []string{want, want}) {
		t.Fatalf("the Deployments have the images %s, want %s twice", got, want)
	}
}

// The commands of docs/operate/install.md work in the order of the page, once with Helm and once
// with kustomize. The Helm command of docs/operate/upgrade.md keeps the registry.
func TestManualOfInstallation(t *testing.T) {
	page := readSections(t, "operate/install.md")
	var headings []string
	for _, s := range page {
		headings = append(headings, s.heading)
	}
	want := []string{"Build the image", "Install the CLI", "Install Quorate", "Uninstall without losing data", "Remove Quorate and all its resources"}
	if !slices.Equal(headings, want) {
		t.Fatalf("the page has commands under %q, but the test runs them in the order %q", headings, want)
	}
	build, cli, setup, uninstall, remove := page[0], page[1], page[2], page[3], page[4]
	const pushed, upgraded = "registry.example.com/team/quorate:1.2.3", "registry.example.com/team/quorate:1.2.4"

	i := newInstaller(t)
	removeQuorate(t)
	i.run(t, build.commands...)
	i.run(t, cli.commands...)

	// follow uninstalls Quorate under a client that writes, and installs it again, since the last
	// section of the page starts with a running manager.
	follow := func(installation []string, uninstall func(), removal []string) {
		i.run(t, installation...)
		wantDeployedImage(t, pushed)
		e := orders(t)
		w, err := e.Write(t.Context())
		must(t, err)
		goesOn(t, w, 50)
		uninstall()
		goesOn(t, w, 50)
		i.run(t, installation...)
		must(t, e.WaitSettled(within(t, limit), 3))
		must(t, w.Stop())
		must(t, w.Check(within(t, limit)))

		if strings.HasPrefix(installation[0], "helm ") {
			must(t, shared.LoadArchiveAs(within(t, limit), filepath.Join(shared.Root(), "bin", "release", "quorate-image.tar"), upgraded))
			i.run(t, readSections(t, "operate/upgrade.md")[0].commands...)
			wantDeployedImage(t, upgraded)
			must(t, shared.WaitManager(within(t, limit)))
		}

		i.run(t, removal...)
		awaitNamespaceGone(t)
		if _, err := e.Get(t.Context()); !apierrors.IsNotFound(err) {
			t.Errorf("the Etcd is not gone: %v", err)
		}
		if left := kubectl(t, "get", "crd,validatingadmissionpolicy,validatingwebhookconfiguration,clusterrole", "-o", "name"); strings.Contains(left, "quorate") {
			t.Errorf("these are left:\n%s", left)
		}
		kubectl(t, "delete", "pvc", "--all", "--all-namespaces")
	}

	follow(setup.except("kubectl apply -k "), func() { i.run(t, uninstall.except("kubectl delete -k ")...) }, remove.commands)

	overlay := filepath.Join(shared.Root(), "overlay")
	must(t, os.Mkdir(overlay, 0o755))
	t.Cleanup(func() { must(t, os.RemoveAll(overlay)) })
	must(t, os.WriteFile(filepath.Join(overlay, "kustomization.yaml"), []byte(setup.yaml), 0o644))
	follow(setup.except("helm "), func() {
		for _, command := range uninstall.except("helm ") {
			if result := i.try(t, command); result.Code != 1 || !strings.Contains(result.Stderr, "Deleting CRD etcds.quorate.dev is refused") {
				t.Errorf("%s ends with exit code %d, but must be refused for the CRDs", command, result.Code)
			}
		}
	}, remove.except("helm "))
}
