package parity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/test/harness/world"
)

// The module is only downloaded. Requiring it would tie our Kubernetes versions to its own.
const (
	gatewayModule = "sigs.k8s.io/gateway-api@v1.6.3"
	gatewaySum    = "h1:lKpJa5bGlraC/QeACvCpsHLdmO6y0iKfzVl6gzaFEYc="
)

// gatewayKind is a CRD with the specs of the module's examples.
type gatewayKind struct {
	crd     *apiextensionsv1.CustomResourceDefinition
	version apiextensionsv1.CustomResourceDefinitionVersion
	specs   []any
	// parts are the values in those specs, by their path.
	parts map[string][]any
	cases []object
}

// TestGatewayAPI varies the module's valid and invalid examples, and sends them as creations and
// updates. The suite must find exactly the objections of the API server.
func TestGatewayAPI(t *testing.T) {
	files, kinds := readGatewayAPI(t)
	client, err := dynamic.NewForConfig(clientConfig(shared))
	must(t, err)
	random := rand.New(rand.NewPCG(seed, 0))
	// The kinds with the most rules also have the most examples, and are drawn more often.
	var weighted []*gatewayKind
	for _, k := range kinds {
		weighted = append(weighted, slices.Repeat([]*gatewayKind{k}, len(k.specs)+10)...)
	}
	server := map[string][]string{}
	for attempt := 0; len(server) < pairs; attempt++ {
		if attempt > 10*pairs {
			t.Fatalf("only %d objects pass schema validation", len(server))
		}
		k, name := weighted[random.IntN(len(weighted))], fmt.Sprintf("object-%d", attempt)
		spec := k.vary(random, k.specs[random.IntN(len(k.specs))])
		stored := k.send(t, client, name, nil, spec, server)
		if stored != nil && len(server) < pairs {
			k.send(t, client, name, stored, k.vary(random, spec), server)
		}
	}
	var caseFiles []object
	for _, k := range kinds {
		if len(k.cases) > 0 {
			caseFiles = append(caseFiles, object{"crd": k.crd.Name, "cases": k.cases})
		}
	}
	offline, refused, distinct := objections(t, files, caseFiles...), 0, map[string]bool{}
	for name, causes := range server {
		got, ran := offline[name]
		missing := slices.DeleteFunc(slices.Clone(got), func(message string) bool {
			distinct[message] = true
			return slices.ContainsFunc(causes, func(cause string) bool { return strings.Contains(cause, message) })
		})
		if !ran || len(got) != len(causes) || len(missing) > 0 {
			t.Errorf("%s: the API server says %q, and the suite %q", name, causes, got)
		}
		refused += min(len(causes), 1)
	}
	t.Logf("%d CRDs, %d requests, %d refused with %d different messages", len(caseFiles), len(server), refused, len(distinct))
	if refused < pairs/10 || refused > pairs*9/10 {
		t.Errorf("%d of %d requests were refused, which says little", refused, pairs)
	}
}

// readGatewayAPI installs the CRDs of the experimental channel, which has the most rules. It also
// installs a copy of each without rules, in the group example.com.
func readGatewayAPI(t *testing.T) (files fstest.MapFS, kinds []*gatewayKind) {
	t.Helper()
	download := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", gatewayModule)
	download.Dir = t.TempDir()
	out, err := download.Output()
	var module struct{ Dir, Sum string }
	if err != nil || json.Unmarshal(out, &module) != nil || module.Sum != gatewaySum {
		t.Fatalf("download %s: %v: %s", gatewayModule, err, out)
	}
	examples := slices.Concat(readExamples(t, module.Dir, "examples"), readExamples(t, module.Dir, "hack/invalid-examples"))
	paths, err := filepath.Glob(filepath.Join(module.Dir, "config", "crd", "experimental", "gateway.*.yaml"))
	must(t, err)
	files = fstest.MapFS{}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(t, err)
		if strings.Contains(path, "_vap_") || !strings.Contains(string(data), "x-kubernetes-validations") {
			continue
		}
		files[filepath.Base(path)] = &fstest.MapFile{Data: data}
		k := &gatewayKind{crd: &apiextensionsv1.CustomResourceDefinition{}, parts: map[string][]any{}}
		must(t, yaml.Unmarshal(data, k.crd))
		k.version = k.crd.Spec.Versions[slices.IndexFunc(k.crd.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return v.Storage })]
		for _, example := range examples {
			if example["kind"] == k.crd.Spec.Names.Kind && example["spec"] != nil {
				k.specs = append(k.specs, example["spec"])
				collect(example["spec"], "", k.parts)
			}
		}
		kinds = append(kinds, k)
		plain := k.crd.DeepCopy()
		plain.Name, plain.Spec.Group, plain.Annotations = plain.Spec.Names.Plural+".example.com", "example.com", nil
		plain.Spec.Names.ShortNames = nil
		world.StripRules(plain)
		must(t, shared.InstallCRDs(t.Context(), k.crd, plain))
	}
	return files, slices.DeleteFunc(kinds, func(k *gatewayKind) bool { return len(k.specs) == 0 })
}

