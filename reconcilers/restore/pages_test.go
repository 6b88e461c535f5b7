package restore

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
)

// largeEtcds serves Etcds that are so large that a response has room for only one.
type largeEtcds struct{ client.Reader }

func (r largeEtcds) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	o := new(client.ListOptions).ApplyOptions(options)
	if _, ok := list.(*v1alpha1.EtcdList); !ok {
		return r.Reader.List(ctx, list, options...)
	} else if o.Limit == 0 {
		return dial.ErrTooLong
	}
	if err := r.Reader.List(ctx, list, client.InNamespace(o.Namespace)); err != nil {
		return err
	}
	all, err := meta.ExtractList(list)
	if err != nil {
		return err
	}
	at, _ := strconv.Atoi(o.Continue)
	if at+1 < len(all) {
		list.SetContinue(strconv.Itoa(at + 1))
	}
	return meta.SetList(list, all[at:at+1])
}

func TestEtcdsOfEveryPageAreHeld(t *testing.T) {
	sizes := []restore.EtcdSize{{Namespace: "apps", Name: "a", Replicas: 5}, {Namespace: "apps", Name: "b", Replicas: 3}, {Namespace: "apps", Name: "d", Replicas: 5}}
	for want, recorded := range map[string][]restore.EtcdSize{"ad": sizes, "acd": append(sizes, restore.EtcdSize{})} {
		w := afterwards(t)
		w.r.Live = largeEtcds{w.r.Live}
		for _, name := range []string{"a", "b", "c", "d"} {
			w.must(w.api.Create(t.Context(), &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "apps", Name: name}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}}))
		}
		w.edit(func(m *restore.Marker) { m.Etcds = recorded })
		w.beat(start.Add(90 * time.Second))
		_, fresh := proxies("kube-proxy-new", start.Add(100*time.Second))
		w.must(w.api.Create(t.Context(), fresh))
		for range 3 {
			w.look()
			w.echo()
		}
		var all v1alpha1.EtcdList
		w.must(w.api.List(t.Context(), &all))
		held := ""
		for _, e := range all.Items {
			if e.Annotations[v1alpha1.AnnotationHeldByRestore] != "" {
				held += e.Name
			}
		}
		if held != want {
			t.Errorf("%q are held, want %q", held, want)
		}
	}
}

func TestSizesOfEveryPageAreRecorded(t *testing.T) {
	b := newBench(t, &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "main"}})
	b.p.Live = largeEtcds{b.p.Live}
	if m, err := b.prepare(); err != nil || len(m.Etcds) != 2 {
		t.Errorf("got %+v, %v", m, err)
	}
}

// manyEtcds adds more Etcds than a marker has room for.
type manyEtcds struct{ client.Reader }

func (r manyEtcds) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := r.Reader.List(ctx, list, options...)
	if etcds, ok := list.(*v1alpha1.EtcdList); ok {
		for i := range 6000 {
			etcds.Items = append(etcds.Items, v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: strings.Repeat("n", 63), Name: fmt.Sprintf("%063d", i)}})
		}
	}
	return err
}

func TestManyEtcdsDoNotOverfillTheMarker(t *testing.T) {
	b := newBench(t)
	b.p.Live = manyEtcds{b.p.Live}
	m, err := b.prepare()
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.MarshalIndent(m, "", "  ")
	b.must(err)
	if err := dial.CheckWeight(t.Context(), text); err != nil || len(text) > store.MaxSmall*3/4 || m.Etcds[len(m.Etcds)-1] != (restore.EtcdSize{}) {
		t.Errorf("the marker has %d bytes and ends with %+v: %v", len(text), m.Etcds[len(m.Etcds)-1], err)
	}
}
