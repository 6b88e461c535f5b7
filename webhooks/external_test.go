package webhooks

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/reservation"
)

// chart is a StatefulSet called orders, with an ExternalEtcd. Its pods have no probe, so they are always ready.
type chart struct {
	*orders
	external *v1alpha1.ExternalEtcd
	pods     []*corev1.Pod
	// isUp says which members really serve.
	isUp []bool
	// notices are those that the manager has answered. onNotice changes the status of that answer.
	notices  []v1alpha1.ExternalEtcdNotice
	onNotice func()
}

// managed is an API server beside a manager that answers each notice at once.
type managed struct {
	client.Client
	chart *chart
}

func (m managed) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	defer m.answer(o)
	return m.Client.Create(ctx, o, options...)
}

func (m managed) Update(ctx context.Context, o client.Object, options ...client.UpdateOption) error {
	defer m.answer(o)
	return m.Client.Update(ctx, o, options...)
}

func (m managed) answer(o client.Object) {
	notice, status := reservation.NoticeIn(o.(*coordinationv1.Lease)), &m.chart.external.Status
	if notice == nil || status.Notice != nil && status.Notice.ID == notice.ID {
		return
	}
	m.chart.notices = append(m.chart.notices, *notice)
	notice.Checked, status.Notice = true, notice
	if m.chart.onNotice != nil {
		m.chart.onNotice()
	}
	if err := m.Client.Update(m.chart.t.Context(), m.chart.external); err != nil {
		m.chart.t.Error(err)
	}
}

func newChart(t *testing.T, size int, action v1alpha1.ExternalEtcdAction) *chart {
	t.Helper()
	c := &chart{orders: newOrders(t, 0, false), pods: make([]*corev1.Pod, size), isUp: make([]bool, size)}
	c.external = &v1alpha1.ExternalEtcd{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "milvus", UID: "uid-milvus"},
		Spec:       v1alpha1.ExternalEtcdSpec{StatefulSetRef: v1alpha1.LocalRef{Name: "orders"}, Action: action},
		Status: v1alpha1.ExternalEtcdStatus{
			StatefulSet: &v1alpha1.ExternalStatefulSet{Replicas: int32(size), Selector: "app=etcd", ClaimTemplates: []string{"data"}},
		},
	}
	c.create(c.external, &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "orders", UID: "uid-set"}, Spec: appsv1.StatefulSetSpec{Replicas: new(int32(size))},
	})
	for i := range size {
		c.create(memberPVC(i, false), memberNode(i), memberVolume(i))
		c.createPod(i, "first")
		c.isUp[i] = true
	}
	c.refreshStatus()
	return c
}

