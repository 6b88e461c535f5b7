package manager

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/reconcilers/restore"
)

// limitedReader reads objects, which are given by resource, through all of the manager's limits.
func limitedReader(t *testing.T, o Options, objects map[string][]client.Object) client.Reader {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		parent, last := path.Split(r.URL.Path)
		all, isList := objects[last]
		if !isList {
			all = objects[path.Base(parent)]
		}
		all = slices.DeleteFunc(slices.Clone(all), func(o client.Object) bool {
			return strings.Contains(parent, "/namespaces/") && !strings.Contains(parent, "/"+o.GetNamespace()+"/") || !isList && o.GetName() != last
		})
		if !isList {
			_ = json.NewEncoder(w).Encode(all[0])
			return
		}
		from, _ := strconv.Atoi(r.URL.Query().Get("continue"))
		all, position := all[from:], metav1.ListMeta{}
		if limit, _ := strconv.Atoi(r.URL.Query().Get("limit")); limit > 0 && limit < len(all) {
			all, position.Continue = all[:limit], strconv.Itoa(from+limit)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"metadata": position, "items": all})
	}))
	t.Cleanup(server.Close)
	scheme, err := etcd.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	api, err := client.New(kube.Bound(&rest.Config{Host: server.URL, QPS: -1}), client.Options{Scheme: scheme, Mapper: testrestmapper.TestOnlyStaticRESTMapper(scheme)})
	if err != nil {
		t.Fatal(err)
	}
	return scopedReader{&oversizedReader{Reader: kube.BoundedReader{Reader: api}}, o}
}

func TestHostingIsProvedBeyondTheLimits(t *testing.T) {
	bundle, authority := newBundle(t)
	name := types.NamespacedName{Namespace: "factory", Name: "host"}
	for what, c := range map[string]struct{ cluster, secret, neighbor, reads int }{
		"a large cluster": {cluster: 2 << 20}, "a large Secret": {secret: 2 << 20}, "large clusters beside it": {neighbor: 9 << 20}, "a busy namespace": {reads: 16},
	} {
		sized := func(object string, size int) metav1.ObjectMeta {
			return metav1.ObjectMeta{Namespace: name.Namespace, Name: object, Annotations: map[string]string{"example.com/note": strings.Repeat("x", size)}}
		}
		cluster := &v1alpha1.TalosCluster{ObjectMeta: sized("host", c.cluster)}
		cluster.Spec.SecretsBundleRef.Name = "host"
		live := limitedReader(t, Options{}, map[string][]client.Object{
			"talosclusters": {cluster, &v1alpha1.TalosCluster{ObjectMeta: sized("other", c.neighbor)}},
			"secrets":       {&corev1.Secret{ObjectMeta: sized("host", c.secret), Data: map[string][]byte{"bundle": bundle}}},
		})
		// The controllers have met the object before.
		if err := live.Get(t.Context(), name, &v1alpha1.TalosCluster{}); (err != nil) != (c.cluster > 0) {
			t.Fatalf("%s: an ordinary read: %v", what, err)
		}
		for range c.reads {
			if err := live.Get(&kube.Hold{Context: t.Context()}, name, &v1alpha1.TalosCluster{}); err != nil {
				t.Fatal(err)
			}
		}
		r, err := newRestores(Options{RestoreDir: t.TempDir(), RestoreKeysDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		elsewhere, err := controlplane.NewElsewhere(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: authority}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		if got, err := (hosting{live, controlplane.New(live, talos.Timeouts{}), elsewhere, r.jobs}).Hosts(ctx, name); got != gate.Here || err != nil {
			t.Errorf("%s: got %d, %v; want Here", what, got, err)
		}
		cancel()
	}
}

// countedMarks has no marker, and counts the backups that have kept their bulk.
type countedMarks struct{ asked, untrimmed atomic.Int32 }

func (m *countedMarks) Marked(_ context.Context, b *v1alpha1.TalosEtcdBackup) (string, error) {
	if m.asked.Add(1); len(b.Finalizers)+len(b.Status.Snapshots) > 0 {
		m.untrimmed.Add(1)
	}
	return "", nil
}

func TestGateAndResumeKeepLittleOfLargeBackups(t *testing.T) {
	snapshots := slices.Repeat([]v1alpha1.Snapshot{{Name: strings.Repeat("n", 63), UndoOf: strings.Repeat("u", 200), MetadataSum: strings.Repeat("s", 71)}}, 500)
	for _, count := range []int{1, 50} {
		var backups []client.Object
		for i := range count {
			b := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: fmt.Sprint(i), UID: types.UID(fmt.Sprint(i)), Finalizers: []string{"example.com/keep"}}}
			b.Spec.ClusterRef.Name, b.Status.Snapshots = "mill", snapshots
			backups = append(backups, b)
		}
		var marks countedMarks
		live := limitedReader(t, Options{}, map[string][]client.Object{"talosetcdbackups": backups})
		g := gate.New(live, &marks, unproven{}, clock.RealClock{}, logr.Discard())
		why, err := g.Wait(t.Context(), "factory", "mill")
		if why != "" || err != nil || int(marks.asked.Load()) != count || marks.untrimmed.Load() > 0 {
			t.Errorf("%d backups: got %q, %v; %d were checked, and %d were not trimmed", count, why, err, marks.asked.Load(), marks.untrimmed.Load())
		}
		var scans countedMarks
		resume := &restore.Resume{Live: live, Log: logr.Discard(), Stores: func(ctx context.Context, b *v1alpha1.TalosEtcdBackup) (store.Store, error) {
			_, _ = scans.Marked(ctx, b)
			return nil, store.ErrSettings
		}}
		if err := resume.Pass(t.Context()); err != nil || int(scans.asked.Load()) != count || scans.untrimmed.Load() > 0 {
			t.Errorf("%d backups: Resume got %v; %d were checked, and %d were not trimmed", count, err, scans.asked.Load(), scans.untrimmed.Load())
		}
	}
}

func TestPagesCoverAllWatchedNamespaces(t *testing.T) {
	var etcds []client.Object
	for i, namespace := range []string{"a", "a", "a", "b", "c", "c", "c"} {
		etcds = append(etcds, &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: fmt.Sprint(i)}})
	}
	live, got := limitedReader(t, Options{WatchNamespaces: []string{"a", "empty", "c"}}, map[string][]client.Object{"etcds": etcds}), ""
	err := kube.EachPage(t.Context(), live, 2, func(page *v1alpha1.EtcdList) bool {
		for _, e := range page.Items {
			got += e.Name
		}
		return true
	})
	if want := "012456"; got != want || err != nil {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
