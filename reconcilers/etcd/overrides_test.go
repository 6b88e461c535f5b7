package etcd

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/cached"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/status"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// annotateAs sets an annotation to true as the API server does for a field manager.
func (l *life) annotateAs(manager string, o client.Object, annotation string) {
	o.SetAnnotations(labels.Merge(o.GetAnnotations(), map[string]string{annotation: "true"}))
	o.SetManagedFields([]metav1.ManagedFieldsEntry{{
		Manager: manager, Time: new(metav1.NewTime(l.clock.Now())),
		FieldsV1: metav1.NewFieldsV1(fmt.Sprintf(`{"f:metadata":{"f:annotations":{"f:%s":{}}}}`, annotation)),
	}})
}

// measureOverrides returns a function that reads a metric for skip-protection, or -1 if it is absent.
func (l *life) measureOverrides() func(name string) float64 {
	registry := prometheus.NewRegistry()
	metrics, err := NewMetrics(registry)
	noError(l.t, err)
	l.r.Metrics = metrics
	return func(name string) float64 {
		families, err := registry.Gather()
		noError(l.t, err)
		for _, family := range families {
			for _, series := range family.GetMetric() {
				if family.GetName() == name && series.GetLabel()[0].GetValue() == v1alpha1.AnnotationSkipProtection {
					return series.GetGauge().GetValue() + series.GetCounter().GetValue()
				}
			}
		}
		return -1
	}
}

func TestOverrideIsReportedOnceAndKeepsItsTime(t *testing.T) {
	const total, since = "quorate_etcd_overrides_total", "quorate_etcd_override_since_timestamp_seconds"
	l := settledLife(t, 3)
	metric, setAt, logged := l.measureOverrides(), l.clock.Now(), ""
	l.r.Log = funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	l.annotateAs("kubectl-annotate", l.pod(1), v1alpha1.AnnotationSkipProtection)
	l.pass()
	version := l.etcd().ResourceVersion

	l.r.memories.Clear()                                                          // The manager restarts.
	l.annotateAs("kubectl-annotate", l.pod(1), v1alpha1.AnnotationSkipProtection) // Another annotation moves the entry's time.
	l.passFor(time.Minute)
	const want = `CheckSkipped: Field manager "kubectl-annotate" has set quorate.dev/skip-protection on Pod main-1, ` +
		"which turns off the protection of that object. " +
		"To remove the annotation, run: kubectl annotate -n plant pod/main-1 quorate.dev/skip-protection-"
	if l.events(want) != 1 || strings.Count(logged, `"fieldManager"="kubectl-annotate"`) != 1 || metric(total) != 1 {
		l.fatal(fmt.Sprintf("want one event, log line and count, got the count %v and the log %s", metric(total), logged))
	}
	if l.wantReady(); l.etcd().ResourceVersion != version || metric(since) != float64(setAt.Unix()) {
		l.fatal("the status or the time has changed")
	}

	delete(l.pod(1).Annotations, v1alpha1.AnnotationSkipProtection)
	if l.pass(); l.etcd().Status.Overrides != nil || metric(since) != -1 {
		l.fatal("the override is still in force")
	}
}

func TestOverridesOfEveryKindAreListed(t *testing.T) {
	l := settledLife(t, 3)
	l.edit(func(spec *v1alpha1.EtcdSpec) { spec.Paused = true }) // The simulated apply would drop the annotations.
	l.annotateAs("argocd", l.etcd(), v1alpha1.AnnotationSkipRestartCheck)
	for _, o := range []client.Object{
		l.pod(2), l.pod(0), l.claim(1), one[*appsv1.StatefulSet](l.apiStore, "main"), one[*policyv1.PodDisruptionBudget](l.apiStore, "main"),
		one[*corev1.ConfigMap](l.apiStore, "main-guard"), one[*corev1.Service](l.apiStore, "main"), one[*corev1.Service](l.apiStore, "main-peer"),
	} {
		l.annotateAs("k9s", o, v1alpha1.AnnotationSkipProtection)
	}
	l.passFor(time.Minute)
	var got []string
	for _, o := range l.etcd().Status.Overrides {
		got = append(got, o.Kind+"/"+o.Name+":"+o.FieldManager)
	}
	const want = "Etcd/main:argocd StatefulSet/main:k9s PodDisruptionBudget/main:k9s ConfigMap/main-guard:k9s Service/main:k9s " +
		"Service/main-peer:k9s Pod/main-0:k9s Pod/main-2:k9s PersistentVolumeClaim/data-main-1:k9s"
	if strings.Join(got, " ") != want || l.events(v1alpha1.EventCheckSkipped) != len(got) {
		l.fatal(fmt.Sprintf("the status lists %s", got))
	}
}

