package userrules

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	dynamicfake "k8s.io/client-go/dynamic/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// oneEtcd is a cluster with the Etcd shop/orders. Reading any list takes until the deadline.
type oneEtcd struct {
	kube.Reader
	etcds dynamic.ResourceInterface
}

func (c oneEtcd) Get(ctx context.Context, _, _, name string) (map[string]any, bool, error) {
	found, err := c.etcds.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, false, err
	}
	return found.Object, true, nil
}

func (oneEtcd) List(ctx context.Context, _, _ string) ([]any, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (c oneEtcd) Walk(ctx context.Context, _, _ string, v kube.Visitor) error {
	object, _, err := c.Get(ctx, "", "", "orders")
	if err != nil {
		return err
	}
	return v.Visit("shop", object)
}

func newOneEtcd() (*Store, oneEtcd) {
	client := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": "Etcd", "metadata": map[string]any{"namespace": "shop", "name": "orders"},
		"status": map[string]any{"conditions": []any{map[string]any{"type": "Ready", "status": "True", "message": "Ready."}}},
	}})
	cluster := oneEtcd{etcds: client.Resource(v1alpha1.GroupVersion.WithResource("etcds")).Namespace("shop")}
	store := &Store{Dynamic: client, Live: cluster}
	store.CRDs = []*apiextensionsv1.CustomResourceDefinition{{}}
	store.CRDs[0].Spec.Names.Plural = "etcds"
	return store, cluster
}

func TestOwnerSeesViolationsUntilTheyEnd(t *testing.T) {
	const again = " The AdmissionRules are checked again every minute.]"
	store, cluster := newOneEtcd()
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	a := &Auditor{Store: store, Objects: cluster, Metrics: metrics}
	for _, step := range []struct {
		name   string
		change func()
		want   string
		series int
	}{
		{"a violated rule", func() { store.put(storedRule("a", "false")) }, "[Ready. No. (a)" + again, 1},
		{"a second one", func() { store.put(storedRule("b", "false")) }, "[Ready. No. (a) No. (b)" + again, 2},
		{"a relaxed rule", func() { store.put(storedRule("a", "true")) }, "[Ready. No. (b)" + again, 1},
		{"the rules are deleted while no manager runs", func() {
			clear(store.entries)
			a = &Auditor{Store: store, Objects: cluster, Metrics: metrics}
		}, "[Ready.]", 0},
	} {
		step.change()
		entries, _ := store.snapshot()
		if err := a.reportViolations(t.Context(), entries); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		object, _, _ := cluster.Get(t.Context(), "", "", "orders")
		all, _, _ := unstructured.NestedSlice(object, "status", "conditions")
		var messages []any
		for _, c := range all {
			messages = append(messages, c.(map[string]any)["message"])
		}
		if got, series := fmt.Sprint(messages), testutil.CollectAndCount(metrics.violations); got != step.want || series != step.series {
			t.Errorf("%s: got %s and %d series, want %s and %d", step.name, got, series, step.want, step.series)
		}
	}
}

func TestConditionNamesEachRuleWithinItsLimit(t *testing.T) {
	var violations []ruleMessage
	for i := range 500 {
		violations = append(violations, ruleMessage{fmt.Sprint("r", i), strings.Repeat("x", 5000)})
	}
	const want = "x (r2) It also violates r3, r4, r5 and 494 more. The AdmissionRules are checked again every minute."
	if got := conditionMessage(violations); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the end %q", got, want)
	}
}

func TestSlowRuleLeavesOthersTheirAudit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, cluster := newOneEtcd()
		slow := storedRule("a-slow", "size(live.backups) > 0")
		slow.Object["spec"].(map[string]any)["live"] = map[string]any{"backups": map[string]any{"resource": "etcdbackups"}}
		store.put(slow)
		store.put(storedRule("b-quick", "true"))
		entries, _ := store.snapshot()
		began := time.Now()
		found, _ := (&Auditor{Store: store, Objects: cluster}).audit(t.Context(), entries)
		const want = "[{shop orders " + namespaceSkipped + "it took more than 3s there}]"
		if slow, quick := found["a-slow"], found["b-quick"]; fmt.Sprint(slow.first) != want || quick.total != 0 || quick.reason != "" {
			t.Errorf("after %s, got %v for the slow rule, and %v %s for the other", time.Since(began), slow.first, quick.first, quick.reason)
		}
	})
}