func (c *chart) create(objects ...client.Object) {
	c.t.Helper()
	for _, object := range objects {
		if err := c.Client.Create(c.t.Context(), object); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *chart) createPod(ordinal int, incarnation string) {
	pod := memberPod(ordinal, true, false)
	pod.UID, pod.Labels = types.UID(pod.Name+"-"+incarnation), map[string]string{appsv1.StatefulSetPodNameLabel: pod.Name}
	c.create(pod.DeepCopy())
	c.pods[ordinal] = pod
}

// refreshStatus does what the controller does.
func (c *chart) refreshStatus() {
	c.t.Helper()
	c.external.Status.Members, c.external.Status.MembersCheckedAt = nil, metav1.NewTime(c.now)
	c.external.Status.Pods, c.external.Status.PodsCheckedAt = nil, metav1.NewTime(c.now)
	for i, pod := range c.pods {
		answer := v1alpha1.ExternalEtcdPod{Name: pod.Name, UID: pod.UID, Answer: v1alpha1.AnswerNone, Steady: true}
		m := v1alpha1.ExternalEtcdMember{EtcdMember: healthyVoter(i), Pod: podName(i), PVCs: []string{"data-" + podName(i)}}
		if m.Healthy = c.isUp[i]; m.Healthy {
			m.PodUID, answer.Answer = pod.UID, v1alpha1.AnswerMember
		}
		c.external.Status.Pods = append(c.external.Status.Pods, answer)
		c.external.Status.Members = append(c.external.Status.Members, m)
	}
	if err := c.Client.Update(c.t.Context(), c.external); err != nil {
		c.t.Fatal(err)
	}
}

func (c *chart) ask(review fields) *admissionv1.AdmissionResponse {
	c.t.Helper()
	review["namespace"] = `"ns"`
	request := httptest.NewRequestWithContext(c.t.Context(), http.MethodPost, ExternalPath, bytes.NewBufferString(reviewOf(review)))
	request.Header.Set("Content-Type", "application/json")
	recorder := httptest.NewRecorder()
	gateOver(c.t, c.options, managed{c.orders, c}, c.now).ServeHTTP(recorder, request)
	var answer admissionv1.AdmissionReview
	if err := json.Unmarshal(recorder.Body.Bytes(), &answer); err != nil || answer.Response == nil {
		c.t.Fatalf("got the answer %s", recorder.Body)
	}
	return answer.Response
}

func (c *chart) evict(pod, deleteOptions string) *admissionv1.AdmissionResponse {
	c.t.Helper()
	return c.ask(fields{
		"resource": `{"version":"v1","resource":"pods"}`, "subResource": `"eviction"`, "operation": `"CREATE"`, "name": fmt.Sprintf("%q", pod),
		"object": `{"apiVersion":"policy/v1","kind":"Eviction","deleteOptions":` + deleteOptions + `}`, "oldObject": "null",
	})
}

func (c *chart) scale(uid string, replicas int) *admissionv1.AdmissionResponse {
	c.t.Helper()
	const scale = `{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"uid":%q},"spec":{"replicas":%d}}`
	return c.ask(fields{
		"resource": `{"group":"apps","version":"v1","resource":"statefulsets"}`, "subResource": `"scale"`, "operation": `"UPDATE"`,
		"name": `"orders"`, "object": fmt.Sprintf(scale, uid, replicas), "oldObject": fmt.Sprintf(scale, uid, len(c.pods)),
	})
}

func (c *chart) askToDelete(object client.Object) *admissionv1.AdmissionResponse {
	c.t.Helper()
	path := ExternalPath
	if _, isNode := object.(*corev1.Node); isNode {
		path = Path
	}
	return askToDelete(c.t.Context(), c.t, gateOver(c.t, c.options, c.orders, c.now), path, object, false)
}

func (c *chart) wantAdmitted(response *admissionv1.AdmissionResponse) {
	c.t.Helper()
	if !response.Allowed {
		c.t.Fatalf("the request is refused: %s", response.Result.Message)
	}
}

func (c *chart) wantRefused(response *admissionv1.AdmissionResponse, text string) {
	c.t.Helper()
	if response.Allowed || !strings.Contains(response.Result.Message, text) {
		c.t.Fatalf("got %v, want a refusal with %q", response, text)
	}
}

func (c *chart) leases() []coordinationv1.Lease {
	var leases coordinationv1.LeaseList
	if err := c.List(c.t.Context(), &leases); err != nil {
		c.t.Fatal(err)
	}
	return leases.Items
}

func TestEvictionOfAChartsPodIsReservedAndRefusedWith429(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	c.wantAdmitted(c.evict("orders-0", `{"dryRun":["All"]}`))
	c.wantAdmitted(c.evict("orders-7", "null"))
	if leases := c.leases(); len(leases) > 0 {
		t.Fatalf("a dry run or a missing pod has reserved %v", leases)
	}
	c.wantAdmitted(c.evict("orders-0", "null"))
	response := c.evict("orders-1", "null")
	c.wantRefused(response, "The eviction of pod orders-0 was admitted")
	if r := response.Result; r.Code != http.StatusTooManyRequests || !strings.HasPrefix(r.Message, "Deleting pod orders-1 is refused") {
		t.Errorf("got the code %d and the message %q", r.Code, r.Message)
	}
	if owner := c.leases()[0].OwnerReferences[0]; owner.Kind != "ExternalEtcd" || owner.Name != "milvus" || owner.UID != "uid-milvus" {
		t.Errorf("the Lease has the owner %v", owner)
	}
}

func TestEvictionsThatAPDBKeepsRefusingDoNotBlockTheDrain(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	for range 20 {
		c.wantAdmitted(c.evict("orders-0", "null"))
		c.now = c.now.Add(reservation.Lifetime / 2)
		c.refreshStatus()
		c.wantAdmitted(askToDelete(t.Context(), t, gateOver(t, c.options, c.orders, c.now), ExternalPath, c.pods[0], true))
	}
}

func TestSmallerStatefulSetCannotTakeOverThePods(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	c.mustDelete(&appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "orders"}})
	create := func(replicas int) *admissionv1.AdmissionResponse {
		const set = `{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"namespace":"ns","name":"orders"},"spec":{"replicas":%d}}`
		return c.ask(fields{
			"resource": `{"group":"apps","version":"v1","resource":"statefulsets"}`, "operation": `"CREATE"`, "name": `"orders"`,
			"object": fmt.Sprintf(set, replicas), "oldObject": "null",
		})
	}
	c.wantRefused(create(1), "would keep 1 of 3 voters")
	c.wantAdmitted(create(3))
}

func TestStrictestOfSeveralExternalEtcdsDecides(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	warning, unknown := c.external.DeepCopy(), c.external.DeepCopy()
	warning.Name, warning.ResourceVersion, warning.Spec.Action = "a", "", v1alpha1.ExternalWarn
	unknown.Name, unknown.ResourceVersion, unknown.Status.MembersCheckedAt = "b", "", metav1.Time{}
	c.create(warning, unknown)
	if response := c.askToDelete(c.pods[0]); !response.Allowed || len(response.Warnings) > 0 {
		t.Errorf("got %v, want the verdict of only one ExternalEtcd", response)
	}
	c.wantRefused(c.askToDelete(c.pods[1]), "ExternalEtcd milvus would lose its quorum")
}

