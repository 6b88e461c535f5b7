package hostile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

// manyLabels come close to the largest object that the API server stores.
func manyLabels() map[string]string {
	labels := map[string]string{}
	for i := range 50_000 {
		labels[fmt.Sprintf("l%05d", i)] = ""
	}
	return labels
}

func TestAuditBesideLargeObjects(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads the managers' memory from /proc")
	}
	const objects, tracked, allowed = 100, 4, 50 << 20
	w, api := start(t, world.Options{Controllers: true, Managers: 2, Binary: os.Getenv("QUORATE_TEST_MANAGER")})
	paused := func(t tenant, name string, labels map[string]string) *v1alpha1.Etcd {
		e := &v1alpha1.Etcd{ObjectMeta: t.meta(name), Spec: v1alpha1.EtcdSpec{Replicas: new(int32(1)), Paused: true}}
		e.Labels = labels
		t.creates(e)
		return e
	}
	// The audit reaches one honest namespace before the large objects, and one after them.
	anybody := tenant{T: t, api: api}
	paused(anybody.in("carts"), "small", nil)
	paused(anybody.in("shop"), "small", nil)
	heavy := anybody.in("heavy")
	awaitReconcile(t, api, "first")

	var before []int
	for _, m := range w.Managers() {
		before = append(before, memory(t, m.PID(), "VmRSS:"))
	}
	checkGrowth := func(when string) (grown []int) {
		for i, m := range w.Managers() {
			growth := peak(t, m.PID()) - before[i]
			if grown = append(grown, growth>>20); growth > allowed {
				t.Fatalf("%s, %s has grown by %d MiB from %d MiB, want at most %d MiB", when, m.Name, growth>>20, before[i]>>20, allowed>>20)
			}
		}
		return grown
	}
	// A change of the rule starts an audit in each manager.
	rule := &v1alpha1.AdmissionRule{ObjectMeta: metav1.ObjectMeta{Name: "three-members"}, Spec: v1alpha1.AdmissionRuleSpec{
		Resource: v1alpha1.ResourceEtcds, Action: v1alpha1.RuleAudit, Expression: "self.spec.replicas >= 3", Message: "Too few members.",
	}}
	anybody.creates(rule)
	audit := func(when string) {
		must(t, api.Patch(t.Context(), rule, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"doc":%q}}`, when))))
		must(t, cluster.UntilStable(t.Context(), "an audit", func(ctx context.Context) error {
			if err := api.Get(ctx, client.ObjectKeyFromObject(rule), rule); err != nil || rule.Status.ObservedGeneration == rule.Generation {
				return err
			}
			return errors.New("the status is of an earlier generation")
		}))
		t.Logf("%s, the managers have grown by at most %v MiB", when, checkGrowth(when))
	}
	labels := manyLabels()
	for i := range tracked {
		paused(heavy, fmt.Sprint("large-", i), labels)
	}
	audit(fmt.Sprint("after an audit of ", tracked, " objects"))
	// The API server is slow to compute the managed fields of so many labels, so the others have none.
	untracked, err := json.Marshal(map[string]any{"metadata": map[string]any{"labels": labels, "managedFields": []struct{}{{}}}})
	must(t, err)
	patient, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	for i := tracked; i < objects; i++ {
		e := paused(heavy, fmt.Sprint("large-", i), nil)
		must(t, cluster.UntilStable(patient, "the labels of "+e.Name, func(ctx context.Context) error {
			return api.Patch(ctx, e, client.RawPatch(types.MergePatchType, untracked))
		}))
		if when := fmt.Sprint("with ", i+1, " objects"); (i+1)%20 == 0 {
			t.Logf("%s, the managers have grown by at most %v MiB", when, checkGrowth(when))
		}
	}
	audit(fmt.Sprint("after an audit of ", objects, " objects"))
	var got []string
	for _, v := range rule.Status.Violations {
		got = append(got, v.Namespace+": "+v.Message)
	}
	const tooFew = ": Too few members. (three-members)"
	want := []string{
		"carts" + tooFew,
		"heavy: The rule could not be evaluated for this object, nor for the rest of its namespace: the response is too large: the object would take more than 3 MiB of memory",
		"kube-public" + tooFew,
		"quorate-probe" + tooFew, // The harness keeps an Etcd there.
		"shop" + tooFew,
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got the violations %q and the conditions %+v, want %q", got, rule.Status.Conditions, want)
	}
	awaitReconcile(t, api, "second")
	t.Logf("in the end, the managers have grown by at most %v MiB", checkGrowth("in the end"))
}

func TestWebhookBesideLargeReads(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it reads the webhook's memory from /proc")
	}
	const callers, requests, burst = 100, 1000, 100
	w, api := start(t, world.Options{Binary: os.Getenv("QUORATE_TEST_MANAGER")})
	// Before a member's pod is deleted, the webhook reads all pods with the same labels.
	member := func(t tenant, name string, labels map[string]string) *corev1.Pod {
		pod := &corev1.Pod{ObjectMeta: t.meta(name), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "etcd", Image: "etcd"}}}}
		labels["app.kubernetes.io/name"], labels["app.kubernetes.io/instance"], labels["app.kubernetes.io/managed-by"] = "etcd", "absent", "quorate"
		pod.Labels = labels
		t.creates(pod)
		return pod
	}
	anybody := tenant{T: t, api: api}
	heavy, shop := anybody.in("heavy"), anybody.in("shop")
	member(heavy, "absent-0", manyLabels())
	besideLarge, ordinary := member(heavy, "absent-1", map[string]string{}), member(shop, "absent-0", map[string]string{})

	// Both verdicts need the webhook to read from the API server.
	honest := func(n, atOnce int) error {
		group, ctx := errgroup.WithContext(t.Context())
		group.SetLimit(atOnce)
		for i := range n {
			group.Go(func() error {
				if i%2 == 0 {
					return api.Delete(ctx, ordinary.DeepCopy(), client.DryRunAll)
				}
				spec := v1alpha1.EtcdOperationSpec{Kind: "recover-quorum", EtcdRef: v1alpha1.LocalRef{Name: "absent"}, Confirm: "absent", ClusterID: "c1"}
				if err := api.Create(ctx, &v1alpha1.EtcdOperation{ObjectMeta: shop.meta("recover"), Spec: spec}, client.DryRunAll); !strings.Contains(fmt.Sprint(err), "(etcd-operation-has-etcd)") {
					return fmt.Errorf("want a refusal, got %w", err)
				}
				return nil
			})
		}
		return group.Wait()
	}

	var admitted, busy, failed atomic.Int32
	loading, stop := context.WithCancel(t.Context())
	defer stop()
	var load errgroup.Group
	for range callers {
		load.Go(func() error {
			for loading.Err() == nil {
				switch err := api.Delete(loading, besideLarge.DeepCopy(), client.DryRunAll); {
				case err == nil:
					admitted.Add(1)
				case strings.Contains(err.Error(), "(live-read)"):
					busy.Add(1)
				case loading.Err() == nil:
					failed.Add(1)
				}
			}
			return nil
		})
	}
	must(t, cluster.Until(t.Context(), "the load", func(context.Context) error {
		if n := admitted.Load() + busy.Load() + failed.Load(); n < callers {
			return fmt.Errorf("%d requests have been answered", n)
		}
		return nil
	}))
	err := honest(requests, 10)
	stop()
	must(t, load.Wait())
	most := peak(t, w.Managers()[0].PID())
	t.Logf("the webhook had at most %d MiB; of the load, %d requests were admitted, %d were refused for their reads, and %d failed otherwise", most>>20, admitted.Load(), busy.Load(), failed.Load())
	if err != nil {
		t.Errorf("a request of the other namespace: %v", err)
	}
	if most >= limit/2 {
		t.Errorf("the webhook had %d MiB, want less than %d MiB", most>>20, limit/2>>20)
	}
	if err := honest(2*burst, burst); err != nil {
		t.Errorf("a burst of %d requests: %v", burst, err)
	}
}
