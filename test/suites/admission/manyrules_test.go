package admission

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

// manyRules returns Deny and Audit rules in turn, which all hold. The Audit rules together take seconds for a namespace with 100 Etcds.
func manyRules(count int) (rules []*v1alpha1.AdmissionRule) {
	for i := range count {
		rule := &v1alpha1.AdmissionRule{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("rule-%03d", i)},
			Spec:       v1alpha1.AdmissionRuleSpec{Resource: "etcds", Expression: fmt.Sprintf("self.spec.replicas < %d", 10+i), Message: "No."},
		}
		if i%2 == 0 {
			rule.Spec.Action, rule.Spec.Live = v1alpha1.RuleAudit, map[string]v1alpha1.RuleLiveRead{"etcds": {Resource: "etcds"}}
			rule.Spec.Expression = "live.etcds.all(a, [1, 2, 3, 4, 5, 6, 7, 8, 9].all(i, " +
				"[1, 2, 3, 4, 5, 6, 7, 8, 9].all(j, a.spec.replicas < 10 * i + j)))"
		}
		rules = append(rules, rule)
	}
	return rules
}

// Each replica of the webhook and of the manager writes the status of each rule.
func TestManyAdmissionRules(t *testing.T) {
	const count, etcds, senders = 500, 100, 8
	ns, admin, alice := namespace(t), as(t, world.Admin), as(t, world.Alice)
	for i := range etcds {
		must(t, alice.Create(t.Context(), etcd(ns, fmt.Sprint("etcd-", i), 3)))
	}
	second, err := shared.StartManager(t.Context(), "second", "--pod-name=second")
	must(t, err)
	t.Cleanup(func() { must(t, second.Stop()); removeRules(t) })

	// The controller's name skips the webhook's check of each rule, so that they arrive as fast as from a restore.
	unchecked := rest.CopyConfig(shared.Admin().Config)
	unchecked.Impersonate = rest.ImpersonationConfig{UserName: world.ControllerUser, Groups: []string{"system:masters"}}
	began, restorer := time.Now(), clientOf(t, unchecked)
	for _, rule := range manyRules(count) {
		must(t, restorer.Create(t.Context(), rule))
	}
	t.Logf("the rules were created after %s", time.Since(began).Round(time.Second))
	err = cluster.UntilStable(t.Context(), "all rules to be Ready", func(ctx context.Context) error {
		var rules v1alpha1.AdmissionRuleList
		err := admin.List(ctx, &rules)
		ready := 0
		for _, rule := range rules.Items {
			if meta.IsStatusConditionTrue(rule.Status.Conditions, v1alpha1.ConditionReady) && len(rule.Status.Replicas) == 2 {
				ready++
			}
		}
		if err == nil && ready < count {
			return fmt.Errorf("%d of %d are", ready, count)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	writes := statusWrites(t)
	t.Logf("waited until %s after the first creation, with these writes of a status: %v", time.Since(began).Round(time.Second), writes)
	if writes["409"] > writes["200"]/4 {
		t.Error("too many writes were conflicts")
	}

	began = time.Now()
	var requests errgroup.Group
	for range senders {
		requests.Go(func() error { return alice.Create(t.Context(), etcd(ns, "new", 3), client.DryRunAll) })
	}
	if err := requests.Wait(); err != nil {
		t.Errorf("a request that satisfies every rule is refused: %.500s", err)
	}
	t.Logf("%d simultaneous requests took %s", senders, time.Since(began).Round(time.Millisecond))
}

// statusWrites counts the API server's responses by their code.
func statusWrites(t *testing.T) map[string]int {
	metrics, err := shared.Client().Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	must(t, err)
	series := regexp.MustCompile(`(?m)^apiserver_request_total\{code="(\d+)".*resource="admissionrules".*subresource="status".* (\d+)$`)
	writes := map[string]int{}
	for _, match := range series.FindAllStringSubmatch(string(metrics), -1) {
		count, err := strconv.Atoi(match[2])
		must(t, err)
		writes[match[1]] += count
	}
	return writes
}
