package admission

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/process"
	"github.com/quorate/quorate/test/harness/product"
	"github.com/quorate/quorate/test/harness/s3"
	"github.com/quorate/quorate/test/harness/world"
)

const controlPlaneBackup = `
apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcdBackup
metadata: {name: control-plane, namespace: %s}
spec:
  endpoints: [%q]
  schedule: "@hourly"
  continuous: {interval: 30s}
  identityRef: {name: backup}
  objectStore: {endpoint: %q, bucket: %s, region: %s, credentialsRef: {name: backup}}
`

// With only the roles of externalBackupsOnly, the manager backs up the etcd of its own API server.
func TestExternalBackupsOnly(t *testing.T) {
	c, err := cluster.Start(t.Context(), cluster.Options{})
	must(t, err)
	t.Cleanup(func() { must(t, c.Stop()) })
	helm(t, c, "install", "quorate", filepath.Join(shared.Root, "manifests", "chart"), "--namespace="+world.Namespace, "--create-namespace",
		"--set=externalBackupsOnly=true,watchNamespaces={kube-system}")
	if count := strings.Count(helm(t, c, "get", "manifest", "quorate", "--namespace="+world.Namespace), "\nkind: "); count != 14 {
		t.Errorf("the chart installs %d objects, want 14", count)
	}
	pod := deployment(t, clientOf(t, c.AdminConfig())).Spec.Template.Spec
	if !slices.Contains(pod.Tolerations, corev1.Toleration{Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists}) {
		t.Errorf("the manager needs a worker: %v", pod.Tolerations)
	}
	access, err := c.ServiceAccount(t.Context(), world.Namespace, pod.ServiceAccountName)
	must(t, err)
	runManagerContainer(t, access, pod.Containers[0])

	store, err := s3.StartSelected(t.Context(), t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, store.Stop()) })
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	administer(t, c, "-n", "kube-system", "create", "secret", "generic", "backup", "--from-literal=identity="+identity.String(),
		"--from-literal=accessKeyID="+s3.AccessKeyID, "--from-literal=secretAccessKey="+s3.SecretAccessKey)
	for _, namespace := range []string{"default", "kube-system"} {
		manifest := fmt.Sprintf(controlPlaneBackup, namespace, c.EtcdURL(), store.Endpoint, s3.Bucket, s3.Region)
		awaitUnservedWarning(t, c, namespace, manifest, map[string]string{"default": "watchNamespaces"}[namespace])
		must(t, c.Apply(t.Context(), manifest))
	}
	for _, state := range []string{"jsonpath={.status.snapshots[0].name}", "condition=Recording", "condition=Ready"} {
		administer(t, c, "-n", "kube-system", "wait", "externaletcdbackup/control-plane", "--for="+state)
	}
	if result := quorateWith(t, c.Admin(), "", "backup", "now", "control-plane", "-n", "kube-system"); result.Code != 0 {
		t.Errorf("quorate backup now: %+v", result)
	}
	if result := quorateWith(t, c.Admin(), "", "backup", "list", "-n", "kube-system"); !strings.Contains(result.Stdout, "control-plane") {
		t.Errorf("quorate backup list: %+v", result)
	}

	for _, request := range []string{
		"get secrets -n default", "list secrets -n kube-system", "create pods -n kube-system", "patch externaletcdbackups -n kube-system",
		"create secrets -n " + world.Namespace, "list pods -n " + world.Namespace, "patch validatingwebhookconfigurations/quorate-gate",
	} {
		if result, err := c.Kubectl(t.Context(), access.Kubeconfig, strings.Fields("auth can-i "+request)...); result.Stdout != "no\n" {
			t.Errorf("can the manager %s? %+v, %v", request, result, err)
		}
	}

	administer(t, c, "-n", world.Namespace, "patch", "deployment/quorate-manager", "--subresource=status",
		`--patch={"status":{"replicas":2,"readyReplicas":2}}`)
	report := quorateWith(t, c.Admin(), "", "doctor", "--timeout=1m")
	const ignored = "no controller serves these externaletcdbackups: default/control-plane\n"
	if report.Code != 0 || strings.Count(report.Stdout, " -> ") != 1 || !strings.Contains(report.Stdout, ignored) {
		t.Errorf("doctor should find only the backup in the other namespace:\n%s%s", report.Stdout, report.Stderr)
	}
}

