package userrules

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/admission/live"
)

// storedRule is an AdmissionRule for Etcds, as the API server returns it.
func storedRule(name, expression string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": "AdmissionRule", "metadata": map[string]any{"name": name},
		"spec": map[string]any{"resource": "etcds", "expression": expression, "message": "No."},
	}}
}

// creationIn returns the outcome and the messages for a new Etcd in the namespace.
func creationIn(t *testing.T, s *Store, namespace string) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	v := s.Judge(ctx, &cel.Request{
		Operation: cel.Create, Resource: "etcds", Namespace: namespace, Object: map[string]any{},
		Cluster: &live.Reader{Context: ctx, Objects: s.Live, Labels: s.NamespaceLabels},
	})
	got := string(v.Outcome)
	for _, f := range v.Findings {
		got += ": " + f.Message
	}
	return got
}

func TestVerdictsFollowTheWatchedRules(t *testing.T) {
	client, events := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), storedRule("first", "false")), watch.NewRaceFreeFake()
	client.PrependWatchReactor("*", clienttesting.DefaultWatchReactor(events, nil))
	s, ended := &Store{Dynamic: client}, make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() { ended <- s.Run(ctx) }()
	for _, step := range []struct {
		name   string
		change func()
		want   string
	}{
		{"the first list", func() {}, "deny: No. (first)"},
		{"a new rule", func() { events.Add(storedRule("second", "false")) }, "deny: No. (first): No. (second)"},
		{"a changed rule", func() { events.Modify(storedRule("first", "true")) }, "deny: No. (second)"},
		{"a deleted rule", func() { events.Delete(storedRule("second", "false")) }, "allow"},
	} {
		step.change()
		for _, changed := s.snapshot(); creationIn(t, s, "shop") != step.want; _, changed = s.snapshot() {
			select {
			case <-changed:
			case err := <-ended:
				t.Fatalf("%s: got %q, want %q; the store has ended with %v", step.name, creationIn(t, s, "shop"), step.want, err)
			}
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// Without the signal, the requests that a new rule needs would pass until the next periodic pass routes them.
func TestChangeWakesTheLoops(t *testing.T) {
	s := &Store{}
	_, changed := s.snapshot()
	s.put(storedRule("r", "false"))
	select {
	case <-changed:
	default:
		t.Error("the new rule was not signaled")
	}
}

func TestRulesOutlastAFailedWatchButNotTheirCRD(t *testing.T) {
	notFound := apierrors.NewNotFound(Resource.GroupResource(), "")
	for _, tt := range []struct {
		name, served string
		err          error
		want         string
	}{
		{"no CRD", "etcds", notFound, "allow"},
		{"the CRD is still served", "admissionrules", notFound, "deny: No. (r)"},
		{"no API server", "etcds", context.DeadlineExceeded, "deny: No. (r)"},
	} {
		client := fake.NewClientset()
		client.Resources = []*metav1.APIResourceList{
			{GroupVersion: v1alpha1.GroupVersion.String(), APIResources: []metav1.APIResource{{Name: tt.served}}},
		}
		s := &Store{Client: client}
		s.put(storedRule("r", "false"))
		s.markLoaded()
		s.watchFailed(t.Context(), nil, tt.err)
		if got := creationIn(t, s, "shop"); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestNamespaceSelector(t *testing.T) {
	s := &Store{Client: fake.NewClientset(
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"tier": "production"}}},
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "lab", Labels: map[string]string{"tier": "test"}}},
	)}
	rule := storedRule("r", "false")
	rule.Object["spec"].(map[string]any)["namespaceSelector"] = map[string]any{"matchLabels": map[string]any{"tier": "production"}}
	s.put(rule)
	s.markLoaded()
	for namespace, want := range map[string]string{
		"shop": "deny: No. (r)",
		"lab":  "allow",
		"gone": string(cel.RuleError) + `: read the labels of namespace gone: get namespace gone: namespaces "gone" not found`,
	} {
		if got := creationIn(t, s, namespace); got != want {
			t.Errorf("%s: got %q, want %q", namespace, got, want)
		}
	}
}
