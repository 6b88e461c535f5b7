package admission

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

var protected = []string{"deletion-protection"}

func namespaceNamed(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

// awaitNamespaceVerdict waits because the policy reads the Etcds from a cache of the API server.
func awaitNamespaceVerdict(t *testing.T, admin client.Client, name string, rules []string) {
	t.Helper()
	eventuallyJudged(t, rules, func(ctx context.Context) error { return admin.Delete(ctx, namespaceNamed(name), client.DryRunAll) })
}

// wantKept checks that the object was neither deleted nor recreated.
func wantKept(t *testing.T, o client.Object) {
	t.Helper()
	live := o.DeepCopyObject().(client.Object)
	must(t, as(t, world.Admin).Get(t.Context(), key(o), live))
	if live.GetUID() != o.GetUID() || live.GetDeletionTimestamp() != nil {
		t.Errorf("%s was deleted", o.GetName())
	}
}

func wantRefusal(t *testing.T, result cluster.Result, rule string) {
	t.Helper()
	if result.Code == 0 || !strings.Contains(result.Stderr, "("+rule+")") {
		t.Errorf("want a refusal by %s: %s%s", rule, result.Stdout, result.Stderr)
	}
}

func TestDeletionProtection(t *testing.T) {
	for name, tc := range map[string]struct {
		protection *bool
		state      script.State
		want       []string
	}{
		"formed":                   {nil, script.Idle(3), protected},
		"formed and not protected": {new(false), script.Idle(3), nil},
		"not formed":               {nil, script.State{}, nil},
		"not formed but protected": {new(true), script.State{}, protected},
	} {
		t.Run(name, func(t *testing.T) {
			e, admin := etcd(namespace(t), "main", 3), as(t, world.Admin)
			e.Spec.DeletionProtection = tc.protection
			given(t, e, tc.state)
			must(t, as(t, world.Controller).Update(t.Context(), e)) // A Go client must not drop a false.
			// The cache has e once it has this later Etcd, so an admitted deletion is not due to its lag.
			awaitNamespaceVerdict(t, admin, given(t, etcd(namespace(t), "later", 3), script.Idle(3)).Namespace, protected)

			refusedBy(t, admin.Delete(t.Context(), namespaceNamed(e.Namespace), client.DryRunAll), tc.want)
			refusedBy(t, admin.Delete(t.Context(), e, client.DryRunAll), tc.want)
			refusedBy(t, admin.DeleteAllOf(t.Context(), &v1alpha1.Etcd{}, client.InNamespace(e.Namespace)), tc.want)
		})
	}
}

// testProtectionLifted follows the commands of both refusals. Only the named Etcd loses its protection.
func testProtectionLifted(t *testing.T, first, second *v1alpha1.Etcd) {
	admin := as(t, world.Admin)
	awaitNamespaceVerdict(t, admin, first.Namespace, protected)
	refusedBy(t, admin.Delete(t.Context(), first), protected)
	must(t, shared.DeleteAnyway(t.Context(), "-n", first.Namespace, "etcd", first.Name))
	refusedBy(t, admin.Delete(t.Context(), second), protected)
	refusedBy(t, admin.Delete(t.Context(), namespaceNamed(second.Namespace)), protected, "Etcd "+second.Name+" is protected")

	// No other change gets past the webhook in the same request.
	for _, patch := range []string{`"replicas":5`, `"paused":true`, `"autoRepair":null`} {
		err := admin.Patch(t.Context(), second.DeepCopy(), merge(`{"spec":{"deletionProtection":false,`+patch+`}}`))
		if err == nil || !strings.Contains(err.Error(), "failed calling webhook") {
			t.Errorf("with %s: %v", patch, err)
		}
	}
	must(t, shared.DeleteAnyway(t.Context(), "namespace", second.Namespace))
}

func TestAdmissionRuleJudgesTheProtection(t *testing.T) {
	e := given(t, etcd(namespace(t), "main", 3), script.Idle(3))
	t.Cleanup(func() { removeRules(t) })
	kubectl(t, world.Admin, e.Namespace, `{apiVersion: quorate.dev/v1alpha1, kind: AdmissionRule, metadata: {name: stays-protected}, spec: {
  resource: etcds, expression: "self.spec.?deletionProtection.orValue(true)", message: Every Etcd stays protected.}}`, "apply", "-f", "-")
	eventuallyJudged(t, []string{"stays-protected"}, func(ctx context.Context) error {
		return as(t, world.Alice).Patch(ctx, e.DeepCopy(), merge(cluster.Unprotect), client.DryRunAll)
	})
}

func TestDeletionOfSeveralNamespaces(t *testing.T) {
	e, other := given(t, etcd(namespace(t), "main", 3), script.Idle(3)), namespace(t)
	awaitNamespaceVerdict(t, as(t, world.Admin), e.Namespace, protected)
	kubectl(t, world.Admin, "", "", "label", "namespace", e.Namespace, other, "example.com/group="+other)

	// A request for the collection would have no namespace whose Etcds the policy could read. Kubernetes does not offer it.
	result := tryKubectl(t, world.Admin, "", "", "delete", "--raw", "/api/v1/namespaces?labelSelector=example.com/group="+other)
	if !strings.Contains(result.Stderr, "MethodNotAllowed") {
		t.Errorf("the deletion of the collection: %s%s", result.Stdout, result.Stderr)
	}
	result = tryKubectl(t, world.Admin, "", "", "delete", "namespaces", "--selector=example.com/group="+other, "--wait=false")
	wantRefusal(t, result, "deletion-protection")
	if want := fmt.Sprintf("namespace %q deleted\n", other); result.Stdout != want {
		t.Errorf("kubectl prints %q, want %q", result.Stdout, want)
	}
}

// A namespace can be Terminating before the upgrade that protects its Etcd.
func TestTerminatingNamespaceIsNotHeldUp(t *testing.T) {
	e, admin := etcd(namespace(t), "main", 3), as(t, world.Admin)
	// Without this finalizer, the namespace controller leaves the Etcd alone.
	setFinalizers := func(finalizers ...corev1.FinalizerName) {
		until(t, "the namespace's finalizers", func(ctx context.Context) error {
			ns := namespaceNamed(e.Namespace)
			must(t, admin.Get(ctx, key(ns), ns))
			ns.Spec.Finalizers = finalizers
			return admin.SubResource("finalize").Update(ctx, ns)
		})
	}
	must(t, admin.Create(t.Context(), e))
	must(t, admin.Patch(t.Context(), namespaceNamed(e.Namespace), merge(`{"metadata":{"finalizers":["example.com/hold"]}}`)))
	setFinalizers()
	must(t, admin.Delete(t.Context(), namespaceNamed(e.Namespace)))
	must(t, admin.Patch(t.Context(), e, merge(`{"spec":{"deletionProtection":true}}`)))
	awaitNamespaceVerdict(t, admin, given(t, etcd(namespace(t), "later", 3), script.Idle(3)).Namespace, protected)

	must(t, admin.Delete(t.Context(), namespaceNamed(e.Namespace), client.DryRunAll))
	setFinalizers(corev1.FinalizerKubernetes)
	kubectl(t, world.Admin, e.Namespace, "", "wait", "--for=delete", "etcd/main", "--timeout=1m")
}

// The policy matches every namespace, and needs a CRD that can be missing.
func TestOtherNamespacesAreNeverHeldUp(t *testing.T) {
	c := empty(t)
	admin, manifests := clientOf(t, c.AdminConfig()), filepath.Join(shared.Root, "manifests")
	administer(t, c, "create", "namespace", "other")
	administer(t, c, "create", "namespace", "data")
	wantOtherDeletable := func(when string) {
		t.Helper()
		if err := admin.Delete(t.Context(), namespaceNamed("other"), client.DryRunAll); err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}
	createEtcd := func() {
		t.Helper()
		e := etcd("data", "main", 3)
		e.Spec.DeletionProtection = new(true)
		until(t, "the Etcd", func(ctx context.Context) error { return clientOf(t, c.AdminConfig()).Create(ctx, e) })
	}
	deleteCRD := func() {
		t.Helper()
		administer(t, c, "annotate", "crd", "etcds.quorate.dev", "quorate.dev/allow-delete=true")
		administer(t, c, "delete", "crd", "etcds.quorate.dev")
	}

	administer(t, c, "apply", "-k", filepath.Join(manifests, "protection"))
	// The other policy of that folder shows that the API server has loaded both.
	administer(t, c, "label", "namespace", "data", "app.kubernetes.io/name=quorate")
	awaitNamespaceVerdict(t, admin, "data", []string{"delete-wants-annotation"})
	administer(t, c, "label", "namespace", "data", "app.kubernetes.io/name-")
	wantOtherDeletable("before the CRD exists")

	administer(t, c, "apply", "--server-side", "-k", filepath.Join(manifests, "crd"))
	wantOtherDeletable("while the CRD is new")
	createEtcd()
	awaitNamespaceVerdict(t, admin, "data", protected)
	wantOtherDeletable("beside a protected namespace")

	deleteCRD()
	wantOtherDeletable("after the CRD was deleted")
	awaitNamespaceVerdict(t, admin, "data", nil)
	must(t, c.RestartAPIServer(t.Context()))
	wantOtherDeletable("after a restart without the CRD")

	administer(t, c, "apply", "--server-side", "-k", filepath.Join(manifests, "crd"))
	createEtcd()
	helm(t, c, "install", "quorate", filepath.Join(manifests, "chart"), "--namespace=quorate-system", "--create-namespace",
		"--take-ownership", "--force-conflicts")
	awaitNamespaceVerdict(t, admin, "data", protected)
	helm(t, c, "uninstall", "quorate", "--namespace=quorate-system")
	wantOtherDeletable("after an uninstallation")
	awaitNamespaceVerdict(t, admin, "data", nil)
	deleteCRD()
	wantOtherDeletable("after an uninstallation and the CRD's deletion")
}
