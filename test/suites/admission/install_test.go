package admission

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/manifests"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/process"
	"github.com/quorate/quorate/test/harness/world"
)

// rationed makes the API server admit critical pods outside of kube-system only where a
// quota counts them, as GKE's does.
const rationed = `
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: ResourceQuota
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: ResourceQuotaConfiguration
    limitedResources:
    - resource: pods
      matchScopes:
      - {scopeName: PriorityClass, operator: In, values: [system-node-critical, system-cluster-critical]}
`

// empty is a control plane that rations critical pods, and has nothing of ours.
func empty(t *testing.T) *cluster.Cluster {
	t.Helper()
	file := filepath.Join(t.TempDir(), "admission.yaml")
	must(t, os.WriteFile(file, []byte(rationed), 0o600))
	c, err := cluster.Start(t.Context(), cluster.Options{
		ControllerManager: true, APIServerFlags: map[string][]string{"admission-control-config-file": {file}},
	})
	must(t, err)
	t.Cleanup(func() { must(t, c.Stop()) })
	return c
}

// administer runs kubectl as the administrator and wants it to succeed.
func administer(t *testing.T, c *cluster.Cluster, args ...string) string {
	t.Helper()
	r, err := c.Kubectl(t.Context(), c.Admin().Kubeconfig, args...)
	must(t, err)
	if r.Code != 0 {
		t.Fatalf("kubectl %s: %s", strings.Join(args, " "), r.Stderr)
	}
	return r.Stdout
}

// TestInstall installs with kubectl where critical pods are rationed. A second apply
// changes nothing, not even what was set by hand in between.
func TestInstall(t *testing.T) {
	c := empty(t)
	folder := filepath.Join(shared.Root, "manifests", "default")
	administer(t, c, "apply", "-k", folder)
	admin := clientOf(t, c.AdminConfig())
	until(t, "the manager's pods", func(ctx context.Context) error {
		pods := &corev1.PodList{}
		if err := admin.List(ctx, pods, client.InNamespace(world.Namespace)); err != nil || len(pods.Items) == 4 {
			return err
		}
		d := &appsv1.Deployment{}
		err := admin.Get(ctx, client.ObjectKey{Namespace: world.Namespace, Name: "quorate-manager"}, d)
		return errors.Join(err, fmt.Errorf("%w: %d pods, and the Deployment says %+v", errOtherwise, len(pods.Items), d.Status.Conditions))
	})
	const own = "QUORATE_ETCD_IMAGE=registry.example.com/etcd:v{version}"
	administer(t, c, "-n", world.Namespace, "set", "env", "deployment/quorate-manager", own)
	before := deployment(t, admin)
	administer(t, c, "apply", "-k", folder)
	if after := deployment(t, admin); after.Generation != before.Generation {
		t.Errorf("the second apply has changed the Deployment from %+v to %+v", before.Spec.Template.Spec.Containers[0].Env, after.Spec.Template.Spec.Containers[0].Env)
	}
	if got := administer(t, c, "-n", world.Namespace, "set", "env", "deployment/quorate-manager", "--list"); !strings.Contains(got, own) {
		t.Errorf("the environment is %s, want %s in it", got, own)
	}
}

func deployment(t *testing.T, c client.Client) *appsv1.Deployment {
	t.Helper()
	d := &appsv1.Deployment{}
	must(t, c.Get(t.Context(), client.ObjectKey{Namespace: world.Namespace, Name: "quorate-manager"}, d))
	return d
}

