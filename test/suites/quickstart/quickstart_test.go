//go:build linux

// Package quickstart runs the quick start of the manual on one real node. It needs Linux and root.
package quickstart

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

const commandTimeout = 10 * time.Minute

// TestQuickStart runs each sh block of the page, and compares what it prints with the text block
// that follows. The test's node stands in for kind.
func TestQuickStart(t *testing.T) {
	quickStart(t, func(_ *realnode.Cluster, command string) string { return command })
}

// A manager that is confined to one namespace, without the Talos controllers, does the same.
func TestQuickStartWithConfinedManager(t *testing.T) {
	node := quickStart(t, func(node *realnode.Cluster, command string) string {
		if !strings.Contains(command, "install.yaml") {
			return command
		}
		helm, err := node.Helm(t.Context())
		must(t, err)
		return helm + `/helm install quorate manifests/chart -n quorate-system --create-namespace --set 'watchNamespaces={default},controllers.talos=false' ` +
			`--set-string image.tag="$(sed -n 's/.*image: quorate://p' bin/release/install.yaml | head -n 1)"`
	})
	for _, c := range []struct {
		question string
		allowed  bool
	}{
		{"get secrets -n default", true}, {"create pods -n default", true},
		{"get secrets -n kube-system", false}, {"create pods -n kube-system", false}, {"create statefulsets -n kube-system", false},
		{"get secrets -A", false}, {"create pods -A", false}, {"get secrets -n quorate-system", false}, {"create pods -n quorate-system", false},
		{"patch nodes", false}, {"list talosclusters -n default", false},
	} {
		run(t, node, "kubectl auth can-i --as=system:serviceaccount:quorate-system:quorate-controller "+c.question, !c.allowed)
	}
	if logs := run(t, node, "kubectl -n quorate-system logs -l app.kubernetes.io/component=manager --tail=-1", false); strings.Contains(logs, "is forbidden: User") {
		t.Error("the manager made a request that its roles do not allow")
	}
}

func quickStart(t *testing.T, rewrite func(node *realnode.Cluster, command string) string) *realnode.Cluster {
	if missing := realnode.Missing(); missing != "" {
		if realnode.Required() {
			t.Fatal("this machine lacks", missing)
		}
		t.Skip("this machine lacks", missing)
	}
	log.SetLogger(logr.Discard())
	node, err := realnode.Start(t.Context(), realnode.Options{Nodes: 1})
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(node.Logs())
		}
		must(t, node.Stop())
	})
	// A kind node pulls this image, and the test's node has no way out.
	_, err = node.LoadEtcd(t.Context(), "3.6")
	must(t, err)

	followPage(t, node, "docs/quickstart.md", func(line string) string {
		return run(t, node, rewrite(node, line), strings.Contains(line, "statefulset"))
	})
	return node
}

// followPage executes the commands of each sh block, and compares what they print with the text block that follows.
func followPage(t *testing.T, node *realnode.Cluster, path string, execute func(command string) (printed string)) {
	page, err := manual.Read(node.Root(), path)
	must(t, err)
	var command, printed, functions string
	compared := 0
	for _, block := range page.Blocks {
		switch block.Language {
		case "sh":
			command, printed = block.Text, ""
			for _, line := range commands(block.Text) {
				if strings.Contains(line, "() {") {
					functions += line + "\n"
				} else if name, _, _ := strings.Cut(line, " "); strings.Contains(functions, name+"() {") {
					printed += execute(functions + line) // Each command has a shell of its own.
				} else {
					printed += execute(line)
				}
			}
		case "text":
			compared++
			if normalize(printed) != normalize(block.Text) {
				t.Errorf("%sprinted:\n%s\nbut the page shows:\n%s", command, printed, block.Text)
			}
		default:
			t.Fatalf("a block must be sh or text:\n%s", block.Text)
		}
	}
	if compared == 0 {
		t.Error("the page shows no output")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// commands splits a block into lines, unless it is one command with a here-document.
func commands(block string) []string {
	if strings.Contains(block, "<<EOF") {
		return []string{block}
	}
	return strings.Split(strings.ReplaceAll(strings.TrimSpace(block), "\\\n", ""), "\n")
}

// run returns what a command prints. The command must fail if, and only if, wantRefusal is set.
func run(t *testing.T, node *realnode.Cluster, command string, wantRefusal bool) string {
	t.Helper()
	t.Log("$ " + command)
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	if archive, ok := strings.CutPrefix(command, "kind load image-archive "); ok {
		must(t, node.LoadArchive(ctx, filepath.Join(node.Root(), archive)))
		return ""
	}
	switch command {
	case "kind create cluster", "kind delete cluster":
		return ""
	case "make image":
		// The build needs Go's caches and module proxy, which the cluster's network lacks.
		if out, err := exec.CommandContext(t.Context(), "make", "-C", node.Root(), "image").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return ""
	}
	const script = `cd "$1" && PATH="$2" && eval "$3" 2>&1`
	result, err := node.Command(ctx, "", "bash", "-c", script, "bash", node.Root(), node.Assets()+":"+os.Getenv("PATH"), command)
	must(t, err)
	t.Log(result.Stdout)
	if (result.Code != 0) != wantRefusal {
		t.Fatalf("exit code %d", result.Code)
	}
	return result.Stdout
}

// variable matches the ages in kubectl's tables.
var variable = regexp.MustCompile(`\b(\d+[ms]){1,2}\b`)

func normalize(output string) string {
	return variable.ReplaceAllString(strings.Join(strings.Fields(output), " "), "N")
}
