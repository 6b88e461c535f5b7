package admission

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/world"
)

var (
	// fragmentOf matches the first line of a block that shows only some fields of a kind.
	fragmentOf = regexp.MustCompile(`^# In an? (\w+)`)
	// otherFile matches the first line of a block that is not a manifest, such as Helm values.
	otherFile = regexp.MustCompile(`^# [\w./-]+\.yaml\b`)
	// hereDocument matches a manifest that a command passes to kubectl, or writes to a file.
	hereDocument = regexp.MustCompile(`(?s)(?:kubectl (?:-n \S+ )?(?:apply|create)|cat >) [^\n]*<<'?EOF'?\n(apiVersion: .*?\n)EOF`)
	startOfKind  = regexp.MustCompile(`(?m)^apiVersion: `)
)

// TestManifestsInTheManual creates every manifest of the manual, in a namespace for each.
func TestManifestsInTheManual(t *testing.T) {
	pages, err := manual.ReadAll(shared.Root)
	must(t, err)
	count := 0
	for _, page := range pages {
		for _, block := range page.Blocks {
			manifests := manifestsIn(t, shared.Root, page.Path, block)
			if len(manifests) == 0 {
				continue
			}
			ns := namespace(t)
			for _, manifest := range manifests {
				count++
				createWithReferences(t, page.Path, ns, manifest)
			}
		}
	}
	t.Logf("%d manifests", count)
	if count == 0 {
		t.Error("found no manifest")
	}
}

// manifestsIn returns a block's manifests. A fragment is merged into the sample of its kind under root.
func manifestsIn(t *testing.T, root, page string, block manual.Block) []map[string]any {
	t.Helper()
	var text string
	switch fragment := fragmentOf.FindStringSubmatch(block.Text); {
	case strings.Contains(block.Text, "-o go-template="): // The tests of package talos run this template.
		return nil
	case hereDocument.MatchString(block.Text):
		text = hereDocument.FindStringSubmatch(block.Text)[1]
	case fragment != nil:
		return []map[string]any{mergeInto(sample(t, root, fragment[1]), decode(t, block.Text))}
	case startOfKind.MatchString(block.Text) && !otherFile.MatchString(block.Text):
		text = block.Text
	case block.Language == "yaml" && !otherFile.MatchString(block.Text):
		t.Errorf("%s: a YAML block must be a manifest, or begin with # In an Etcd or # values.yaml:\n%s", page, block.Text)
		return nil
	default:
		return nil
	}
	var manifests []map[string]any
	for document := range strings.SplitSeq(text, "\n---\n") {
		manifests = append(manifests, decode(t, document))
	}
	return manifests
}

// references are the samples that must exist before a kind can be created.
var references = map[string][]string{
	"EtcdOperation":  {"Etcd", "EtcdBackup"},
	"TalosOperation": {"TalosCluster", "TalosEtcdBackup"},
}

func createWithReferences(t *testing.T, page, ns string, manifest map[string]any) {
	t.Helper()
	kind, _ := manifest["kind"].(string)
	objects := []map[string]any{}
	for _, referenced := range references[kind] {
		objects = append(objects, sample(t, shared.Root, referenced))
	}
	for i, object := range append(objects, manifest) {
		metadata, _ := object["metadata"].(map[string]any)
		delete(metadata, "namespace")
		text, err := yaml.Marshal(object)
		must(t, err)
		args := []string{"create", "-f", "-"}
		if i == len(objects) {
			// A dry run passes through admission, and leaves no cluster-wide object to the other tests.
			args = append(args, "--dry-run=server")
		}
		if r := tryKubectl(t, world.Admin, ns, string(text), args...); r.Code != 0 {
			t.Errorf("%s: %s%s", page, r.Stderr, text)
		}
	}
}

func sample(t *testing.T, root, kind string) map[string]any {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "manifests", "samples", strings.ToLower(kind)+".yaml"))
	must(t, err)
	return decode(t, string(text))
}

func decode(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &object); err != nil {
		t.Fatalf("%v:\n%s", err, text)
	}
	return object
}

// mergeInto sets the fields of fragment in base, as a JSON merge patch does.
func mergeInto(base, fragment map[string]any) map[string]any {
	for key, value := range fragment {
		inner, isMap := value.(map[string]any)
		if existing, ok := base[key].(map[string]any); ok && isMap {
			value = mergeInto(existing, inner)
		}
		base[key] = value
	}
	return base
}
