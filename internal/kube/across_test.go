package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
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

// etcdPages serves Etcds in pages, as an API server does.
type etcdPages struct {
	client.Reader
	all []v1alpha1.Etcd
}

func (p etcdPages) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	o, page := new(client.ListOptions).ApplyOptions(options), list.(*v1alpha1.EtcdList)
	next, _ := strconv.Atoi(o.Continue)
	for ; next < len(p.all) && len(page.Items) < int(o.Limit); next++ {
		e := p.all[next]
		if (o.Namespace == "" || o.Namespace == e.Namespace) && (o.FieldSelector == nil || o.FieldSelector.Matches(fields.Set{"metadata.namespace": e.Namespace})) {
			page.Items = append(page.Items, *e.DeepCopy())
		}
	}
	if page.ResourceVersion = "7"; next < len(p.all) {
		page.Continue = strconv.Itoa(next)
	}
	return nil
}

func TestListAcross(t *testing.T) {
	// Each Etcd has an annotation of 100 KiB, which is kept only if it is Quorate's.
	etcds := func(namespace, annotation string, n int) []v1alpha1.Etcd {
		return slices.Repeat([]v1alpha1.Etcd{{ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Labels: map[string]string{"a": "b"}, Annotations: map[string]string{annotation: strings.Repeat("x", 100<<10)},
		}}}, n)
	}
	const own, foreign = v1alpha1.AnnotationHeldByRestore, "example.com/note"
	for name, c := range map[string]struct {
		all        []v1alpha1.Etcd
		namespaces []string
		want       string
	}{
		"large metadata":  {slices.Concat(etcds("a", foreign, 150), etcds("b", own, 1)), nil, "map[a:150 b:1] []"},
		"above its share": {slices.Concat(etcds("a", own, 1), etcds("b", own, 150), etcds("c", own, 1)), nil, "map[a:1 c:1] [b]"},
		"some namespaces": {slices.Concat(etcds("a", own, 1), etcds("b", own, 150), etcds("c", own, 1)), []string{"b", "c"}, "map[c:1] [b]"},
		"above the total": {
			slices.Concat(etcds("a", own, 70), etcds("b", own, 80), etcds("c", own, 70), etcds("d", own, 70), etcds("e", own, 50)), nil, "map[a:70 c:70 d:70 e:50] [b]",
		},
	} {
		var list v1alpha1.EtcdList
		skipped, err := Skipped(ListAcross(t.Context(), etcdPages{all: c.all}, &list, c.namespaces))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		counts := map[string]int{}
		for _, e := range list.Items {
			if counts[e.Namespace]++; e.Labels != nil || e.Annotations[foreign] != "" {
				t.Fatalf("%s: an Etcd of %s is not trimmed", name, e.Namespace)
			}
		}
		if got := fmt.Sprint(counts, skipped); got != c.want || list.ResourceVersion != "7" {
			t.Errorf("%s: got %s at version %q, want %s", name, got, list.ResourceVersion, c.want)
		}
	}
}