func TestEveryKindOfRequestForAChartTakesTurns(t *testing.T) {
	requests := map[string]func(c *chart, ordinal int) *admissionv1.AdmissionResponse{
		"pod":      func(c *chart, i int) *admissionv1.AdmissionResponse { return c.askToDelete(c.pods[i]) },
		"PVC":      func(c *chart, i int) *admissionv1.AdmissionResponse { return c.askToDelete(memberPVC(i, false)) },
		"volume":   func(c *chart, i int) *admissionv1.AdmissionResponse { return c.askToDelete(memberVolume(i)) },
		"Node":     func(c *chart, i int) *admissionv1.AdmissionResponse { return c.askToDelete(memberNode(i)) },
		"eviction": func(c *chart, i int) *admissionv1.AdmissionResponse { return c.evict(podName(i), "null") },
	}
	for name, request := range requests {
		t.Run(name, func(t *testing.T) {
			c := newChart(t, 3, v1alpha1.ExternalDeny)
			c.wantAdmitted(request(c, 0))
			c.wantRefused(c.scale("uid-set", 2), "orders-0 was admitted")

			c = newChart(t, 3, v1alpha1.ExternalDeny)
			c.wantAdmitted(c.scale("uid-set", 2))
			c.wantRefused(request(c, 0), "A scale-down that stops pod orders-2 was admitted")
		})
	}
}

func TestForgedScaleReservesNothing(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	c.wantAdmitted(c.scale("guessed", 2))
	if leases := c.leases(); len(leases) > 0 {
		t.Errorf("got the Leases %v", leases)
	}
}

func TestExternalEtcdThatWarnsRefusesAndReservesNothing(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalWarn)
	c.isUp[2] = false
	c.refreshStatus()
	for rule, response := range map[string]*admissionv1.AdmissionResponse{
		"member-needed": c.evict("orders-0", "null"), "node-needed": c.askToDelete(memberNode(0)), "scale-down-keeps-quorum": c.scale("uid-set", 0),
	} {
		c.wantAdmitted(response)
		if len(response.Warnings) != 1 || !strings.HasSuffix(response.Warnings[0], "("+rule+")") || response.AuditAnnotations["warnings"] != rule {
			t.Errorf("got the warnings %q and the audit annotations %v, want %s in both", response.Warnings, response.AuditAnnotations, rule)
		}
	}
	c.wantAdmitted(c.askToDelete(c.pods[2]))
	if leases := c.leases(); len(leases) > 0 {
		t.Errorf("got the Leases %v", leases)
	}
}

func TestExternalEtcdProtectsOnlyItsOwnObjects(t *testing.T) {
	c := newChart(t, 3, v1alpha1.ExternalDeny)
	c.isUp[2] = false
	c.refreshStatus()
	c.wantRefused(c.askToDelete(c.pods[0]), "(member-needed)")
	for _, key := range []client.ObjectKey{
		{Namespace: "other", Name: "orders-0"}, {Namespace: "ns", Name: "orders-client"}, {Namespace: "ns", Name: "orders-backup-0"},
	} {
		pod := c.pods[0].DeepCopy()
		pod.Namespace, pod.Name = key.Namespace, key.Name
		c.wantAdmitted(c.askToDelete(pod))
	}
	c.mustDelete(c.external)
	c.wantAdmitted(c.askToDelete(c.pods[0]))
}

// The status lags at random, new pods are ready at once, and an admitted request takes effect at any later step.
func TestNoHistoryOfAChartLosesTheQuorum(t *testing.T) {
	admitted := 0
	for seed := range uint64(8) {
		random, size := rand.New(rand.NewPCG(seed, 0)), 3+2*int(seed%2)
		c := newChart(t, size, v1alpha1.ExternalDeny)
		isDoomed, history := make([]bool, size), []string{}
		for step := range 120 {
			i := random.IntN(size)
			action := []string{"delete", "evict", "delete node", "stop", "stop", "start", "start", "status"}[random.IntN(8)]
			history = append(history, fmt.Sprint(action, " ", i))
			var response *admissionv1.AdmissionResponse
			switch action {
			case "delete":
				response = c.askToDelete(c.pods[i])
			case "evict":
				response = c.evict(podName(i), "null")
			case "delete node":
				response = c.askToDelete(memberNode(i))
			case "stop":
				if isDoomed[i] {
					c.mustDelete(c.pods[i])
					c.createPod(i, fmt.Sprint(step))
					c.isUp[i], isDoomed[i] = false, false
				}
			case "start":
				c.isUp[i] = true
			case "status":
				c.now = c.now.Add(time.Second)
				c.refreshStatus()
			}
			if response != nil && response.Allowed {
				isDoomed[i], admitted = true, admitted+1
			}
			if err := checkServing(c.isUp); err != nil {
				t.Fatalf("seed %d: %v after %s", seed, err, strings.Join(history, ", "))
			}
		}
	}
	if admitted < 100 {
		t.Errorf("only %d requests were admitted", admitted)
	}
}

func checkServing(isUp []bool) error {
	if strings.Count(fmt.Sprint(isUp), "true") <= len(isUp)/2 {
		return errors.New("the quorum is lost")
	}
	return nil
}
