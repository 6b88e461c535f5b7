//go:build linux

package realnodes

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
	pages "github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

// startBitnami returns the fixture's cluster as its clients see it, with authentication enabled.
func startBitnami(t *testing.T) (old realnode.Etcd, version string) {
	t.Helper()
	version, err := shared.LoadEtcd(t.Context(), "3.6")
	must(t, err)
	fixture, err := os.ReadFile("testdata/bitnami.yaml")
	must(t, err)
	kubectlInput(t, strings.ReplaceAll(string(fixture), "VERSION", version), "apply", "-f", "-")
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "--wait=false", "etcd/shop", "etcd/imported", "statefulset/shop-etcd")
	})
	kubectl(t, "wait", "--for=jsonpath={.status.readyReplicas}=3", "--timeout=3m", "statefulset/shop-etcd")
	old = realnode.Etcd{Cluster: shared, Namespace: "default", Name: "shop-etcd"}
	must(t, cluster.UntilStable(within(t, limit), "the Service", func(ctx context.Context) error { return tryWrite(ctx, old) }))
	old.Password = enableByHand(t, old)
	return old, version
}

// The commands are those of the manual. The cluster is then moved once more, through a snapshot file.
func TestMigrationFromBitnami(t *testing.T) {
	installed(t)
	old, version := startBitnami(t)
	w, err := old.Write(t.Context())
	must(t, err)
	goesOn(t, w, 50)
	w.LongestPause()

	page, err := pages.Read(shared.Root(), "docs/etcd/migrate.md")
	must(t, err)
	input, commands := "", 0
	for _, block := range page.Blocks {
		if block.Section != "migrate-from-bitnamis-chart" {
			continue
		}
		if block.Language == "yaml" {
			input = block.Text
			continue
		}
		for line := range strings.Lines(strings.NewReplacer("shop.yaml", "-", "'", "", "\n\n", "\n").Replace(block.Text)) {
			kubectlInput(t, input, strings.Fields(line)[1:]...)
			goesOn(t, w, 5)
			commands++
			if pause := w.LongestPause(); pause > 500*time.Millisecond {
				t.Logf("writes paused for %s in: %s", pause, line)
			}
		}
	}
	if commands != 19 {
		t.Errorf("ran %d commands, want 19", commands)
	}
	must(t, realnode.Etcd{Cluster: shared, Namespace: "default", Name: "shop"}.WaitSettled(within(t, limit), 3))
	must(t, w.Stop())
	must(t, w.Check(within(t, limit)))

	name := importFrom(t, old)
	must(t, shared.DeleteAnyway(within(t, limit), "etcd/shop", "--wait=false"))
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: imported}, spec: {replicas: 1,
  etcd: {version: `+version+`, insecure: true, auth: {rootPasswordSecretRef: {name: shop-etcd}},
    restoreFrom: {snapshot: `+name+`, `+store+`}}}}`, "apply", "-f", "-")
	kubectl(t, "patch", "service", "shop-etcd", "-p", `{"spec":{"selector":{"app.kubernetes.io/instance":"imported"}}}`)
	kubectl(t, "wait", "etcd/imported", "--for=condition=Ready", "--timeout=4m")
	must(t, cluster.UntilStable(within(t, limit), "the imported keys", w.Check))
}

// importFrom saves a snapshot as etcdctl does, and returns the name that quorate backup import gives it.
func importFrom(t *testing.T, e realnode.Etcd) string {
	t.Helper()
	c, err := e.Connect(t.Context())
	must(t, err)
	stream, err := c.Snapshot(t.Context())
	must(t, err)
	content, err := io.ReadAll(stream)
	must(t, errors.Join(err, stream.Close(), c.Close()))

	startStore(t)
	address := kubectl(t, "get", "pod/store", "-o", "jsonpath={.status.podIP}") // The command runs where no Service name resolves.
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: imported}, spec: {etcdRef: {name: imported}, schedule: "@weekly", `+
		strings.Replace(store, "store.default.svc", address, 1)+`}}`, "apply", "-f", "-")
	defer kubectl(t, "delete", "etcdbackup/imported")

	dir := t.TempDir()
	quorate, file := filepath.Join(dir, "quorate"), filepath.Join(dir, "snapshot.db")
	if out, err := exec.CommandContext(t.Context(), "go", "-C", shared.Root(), "build", "-o", quorate, "./cmd/quorate").CombinedOutput(); err != nil { //nolint:gosec // The paths are the test's own.
		t.Fatalf("%v: %s", err, out)
	}
	run := func(content []byte) cluster.Result {
		must(t, os.WriteFile(file, content, 0o600))
		result, err := shared.Command(within(t, limit), "", quorate, "backup", "import", "imported", file)
		must(t, err)
		return result
	}
	altered := append([]byte{}, content...)
	altered[len(altered)/2]++
	if result := run(altered); result.Code != 1 || !strings.Contains(result.Stderr, "checksum") {
		t.Errorf("an altered file gives %+v", result)
	}
	result := run(content)
	if result.Code != 0 {
		t.Fatal(cmp.Or(result.Stderr, result.Stdout))
	}
	name := strings.TrimSpace(result.Stdout)
	if listed := kubectl(t, "get", "etcdbackup/imported", "-o", "jsonpath={.status.otherSnapshots[?(@.imported)].name}"); listed != name {
		t.Errorf("the backup of an Etcd that does not exist lists %q, want %s", listed, name)
	}
	return name
}