// TestAnotherNamespace: an overlay of kustomize moves everything to another namespace but the
// user name in the match conditions. The manager mends it, and the controller is left out.
func TestAnotherNamespace(t *testing.T) {
	c := empty(t)
	const ns = "etcd-system"
	administer(t, c, "apply", "-k", filepath.Join(shared.Root, "manifests", "crd"))
	until(t, "the kind Etcd", func(ctx context.Context) error {
		return clientOf(t, c.AdminConfig()).Create(ctx, etcd("default", "orders", 1))
	})
	administer(t, c, "apply", "-k", overlay(t, "namespace: "+ns))
	access, err := c.ServiceAccount(t.Context(), ns, world.ServiceAccount)
	must(t, err)
	controller := clientOf(t, access.Config)
	record := func(ctx context.Context) error {
		e := etcd("default", "orders", 1)
		if err := controller.Get(ctx, key(e), e); err != nil {
			return err
		}
		e.Status.ClusterID = "c1"
		return controller.Status().Update(ctx, e, client.DryRunAll)
	}
	until(t, "a refusal of what the controller records", func(ctx context.Context) error {
		if err := record(ctx); !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err) {
			return errors.Join(errOtherwise, err)
		}
		return nil
	})
	manager, err := process.Start(filepath.Join(t.TempDir(), "manager.log"), shared.Binary, "manager", "--gate-only", "--kubeconfig="+access.Kubeconfig, "--namespace="+ns,
		"--webhook-bind-address=127.0.0.1:0", "--health-bind-address=127.0.0.1:0", "--metrics-bind-address=127.0.0.1:0", "--drain-delay=0s")
	must(t, err)
	t.Cleanup(func() { must(t, manager.Stop(syscall.SIGTERM)) })
	until(t, "what the controller records", record)
}

// overlay is a kustomization on top of manifests/default.
func overlay(t *testing.T, lines string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	base, err := filepath.Rel(dir, filepath.Join(shared.Root, "manifests", "default"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("resources: ["+base+"]\n"+lines+"\n"), 0o600))
	return dir
}

// helm runs Helm as the administrator of a cluster.
func helm(t *testing.T, c *cluster.Cluster, args ...string) string {
	t.Helper()
	folder, err := exec.CommandContext(t.Context(), "go", "-C", filepath.Join(shared.Root, "test", "tools", "build"), "run", ".", "--helm").Output()
	must(t, err)
	cmd := exec.CommandContext(t.Context(), filepath.Join(strings.TrimSpace(string(folder)), "helm"), args...)
	cmd.Env = []string{"KUBECONFIG=" + c.Admin().Kubeconfig, "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Fatalf("helm %s: %s", strings.Join(args, " "), exit.Stderr)
	}
	must(t, err)
	return string(out)
}

// TestChart: the chart installs what kubectl apply -k does, in a namespace of its own choice,
// and leaves the definitions, protected, when it is uninstalled.
func TestChart(t *testing.T) {
	c := empty(t)
	chart := filepath.Join(shared.Root, "manifests", "chart")
	want := objects(t, administer(t, c, "kustomize", filepath.Join(shared.Root, "manifests", "default")))
	delete(want, "Namespace quorate-system") // which --create-namespace makes
	got := objects(t, helm(t, c, "template", "quorate", chart, "--namespace=quorate-system"))
	for name := range want {
		if got[name] != want[name] {
			t.Errorf("%s: the chart has\n%s\nwant\n%s", name, got[name], want[name])
		}
	}
	if len(got) != len(want) {
		t.Errorf("the chart has %d objects, want %d", len(got), len(want))
	}

	const ns = "etcd-system"
	helm(t, c, "install", "quorate", chart, "--namespace="+ns, "--create-namespace")
	if live := administer(t, c, "get", "validatingwebhookconfigurations,validatingadmissionpolicies", "-o", "yaml"); strings.Contains(live, "!= 'system:serviceaccount:quorate-system:") {
		t.Error("a match condition has the user name of another namespace")
	}
	admin := clientOf(t, c.AdminConfig())
	awaitNamespaceVerdict(t, admin, ns, []string{"delete-wants-annotation"}) // Helm does not label it.
	helm(t, c, "uninstall", "quorate", "--namespace="+ns)
	awaitNamespaceVerdict(t, admin, ns, []string{"delete-wants-annotation"})
	left := strings.Fields(administer(t, c, "get", "crd,priorityclass,validatingadmissionpolicy,validatingadmissionpolicybinding", "-o",
		"name"))
	wanted := []string{"validatingadmissionpolicy.admissionregistration.k8s.io/quorate-protection", "validatingadmissionpolicybinding.admissionregistration.k8s.io/quorate-protection"}
	wanted = append(wanted, "priorityclass.scheduling.k8s.io/quorate-etcd")
	crds, err := manifests.LoadCRDs()
	must(t, err)
	for _, crd := range crds {
		wanted = append(wanted, "customresourcedefinition.apiextensions.k8s.io/"+crd.Name)
	}
	for _, name := range wanted {
		if !slices.Contains(left, name) {
			t.Errorf("%s is gone with the release: %v", name, left)
		}
	}
	helm(t, c, "install", "quorate", chart, "--namespace="+ns)
	administer(t, c, "annotate", "namespace", ns, "quorate.dev/allow-delete=true")
	awaitNamespaceVerdict(t, admin, ns, nil)
}

