package admission

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

// onlyMember has some objects of an Etcd with one member. The owner's UID is to be filled in.
const onlyMember = `apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-main-0
  labels: &labels {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: main, app.kubernetes.io/managed-by: quorate}
spec: {accessModes: [ReadWriteOnce], storageClassName: none, resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: main
  labels: &labels {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: main, app.kubernetes.io/managed-by: quorate}
  ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: main, uid: %s}]
spec:
  replicas: 1
  selector: {matchLabels: *labels}
  template: {metadata: {labels: *labels}, spec: {containers: [{name: etcd, image: etcd}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}
`

// componentsOf returns a function that sends a line of kubectl as a dry run, and names the outcome.
func componentsOf(t *testing.T) (ns string, outcome func(line string) string) {
	ns = namespace(t)
	e := given(t, etcd(ns, "main", 1), script.State{ClusterID: "c1", Members: []v1alpha1.EtcdMember{{Name: "main-0", ID: "a0", Role: v1alpha1.RoleVoter, Healthy: true}}})
	kubectl(t, world.Admin, ns, fmt.Sprintf(onlyMember, e.UID), "apply", "-f", "-")
	return ns, func(line string) string { return dryRun(t, ns, line) }
}

func dryRun(t *testing.T, ns, line string) (outcome string) {
	result := tryKubectl(t, world.Admin, ns, "", append(strings.Fields(line), "--dry-run=server")...)
	rules := strings.Join(script.RulesIn(result.Stderr), ",")
	switch {
	case strings.Contains(result.Stderr, "failed calling webhook"):
		return "needs the webhook"
	case result.Code != 0 && rules == "":
		return result.Stderr
	case result.Code != 0:
		return "refused by " + rules
	case rules != "":
		return "warned by " + rules
	}
	return "admitted"
}

// stopManagers stops the webhook until the test ends.
func stopManagers(t *testing.T) {
	t.Helper()
	must(t, shared.StopManagers(t.Context()))
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		must(t, shared.StartManagers(ctx))
		must(t, shared.Enforce(ctx, world.AllLayers...))
	})
}

func wantOutcomes(t *testing.T, outcome func(string) string, want map[string]string) {
	t.Helper()
	for _, line := range slices.Sorted(maps.Keys(want)) {
		if got := outcome(line); got != want[line] {
			t.Errorf("kubectl %s: %s, want %s", line, got, want[line])
		}
	}
}

func TestComponents(t *testing.T) {
	const asMasters = " --as-group=system:masters --as="
	ns, outcome := componentsOf(t)
	always := map[string]string{
		"delete statefulset main":                                                "refused by statefulset-deletion",
		"label pvc data-main-0 app.kubernetes.io/name-":                          "refused by labels-kept",
		`patch pvc data-main-0 --type=merge -p {"metadata":{"finalizers":null}}`: "refused by pvc-finalizer-kept",

		`patch pvc data-main-0 --type=merge -p {"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"a","uid":"a"}]}}`:                 "refused by pvc-owner-not-added",
		`patch pvc data-main-0 --type=merge -p {"metadata":{"ownerReferences":[{"apiVersion":"quorate.dev/v1alpha1","kind":"Etcd","name":"main","uid":"a"}]}}`: "refused by pvc-owner-not-added",

		"label statefulset main team=shop": "admitted",
		`patch pvc data-main-0 --type=json -p [{"op":"add","path":"/metadata/finalizers/-","value":"example.com/snapshot"}]`: "admitted",
		"scale statefulset web --replicas=0": "admitted",
		"delete statefulset web":             "admitted",

		"delete pvc data-main-0" + asMasters + "system:node:worker-1":                                         "admitted",
		"delete statefulset main" + asMasters + "system:serviceaccount:kube-system:namespace-controller":      "admitted",
		"delete statefulset main" + asMasters + "system:serviceaccount:kube-system:generic-garbage-collector": "admitted",
		"delete statefulset main" + asMasters + "system:serviceaccount:kube-system:kustomize-controller":      "refused by statefulset-deletion",
		"delete statefulset main" + asMasters + "system:serviceaccount:shop:namespace-controller":             "refused by statefulset-deletion",
	}
	byWebhook := map[string]string{
		"scale statefulset main --replicas=0":      "refused by statefulset-scale",
		"delete statefulset main --cascade=orphan": "warned by change-is-reverted",
		"delete pvc data-main-0":                   "admitted", // It has no volume.
	}
	wantOutcomes(t, outcome, always)
	wantOutcomes(t, outcome, byWebhook)

	stopManagers(t)
	for line := range byWebhook {
		byWebhook[line] = "needs the webhook"
	}
	wantOutcomes(t, outcome, always)
	wantOutcomes(t, outcome, byWebhook)
	kubectl(t, world.Admin, ns, "", "annotate", "statefulset/main", "pvc/data-main-0", v1alpha1.AnnotationSkipProtection+"=true")
	wantOutcomes(t, outcome, map[string]string{
		"delete statefulset main": "admitted", "delete pvc data-main-0": "admitted", `patch statefulset main -p {"spec":{"replicas":0}}`: "admitted",
	})
}

func TestComponentRulesSetToWarn(t *testing.T) {
	_, outcome := componentsOf(t)
	setPath := func(ctx context.Context, path string) {
		result, err := shared.Kubectl(ctx, world.Admin, "", "patch", "validatingwebhookconfiguration", world.ConfigurationName, "-p",
			`{"webhooks":[{"name":"scale.components.quorate.dev","clientConfig":{"service":{"path":"`+path+`"}}}]}`)
		if err != nil || result.Code != 0 {
			t.Errorf("set the webhook's path: %v %s", err, result.Stderr)
		}
	}
	await := func(want string) {
		until(t, want, func(context.Context) error {
			if got := outcome("scale statefulset main --replicas=0"); got != want {
				return fmt.Errorf("%w: %s", errOtherwise, got)
			}
			return nil
		})
	}
	t.Cleanup(func() { setPath(context.Background(), "/gate") })
	setPath(t.Context(), "/gate/warn")
	await("warned by statefulset-scale")
	setPath(t.Context(), "/gate")
	await("refused by statefulset-scale")
}