const highIDsOnly = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: high-ids}, spec: {
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}],
    namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [quorate-system, high-ids]}]}},
  validations: [{expression: "object.spec.securityContext.runAsUser >= 1000600000 && object.spec.containers.all(c, !has(c.securityContext.runAsUser))"}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: high-ids}, spec: {policyName: high-ids, validationActions: [Deny]}}`

func TestHighUserIDs(t *testing.T) {
	installed(t)
	newNamespace(t, "high-ids", nil)
	kubectlInput(t, highIDsOnly, "apply", "-f", "-")
	t.Cleanup(func() {
		kubectlLater(t, "delete", "validatingadmissionpolicybinding/high-ids", "validatingadmissionpolicy/high-ids")
	})
	tools, err := shared.Helm(t.Context())
	must(t, err)
	rendered, err := shared.Command(t.Context(), "", filepath.Join(tools, "helm"), "template", "quorate", filepath.Join(shared.Root(), "manifests", "chart"), "--namespace=quorate-system",
		"--set=securityContext.runAsUser=1000600000", "--show-only=templates/manager/deployment.yaml", "--show-only=templates/manager/webhook.yaml")
	must(t, err)
	kubectlInput(t, rendered.Stdout, "apply", "-f", "-")
	for _, name := range []string{"quorate-webhook", "quorate-manager"} {
		kubectl(t, "-n", "quorate-system", "rollout", "status", "--timeout=3m", "deployment/"+name)
	}
	kubectlInput(t, manifest(t, "small", 1, "    tls: {}\n  podDisruptionBudget: UnlessSingleMember\n  pod: {securityContext: {runAsUser: 1000600001}}"), "-n", "high-ids", "apply", "-f", "-")
	must(t, realnode.Etcd{Cluster: shared, Namespace: "high-ids", Name: "small"}.WaitSettled(within(t, limit), 1))
	for kind, allowed := range map[string]bool{"quorate.dev/etcd": true, "Opaque": false} {
		result, err := shared.Kubectl(t.Context(), "", "-n", "high-ids", "--as=system:serviceaccount:quorate-system:quorate-controller",
			"create", "secret", "generic", "other-client-tls", "--type="+kind, "--dry-run=server")
		if must(t, err); strings.Contains(result.Stderr, "quorate-secrets") == allowed || (result.Code == 0) != allowed {
			t.Errorf("the controller creates a Secret of type %s: %+v", kind, result)
		}
	}
	kubectlInput(t, `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "small-0"}}`, "create", "--raw=/api/v1/namespaces/high-ids/pods/small-0/eviction", "-f", "-")
}