// renderChart returns the chart's objects for an argument of --set.
func renderChart(t *testing.T, set string) map[string]string {
	t.Helper()
	chart := filepath.Join(shared.Root, "manifests", "chart")
	return objects(t, helm(t, shared.Cluster, "template", "quorate", chart, "--namespace=quorate-system", "--set="+set))
}

// TestChartValues: each value changes what it says, and nothing else.
func TestChartValues(t *testing.T) {
	before := renderChart(t, "")
	for _, c := range []struct {
		set  string
		want []string // lines and whole objects that go, and that come
	}{
		{"image.registry=registry.example.com/team", []string{"-image: quorate:latest", "+image: registry.example.com/team/quorate:latest"}},
		{"image.repository=gate,image.tag=1.2.3", []string{"-image: quorate:latest", "+image: gate:1.2.3"}},
		{"image.digest=sha256:" + strings.Repeat("a", 64), []string{"-image: quorate:latest", "+image: quorate@sha256:" + strings.Repeat("a", 64)}},
		{"image.pullPolicy=Always", []string{"-imagePullPolicy: IfNotPresent", "+imagePullPolicy: Always"}},
		{"imagePullSecrets[0].name=registry", []string{"+imagePullSecrets:", "+name: registry"}},
		{"etcdImage=registry.example.com/etcd:v{version}", []string{"+value: registry.example.com/etcd:v{version}"}},
		{"replicas=3", []string{"-replicas: 2", "+replicas: 3"}},
		{"webhook.port=10260", []string{"-value: :10250", "-containerPort: 10250", "+value: :10260", "+containerPort: 10260"}},
		{"priorityClassName=mine", []string{"-priorityClassName: system-cluster-critical", "+priorityClassName: mine", "-ResourceQuota quorate-critical-pods"}},
		{"priorityClassName=", []string{"-priorityClassName: system-cluster-critical", "-ResourceQuota quorate-critical-pods"}},
		{"priorityClassName=system-node-critical", []string{
			"-priorityClassName: system-cluster-critical", "+priorityClassName: system-node-critical",
			"-system-cluster-critical", "+system-node-critical",
		}},
		{"resources.limits.memory=1Gi", []string{"-value: 440MiB", "-memory: 512Mi", "+value: 880MiB", "+memory: 1Gi"}},
		{"nodeSelector.pool=system", []string{"+nodeSelector:", "+pool: system"}},
		{"tolerations[0].key=critical,tolerations[0].operator=Exists", []string{"+tolerations:", "+key: critical", "+operator: Exists"}},
		{"affinity.nodeAffinity.some=terms", []string{"+affinity:", "+nodeAffinity:", "+some: terms"}},
		{"podLabels.team=etcd", []string{"+team: etcd"}},
		{"podAnnotations.team=etcd", []string{"+team: etcd", "+annotations:"}},
		{"componentWebhookExcludedNamespaces={kube-system}", []string{
			"+matchResources:",
			"+namespaceSelector:", "+matchExpressions:", "+key: kubernetes.io/metadata.name", "+operator: NotIn", "+values:", "+kube-system",
		}},
		{"serviceAccountAnnotations.role=backups", []string{"+annotations:", "+role: backups"}},
		{"extraArgs[0]=--learner-grace=5m", []string{"+--learner-grace=5m"}},
		{"reportKeyPrefixes=false", []string{"+--hide-key-prefixes"}},
		{"scratch.size=70Gi,scratch.request=4Gi", []string{"-ephemeral-storage: 1Gi", "-sizeLimit: 120Gi", "+--scratch-size=70Gi", "+ephemeral-storage: 4Gi", "+sizeLimit: 70Gi"}},
		{"aggregateToEdit=false", []string{`-rbac.authorization.k8s.io/aggregate-to-admin: "true"`, `-rbac.authorization.k8s.io/aggregate-to-edit: "true"`}},
		{"metrics.service=true", []string{"+Service quorate-metrics"}},
		{"metrics.serviceMonitor=true", []string{"+Service quorate-metrics", "+ServiceMonitor quorate"}},
		{"networkPolicy.enabled=true", []string{"+NetworkPolicy quorate-manager"}},
	} {
		if got := changes(before, renderChart(t, c.set)); !slices.Equal(got, c.want) {
			t.Errorf("%s changes %q, want %q", c.set, got, c.want)
		}
	}
	for name, object := range renderChart(t, "protectNodesAndVolumes=false") {
		if name == "ValidatingAdmissionPolicy quorate-persistentvolumes-for-users" || strings.Contains(object, "nodes.components") {
			t.Errorf("protectNodesAndVolumes=false leaves %s", name)
		}
	}
	for mode, want := range map[string]string{
		"Deny": "12 webhooks, 1 that warn, policies: true", "Warn": "7 webhooks, 5 that warn, policies: false",
		"Off": "2 webhooks, 0 that warn, policies: false", "false": "2 webhooks, 0 that warn, policies: false",
	} {
		all := renderChart(t, "componentProtection="+mode)
		webhooks := all["ValidatingWebhookConfiguration quorate-gate"]
		warning := strings.Count(webhooks, "path: /gate/warn") + strings.Count(webhooks, "path: /gate/external/warn")
		got := fmt.Sprintf("%d webhooks, %d that warn, policies: %t", strings.Count(webhooks, "clientConfig:"),
			min(warning, strings.Count(webhooks, "failurePolicy: Ignore")),
			all["ValidatingAdmissionPolicy quorate-pods-for-users"] != "")
		if got != want {
			t.Errorf("componentProtection=%s gives %s, want %s", mode, got, want)
		}
		for what, reserves := range map[string]bool{
			"the webhook's role":    all["ClusterRole quorate-webhook-reservations"] != "",
			"the controller's role": all["ClusterRole quorate-reservations"] != "",
			"the manager's flags":   !strings.Contains(all["Deployment quorate-manager"], "--disable-reservations"),
		} {
			if reserves != (mode == "Deny") {
				t.Errorf("with componentProtection=%s, reservations are on in %s: %t", mode, what, reserves)
			}
		}
	}
}

