package parity

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// family generates the requests for one resource. testdata/check/requests.yaml describes the fields.
type family struct {
	Name     string           `json:"name"`
	Count    int              `json:"count"`
	Resource string           `json:"resource"`
	IsUpdate bool             `json:"isUpdate"`
	Base     object           `json:"base"`
	Probe    object           `json:"probe"`
	Changes  map[string][]any `json:"changes"`

	requests []*manifestRequest
}

// manifestRequest creates an object, or updates old to it.
type manifestRequest struct {
	object, old     object
	resourceVersion string
	// refusal is the API server's answer.
	refusal error
}

func generateFamilies(t *testing.T) (families []*family) {
	t.Helper()
	data, err := os.ReadFile("testdata/check/requests.yaml")
	must(t, err)
	must(t, utilyaml.Unmarshal(data, &families))
	random := rand.New(rand.NewPCG(seed, 1))
	for _, f := range families {
		for i := range f.Count {
			r := &manifestRequest{object: runtime.DeepCopyJSON(f.Base)}
			if metadata := r.object["metadata"].(object); metadata["name"] == nil {
				metadata["name"] = fmt.Sprintf("%s-%d", f.Name, i)
			}
			switch {
			case i == 0 && f.Probe != nil:
				for path, value := range f.Probe {
					set(r.object, strings.Split(path, "."), value)
				}
			case f.IsUpdate:
				f.change(random, r.object, 3)
				r.old = runtime.DeepCopyJSON(r.object)
				f.change(random, r.object, 1)
			default:
				f.change(random, r.object, []int{1, 1, 2, 3}[random.IntN(4)])
			}
			if f.Resource == "customresourcedefinitions" { // A strict check refuses two manifests of one object.
				prefix := fmt.Sprintf("other%d.", i)
				metadata, spec := r.object["metadata"].(object), r.object["spec"].(object)
				metadata["name"] = strings.Replace(metadata["name"].(string), "other.", prefix, 1)
				spec["group"] = strings.Replace(spec["group"].(string), "other.", prefix, 1)
			}
			f.requests = append(f.requests, r)
		}
	}
	return families
}

func (f *family) change(random *rand.Rand, o object, times int) {
	paths := slices.Sorted(maps.Keys(f.Changes))
	for range times {
		path := paths[random.IntN(len(paths))]
		set(o, strings.Split(path, "."), runtime.DeepCopyJSONValue(f.Changes[path][random.IntN(len(f.Changes[path]))]))
	}
}

// set adds the missing mappings on the way. It does nothing if an earlier change has removed a list item.
func set(parent any, path []string, value any) {
	switch parent := parent.(type) {
	case []any:
		if i, _ := strconv.Atoi(path[0]); i < len(parent) {
			set(parent[i], path[1:], value)
		}
	case object:
		switch {
		case len(path) > 1:
			if parent[path[0]] == nil {
				parent[path[0]] = object{}
			}
			set(parent[path[0]], path[1:], value)
		case value == "ABSENT":
			delete(parent, path[0])
		default:
			parent[path[0]] = value
		}
	}
}
