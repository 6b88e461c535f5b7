//go:build linux

package realnodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/world/script"
)

const sweepTable = "testdata/sweep.yaml"

// sweepRow is a row of sweepTable, which explains the fields.
type sweepRow struct {
	Resources, Verbs            []string
	Names                       string
	Request                     map[string]any
	Refused, Harmless, Accepted string
	Spares, Stays               bool
}

func (r sweepRow) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %s", strings.Join(r.Verbs, ","), strings.Join(r.Resources, ","), r.Names))
}

// sweepTarget is an object, or one of its subresources.
type sweepTarget struct {
	apiObject
	subresource string
}

func (s sweepTarget) tableName() string {
	return path.Join(s.resource.GroupResource().String(), s.subresource)
}

func (r sweepRow) targets(objects []apiObject) (targets []sweepTarget) {
	names := regexp.MustCompile(r.Names)
	for _, o := range objects {
		for subresource := range o.resource.verbs {
			if target := (sweepTarget{o, subresource}); slices.Contains(r.Resources, target.tableName()) && names.MatchString(o.GetName()) {
				targets = append(targets, target)
			}
		}
	}
	return targets
}

const sweptEtcd = `    tls: {}
    auth:
      rootPasswordSecretRef: {name: root-password}
      users: [{name: shop, keys: [{prefix: /shop/, access: ReadWrite}]}]
  networkPolicy: {clients: [{podLabels: {app: shop}}]}
---
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: weekly, annotations: {quorate.dev/backup-requested: first}}
spec:
  etcdRef: {name: main}
  schedule: "@weekly"
  identityRef: {name: identity}
  objectStore: {endpoint: "http://store.default.svc:7070", bucket: backups, credentialsRef: {name: store}}
`

// newSweptEtcd creates an Etcd with every feature that has objects, and ties its volumes to their nodes.
func newSweptEtcd(t *testing.T) secured {
	installed(t)
	must(t, shared.WaitProtection(within(t, limit)))
	startStore(t)
	s := secured{t, realnode.Etcd{Cluster: shared, Namespace: "sweep", Name: "main", WritesEvery: 50 * time.Millisecond}}
	newNamespace(t, s.Namespace, nil)
	vault := secured{t, realnode.Etcd{Namespace: "default"}}.secret("vault").Data
	for name, data := range map[string]map[string][]byte{
		"identity": vault, "store": vault, "root-password": {v1alpha1.KeyRootPassword: []byte("first")},
	} {
		must(t, shared.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name}, Data: data}))
	}
	kubectlInput(t, manifest(t, s.Name, 3, sweptEtcd), "-n", s.Namespace, "apply", "-f", "-")
	s.settle(3)
	admitted(t, s.Etcd, "wait --for=condition=Ready --timeout=3m etcdbackup/weekly")
	for _, pod := range members(t, s.Etcd) {
		volume, err := s.Volume(t.Context(), pod.Name)
		must(t, err)
		must(t, shared.TieVolume(t.Context(), volume, pod.Spec.NodeName))
	}
	return s
}

// TestSweep checks sweepTable against every request that the API server offers for the objects of an Etcd.
func TestSweep(t *testing.T) {
	s := newSweptEtcd(t)
	e := s.with("main-quorate-root")
	w := written(t, e)
	before := sweep(t, swept{e, w, func(ctx context.Context) error { return awaitCalm(ctx, e) }, "etcd"}, readSweepTable(t, sweepTable))
	// The last row deletes the token key. The restarts also show that no earlier request has kept a member from starting.
	s.awaitRestart(before)
	wantNoOutage(t, w)
}

func readSweepTable(t *testing.T, file string) (rows []sweepRow) {
	table, err := os.ReadFile(file)
	must(t, err)
	must(t, yaml.UnmarshalStrict(table, &rows))
	return rows
}

// swept is an Etcd or an ExternalEtcd under a writer.
type swept struct {
	realnode.Etcd
	writer    *realnode.Writer
	awaitCalm func(context.Context) error
	// resource is etcd or externaletcd.
	resource string
}

// sweep returns the pods as they were before the harmless requests.
func sweep(t *testing.T, s swept, rows []sweepRow) []corev1.Pod {
	e := s.Etcd
	// This comes first, because an Etcd gets its Lease with the first deletion of a pod.
	others, bringBack := takeMemberDown(t, e)
	for _, row := range rows {
		if row.Spares {
			t.Run(row.String(), func(t *testing.T) { checkRefused(t, row, others) })
		}
	}
	bringBack()
	must(t, s.awaitCalm(within(t, limit)))

	objects := objectsOf(t, e)
	checkTableIsComplete(t, rows, objects)
	for _, row := range rows {
		if row.Refused != "" && !row.Spares {
			t.Run(row.String(), func(t *testing.T) { checkRefused(t, row, objects) })
		}
	}
	before := members(t, e)
	for _, row := range rows {
		if row.Harmless != "" && !t.Run(row.String(), func(t *testing.T) { checkHarmless(t, row, s) }) {
			must(t, s.awaitCalm(within(t, time.Minute))) // The next row needs an intact Etcd.
		}
	}
	return before
}