// changes are the lines of changed objects that go and that come, and the objects that do.
func changes(before, after map[string]string) (out []string) {
	less := func(a, b, sign string) {
		lines := func(text string) (out []string) {
			for line := range strings.Lines(text) {
				out = append(out, strings.TrimPrefix(strings.TrimSpace(line), "- "))
			}
			return out
		}
		others := lines(b)
		for _, line := range lines(a) {
			if !slices.Contains(others, line) && !slices.Contains(out, sign+line) { // Both Deployments share most values.
				out = append(out, sign+line)
			}
		}
	}
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch {
		case after[name] == "":
			out = append(out, "-"+name)
		case before[name] == "":
			out = append(out, "+"+name)
		default:
			less(before[name], after[name], "-")
			less(after[name], before[name], "+")
		}
	}
	return out
}

// objects gives each object of a list of YAML documents, by kind and name, without what Helm
// adds of its own.
func objects(t *testing.T, text string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for document := range strings.SplitSeq("\n"+text, "\n---") {
		o := &unstructured.Unstructured{}
		must(t, yaml.Unmarshal([]byte(document), &o.Object))
		if len(o.Object) == 0 {
			continue
		}
		annotations := o.GetAnnotations()
		delete(annotations, "helm.sh/resource-policy")
		if len(annotations) == 0 {
			annotations = nil
		}
		o.SetAnnotations(annotations)
		content, err := yaml.Marshal(o.Object)
		must(t, err)
		out[o.GetKind()+" "+o.GetName()] = string(content)
	}
	return out
}
