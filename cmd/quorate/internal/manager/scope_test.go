package manager

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kubefake "k8s.io/client-go/kubernetes/fake"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd"
)

func TestListsStayWithinTheManagersScope(t *testing.T) {
	scheme, err := etcd.Scheme()
	if err != nil {
		t.Fatal(err)
	}
	builder := fake.NewClientBuilder().WithScheme(scheme)
	for _, namespace := range []string{"a", "b", "c"} {
		name := metav1.ObjectMeta{Namespace: namespace, Name: "main"}
		builder.WithObjects(&v1alpha1.Etcd{ObjectMeta: name}, &v1alpha1.TalosEtcdBackup{ObjectMeta: name})
	}
	api := builder.Build()
	for _, c := range []struct {
		options        Options
		etcds, backups int
	}{
		{Options{}, 3, 3},
		{Options{WatchNamespaces: []string{"a", "c"}}, 2, 2},
		{Options{DisableEtcd: true}, 0, 3},
		{Options{DisableTalos: true, WatchNamespaces: []string{"b"}}, 1, 0},
	} {
		r, etcds, backups := scopedReader{api, c.options}, &v1alpha1.EtcdList{}, &v1alpha1.TalosEtcdBackupList{}
		if r.List(t.Context(), etcds) != nil || r.List(t.Context(), backups) != nil || len(etcds.Items) != c.etcds || len(backups.Items) != c.backups {
			t.Errorf("%+v: got %d Etcds and %d backups", c, len(etcds.Items), len(backups.Items))
		}
	}
}

// startingServer refuses every list, as an API server does before it has loaded the roles.
type startingServer struct{ client.Reader }

func (startingServer) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return apierrors.NewForbidden(schema.GroupResource{}, "", nil)
}

func TestStartingAPIServerDisablesNoBackups(t *testing.T) {
	for i, o := range []Options{{}, {DisableEtcd: true}, {DisableEtcd: true, DisableTalos: true, Role: RoleExternalBackups}} {
		c := &controllers{options: o}
		if _, err := c.readsKinds(t.Context(), scopedReader{startingServer{}, o}, "", &v1alpha1.ExternalEtcdBackupList{}); err == nil {
			t.Errorf("case %d: the controllers would start without ExternalEtcdBackups", i)
		}
	}
}

func TestManagerIsReadyOnceTheWebhookHasBeen(t *testing.T) {
	pod := func(component string, ready corev1.ConditionStatus) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: component, Namespace: DefaultNamespace, Labels: map[string]string{"app.kubernetes.io/name": "quorate", componentLabel: component}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		}
	}
	kube := kubefake.NewClientset(pod("manager", corev1.ConditionTrue), pod("webhook", corev1.ConditionFalse))
	ready := onceWebhookIsReady(kube, DefaultNamespace)
	for i, step := range []struct {
		webhook corev1.ConditionStatus
		want    bool
	}{{corev1.ConditionFalse, false}, {corev1.ConditionTrue, true}, {corev1.ConditionFalse, true}} {
		if _, err := kube.CoreV1().Pods(DefaultNamespace).UpdateStatus(t.Context(), pod("webhook", step.webhook), metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := ready(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz", nil)); (err == nil) != step.want {
			t.Errorf("step %d: got %v", i, err)
		}
	}
}
