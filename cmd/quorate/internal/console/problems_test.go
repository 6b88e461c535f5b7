package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestProblemIsShownOnce(t *testing.T) {
	const (
		quorum = "0 of 3 members respond"
		disk   = "The volume of orders-1 is full"
		bucket = "Cannot reach bucket backups"
	)
	no := func(kind, reason, message string) metav1.Condition {
		return metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: message}
	}
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "orders", UID: "e-1"}}
	e.Status.ClusterID, e.Status.Conditions = "c1", []metav1.Condition{
		no(v1alpha1.ConditionQuorate, v1alpha1.ReasonNoQuorum, quorum+". Check the pods."),
		no(v1alpha1.ConditionReady, v1alpha1.ReasonBlocked, quorum),
		{Type: v1alpha1.ConditionStalled, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonNoQuorum, Message: quorum + ". Check the pods."},
	}
	e.Status.LastErrors = []v1alpha1.LastError{{Code: "ERR_LIST_MEMBERS", Description: quorum}, {Code: "ERR_DISK", Description: disk}}
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Name: "hourly"}, Spec: v1alpha1.EtcdBackupSpec{EtcdRef: v1alpha1.LocalRef{Name: e.Name}}}
	b.Status.Conditions = []metav1.Condition{no(v1alpha1.ConditionReady, v1alpha1.ReasonStoreUnreachable, bucket+".")}
	objects := []client.Object{e, b}
	objects = append(objects, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: "a"}, Type: corev1.EventTypeWarning, Message: "An earlier problem.",
		InvolvedObject: corev1.ObjectReference{UID: e.UID},
	})
	scheme := runtime.NewScheme()
	must(t, v1alpha1.AddToScheme(scheme))
	must(t, corev1.AddToScheme(scheme))
	s := testServer(t)
	s.kube = fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).
		WithIndex(&corev1.Event{}, "involvedObject.apiVersion", func(client.Object) []string { return []string{v1alpha1.GroupVersion.String()} }).Build()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.SetPathValue("name", e.Name)
	p, err := s.etcd(r)
	must(t, err)

	html := s.render(p.Template, "content", p.Body)
	top, rest, _ := strings.Cut(html, `<div id="columns"`)
	for _, problem := range []string{quorum, disk, bucket} {
		if strings.Count(top, problem) != 1 || strings.Contains(rest, problem) {
			t.Errorf("%q is not shown exactly once, at the top:\n%s", problem, html)
		}
	}
	for _, want := range []string{
		"Stalled", "Not quorate", "Not ready", "ERR_LIST_MEMBERS", "ERR_DISK", "Backup hourly is failing",
		"See “Not quorate” above.", "An earlier problem.",
	} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
	data, err := json.Marshal(p.data)
	must(t, err)
	if got := strings.Count(string(data), quorum); got != 4 {
		t.Errorf("the JSON has the message %d times, want it in three conditions and one error: %s", got, data)
	}
}

func TestRefusalIsShownOnce(t *testing.T) {
	refused := choice{Refused: []string{"first reason", "second reason"}}
	for _, choices := range [][]choice{{refused}, {refused, {Current: true}}} {
		html := testServer(t).render("change", "content", &changeDialog{Choices: choices, Errors: []string{"first reason"}})
		if strings.Count(html, "first reason") != 1 || strings.Count(html, "second reason") != 1 {
			t.Errorf("each reason must be shown once:\n%s", html)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