// takeMemberDown leaves the first member Pending, and returns the objects that are not that member's.
func takeMemberDown(t *testing.T, e realnode.Etcd) (others []apiObject, bringBack func()) {
	pod := member(t, e, 0)
	volume, err := e.Volume(t.Context(), pod.Name)
	must(t, err)
	t.Cleanup(func() { kubectlLater(t, "uncordon", pod.Spec.NodeName) })
	admitted(t, e, "cordon "+pod.Spec.NodeName, "delete pod "+pod.Name)
	others = slices.DeleteFunc(objectsOf(t, e), func(o apiObject) bool {
		return slices.Contains([]string{pod.Name, "data-" + pod.Name, volume, pod.Spec.NodeName}, o.GetName())
	})
	return others, func() { admitted(t, e, "uncordon "+pod.Spec.NodeName) }
}

func checkTableIsComplete(t *testing.T, rows []sweepRow, objects []apiObject) {
	isCovered := map[string]bool{}
	for _, row := range rows {
		if verdicts := slices.DeleteFunc([]string{row.Refused, row.Harmless, row.Accepted},
			func(v string) bool { return v == "" }); len(verdicts) != 1 {
			t.Errorf("the row %q has %d verdicts", row, len(verdicts))
		}
		targets := row.targets(objects)
		for _, verb := range row.Verbs {
			for _, name := range row.Resources {
				if !slices.ContainsFunc(targets, func(s sweepTarget) bool {
					return s.tableName() == name && slices.Contains(s.resource.verbs[s.subresource], verb)
				}) {
					t.Errorf("the row %q is stale: the Etcd has no %s with the verb %s", row, name, verb)
				}
			}
			for _, target := range targets {
				isCovered[fmt.Sprint(verb, " ", target.tableName(), " ", target.GetName())] = true
			}
		}
	}
	for _, o := range objects {
		for subresource, verbs := range o.resource.verbs {
			for _, verb := range verbs {
				if request := fmt.Sprint(verb, " ", sweepTarget{o, subresource}.tableName(), " ", o.GetName()); !isCovered[request] {
					t.Errorf("the table has no row for: %s", request)
				}
			}
		}
	}
	t.Logf("%d rows cover %d requests for %d objects", len(rows), len(isCovered), len(objects))
}

// checkRefused sends dry runs, because a deleted CRD or Node would ruin all later tests. Admission judges them like real requests.
func checkRefused(t *testing.T, row sweepRow, objects []apiObject) {
	isRuleID, targets := !strings.Contains(row.Refused, " "), row.targets(objects)
	if len(targets) == 0 {
		t.Error("the row has no objects")
	}
	for _, target := range targets {
		for _, verb := range row.Verbs {
			err := target.send(t, verb, row.Request, metav1.DryRunAll)
			if text := fmt.Sprint(err); !slices.Contains(script.RulesIn(text), row.Refused) && (isRuleID || !strings.Contains(text, row.Refused)) {
				t.Errorf("%s %s: got %v, want the refusal %q", verb, target, err, row.Refused)
			}
		}
	}
}

// checkHarmless carries out the row's first verb. The others have the same effect, so it only checks that they are admitted.
func checkHarmless(t *testing.T, row sweepRow, s swept) {
	e, w := s.Etcd, s.writer
	targets := row.targets(objectsOf(t, e))
	for _, target := range targets {
		for _, verb := range row.Verbs[1:] {
			must(t, target.send(t, verb, row.Request, metav1.DryRunAll))
		}
	}
	for _, target := range targets {
		must(t, target.send(t, row.Verbs[0], row.Request))
		if row.Stays {
			t.Cleanup(func() { must(t, target.putBack(row.Verbs[0], row.Request)) })
		}
	}
	// Nobody watches Secrets, and the status should be newer than the request.
	admitted(t, e, fmt.Sprintf("annotate --overwrite %s/%s example.com/reconcile=%d", s.resource, e.Name, time.Now().UnixNano()))
	if !row.Stays {
		must(t, cluster.UntilStable(within(t, time.Minute), "the request to be undone", func(ctx context.Context) error {
			return checkUndone(ctx, row, targets, func() []apiObject { return objectsOf(t, e) })
		}))
	}
	must(t, s.awaitCalm(within(t, limit)))
	wantNoOutage(t, w)
	must(t, cluster.UntilStable(within(t, longestOutage), "a new client to find every key", w.Check))
}

