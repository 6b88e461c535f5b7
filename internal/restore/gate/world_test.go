package gate

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

// world is an API server with backups, and their stores.
type world struct {
	t     *testing.T
	api   client.WithWatch
	clock *clocktesting.FakePassiveClock
	gate  *Gate

	mu     sync.Mutex
	asked  map[string]int
	marker map[string]string
	fault  map[string]error
	// is tells of clusters, by their names, where they host; those that are not in it prove
	// nothing. proofs counts how often that was asked, and hostsFail is why nobody knows.
	is        map[string]Hosting
	proofs    int
	hostsFail error
	// hang holds up questions until it is closed, but for the store that answers.
	hang    chan struct{}
	answers string
}

func newWorld(t *testing.T, backups ...client.Object) *world {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	w := &world{
		t: t, api: fake.NewClientBuilder().WithScheme(scheme).WithObjects(backups...).Build(),
		clock: clocktesting.NewFakePassiveClock(time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)),
		asked: map[string]int{}, marker: map[string]string{}, fault: map[string]error{},
		is: map[string]Hosting{"factory": Here, "mill": Elsewhere},
	}
	w.gate = New(w.api, w, w, w.clock, logr.Discard())
	return w
}

func backup(name, cluster string) *v1alpha1.TalosEtcdBackup {
	b := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: name, UID: types.UID(name), Generation: 1}}
	b.Spec.ClusterRef.Name = cluster
	b.Spec.ObjectStore = v1alpha1.ObjectStore{Endpoint: "https://s3.example.com", Bucket: "backups", Prefix: name}
	return b
}

// Marked is asked of the stores.
func (w *world) Marked(ctx context.Context, b *v1alpha1.TalosEtcdBackup) (string, error) {
	if w.hang != nil && b.Name != w.answers {
		select {
		case <-w.hang:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked[b.Name]++
	return w.marker[b.Name], w.fault[b.Name]
}

// Hosts is asked of the clusters.
func (w *world) Hosts(_ context.Context, cluster types.NamespacedName) (Hosting, error) {
	w.proofs++
	return w.is[cluster.Name], w.hostsFail
}

// waits compares what Wait says.
func (w *world) waits(cluster, want string) {
	w.t.Helper()
	w.waitsIn("plant", cluster, want)
}

func (w *world) waitsIn(namespace, cluster, want string) {
	w.t.Helper()
	got, err := w.gate.Wait(w.t.Context(), namespace, cluster)
	if err != nil || got != want {
		w.t.Errorf("cluster %s/%s\ngot  %q (%v)\nwant %q", namespace, cluster, got, err, want)
	}
}

// says is what an act for the cluster factory hears.
func (w *world) says(t *testing.T) string {
	t.Helper()
	why, err := w.gate.Wait(t.Context(), "plant", "factory")
	if err != nil {
		t.Error(err)
	}
	return why
}

// asks compares how often a store was asked.
func (w *world) asks(name string, want int) {
	w.t.Helper()
	if got := w.asked[name]; got != want {
		w.t.Errorf("the store of %s was asked %d times, want %d", name, got, want)
	}
}

func (w *world) after(d time.Duration) { w.clock.SetTime(w.clock.Now().Add(d)) }

func (w *world) create(o client.Object) {
	w.t.Helper()
	if err := w.api.Create(w.t.Context(), o); err != nil {
		w.t.Fatal(err)
	}
}
