//go:build linux && upgrade

package realnodes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/test/harness/cluster"
)

// manual are the commands of docs/operate/install.md, as somebody types them who follows it.
type manual struct {
	// blocks are the lines of each sh code block, by the heading above it.
	blocks map[string][][]string
	// path has the programs that the page takes for granted.
	path string
}

func readManual(t *testing.T) *manual {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(shared.Root(), "docs", "operate", "install.md"))
	must(t, err)
	helm, err := shared.Helm(within(t, buildTimeout))
	must(t, err)
	m := &manual{blocks: map[string][][]string{}, path: strings.Join([]string{helm, shared.Assets(), os.Getenv("PATH")}, ":")}
	var heading, fence string // fence is the line that opened the current code block.
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		switch {
		case fence == "" && strings.HasPrefix(line, "#"):
			heading = strings.TrimLeft(line, "# ")
		case fence == "" && strings.HasPrefix(line, "```"):
			if fence = line; fence == "```sh" {
				m.blocks[heading] = append(m.blocks[heading], nil)
			}
		case line == "```":
			fence = ""
		case fence == "```sh":
			last := &m.blocks[heading][len(m.blocks[heading])-1]
			*last = append(*last, line)
		}
	}
	return m
}

// line is the one line of a heading's blocks that begins so.
func (m *manual) line(t *testing.T, heading, begin string) string {
	t.Helper()
	var found []string
	for _, block := range m.blocks[heading] {
		for _, line := range block {
			if strings.HasPrefix(line, begin) {
				found = append(found, line)
			}
		}
	}
	if len(found) != 1 {
		t.Fatalf("docs/operate/install.md has %d lines that begin with %q under %q, want one: %q", len(found), begin, heading, found)
	}
	return found[0]
}

// types runs a line in the checkout, with the cluster at hand, and answers how it ended.
func (m *manual) types(t *testing.T, line string) cluster.Result {
	t.Helper()
	t.Log("$ " + line)
	// Go finds what it has built in the folders that it has outside of the cluster's network.
	const script = `cd "$1" && export PATH="$2" GOCACHE="$3" GOMODCACHE="$4" GOENV="$5" GOPROXY=off && eval "$6"`
	folders, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE", "GOMODCACHE", "GOENV").Output()
	must(t, err)
	args := append([]string{"-c", script, "bash", shared.Root(), m.path}, strings.Fields(string(folders))...)
	result, err := shared.Command(within(t, buildTimeout), "", "bash", append(args, line)...)
	must(t, err)
	t.Log(result.Stdout + result.Stderr)
	return result
}

// follow types lines that must succeed.
func (m *manual) follow(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if result := m.types(t, line); result.Code != 0 {
			t.Fatalf("%s ends with exit code %d", line, result.Code)
		}
	}
}

// Whoever types what docs/operate/install.md has installs Quorate either way, takes it out and keeps
// every cluster, and ends everything.
func TestManualOfInstallation(t *testing.T) {
	const (
		image, install = "Build the image", "Install Quorate"
		out, end       = "Uninstall without losing data", "Remove Quorate and all its resources"
	)
	m := readManual(t)
	removeQuorate(t)

	load := m.line(t, image, "kind load image-archive ")
	m.follow(t, m.line(t, image, "make image"))
	must(t, shared.LoadArchive(within(t, limit), filepath.Join(shared.Root(), strings.Fields(load)[3])))

	rollout, doctor := m.line(t, install, "kubectl -n quorate-system rollout"), m.line(t, install, "make build")
	m.follow(t, m.line(t, install, "helm install "), rollout, doctor)
	e := orders(t)
	w, err := e.Write(t.Context())
	must(t, err)
	goesOn(t, w, 50)
	m.follow(t, m.line(t, out, "helm uninstall "))
	goesOn(t, w, 50)

	m.follow(t, m.line(t, install, "kubectl apply -k "), rollout, doctor)
	must(t, e.WaitSettled(within(t, limit), 3))
	if result := m.types(t, m.line(t, out, "kubectl delete -k ")); result.Code != 1 || !strings.Contains(result.Stderr, "Deleting CRD etcds.quorate.dev is refused") {
		t.Errorf("kubectl delete -k ends with exit code %d, and has to be refused the definitions", result.Code)
	}
	goesOn(t, w, 50)
	must(t, w.Stop())
	must(t, w.Check(within(t, limit)))

	m.follow(t, m.line(t, install, "kubectl apply -k "), rollout)
	for _, block := range m.blocks[end] {
		for _, line := range block {
			if !strings.HasPrefix(line, "helm uninstall ") { // only if Helm installed it
				m.follow(t, line)
			}
		}
	}
	awaitNamespaceGone(t)
	if _, err := e.Get(t.Context()); !apierrors.IsNotFound(err) {
		t.Errorf("the Etcd is not gone: %v", err)
	}
	if left := kubectl(t, "get", "crd,validatingadmissionpolicy,validatingwebhookconfiguration,clusterrole", "-o", "name"); strings.Contains(left, "quorate") {
		t.Errorf("these are left:\n%s", left)
	}
}
