package admission

import (
	"encoding/json"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

// force runs kubectl apply --force or kubectl replace --force for the manifest of an object.
func force(t *testing.T, verb string, o client.Object) cluster.Result {
	t.Helper()
	kind, err := apiutil.GVKForObject(o, as(t, world.Admin).Scheme())
	must(t, err)
	o.GetObjectKind().SetGroupVersionKind(kind)
	manifest, err := json.Marshal(o)
	must(t, err)
	return tryKubectl(t, world.Admin, o.GetNamespace(), string(manifest), verb, "--force", "-f", "-")
}

// kubectl answers the refusal of a forced change by deleting the object, and creating it again.
func TestForcedChanges(t *testing.T) {
	admin, controller := as(t, world.Admin), as(t, world.Controller)
	create := func(t *testing.T, o client.Object) client.Object {
		t.Helper()
		must(t, admin.Create(t.Context(), o))
		return o
	}
	for name, tc := range map[string]struct {
		// prepare stores an object, and returns it with a manifest that is refused as its update.
		prepare func(t *testing.T, ns string) (stored, manifest client.Object)
		// keptBy refuses the deletion. Without it, the object is recreated.
		keptBy string
	}{
		"Etcd": {func(t *testing.T, ns string) (_, _ client.Object) {
			state, smaller := script.Idle(3), etcd(ns, "main", 3)
			state.Space.Volume, smaller.Spec.Storage.Size = new(resource.MustParse("8Gi")), new(resource.MustParse("1Gi"))
			return given(t, etcd(ns, "main", 3), state), smaller
		}, "deletion-protection"},
		"TalosMachine": {func(t *testing.T, ns string) (_, _ client.Object) {
			create(t, talosCluster(ns, 1))
			stored, changed := controlPlane(ns, "node", true), controlPlane(ns, "node", true)
			stored.Spec.Role, stored.Annotations, changed.Annotations = v1alpha1.MachineWorker, nil, nil
			return create(t, stored), changed
		}, "machine-delete-wants-annotation"},
		"TalosCluster that was restored": {func(t *testing.T, ns string) (_, _ client.Object) {
			stored := talosCluster(ns, 5)
			create(t, stored)
			stored.Status.RestoreEpoch = 1893596645000
			must(t, controller.Status().Update(t.Context(), stored))
			return stored, talosCluster(ns, 1)
		}, "cluster-delete-wants-annotation"},
		"TalosCluster": {func(t *testing.T, ns string) (_, _ client.Object) {
			return create(t, talosCluster(ns, 5)), talosCluster(ns, 1)
		}, ""},
		"backup": {func(t *testing.T, ns string) (_, _ client.Object) {
			changed := newBackup(ns)
			changed.Spec.ClusterRef.Name = "other"
			return create(t, newBackup(ns)), changed
		}, ""},
		// The controller then pauses the operation if one with its name has completed.
		"operation": {func(t *testing.T, ns string) (_, _ client.Object) {
			create(t, talosCluster(ns, 3))
			create(t, newBackup(ns))
			changed := restoreOperation(ns, "rewind", "nightly")
			changed.Spec.EtcdRestore.WriteStopDeadlineSeconds = 600
			return create(t, restoreOperation(ns, "rewind", "nightly")), changed
		}, ""},
	} {
		for _, verb := range []string{"apply", "replace"} {
			t.Run(name+"/"+verb, func(t *testing.T) {
				stored, manifest := tc.prepare(t, namespace(t))
				result := force(t, verb, manifest)
				if tc.keptBy != "" {
					wantRefusal(t, result, tc.keptBy)
					wantKept(t, stored)
					return
				}
				must(t, admin.Get(t.Context(), key(stored), manifest))
				if result.Code != 0 || manifest.GetUID() == stored.GetUID() {
					t.Errorf("it was not recreated: %s%s", result.Stdout, result.Stderr)
				}
			})
		}
	}
}

// Only kubectl apply puts the previous rule back if the new one is refused.
func TestForcedChangeToAnInvalidRule(t *testing.T) {
	t.Cleanup(func() { removeRules(t) })
	rule := func(expression string) *v1alpha1.AdmissionRule {
		r := &v1alpha1.AdmissionRule{Spec: v1alpha1.AdmissionRuleSpec{Resource: "etcds", Expression: expression, Message: "No."}}
		r.Name = "forced"
		return r
	}
	must(t, as(t, world.Admin).Create(t.Context(), rule("true")))
	for _, tc := range []struct{ verb, left string }{{"apply", "true"}, {"replace", ""}} {
		result := force(t, tc.verb, rule("self.spec.typo"))
		left := kubectl(t, world.Admin, "", "", "get", "admissionrule/forced", "--ignore-not-found", "-o", "jsonpath={.spec.expression}")
		if result.Code == 0 || left != tc.left {
			t.Errorf("%s leaves the expression %q, want %q: %s%s", tc.verb, left, tc.left, result.Stdout, result.Stderr)
		}
	}
}