func TestExternalBackupsOnlyWarnsOfAFullInstallation(t *testing.T) {
	output := helm(t, shared.Cluster, "install", "quorate", filepath.Join(shared.Root, "manifests", "chart"), "--namespace="+world.Namespace,
		"--dry-run=server", "--take-ownership", "--set=externalBackupsOnly=true")
	if _, notes, _ := strings.Cut(output, "\nNOTES:"); !strings.Contains(notes, "externalBackupsOnly=false") {
		t.Errorf("the notes have no warning: %s", notes)
	}
}

// runManagerContainer runs the manager's container as a process until the test ends. The API server must refuse none of its requests.
func runManagerContainer(t *testing.T, access *cluster.Access, container corev1.Container) {
	t.Helper()
	for _, variable := range container.Env {
		t.Setenv(variable.Name, variable.Value)
	}
	probes, err := process.ReserveAddress()
	must(t, err)
	file := filepath.Join(t.TempDir(), "manager.log")
	manager, err := process.Start(file, shared.Binary, append(container.Args,
		"--kubeconfig="+access.Kubeconfig, "--pod-name=manager", "--restore-dir="+t.TempDir(), "--restore-keys-dir="+t.TempDir(),
		"--health-bind-address="+probes, "--metrics-bind-address=127.0.0.1:0", "--keep-free-percent=0", product.OnLoopback)...)
	must(t, err)
	t.Cleanup(func() {
		log, err := os.ReadFile(file)
		if t.Failed() || strings.Contains(string(log), "forbidden") {
			t.Errorf("the manager's log:\n%s", log)
		}
		must(t, errors.Join(err, manager.Stop(syscall.SIGTERM)))
	})
	until(t, "the manager's readiness", (&world.Manager{Probes: probes}).Ready)
}

// awaitUnservedWarning waits until a dry run is admitted with a warning that names the chart value, or without one if the value is empty.
func awaitUnservedWarning(t *testing.T, c *cluster.Cluster, namespace, manifest, value string) {
	t.Helper()
	until(t, fmt.Sprintf("the warning for %q", value), func(ctx context.Context) error {
		result, err := c.KubectlInput(ctx, c.Admin().Kubeconfig, manifest, "create", "-n", namespace, "--dry-run=server", "-f", "-")
		if result.Code != 0 || strings.Contains(result.Stderr, "quorate-unserved") != (value != "") || !strings.Contains(result.Stderr, value) {
			return fmt.Errorf("%w: %s", errOtherwise, result.Stderr)
		}
		return err
	})
}

func TestDisabledControllersAreNamedAtAdmission(t *testing.T) {
	const policy, binding = "ValidatingAdmissionPolicy quorate-unserved", "ValidatingAdmissionPolicyBinding quorate-unserved"
	ns := namespace(t)
	backup := fmt.Sprintf(controlPlaneBackup, ns, "http://etcd.example.com:2379", "https://s3.example.com", s3.Bucket, s3.Region)
	defer func() {
		administer(t, shared.Cluster, "delete", "validatingadmissionpolicy,validatingadmissionpolicybinding", "quorate-unserved")
		awaitUnservedWarning(t, shared.Cluster, ns, grown, "")
	}()
	for _, row := range []struct{ set, forEtcd, forBackup string }{
		{"controllers.etcd=false,controllers.talos=false", "controllers.etcd", "externalBackupsOnly"},
		{"controllers.talos=false", "", ""},
		{"externalBackupsOnly=true", "externalBackupsOnly", ""},
	} {
		all := renderChart(t, row.set)
		must(t, shared.Apply(t.Context(), all[policy]+"---\n"+all[binding]))
		awaitUnservedWarning(t, shared.Cluster, ns, grown, row.forEtcd)
		awaitUnservedWarning(t, shared.Cluster, ns, backup, row.forBackup)
	}
}
