package webhooks

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/resources"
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
		Spec:   corev1.PodSpec{NodeName: memberNode(ordinal).Name},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
	}
}

func memberPVC(ordinal int, isDeleted bool) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"},
		ObjectMeta: ordersMeta("data-"+podName(ordinal), isDeleted), Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound},
		Spec: corev1.PersistentVolumeClaimSpec{VolumeName: memberVolume(ordinal).Name},
	}
}

// silentPod is the pod of a member whose kubelet has just been found silent.
func silentPod(ordinal int) *corev1.Pod {
	pod := memberPod(ordinal, false, false)
	pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(noon)
	return pod
}

func memberNode(ordinal int) *corev1.Node {
	name := fmt.Sprint("node-", ordinal)
	return &corev1.Node{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name)},
	}
}

func memberVolume(ordinal int) *corev1.PersistentVolume {
	name := fmt.Sprint("disk-", ordinal)
	return &corev1.PersistentVolume{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolume"},
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID("uid-" + name), Labels: map[string]string{v1alpha1.LabelMemberOf: "orders"}},
		Spec:       corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "ns", Name: "data-" + podName(ordinal)}},
		Status:     corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound},
	}
}

func healthyVoter(ordinal int) v1alpha1.EtcdMember {
	id := v1alpha1.HexID(fmt.Sprintf("a%d", ordinal))
	return v1alpha1.EtcdMember{Name: podName(ordinal), ID: id, Role: v1alpha1.RoleVoter, Healthy: true}
}

func ordersEtcd(replicas int) *v1alpha1.Etcd {
	return &v1alpha1.Etcd{
		ObjectMeta: ordersMeta("orders", false), Spec: v1alpha1.EtcdSpec{Replicas: new(int32(replicas))},
		Status: v1alpha1.EtcdStatus{ClusterID: "c1"},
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

func (l liveThrough) Get(ctx context.Context, resource, namespace, name string) (map[string]any, bool, error) {
	typed := map[string]client.Object{
		"etcds": &v1alpha1.Etcd{}, nodeResource: &corev1.Node{}, volumeResource: &corev1.PersistentVolume{}, podResource: &corev1.Pod{},
		pvcResource: &corev1.PersistentVolumeClaim{}, statefulSetResource: &appsv1.StatefulSet{}, "externaletcds": &v1alpha1.ExternalEtcd{},
	}[resource]
	if err := l.reader.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, typed); err != nil {
		return nil, false, client.IgnoreNotFound(err)
	}
	if kind := resources.BuiltIns()[resource].Kind; !kind.Empty() {
		typed.GetObjectKind().SetGroupVersionKind(kind)
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	return object, true, err
}

func (l liveThrough) List(ctx context.Context, _, namespace string) ([]any, error) {
	list := &v1alpha1.ExternalEtcdList{}
	if err := l.reader.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, err
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(list)
	items, _ := object["items"].([]any)
	return items, err
}

func (l liveThrough) PodsOnNode(ctx context.Context, node, namespace, selector string) ([]any, error) {
	pods, err := l.Select(ctx, podResource, namespace, selector)
	wanted, parseErr := labels.Parse(selector)
	return slices.DeleteFunc(pods, func(item any) bool {
		pod := unstructured.Unstructured{Object: item.(map[string]any)}
		name, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName")
		return name != node || !wanted.Matches(labels.Set(pod.GetLabels()))
	}), errors.Join(err, parseErr)
}

func (l liveThrough) Select(ctx context.Context, resource, namespace, _ string) ([]any, error) {
	list, kind := client.ObjectList(&corev1.PodList{}), "Pod"
	if resource == pvcResource {
		list, kind = &corev1.PersistentVolumeClaimList{}, "PersistentVolumeClaim"
	}
	if err := l.reader.List(ctx, list, client.InNamespace(namespace)); err != nil {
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
	options.Live, options.Pods, options.Reservations = liveThrough{reader: api}, liveThrough{reader: api}, api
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
	return askToChange(ctx, t, g, path, object, nil, isDryRun)
}

// askToTaint sends the review of a new NoExecute taint.
func askToTaint(ctx context.Context, t testing.TB, g *Gate, node *corev1.Node) *admissionv1.AdmissionResponse {
	t.Helper()
	tainted := node.DeepCopy()
	tainted.Spec.Taints = []corev1.Taint{{Key: "example.com/repair", Effect: corev1.TaintEffectNoExecute}}
	return askToChange(ctx, t, g, Path, node, tainted, false)
}

// askToChange sends the review of an update, or of a deletion if after is nil.
func askToChange(
	ctx context.Context, t testing.TB, g *Gate, path string, before, after client.Object, isDryRun bool,
) *admissionv1.AdmissionResponse {
	t.Helper()
	resource, operation := strings.ToLower(reflect.TypeOf(before).Elem().Name())+"s", `"UPDATE"`
	if after == nil {
		operation = `"DELETE"`
	}
	old, oldErr := json.Marshal(before)
	changed, err := json.Marshal(after)
	if err := errors.Join(oldErr, err); err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequestWithContext(ctx, http.MethodPost, path, bytes.NewBufferString(reviewOf(fields{
		"resource": fmt.Sprintf(`{"version":"v1","resource":%q}`, resource), "name": fmt.Sprintf("%q", before.GetName()),
		"namespace": fmt.Sprintf("%q", before.GetNamespace()),
		"operation": operation, "object": string(changed), "oldObject": string(old), "dryRun": fmt.Sprint(isDryRun),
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
