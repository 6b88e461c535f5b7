package parity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel/suite/results"
)

const checkRules = "testdata/check/rules.yaml"

// The reasons for which docs/gate/check-manifests.md says that a cluster can refuse what the check passes.
const (
	builtInDefaults = "Defaults of built-in kinds"
	builtInValues   = "Values of built-in kinds"
)

// TestPolicyCheck sends the same requests to the API server, as dry runs, and to policy check --strict.
func TestPolicyCheck(t *testing.T) {
	manual, err := os.ReadFile(filepath.Join(shared.Root, "docs", "gate", "check-manifests.md"))
	must(t, err)
	for _, reason := range []string{builtInDefaults, builtInValues} {
		if !strings.Contains(string(manual), "| "+reason+" |") {
			t.Fatalf("the manual does not list %q", reason)
		}
	}
	rules, err := os.ReadFile(checkRules)
	must(t, err)
	families, total := generateFamilies(t), 0
	askServer(t, string(rules), families)

	for _, f := range families {
		c := f.compare(runCheck(t, string(rules), f, true))
		t.Logf("%s: %d requests, %d refused by both, %d accepted by both, passed for listed reasons: %v", f.Name, f.Count, c.refused, c.accepted, c.listed)
		for _, difference := range slices.Concat(c.missed, c.invented) {
			t.Errorf("%s: %s", f.Name, difference)
		}
		if total += f.Count; min(c.refused, c.accepted) < f.Count/10 {
			t.Errorf("%s: nearly all requests have the same verdict, which says little", f.Name)
		}
	}
	if total != pairs {
		t.Errorf("%d requests, want %d", total, pairs)
	}

	// The comparison must notice a check that knows less than the server.
	for _, plant := range []struct{ family, old, replacement string }{
		{"pods", "has(c.livenessProbe)", "true"},
		{"deployments", "default: 2", "default: 3"},
		{"secrets", "values: [prod, test]", "values: [test]"},
		{"tickets", "x-kubernetes-list-type: set, ", ""},
		{family: "updates"}, // without --old
	} {
		f := families[slices.IndexFunc(families, func(f *family) bool { return f.Name == plant.family })]
		missed := f.compare(runCheck(t, strings.Replace(string(rules), plant.old, plant.replacement, 1), f, false)).missed
		t.Logf("planted in %s: %d missed refusals", f.Name, len(missed))
		if len(missed) == 0 {
			t.Errorf("the fault planted in %s was not found", f.Name)
		}
	}
}

type comparison struct {
	refused, accepted int
	listed            map[string]int
	// missed are the refusals of the server alone, and invented those of the check alone.
	missed, invented []string
}

func (f *family) compare(offline map[int]string) comparison {
	c := comparison{listed: map[string]int{}}
	for i, r := range f.requests {
		text, _ := json.Marshal([]object{r.old, r.object}) // They were decoded from YAML.
		switch said, isRefused := offline[i]; {
		case isRefused && r.refusal != nil:
			c.refused++
		case isRefused:
			c.invented = append(c.invented, fmt.Sprintf("only the check refuses %s: %s", text, said))
		case r.refusal == nil:
			c.accepted++
		case f.listedReason(r.refusal) != "":
			c.listed[f.listedReason(r.refusal)]++
		default:
			c.missed = append(c.missed, fmt.Sprintf("only the server refuses %s: %v", text, r.refusal))
		}
	}
	return c
}

// listedReason excuses nothing in metadata, custom resources, CRDs, policies and bindings.
func (f *family) listedReason(refusal error) string {
	status, ok := errors.AsType[*apierrors.StatusError](refusal)
	switch {
	case !ok || !apierrors.IsInvalid(refusal) || !slices.Contains([]string{"pods", "deployments"}, f.Resource):
	case strings.HasSuffix(refusal.Error(), "denied request: a default"):
		return builtInDefaults
	case !slices.ContainsFunc(status.Status().Details.Causes, func(c metav1.StatusCause) bool { return !strings.HasPrefix(c.Field, "spec.") }):
		return builtInValues
	}
	return ""
}

