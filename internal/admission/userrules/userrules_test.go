package userrules

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/cache"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

func newEntry(resource v1alpha1.RuleResource, expression string, operations ...string) entry {
	rule := &v1alpha1.AdmissionRule{
		ObjectMeta: metav1.ObjectMeta{Name: "r", Generation: 2},
		Spec:       v1alpha1.AdmissionRuleSpec{Resource: resource, Expression: expression, Operations: operations, Message: "No."},
	}
	return entry{rule, cel.CompileUserRule(rule)}
}

func TestWebhookRules(t *testing.T) {
	var got []string
	for _, r := range webhookRules([]entry{
		newEntry("etcds", "true"), newEntry("etcds", "true", "UPDATE", "DELETE"), newEntry("etcdoperations", "true", "CREATE"),
		newEntry("talosmachines", "true", "UPDATE", "DELETE"),
	}) {
		got = append(got, fmt.Sprint(r.Operations, r.Resources))
	}
	if want := "[[UPDATE] [etcds talosmachines] [DELETE] [etcds]]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestReadyCondition(t *testing.T) {
	pod := func(name string, ready corev1.ConditionStatus) corev1.Pod {
		return corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}}}
	}
	a, b, starting := pod("a", "True"), pod("b", "True"), pod("c", "False")
	for _, tt := range []struct {
		name, expression string
		generations      map[string]int64
		pods             []corev1.Pod
		routing          error
		want             string
	}{
		{"all replicas", "true", map[string]int64{"a": 2, "b": 2, "deleted": 1}, []corev1.Pod{a, b, starting}, nil, "Enforced"},
		{"outside the cluster", "true", map[string]int64{"laptop": 2}, nil, nil, "Enforced"},
		{"a replica of an older version", "true", map[string]int64{"a": 2}, []corev1.Pod{a, b}, nil, "Loading"},
		{"an older generation", "true", map[string]int64{"a": 2, "b": 1}, []corev1.Pod{a, b}, nil, "Loading"},
		{"only a deleted pod", "true", map[string]int64{"deleted": 2}, []corev1.Pod{starting}, nil, "Loading"},
		{"no webhook configuration", "true", map[string]int64{"a": 2}, []corev1.Pod{a}, errors.New("not found"), "NotRouted"},
		{"a misspelt time zone", "now.getHours('Europe/Berlim') < 17", map[string]int64{"laptop": 2}, nil, nil, "Invalid"},
		{"broken", "1 +", nil, nil, nil, "Invalid"},
	} {
		e := newEntry("etcds", tt.expression)
		for name, generation := range tt.generations {
			e.object.Status.Replicas = append(e.object.Status.Replicas, v1alpha1.RuleReplica{Name: name, ObservedGeneration: generation, Enforced: true})
		}
		if c := readyCondition(e, tt.pods, tt.routing); c.Reason != tt.want || (c.Status == metav1.ConditionTrue) != (tt.want == "Enforced") {
			t.Errorf("%s: got %+v, want the reason %s", tt.name, c, tt.want)
		}
	}
}

func TestStatusListsTheExceptionsInForce(t *testing.T) {
	now := time.Date(2030, time.January, 7, 8, 0, 0, 0, time.UTC)
	rule := &v1alpha1.AdmissionRule{Spec: v1alpha1.AdmissionRuleSpec{Exceptions: []v1alpha1.RuleException{
		{Name: "expired", Expires: metav1.NewTime(now)}, {Name: "launch", Expires: metav1.NewTime(now.Add(1500 * time.Millisecond))},
	}}}
	got := exceptionsInForce(rule, now)
	if len(got) != 1 || got[0].Name != "launch" || !got[0].Expires.Time.Equal(now.Add(time.Second)) {
		t.Errorf("got %+v, want launch, with whole seconds", got)
	}
}

// etcdsOf visits Etcds of the namespace shop, and then skips the namespace heavy.
type etcdsOf map[string]map[string]any

func (specs etcdsOf) Walk(_ context.Context, _, _ string, v kube.Visitor) error {
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		if err := v.Visit("shop", map[string]any{"metadata": map[string]any{"namespace": "shop", "name": name}, "spec": specs[name]}); err != nil {
			v.Skipped("shop", name, err)
			break
		}
	}
	v.Skipped("heavy", "large", errors.New("too large"))
	return nil
}

