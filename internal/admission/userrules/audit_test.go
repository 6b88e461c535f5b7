package userrules

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"
	clienttesting "k8s.io/client-go/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
)

type noObjects struct{ kube.Reader }

func (noObjects) Get(context.Context, string, string, string) (map[string]any, bool, error) {
	return nil, false, nil
}

// newAuditor returns the auditor of a cluster with the AdmissionRule r, and a configuration with these webhooks.
func newAuditor(webhooks ...string) (*Auditor, *fake.Clientset) {
	configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "quorate"}}
	for _, name := range webhooks {
		configuration.Webhooks = append(configuration.Webhooks, admissionregistrationv1.ValidatingWebhook{Name: name})
	}
	client := fake.NewClientset(configuration)
	rules := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme(), storedRule("r", "true"))
	store := &Store{Client: client, Live: noObjects{}, Dynamic: rules}
	return &Auditor{Store: store, Objects: etcdsOf{"small": {"replicas": int64(1)}}, Configuration: "quorate"}, client
}

// enforcedEntry is a rule that a replica has loaded.
func enforcedEntry(operations ...string) entry {
	e := newEntry("etcds", "false", operations...)
	e.object.TypeMeta = metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "AdmissionRule"}
	setReplica(&e.object.Status, e, "laptop")
	return e
}

// The API server admits, without a review, whatever the webhook's rules leave out.
func TestWebhookGetsTheRequestsThatRulesNeed(t *testing.T) {
	a, client := newAuditor("gate.quorate.dev", WebhookName)
	for _, step := range []struct {
		name    string
		entries []entry
		want    string
	}{
		{"no rules", nil, "[]"},
		{"the first rule", []entry{enforcedEntry("DELETE")}, "[own-rules.gate.quorate.dev [DELETE] [etcds]]"},
		{"a changed rule", []entry{enforcedEntry("UPDATE")}, "[own-rules.gate.quorate.dev [UPDATE] [etcds]]"},
		{"the last rule is deleted", nil, "[]"},
	} {
		if err := a.activate(t.Context(), step.entries); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		live, err := client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(t.Context(), "quorate", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		var got []any
		for _, w := range live.Webhooks {
			for _, r := range w.Rules {
				got = append(got, w.Name, r.Operations, r.Resources)
			}
		}
		if fmt.Sprint(got) != step.want {
			t.Errorf("%s: got %v, want %s", step.name, got, step.want)
		}
	}
}

// The webhook fails closed, so rules that stay behind refuse requests during an outage.
func TestRemovalOfTheWebhooksRulesIsRetried(t *testing.T) {
	a, client := newAuditor(WebhookName)
	if err := a.activate(t.Context(), []entry{enforcedEntry("DELETE")}); err != nil {
		t.Fatal(err)
	}
	client.PrependReactor("patch", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("timeout")
	})
	const want = "set the rules of webhook own-rules.gate.quorate.dev: timeout"
	for attempt := range 2 {
		if err := a.activate(t.Context(), nil); fmt.Sprint(err) != want {
			t.Errorf("attempt %d: got %v, want %s", attempt, err, want)
		}
	}
}

func TestPassWritesTheStatus(t *testing.T) {
	const (
		enforced = "Ready=True: Every replica of the webhook enforces the rule. "
		audited  = "Audited=True: The existing objects were checked. Violations: small large"
	)
	for _, tt := range []struct{ name, webhook, operation, want string }{
		{"a violated rule", WebhookName, "CREATE", enforced + audited},
		{"a rule for deletions", WebhookName, "DELETE",
			enforced + "Audited=False: An existing object cannot violate a rule that applies only to deletions. Violations:"},
		{"an older configuration", "gate.quorate.dev", "CREATE",
			"Ready=False: Some requests do not reach the webhook: the webhook configuration is of an older version: " +
				"quorate has no webhook own-rules.gate.quorate.dev. Run quorate doctor. " + audited},
	} {
		a, _ := newAuditor(tt.webhook)
		e := enforcedEntry(tt.operation)
		a.Store.entries = map[string]entry{"r": e}
		// Both passes begin with the first version of the rule, and the second must not undo the first.
		for i, pass := range []func(context.Context, []entry) error{a.activate, a.reportViolations} {
			if err := pass(t.Context(), []entry{e}); err != nil {
				t.Fatalf("%s: %v", tt.name, err)
			}
			stored, err := a.Store.Dynamic.Resource(Resource).Get(t.Context(), "r", metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			a.Store.put(stored)
			if got := a.Store.entries["r"].object.Status.ObservedGeneration; (got == e.object.Generation) != (i == 1) {
				t.Errorf("%s: after pass %d, the observed generation is %d", tt.name, i, got)
			}
		}
		rule := a.Store.entries["r"].object
		got := ""
		for _, c := range rule.Status.Conditions {
			got += fmt.Sprintf("%s=%s: %s ", c.Type, c.Status, c.Message)
		}
		got += "Violations:"
		for _, v := range rule.Status.Violations {
			got += " " + v.Name
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// The audit and the webhook share each namespace's places for reads, so an audit that kept one would cause refusals.
func TestAuditLeavesTheWebhookItsReads(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind":"EtcdBackupList","items":[]}`)
	}))
	defer api.Close()
	live, err := kube.NewLive(kube.Bound(&rest.Config{Host: api.URL, QPS: -1}), v1alpha1.GroupVersion)
	if err != nil {
		t.Fatal(err)
	}
	rule := storedRule("r", "size(live.backups) == 0")
	rule.Object["spec"].(map[string]any)["live"] = map[string]any{"backups": map[string]any{"resource": "etcdbackups"}}
	a := &Auditor{Store: &Store{Live: live}, Objects: etcdsOf{"small": {}}}
	a.Store.put(rule)
	a.Store.markLoaded()
	entries, _ := a.Store.snapshot()
	const moreThanThePlaces = 40
	for i := range moreThanThePlaces {
		a.audit(t.Context(), entries)
		if got := creationIn(t, a.Store, "shop"); got != "allow" {
			t.Fatalf("after %d audits got %q, want allow", i+1, got)
		}
	}
}
