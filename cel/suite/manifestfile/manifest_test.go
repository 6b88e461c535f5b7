package manifestfile

import (
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	kubeyaml "sigs.k8s.io/yaml"
)

func TestObjectAgreesWithKubectl(t *testing.T) {
	scalars := strings.Fields(`a 8Gi 3.6.16 1 -1 +1 0 -0 010 08 0o10 0x1f 0b1 1_000 1.0 1.5 1e3 1:30 9223372036854775807 9223372036854775808
		true True TRUE tRue false null Null ~ y Y n yes Yes NO on Off oN 2030-01-07 2030-01-07T08:00:00Z 'yes' "1" '' [] [{}] [no] = - _ .`)
	for _, scalar := range append(scalars, "", "!!str 1", "!!int '1'", "!!binary YQ==", "|\n  yes", ">-\n  1") {
		for _, text := range []string{"a: " + scalar + "\n", "? " + scalar + "\n: a\n"} {
			var want map[string]any
			converted, err := kubeyaml.YAMLToJSON([]byte(text))
			if err != nil || utiljson.Unmarshal(converted, &want) != nil {
				want = nil
			}
			var got map[string]any
			if found, _ := ParseManifests("f", []byte(text)); found != nil {
				got, _ = found[0].Object()
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%q: got %#v, want %#v", text, got, want)
			}
		}
	}
}

// A few aliases can give a small file this many unknown fields.
func TestDescribeManyFaults(t *testing.T) {
	manifests, problem := ParseManifests("f", []byte("a: 1"))
	if problem != nil {
		t.Fatal(problem)
	}
	faults := make([]Fault, 200_000)
	for i := range faults {
		faults[i].Problem = "unknown field " + strconv.Itoa(i/2)
	}
	start := time.Now()
	texts := manifests[0].Describe(faults, Position{Line: 1})
	if took := time.Since(start); len(texts) != len(faults)/2 || took > 10*time.Second {
		t.Errorf("got %d texts after %s, want %d at once", len(texts), took, len(faults)/2)
	}
}