func TestOverridesOnUnwatchedObjectsAreListed(t *testing.T) {
	l := settledLife(t, 3)
	l.edit(func(spec *v1alpha1.EtcdSpec) { spec.Paused, spec.NetworkPolicy = true, &v1alpha1.NetworkPolicy{} })
	l.r.Recovery, l.apiStore.listsBackups = true, true
	backup := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Name: "hourly"}}
	backup.Spec.EtcdRef.Name, backup.Spec.IdentityRef.Name = "main", "key"
	put(l.apiStore, backup)
	l.pod(0).Spec.NodeName, l.pod(1).Spec.NodeName = "n1", "n1"
	for name, o := range map[string]client.Object{
		"n1": &corev1.Node{}, "other-node": &corev1.Node{}, "main-members": &networkingv1.NetworkPolicy{},
		"key": &corev1.Secret{}, "other-secret": &corev1.Secret{},
	} {
		o.SetName(name)
		l.annotateAs("k9s", o, v1alpha1.AnnotationSkipProtection)
		put(l.apiStore, o)
	}
	l.passFor(time.Minute)
	var got []string
	for _, o := range l.etcd().Status.Overrides {
		got = append(got, o.Kind+"/"+o.Name)
	}
	const want = "NetworkPolicy/main-members Node/n1 Secret/key"
	if strings.Join(got, " ") != want || l.events(v1alpha1.EventCheckSkipped) != len(got) || l.events("run: kubectl annotate node/n1 ") != 1 {
		l.fatal(fmt.Sprintf("the status lists %s", got))
	}
}

func TestObjectThatIsAnnotatedAndDeletedAtOnceIsReported(t *testing.T) {
	l := settledLife(t, 3)
	before := one[*corev1.Service](l.apiStore, "main")
	after := before.DeepCopy()
	l.annotateAs("kubectl-annotate", after, v1alpha1.AnnotationSkipProtection)
	trimmed, err := cached.Trim(after)
	noError(t, err)
	l.r.overrideWatch().Update(t.Context(), event.UpdateEvent{ObjectOld: before, ObjectNew: trimmed.(*corev1.Service)}, newQueue(t))
	delete(l.apiStore.objects, keyOf(before, before.Name))

	l.edit(func(*v1alpha1.EtcdSpec) {}) // The next reconcile has a status to write, and fails.
	l.r.Client = refusedStatus{l.apiStore, errors.New("the status cannot be written")}
	l.pass()
	l.r.Client = l.apiStore
	l.passFor(time.Minute)
	const want = `"kubectl-annotate" has set quorate.dev/skip-protection on Service main, which turns off the protection of that object. ` +
		"The annotation, the object or its labels have been removed since."
	if l.events(want) != 1 || l.etcd().Status.Overrides != nil {
		l.fatal("want one event, and no override in force")
	}
}

func newQueue(t *testing.T) requestQueue {
	q := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	t.Cleanup(q.ShutDown)
	return q
}

func TestObjectThatLosesItsLabelsWithTheAnnotationIsReported(t *testing.T) {
	for _, isStillCached := range []bool{true, false} {
		l := settledLife(t, 3)
		l.edit(func(spec *v1alpha1.EtcdSpec) { spec.Paused = true })
		pvc, q := l.claim(1), newQueue(t)
		before := pvc.DeepCopy()
		l.annotateAs("kubectl-patch", pvc, v1alpha1.AnnotationSkipProtection)
		if isStillCached {
			delete(pvc.Labels, render.LabelName)
			l.r.overrideWatch().Update(t.Context(), event.UpdateEvent{ObjectOld: before, ObjectNew: pvc}, q)
		} else {
			delete(pvc.Labels, render.LabelManagedBy)
			l.r.overrideWatch().Delete(t.Context(), event.DeleteEvent{Object: before}, q)
		}
		l.passFor(time.Minute)
		if q.Len() != 1 || l.events(`"kubectl-patch" has set quorate.dev/skip-protection on PersistentVolumeClaim data-main-1`) != 1 {
			l.fatal(fmt.Sprintf("still cached: %t; want one reconcile and one event", isStillCached))
		}
	}
}

func TestOverrideIsReportedAfterAFailedReconcile(t *testing.T) {
	l := settledLife(t, 3)
	l.annotateAs("kubectl-annotate", l.pod(1), v1alpha1.AnnotationSkipProtection)
	for range 2 {
		noError(t, l.r.newFeatures(l.etcd().DeepCopy()).reportFailure(t.Context(), status.FailureOf(errors.New("too many pods"))))
	}
	if l.events(v1alpha1.EventCheckSkipped) != 1 || len(l.etcd().Status.Overrides) != 1 {
		l.fatal("want one event, and one override in force")
	}
}
