package manager

import (
	"bytes"
	"errors"
	"testing"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/quorate/quorate/internal/admission/components"
)

func TestComponentWebhooksWaitForTheLastOldManager(t *testing.T) {
	o := Defaults()
	o.Log = logr.Discard()
	pod := func(name, hash string, phase corev1.PodPhase) *corev1.Pod {
		labels := map[string]string{"app.kubernetes.io/name": "quorate", "app.kubernetes.io/component": "manager", "pod-template-hash": hash}
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: o.Namespace, Name: name, Labels: labels}, Status: corev1.PodStatus{Phase: phase}}
	}
	kube := fake.NewClientset(pod("new", "b", corev1.PodRunning), pod("old", "a", corev1.PodRunning), pod("evicted", "a", corev1.PodFailed),
		&admissionregistrationv1.ValidatingWebhookConfiguration{
			ObjectMeta: metav1.ObjectMeta{Name: o.Configuration},
			Webhooks:   []admissionregistrationv1.ValidatingWebhook{{Name: "gate.quorate.dev"}, {Name: "components.quorate.dev"}, {Name: "scale.components.quorate.dev"}},
		})
	i, err := newInstallation(o, kube)
	if err != nil {
		t.Fatal(err)
	}
	ruleCounts := func() (counts [3]int) {
		t.Helper()
		if err := i.activate(t.Context()); err != nil {
			t.Fatal(err)
		}
		live, err := kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(t.Context(), o.Configuration, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for n, w := range live.Webhooks {
			counts[n] = len(w.Rules)
		}
		return counts
	}
	if got := ruleCounts(); got != [3]int{} {
		t.Errorf("beside an old manager the webhooks have %v rules, want none", got)
	}
	if err := kube.CoreV1().Pods(o.Namespace).Delete(t.Context(), "old", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if got, want := ruleCounts(), [3]int{0, 9, 1}; got != want {
		t.Errorf("the webhooks have %v rules, want %v", got, want)
	}
	kube.ClearActions()
	ruleCounts()
	for _, action := range kube.Actions() {
		if action.GetVerb() != "get" {
			t.Errorf("active webhooks are only read, but got %v", action)
		}
	}
}

func TestRefusedWebhookForNodesLeavesTheOthersActive(t *testing.T) {
	o := Defaults()
	o.Log = logr.Discard()
	kube := fake.NewClientset(&admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: o.Configuration},
		Webhooks:   []admissionregistrationv1.ValidatingWebhook{{Name: components.NodeWebhook}, {Name: "components.quorate.dev"}},
	})
	refusal := errors.New("this platform allows no webhook for Nodes")
	kube.PrependReactor("patch", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		return bytes.Contains(action.(clienttesting.PatchAction).GetPatch(), []byte(`"nodes"`)), nil, refusal
	})
	i, err := newInstallation(o, kube)
	if err != nil {
		t.Fatal(err)
	}
	if err := i.activate(t.Context()); !errors.Is(err, refusal) {
		t.Errorf("got %v, want the refusal", err)
	}
	live, err := kube.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(t.Context(), o.Configuration, metav1.GetOptions{})
	if err != nil || len(live.Webhooks[1].Rules) == 0 {
		t.Errorf("the webhook for pods has no rules: %v", err)
	}
}
