package webhooks

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/admission/components"
)

// This file builds the objects of an Etcd called orders, and a gate with the product's rules for them.

var noon = time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)

func podName(ordinal int) string { return fmt.Sprintf("orders-%d", ordinal) }

func ordersMeta(name string, isDeleted bool) metav1.ObjectMeta {
	meta := metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID("uid-" + name), Labels: map[string]string{
		"app.kubernetes.io/name": "etcd", "app.kubernetes.io/managed-by": "quorate", "app.kubernetes.io/instance": "orders",
	}}
	if isDeleted {
		meta.DeletionTimestamp = &metav1.Time{Time: noon}
	}
	return meta
}

func memberPod(ordinal int, isReady, isDeleted bool) *corev1.Pod {
	ready := map[bool]corev1.ConditionStatus{true: corev1.ConditionTrue, false: corev1.ConditionFalse}[isReady]
	return &corev1.Pod{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: ordersMeta(podName(ordinal), isDeleted),
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
	}
}

func memberPVC(ordinal int, isDeleted bool) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"},
		ObjectMeta: ordersMeta("data-"+podName(ordinal), isDeleted), Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound},
	}
}

func healthyVoter(ordinal int) v1alpha1.EtcdMember {
	id := v1alpha1.HexID(fmt.Sprintf("a%d", ordinal))
	return v1alpha1.EtcdMember{Name: podName(ordinal), ID: id, Role: v1alpha1.RoleVoter, Healthy: true}
}

func ordersEtcd(replicas int, members ...v1alpha1.EtcdMember) *v1alpha1.Etcd {
	return &v1alpha1.Etcd{
		ObjectMeta: ordersMeta("orders", false), Spec: v1alpha1.EtcdSpec{Replicas: new(int32(replicas))},
		Status: v1alpha1.EtcdStatus{ClusterID: "c1", Members: members},
	}
}

func ordersPDB(allowed int) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{
		ObjectMeta: ordersMeta("orders", false), Status: policyv1.PodDisruptionBudgetStatus{DisruptionsAllowed: int32(allowed)},
	}
}

// liveThrough is the gate's Live on top of a typed reader.
type liveThrough struct {
	Live
	reader client.Reader
}

func (l liveThrough) Get(ctx context.Context, _, namespace, name string) (map[string]any, bool, error) {
	etcd := &v1alpha1.Etcd{}
	if err := l.reader.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, etcd); err != nil {
		return nil, false, client.IgnoreNotFound(err)
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(etcd)
	return object, true, err
}

func (l liveThrough) Select(ctx context.Context, resource, _, _ string) ([]any, error) {
	list, kind := client.ObjectList(&corev1.PodList{}), "Pod"
	if resource == pvcResource {
		list, kind = &corev1.PersistentVolumeClaimList{}, "PersistentVolumeClaim"
	}
	if err := l.reader.List(ctx, list); err != nil {
		return nil, err
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(list)
	items, _ := object["items"].([]any)
	for _, item := range items {
		item.(map[string]any)["kind"] = kind
	}
	return items, err
}

var componentRules = sync.OnceValues(components.Load)

var componentEngine = sync.OnceValues(func() (*cel.Engine, error) {
	catalogue, err := componentRules()
	if err != nil {
		return nil, err
	}
	return cel.New(catalogue, nil)
})

// componentOptions lack the API server.
func componentOptions(t testing.TB) Options {
	t.Helper()
	engine, err := componentEngine()
	if err != nil {
		t.Fatal(err)
	}
	catalogue, _ := componentRules()
	options := newFixture(t).options
	options.Judge, options.Resources, options.Budget = engine, options.Resources.WithBuiltIns(catalogue), time.Hour
	return options
}

func gateOver(t testing.TB, options Options, api client.Client, now time.Time) *Gate {
	t.Helper()
	options.Live, options.Reservations = liveThrough{reader: api}, api
	g, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	g.now = func() time.Time { return now }
	return g
}

// askToDelete sends the review of a deletion to a path of the gate.
func askToDelete(
	ctx context.Context, t testing.TB, g *Gate, path string, object client.Object, isDryRun bool,
) *admissionv1.AdmissionResponse {
	t.Helper()
	resource := "pods"
	if _, isPVC := object.(*corev1.PersistentVolumeClaim); isPVC {
		resource = "persistentvolumeclaims"
	}
	old, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, path, bytes.NewBufferString(reviewOf(fields{
		"resource": fmt.Sprintf(`{"version":"v1","resource":%q}`, resource), "name": fmt.Sprintf("%q", object.GetName()),
		"operation": `"DELETE"`, "object": "null", "oldObject": string(old), "dryRun": fmt.Sprint(isDryRun),
	})))
	request.Header.Set("Content-Type", "application/json")
	recorder := httptest.NewRecorder()
	g.ServeHTTP(recorder, request)
	var review admissionv1.AdmissionReview
	if err := json.Unmarshal(recorder.Body.Bytes(), &review); err != nil || review.Response == nil {
		t.Fatalf("got the answer %s", recorder.Body)
	}
	return review.Response
}
