package kube

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// visits records a walk, and refuses the objects named "refused".
type visits []string

func (v *visits) Visit(namespace string, object map[string]any) error {
	name := object["metadata"].(map[string]any)["name"]
	if name == "refused" {
		return errors.New("no")
	}
	*v = append(*v, fmt.Sprint(object["kind"], " ", namespace, "/", name))
	return nil
}

func (v *visits) Skipped(namespace, name string, why error) {
	*v = append(*v, fmt.Sprint("skipped ", namespace, "/", name, ": ", why))
}

func TestWalkSkipsOnlyTheNamespaceOfALargeObject(t *testing.T) {
	items := slices.Concat(
		[]string{item("a", "first", 1), item("b", "before", 1)}, slices.Repeat([]string{item("b", "large", 50_000)}, 3), slices.Repeat([]string{item("b", "after", 1)}, 1000),
		[]string{item("c", "refused", 1), item("c", "after", 1), item("d", "last", 1)},
	)
	var got visits
	sent := 0
	if err := boundedLive(t, listOf(items, &sent)).Walk(t.Context(), "v1/pods", "", &got); err != nil {
		t.Fatal(err)
	}
	want := visits{
		"Pod a/first", "Pod b/before", "skipped b/large: the response is too large: the object would take more than 3 MiB of memory",
		"skipped c/refused: no", "Pod d/last",
	}
	if !slices.Equal(got, want) || sent > 500 {
		t.Errorf("got %q after %d items were sent, want %q without the rest of b", got, sent, want)
	}
}