func TestSlowRuleNeitherSetsNorKeepsAnothersCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, cluster := newOneEtcd()
		a := &Auditor{Store: store, Objects: cluster}
		slow := storedRule("a", "size(live.backups) > 0")
		slow.Object["spec"].(map[string]any)["live"] = map[string]any{"backups": map[string]any{"resource": "etcdbackups"}}
		const again = " The AdmissionRules are checked again every minute."
		for i, step := range []struct {
			rule *unstructured.Unstructured
			want string
		}{
			{storedRule("a", "false"), "No. (a)" + again},
			{slow, "No. (a)" + again}, // It is not known whether the object still violates the rule.
			{storedRule("b", "false"), "No. (b)" + again},
			{storedRule("b", "true"), ""},
		} {
			<-time.After(auditInterval) // The bubble's clock jumps.
			store.put(step.rule)
			entries, _ := store.snapshot()
			err := a.reportViolations(t.Context(), entries)
			if object, _, _ := cluster.Get(t.Context(), "", "", "orders"); err != nil || storedMessage(object) != step.want {
				t.Errorf("step %d: got %q, want %q: %v", i, storedMessage(object), step.want, err)
			}
		}
	})
}

// unlisted is a cluster whose objects cannot be listed.
type unlisted struct{}

func (unlisted) Walk(context.Context, string, string, kube.Visitor) error {
	return context.DeadlineExceeded
}

func TestFailedAuditDoesNotEndAnAlert(t *testing.T) {
	store, cluster := newOneEtcd()
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	store.put(storedRule("a", "false"))
	entries, _ := store.snapshot()
	for i, a := range []*Auditor{{Objects: cluster}, {Objects: unlisted{}}, {Objects: unlisted{}}} {
		a.Store, a.Metrics = store, metrics
		if err := a.reportViolations(t.Context(), entries); err != nil || testutil.CollectAndCount(metrics.violations) != 1 {
			t.Errorf("audit %d has left no series: %v", i, err)
		}
	}
	if metrics.setViolations(nil); testutil.CollectAndCount(metrics.violations) != 0 {
		t.Error("the series outlasts its rule")
	}
}

func TestLongAuditIsNotRepeatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, cluster := newOneEtcd()
		slow := storedRule("slow", "size(live.backups) > 0")
		slow.Object["spec"].(map[string]any)["live"] = map[string]any{"backups": map[string]any{"resource": "etcdbackups"}}
		store.put(slow)
		a := &Auditor{Store: store, Objects: cluster}
		for i, step := range []struct {
			after   time.Duration
			audited int
		}{{0, 2}, {0, 2}, {auditInterval / 4, 4}} {
			<-time.After(step.after) // The bubble's clock jumps.
			store.put(storedRule(fmt.Sprint("r", i), "true"))
			entries, _ := store.snapshot()
			if err := a.reportViolations(t.Context(), entries); err != nil || len(a.audited) != step.audited {
				t.Errorf("step %d: the last audit had %d rules, want %d: %v", i, len(a.audited), step.audited, err)
			}
		}
	})
}

func TestRuleAboutTheRequesterMarksNoObject(t *testing.T) {
	for expression, want := range map[string]bool{
		"'platform' in request.userInfo.groups":                           true,
		"authorizer.path('/').check('get').allowed()":                     true,
		"'platform' in request.userInfo.groups || self.spec.replicas < 5": false,
		"request.name != 'main'":                                          false,
	} {
		e := enforcedEntry()
		e.compiled = cel.CompileUserRule(&v1alpha1.AdmissionRule{Spec: v1alpha1.AdmissionRuleSpec{Resource: "etcds", Expression: expression}})
		store, objects := newOneEtcd()
		all, _ := (&Auditor{Store: store, Objects: objects}).audit(t.Context(), []entry{e})
		if got := all[e.object.Name].reason == "OnlyRequesters"; got != want {
			t.Errorf("%s is left out of the audit: %t, want %t", expression, got, want)
		}
	}
}
