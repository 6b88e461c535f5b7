//go:build linux && upgrade

package realnodes

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// asInstalled reads what the manifests name from the cluster, without what Helm, kubectl and the
// API server add to each object, and what the manager keeps in it.
func asInstalled(t *testing.T) map[string]string {
	t.Helper()
	must(t, shared.WaitProtection(within(t, limit))) // The manager adds those webhooks' rules after it has started.
	var list unstructured.UnstructuredList
	must(t, list.UnmarshalJSON([]byte(kubectl(t, "get", "-k", manifests(), "-o", "json"))))
	found := map[string]string{}
	for _, o := range list.Items {
		name := fmt.Sprintf("%s %s/%s", o.GetKind(), o.GetNamespace(), o.GetName())
		labels, annotations := o.GetLabels(), o.GetAnnotations()
		delete(labels, "app.kubernetes.io/managed-by")
		if o.GetKind() == "Namespace" {
			delete(labels, "name") // by helm install --create-namespace
		}
		for key := range annotations {
			if strings.Contains(key, "helm.sh/") || strings.HasPrefix(key, "kubectl.kubernetes.io/") || strings.HasPrefix(key, "deployment.kubernetes.io/") {
				delete(annotations, key)
			}
		}
		// As text, no labels are the same as none left.
		o.Object["metadata"] = fmt.Sprint(labels, annotations)
		delete(o.Object, "status")
		unstructured.RemoveNestedField(o.Object, "spec", "clusterIP")
		unstructured.RemoveNestedField(o.Object, "spec", "clusterIPs")
		content, err := json.MarshalIndent(o.Object, "", " ")
		must(t, err)
		found[name] = string(content)
	}
	return found
}

// helm install and kubectl apply -k install the same, and each may follow the other.
func TestHelmInstallsTheSame(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	install(t)
	before := asInstalled(t)
	_, err := shared.Kubectl(within(t, limit), "", "delete", "-k", manifests(), "--ignore-not-found")
	must(t, err)
	helm(t, "install", "quorate", filepath.Join(shared.Root(), "manifests", "chart"),
		"--namespace", "quorate-system", "--create-namespace", "--take-ownership", "--force-conflicts", "--wait")
	must(t, shared.WaitManager(within(t, limit)))
	must(t, e.WaitSettled(within(t, limit), 3))
	now := asInstalled(t)
	for name, want := range before {
		if now[name] != want {
			t.Errorf("%s: kubectl installs\n%s\nand helm\n%s", name, want, now[name])
		}
	}
	if len(before) < 20 || len(now) != len(before) {
		t.Errorf("kubectl installs %d objects, helm %d", len(before), len(now))
	}
	helm(t, "uninstall", "quorate", "--namespace", "quorate-system", "--wait")
	goesOn(t, w, 50)
	install(t)
	must(t, e.WaitSettled(within(t, limit), 3))
}
