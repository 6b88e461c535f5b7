package restore

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
)

// Hosts implements gate.Hosts.
func (w *world) Hosts(context.Context, types.NamespacedName) (gate.Hosting, error) {
	return w.hosting, nil
}

// The marker names a Node and Etcds of this API server, and is signed by its own cluster.
func TestRestoreStaysInItsNamespace(t *testing.T) {
	for _, tt := range []struct {
		name      string
		hosting   gate.Hosting
		unrewound bool
		held      []string
		replaces  bool
	}{
		{"this cluster", gate.Here, false, []string{"apps", "default"}, true},
		{"a copy of it", gate.Here, true, nil, false},
		{"another one", gate.Elsewhere, false, nil, false},
		{"one that proves nothing", gate.Unproven, false, []string{"default"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := afterwards(t)
			w.hosting, w.unrewound = tt.hosting, tt.unrewound
			for _, ns := range []string{"apps", "default"} {
				w.must(w.api.Create(t.Context(), &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}}))
				w.edit(func(m *restore.Marker) {
					m.Etcds = append(m.Etcds, restore.EtcdSize{Namespace: ns, Name: "main", Replicas: 5})
				})
			}
			w.beat(start.Add(90 * time.Second))
			_, fresh := proxies("kube-proxy-new", start.Add(100*time.Second))
			w.must(w.api.Create(t.Context(), fresh))
			for range 3 {
				w.look()
				w.echo()
			}
			var all v1alpha1.EtcdList
			w.must(w.api.List(t.Context(), &all))
			var held []string
			for _, e := range all.Items {
				if e.Annotations[v1alpha1.AnnotationHeldByRestore] != "" {
					held = append(held, e.Namespace)
				}
			}
			if replaced := slices.Contains(w.calls, "delete *v1.Pod"); !slices.Equal(held, tt.held) || replaced != tt.replaces {
				t.Errorf("Etcds are held in %q, a pod was replaced: %t; want %q, %t", held, replaced, tt.held, tt.replaces)
			}
			if s := w.op().Status; s.Phase != v1alpha1.PhaseCompleted || strings.Contains(s.EtcdRestore.Message, "Restart kube-proxy") == tt.replaces {
				t.Errorf("%s: %s", s.Phase, s.EtcdRestore.Message)
			}
		})
	}
}

// The marker lies in the tenant's bucket. A store in this cluster stays up while another is
// restored, and a Node here that bears the name of a machine there is not that machine.
func TestRestoreOfAnotherClusterLearnsNothing(t *testing.T) {
	b := newBench(t)
	b.hosting, b.p.NodeName = gate.Elsewhere, "node-cp-1"
	b.p.StoreAt = func(context.Context, string) (string, error) { return "Service storage/objects", nil }
	m, err := b.prepare()
	if err != nil || len(m.Etcds) > 0 || m.Own != "" {
		t.Errorf("got %+v, %v", m, err)
	}
}