func TestViolations(t *testing.T) {
	a := &Auditor{Store: &Store{}, Objects: etcdsOf{"a-small": {"replicas": int64(1)}, "b-large": {"replicas": int64(3)}, "empty": {}}}
	const failed = "{shop empty The rule could not be evaluated: no such key: replicas} " +
		"{heavy large The rule could not be evaluated for this object, nor for the rest of its namespace: too large}"
	for expression, want := range map[string]string{
		"self.spec.replicas >= 3":                     "[{shop a-small No. (r)} " + failed + "]",
		"self.spec.replicas >= oldSelf.spec.replicas": "[" + failed + "]",
	} {
		var status v1alpha1.AdmissionRuleStatus
		found, _ := a.audit(t.Context(), []entry{newEntry("etcds", expression)})
		found["r"].report(&status)
		if fmt.Sprint(status.Violations) != want || int(*status.TotalViolations) != len(status.Violations) {
			t.Errorf("%s: got %+v, want %s", expression, status, want)
		}
	}
}

// An update that changes nothing passes such a rule, whatever the real updates did.
func TestRuleAboutChangesClaimsNoZero(t *testing.T) {
	store, cluster := newOneEtcd()
	for expression, wantsCount := range map[string]bool{"self.metadata.name == oldSelf.metadata.name": false, "true": true} {
		var status v1alpha1.AdmissionRuleStatus
		found, _ := (&Auditor{Store: store, Objects: cluster}).audit(t.Context(), []entry{newEntry("etcds", expression, "UPDATE")})
		if found["r"].report(&status); (status.TotalViolations != nil) != wantsCount {
			t.Errorf("%s: got %+v", expression, status)
		}
	}
}

func TestNamespaceHasAShareOfTheAuditsTime(t *testing.T) {
	f := &findings{entry: newEntry("etcds", "true")}
	c := &checker{ctx: t.Context(), store: &Store{}, rules: []*findings{f}, spent: map[string]time.Duration{"slow": namespaceTimeout}}
	defer c.dropReader()
	if slow, other := c.Visit("slow", map[string]any{}), c.Visit("shop", map[string]any{}); !errors.Is(slow, errNamespaceTimeout) || other != nil {
		t.Errorf("got %v for the slow namespace, and %v for another", slow, other)
	}
}

func TestTerminatingRuleIsNotEnforced(t *testing.T) {
	s, rule := &Store{}, &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"resource": "etcds", "expression": "false", "message": "No."}}}
	rule.SetName("r")
	s.markLoaded()
	for _, want := range []cel.Outcome{cel.Deny, cel.Allow} {
		s.put(rule)
		if got := s.Judge(t.Context(), &cel.Request{Operation: cel.Create, Resource: "etcds", Object: map[string]any{}}); got.Outcome != want {
			t.Errorf("got %+v, want %s", got, want)
		}
		rule.SetDeletionTimestamp(new(metav1.Now()))
	}
}

func TestManyNamespaceLabelsAreReadAndNotCached(t *testing.T) {
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{}}}
	for i := range maxCachedLabels + 1 {
		namespace.Labels[fmt.Sprint("l", i)] = ""
	}
	s, cached := &Store{Client: fake.NewClientset(namespace)}, cache.NewStore(cache.MetaNamespaceKeyFunc)
	short, err := onlyLabels(namespace)
	if err = errors.Join(err, cached.Add(short)); err != nil || short.(*corev1.Namespace).Labels != nil {
		t.Fatalf("the cache has %v, %v", short, err)
	}
	s.namespaces.Store(&cached)
	if got, err := s.NamespaceLabels(t.Context(), "shop"); err != nil || !maps.Equal(got, namespace.Labels) {
		t.Errorf("got %v, %v", got, err)
	}
}

// A replica must not serve without the rules, unless the cluster cannot have any.
func TestReadyAfterFailedWatch(t *testing.T) {
	forbidden := apierrors.NewForbidden(Resource.GroupResource(), "", errors.New("no role"))
	for _, tt := range []struct {
		name, served string
		err          error
		wantReady    bool
	}{
		{"no CRD and no permission", "etcds", forbidden, true},
		{"no permission", "admissionrules", forbidden, false},
		{"no API server", "etcds", context.DeadlineExceeded, false},
	} {
		client := fake.NewClientset()
		client.Resources = []*metav1.APIResourceList{{GroupVersion: v1alpha1.GroupVersion.String(), APIResources: []metav1.APIResource{{Name: tt.served}}}}
		s := &Store{Client: client, Log: logr.Discard()}
		s.watchFailed(t.Context(), nil, tt.err)
		if ready, v := s.Ready() == nil, s.Judge(t.Context(), &cel.Request{}); ready != tt.wantReady || (v.Outcome == cel.Allow) != tt.wantReady {
			t.Errorf("%s: ready is %t and the verdict is %s", tt.name, ready, v.Outcome)
		}
	}
}