func readExamples(t *testing.T, module, dir string) (examples []object) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(module), dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".yaml") {
			return err
		}
		data, err := os.ReadFile(filepath.Join(module, path))
		for document := range strings.SplitSeq(string(data), "\n---") {
			var example object
			if utilyaml.Unmarshal([]byte(document), &example) == nil {
				examples = append(examples, example)
			}
		}
		return err
	}))
	return examples
}

func collect(value any, path string, parts map[string][]any) {
	parts[path] = append(parts[path], value)
	switch value := value.(type) {
	case object:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			collect(value[name], path+"."+name, parts)
		}
	case []any:
		for _, item := range value {
			collect(item, path+"[]", parts)
		}
	}
}

// vary returns a copy of a spec with up to eight changes.
func (k *gatewayKind) vary(random *rand.Rand, spec any) any {
	spec = runtime.DeepCopyJSONValue(spec)
	for range 1 + random.IntN(8) {
		spec = k.change(random, spec, "", k.version.Schema.OpenAPIV3Schema.Properties["spec"])
	}
	return spec
}

// change removes a field, adds a field or an item, or replaces a value. New values come from other
// examples and from the schema's enumerations.
func (k *gatewayKind) change(random *rand.Rand, value any, path string, s apiextensionsv1.JSONSchemaProps) any {
	other := func(path string) any {
		return runtime.DeepCopyJSONValue(k.parts[path][random.IntN(len(k.parts[path]))])
	}
	fields, _ := value.(object)
	items, _ := value.([]any)
	switch {
	case fields != nil && len(s.Properties) > 0:
		names := slices.Sorted(maps.Keys(s.Properties))
		if len(fields) > 0 && random.IntN(3) > 0 {
			names = slices.Sorted(maps.Keys(fields))
		}
		name := names[random.IntN(len(names))]
		if at := path + "." + name; fields[name] != nil && random.IntN(10) == 0 {
			delete(fields, name)
		} else if fields[name] != nil {
			fields[name] = k.change(random, fields[name], at, s.Properties[name])
		} else if len(k.parts[at]) > 0 {
			fields[name] = other(at)
		}
	case len(items) > 0 && s.Items != nil:
		i := random.IntN(len(items))
		if random.IntN(4) == 0 {
			return append(items, []any{other(path + "[]"), runtime.DeepCopyJSONValue(items[i])}[random.IntN(2)])
		}
		items[i] = k.change(random, items[i], path+"[]", *s.Items.Schema)
	case len(s.Enum) > 0 && s.Type == "string":
		return strings.Trim(string(s.Enum[random.IntN(len(s.Enum))].Raw), `"`)
	case len(k.parts[path]) > 0:
		return other(path)
	}
	return value
}

// send creates an object or updates it, unless the copy of the CRD without rules refuses the spec.
// It records the request as a case, and returns the object if it was stored.
func (k *gatewayKind) send(t *testing.T, client dynamic.Interface, name string, old *unstructured.Unstructured, spec any, server map[string][]string) *unstructured.Unstructured {
	t.Helper()
	write := func(ctx context.Context, group string, old *unstructured.Unstructured, dryRun []string) (*unstructured.Unstructured, error) {
		version := schema.GroupVersion{Group: group, Version: k.version.Name}
		u := &unstructured.Unstructured{Object: object{"apiVersion": version.String(), "kind": k.crd.Spec.Names.Kind, "metadata": object{"name": name}, "spec": spec}}
		if k.crd.Spec.Scope == apiextensionsv1.NamespaceScoped {
			u.SetNamespace(metav1.NamespaceDefault)
		}
		objects := client.Resource(version.WithResource(k.crd.Spec.Names.Plural)).Namespace(u.GetNamespace())
		if old == nil {
			return objects.Create(ctx, u, metav1.CreateOptions{DryRun: dryRun, FieldValidation: metav1.FieldValidationStrict})
		}
		u.SetResourceVersion(old.GetResourceVersion())
		return objects.Update(ctx, u, metav1.UpdateOptions{DryRun: dryRun})
	}
	_, err := write(t.Context(), "example.com", nil, dryRun)
	if apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
		return nil
	}
	must(t, err)
	c := object{"name": "create " + name, "new": object{"metadata": object{"name": name}, "spec": spec}}
	if old != nil {
		c["name"], c["old"] = "update "+name, object{"metadata": object{"name": name}, "spec": old.Object["spec"]}
	}
	stored, err := write(t.Context(), k.crd.Spec.Group, old, nil)
	var causes []string
	if refusal, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsInvalid(err) {
		for _, cause := range refusal.Status().Details.Causes {
			causes = append(causes, cause.Message)
		}
	} else {
		must(t, err)
	}
	k.cases, server[fmt.Sprint(c["name"])] = append(k.cases, c), causes
	return stored
}
