package external

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/internal/override"
)

// overrideWorld counts the reads of metadata, and can make all reads of a scan fail.
type overrideWorld struct {
	*world
	reads     int
	isFailing bool
}

func newOverrideWorld(t *testing.T) *overrideWorld {
	w, failure := &overrideWorld{world: newWorld(t)}, errors.New("the API server is busy")
	w.Live = interceptor.NewClient(w.Client.(client.WithWatch), interceptor.Funcs{
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
			if _, isMetadata := into.(*metav1.PartialObjectMetadata); isMetadata {
				if w.reads++; w.isFailing {
					return failure
				}
			}
			return api.Get(ctx, key, into)
		},
		List: func(ctx context.Context, api client.WithWatch, into client.ObjectList, options ...client.ListOption) error {
			nodes, isMetadata := into.(*metav1.PartialObjectMetadataList)
			if _, isBackups := into.(*v1alpha1.ExternalEtcdBackupList); w.isFailing && (isMetadata || isBackups) {
				return failure
			}
			if !isMetadata {
				return api.List(ctx, into, options...)
			}
			name, _ := new(client.ListOptions).ApplyOptions(options).FieldSelector.RequiresExactMatch("metadata.name")
			node := &corev1.Node{}
			err := api.Get(ctx, client.ObjectKey{Name: name}, node)
			nodes.Items = append(nodes.Items, *meta.AsPartialObjectMetadata(node))
			return client.IgnoreNotFound(err)
		},
	})
	return w
}

// annotate sets skip-protection on an object, which it creates if it is missing.
func (w *overrideWorld) annotate(o client.Object, name, value string) {
	kind, err := w.Client.GroupVersionKindFor(o)
	must(w.t, err)
	if o.SetName(name); guard.IsNamespaced(kind.Kind) {
		o.SetNamespace(key.Namespace)
	}
	must(w.t, client.IgnoreAlreadyExists(w.Client.Create(w.t.Context(), o)))
	must(w.t, w.Client.Get(w.t.Context(), client.ObjectKeyFromObject(o), o))
	o.SetAnnotations(map[string]string{v1alpha1.AnnotationSkipProtection: value})
	must(w.t, w.Client.Update(w.t.Context(), o))
}

func (w *overrideWorld) wantOverrides(after time.Duration, want string) {
	w.t.Helper()
	var got []string
	for _, o := range w.check(after).Status.Overrides {
		got = append(got, o.Kind+"/"+o.Name)
	}
	if strings.Join(got, " ") != want {
		w.t.Fatalf("the status lists %s, want %s", got, want)
	}
}

func TestOverridesOfEveryKindAreListed(t *testing.T) {
	w, pod := newOverrideWorld(t), &corev1.Pod{}
	w.annotate(pod, "etcd-1", "true")
	pod.Spec.NodeName = "n1"
	must(t, w.Client.Update(t.Context(), pod))
	for name, of := range map[string]string{"key": key.Name, "other-key": "other"} {
		b := &v1alpha1.ExternalEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: name}}
		b.Spec.ExternalEtcdRef.Name, b.Spec.IdentityRef.Name = of, name
		must(t, w.Client.Create(t.Context(), b))
	}
	w.annotate(&corev1.ServiceAccount{}, "etcd", "true")
	for name, o := range map[string]client.Object{
		"etcd": &appsv1.StatefulSet{}, "disk-etcd-0": &corev1.PersistentVolumeClaim{}, "etcd-2": &corev1.PersistentVolume{},
		"peers": &corev1.Service{}, "settings": &corev1.ConfigMap{}, "root": &corev1.Secret{}, "key": &corev1.Secret{},
		"shop": &corev1.Namespace{}, "n1": &corev1.Node{}, "other-node": &corev1.Node{}, "other-key": &corev1.Secret{},
	} {
		w.annotate(o, name, "true")
	}
	const want = "StatefulSet/etcd Pod/etcd-1 ConfigMap/settings Namespace/shop Node/n1 PersistentVolumeClaim/disk-etcd-0 " +
		"PersistentVolume/etcd-2 Secret/key Secret/root ServiceAccount/etcd Service/peers"
	since := w.clock.Now()
	w.wantOverrides(0, want)
	w.isFailing = true
	w.wantOverrides(override.ScanEvery, want)
	w.isFailing = false
	w.scans.Clear() // The manager restarts.
	w.wantOverrides(time.Second, want)

	var sent string
	for recorded := w.Events.(*events.FakeRecorder).Events; len(recorded) > 0; {
		sent += <-recorded + "\n"
	}
	if strings.Count(sent, v1alpha1.EventCheckSkipped) != len(strings.Fields(want)) {
		t.Errorf("want one event for each override, got:\n%s", sent)
	}
	for _, object := range []string{"-n shop statefulset/etcd", "node/n1", "persistentvolume/etcd-2", "namespace/shop"} {
		if command := "kubectl annotate " + object + " quorate.dev/skip-protection-"; !strings.Contains(sent, command) {
			t.Errorf("no event has %q:\n%s", command, sent)
		}
	}
	if got := testutil.ToFloat64(w.Metrics.overrideSince); got != float64(since.Unix()) {
		t.Errorf("the metric is %v, want %d", got, since.Unix())
	}
}

func TestOnlyTheStatefulSetAndThePodsAreCheckedEverySecond(t *testing.T) {
	w := newOverrideWorld(t)
	w.wantOverrides(0, "")
	reads := w.reads
	w.annotate(&appsv1.StatefulSet{}, "etcd", "true")
	w.annotate(&corev1.Service{}, "peers", "true")
	if w.wantOverrides(override.ScanEvery-time.Second, "StatefulSet/etcd"); w.reads != reads {
		t.Errorf("%d objects were read again", w.reads-reads)
	}
	w.wantOverrides(time.Second, "StatefulSet/etcd Service/peers")
	w.annotate(&appsv1.StatefulSet{}, "etcd", "false")
	w.annotate(&corev1.Service{}, "peers", "false")
	if w.wantOverrides(override.ScanEvery, ""); testutil.CollectAndCount(w.Metrics.overrideSince) != 0 {
		t.Error("the metric outlasts the overrides")
	}
}

func TestOverrideOnACompanionIsListed(t *testing.T) {
	w := newOverrideWorld(t)
	w.annotate(&policyv1.PodDisruptionBudget{}, "etcd", "true")
	c := &check{reconciler: w.Reconciler, object: &v1alpha1.ExternalEtcd{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace}}}
	c.object.Status.StatefulSet = &v1alpha1.ExternalStatefulSet{Companions: []string{"poddisruptionbudgets/etcd", "networkpolicies/etcd"}}
	must(t, c.recordOverrides(t.Context()))
	if got := c.object.Status.Overrides; len(got) != 1 || got[0].Kind != "PodDisruptionBudget" {
		t.Errorf("the status lists %v", got)
	}
}