// runCheck returns what the command says of each request that it refuses, by the request's index.
func runCheck(t *testing.T, rules string, f *family, withOld bool) map[int]string {
	t.Helper()
	dir := t.TempDir()
	must(t, errors.Join(os.Mkdir(filepath.Join(dir, "new"), 0o700), os.Mkdir(filepath.Join(dir, "old"), 0o700), os.WriteFile(filepath.Join(dir, "rules.yaml"), []byte(rules), 0o600)))
	indexes := map[string]int{}
	for i, r := range f.requests {
		name := fmt.Sprintf("%d.yaml", i)
		indexes["new/"+name] = i
		for folder, o := range map[string]object{"new": r.object, "old": r.old} {
			if o != nil {
				data, err := yaml.Marshal(o)
				must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, folder, name), data, 0o600)))
			}
		}
	}
	args := []string{"policy", "check", "--strict", "--rules", "rules.yaml", "-o", "json", "new"}
	if withOld && f.IsUpdate {
		args = append(args, "--old", "old")
	}
	command := exec.CommandContext(t.Context(), shared.Binary, args...)
	command.Dir = dir
	out, err := command.Output()
	var report results.Report
	if json.Unmarshal(out, &report) != nil || (err != nil) != report.Failed() {
		t.Fatalf("policy check: %v: %s", err, out)
	}
	refused := map[int]string{}
	for _, p := range report.Problems {
		i, ok := indexes[p.At.File]
		if !ok {
			t.Fatalf("policy check: %+v", p)
		}
		refused[i] = p.Message
	}
	for _, c := range report.Cases {
		if !c.Passed {
			refused[indexes[c.At.File]] = fmt.Sprint(c.Layers, c.Failures)
		}
	}
	return refused
}

// askServer stores the old objects, installs the rules, and records the answer to each request.
func askServer(t *testing.T, rules string, families []*family) {
	t.Helper()
	ctx := t.Context()
	client, err := dynamic.NewForConfig(clientConfig(shared))
	must(t, err)
	documents := strings.Split(rules, "\n---\n")
	namespaces, lenient := documents[:3], &apiextensionsv1.CustomResourceDefinition{}
	must(t, yaml.Unmarshal([]byte(documents[3]), lenient))
	lenient.Spec.Versions[0].Schema.OpenAPIV3Schema = &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	must(t, shared.InstallCRDs(ctx, lenient))
	must(t, shared.Apply(ctx, "---\n"+strings.Join(namespaces, "\n---\n")))
	for _, name := range []string{"check-prod", "check-test", "check-free"} {
		_, err := shared.Client().CoreV1().ServiceAccounts(name).Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "default"}}, metav1.CreateOptions{})
		if !apierrors.IsAlreadyExists(err) {
			must(t, err)
		}
	}
	for _, f := range families {
		for _, r := range f.requests {
			if r.old != nil {
				old := &unstructured.Unstructured{Object: r.old}
				stored, err := f.client(client, old).Create(ctx, old, metav1.CreateOptions{})
				must(t, err)
				r.resourceVersion = stored.GetResourceVersion()
			}
		}
	}
	must(t, shared.Apply(ctx, "---\n"+rules))
	for _, f := range families {
		if f.Probe != nil {
			f.awaitRules(t, client)
		}
	}
	for _, f := range families {
		must(t, inParallel(ctx, f.Count, func(ctx context.Context, i int) error {
			r := f.requests[i]
			if r.refusal = f.send(ctx, client, r); r.refusal == nil || apierrors.IsInvalid(r.refusal) || apierrors.IsBadRequest(r.refusal) || apierrors.IsNotFound(r.refusal) {
				return nil
			}
			return fmt.Errorf("%s: request %d: %w", f.Name, i, r.refusal)
		}))
	}
}

// awaitRules waits until the API server refuses the probe, and accepts the base.
func (f *family) awaitRules(t *testing.T, client dynamic.Interface) {
	t.Helper()
	base := &manifestRequest{object: runtime.DeepCopyJSON(f.Base)}
	set(base.object, []string{"metadata", "name"}, "base")
	var ofProbe, ofBase error
	if err := wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		ofProbe, ofBase = f.send(ctx, client, f.requests[0]), f.send(ctx, client, base)
		return apierrors.IsInvalid(ofProbe) && ofBase == nil, nil
	}); err != nil {
		t.Fatalf("%s: the rules are not enforced: the probe gets %v, and the base %v", f.Name, ofProbe, ofBase)
	}
}

func (f *family) client(client dynamic.Interface, u *unstructured.Unstructured) dynamic.ResourceInterface {
	return client.Resource(u.GroupVersionKind().GroupVersion().WithResource(f.Resource)).Namespace(u.GetNamespace())
}

func (f *family) send(ctx context.Context, client dynamic.Interface, r *manifestRequest) (err error) {
	u := &unstructured.Unstructured{Object: runtime.DeepCopyJSON(r.object)}
	if r.old == nil {
		_, err = f.client(client, u).Create(ctx, u, metav1.CreateOptions{DryRun: dryRun, FieldValidation: metav1.FieldValidationStrict})
		return err
	}
	u.SetResourceVersion(r.resourceVersion)
	_, err = f.client(client, u).Update(ctx, u, metav1.UpdateOptions{DryRun: dryRun, FieldValidation: metav1.FieldValidationStrict})
	return err
}