func checkUndone(ctx context.Context, row sweepRow, targets []sweepTarget, list func() []apiObject) error {
	if row.Request == nil { // A deleted object can come back under another name.
		recreated := slices.DeleteFunc(row.targets(list()), func(now sweepTarget) bool {
			return slices.ContainsFunc(targets, func(old sweepTarget) bool { return old.GetUID() == now.GetUID() })
		})
		if len(recreated) < len(targets) {
			return fmt.Errorf("%d of %d objects are back: %w", len(recreated), len(targets), errNotYet)
		}
		return nil
	}
	for _, target := range targets {
		now, err := target.client().Get(ctx, target.GetName(), metav1.GetOptions{})
		if err != nil {
			return err
		}
		if patch, err := client.MergeFrom(now).Data(withRequest(now, row.Request)); err != nil || string(patch) == "{}" {
			return errors.Join(err, fmt.Errorf("%s: %w", target, errNotYet))
		}
	}
	return nil
}

// send makes one request. It repeats an update that has lost a race.
func (s sweepTarget) send(t *testing.T, verb string, request map[string]any, dryRun ...string) (err error) {
	must(t, cluster.Until(within(t, time.Minute), "a request without a conflict", func(ctx context.Context) error {
		if err = s.sendOnce(ctx, verb, request, dryRun); verb == "update" && apierrors.IsConflict(err) {
			return err
		}
		return nil
	}))
	return err
}

func (s sweepTarget) sendOnce(ctx context.Context, verb string, request map[string]any, dryRun []string) error {
	c, name, subresources := s.client(), s.GetName(), strings.Fields(s.subresource)
	switch verb {
	case "delete":
		return c.Delete(ctx, name, metav1.DeleteOptions{DryRun: dryRun})
	case "deletecollection":
		return c.DeleteCollection(ctx, metav1.DeleteOptions{DryRun: dryRun}, metav1.ListOptions{FieldSelector: "metadata.name=" + name})
	case "create":
		body := &unstructured.Unstructured{Object: runtime.DeepCopyJSON(request)}
		body.SetName(name)
		_, err := c.Create(ctx, body, metav1.CreateOptions{DryRun: dryRun}, subresources...)
		return err
	}
	// Only a Scale differs from its object, and not every other subresource can be read.
	now, err := c.Get(ctx, name, metav1.GetOptions{}, slices.DeleteFunc(slices.Clone(subresources),
		func(s string) bool { return s != "scale" })...)
	if err != nil {
		return err
	}
	changed := withRequest(now, request)
	if verb == "update" {
		_, err = c.Update(ctx, changed, metav1.UpdateOptions{DryRun: dryRun}, subresources...)
		return err
	}
	patch, err := client.MergeFrom(now).Data(changed)
	if err == nil {
		_, err = c.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{DryRun: dryRun}, subresources...)
	}
	return err
}

// putBack recreates a deleted object, or gives the fields of a request their earlier values.
func (s sweepTarget) putBack(verb string, request map[string]any) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if request == nil {
		again := s.DeepCopy()
		again.SetResourceVersion("")
		_, err := s.client().Create(ctx, again, metav1.CreateOptions{})
		return client.IgnoreAlreadyExists(err)
	}
	var inverse map[string]any
	patch, err := client.MergeFrom(withRequest(s.Unstructured, request)).Data(s.Unstructured)
	if err = errors.Join(err, json.Unmarshal(patch, &inverse)); err != nil {
		return err
	}
	return s.sendOnce(ctx, verb, inverse, nil)
}

func withRequest(o *unstructured.Unstructured, request map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: merged(o.Object, request).(map[string]any)}
}

// merged applies a merge patch to a copy. As in kubectl's patches, an item of a list changes the item with the same name or type.
func merged(value, patch any) any {
	switch patch := patch.(type) {
	case map[string]any:
		fields, _ := runtime.DeepCopyJSONValue(value).(map[string]any)
		if fields == nil {
			fields = map[string]any{}
		}
		for key, change := range patch {
			if fields[key] = merged(fields[key], change); change == nil {
				delete(fields, key)
			}
		}
		return fields
	case []any:
		items, _ := runtime.DeepCopyJSONValue(value).([]any)
		for _, change := range patch {
			if i := slices.IndexFunc(items, func(item any) bool { return keyOfItem(item) == keyOfItem(change) }); i >= 0 {
				items[i] = merged(items[i], change)
			} else {
				items = append(items, change)
			}
		}
		return items
	}
	return patch
}

func keyOfItem(item any) string {
	fields, isMap := item.(map[string]any)
	if !isMap {
		return fmt.Sprint(item)
	}
	return fmt.Sprint(fields["name"], fields["type"], fields["key"])
}
