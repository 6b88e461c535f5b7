//go:build linux && crash

package realnodes

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// TestShortOutages takes the quorum away in three ways, and then in the first way again. It orders
// recoveries for as long as each outage lasts. Package etcd has more kinds of outage, on fake nodes.
func TestShortOutages(t *testing.T) {
	e := orders(t)
	w, id := written(t, e), kubectl(t, "get", "etcd/orders", "-o", "jsonpath={.status.clusterID}{.status.lineage}")
	for round := range 4 {
		began, refused := time.Now(), 0
		lasts, heal := outage(t, e, round)
		kubectl(t, "wait", "--for=condition=Quorate=False", "--timeout=4m", "etcd/orders")
		for ; refused == 0 || time.Since(began) < lasts; refused++ {
			wantRefusal(t, e)
		}
		heal()
		must(t, e.WaitSettled(within(t, limit), 3))
		goesOn(t, w, 50)
		if now := kubectl(t, "get", "etcd/orders", "-o", "jsonpath={.status.clusterID}{.status.lineage}"); now != id {
			t.Fatalf("the cluster was %s and is %s", id, now)
		}
		t.Logf("outage %d: %d orders refused, no writes for %s", round, refused, w.LongestPause().Round(time.Second))
	}
}

func outage(t *testing.T, e realnode.Etcd, round int) (lasts time.Duration, heal func()) {
	hit := []*corev1.Pod{member(t, e, round%3), member(t, e, (round+1)%3)}
	nodes := []string{hit[0].Spec.NodeName, hit[1].Spec.NodeName}
	each := func(do func(node string) error) {
		for _, node := range nodes {
			must(t, do(node))
		}
	}
	switch round % 3 {
	case 0: // The pods are killed, and the next ones find no node for a while.
		kubectl(t, "cordon", "-l", "kubernetes.io/hostname")
		skipProtection(t, e, "pod/"+hit[0].Name, "pod/"+hit[1].Name)
		kubectl(t, "delete", "pod", "--force", hit[0].Name, hit[1].Name)
		return 0, func() { kubectl(t, "uncordon", "-l", "kubernetes.io/hostname") }
	case 1:
		keepAReplicaOutside(t, nodes)
		each(func(node string) error { return shared.Kill(t.Context(), node) })
		return time.Minute, func() { each(shared.PowerOn) }
	}
	partition := func(verb string) {
		each(func(node string) error {
			_, err := shared.Exec(t.Context(), node, "iptables", verb, "FORWARD", "-p", "tcp", "-m", "multiport", "--ports", "2380", "-j", "DROP")
			return err
		})
	}
	partition("-I")
	return 0, func() { partition("-D") }
}

// keepAReplicaOutside ensures that a webhook, a manager and a DNS server outlive the nodes, because nothing is refused without them.
func keepAReplicaOutside(t *testing.T, nodes []string) {
	t.Helper()
	survives := func(p corev1.Pod) bool {
		return conditions.IsPodReady(&p) && p.DeletionTimestamp == nil && !slices.Contains(nodes, p.Spec.NodeName)
	}
	for _, replicas := range [][]corev1.Pod{
		pods(t, "quorate-system", map[string]string{"app.kubernetes.io/component": "webhook"}),
		pods(t, "quorate-system", map[string]string{"app.kubernetes.io/component": "manager"}),
		pods(t, "kube-system", map[string]string{"k8s-app": "kube-dns"}),
	} {
		if !slices.ContainsFunc(replicas, survives) {
			t.Logf("all ready replicas of %s are on %v", replicas[0].GenerateName, nodes)
			moveAwayFrom(t, nodes)
			kubectl(t, append([]string{"uncordon"}, nodes...)...)
			return
		}
	}
}

func wantRefusal(t *testing.T, e realnode.Etcd) {
	must(t, cluster.Until(within(t, limit), "a refusal during the outage", func(ctx context.Context) error {
		op := &v1alpha1.EtcdOperation{
			ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, GenerateName: "too-early-"},
			Spec:       v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum, EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Confirm: e.Name},
		}
		op.Spec.ClusterID = clusterIDOf(t, e)
		if err := shared.Client.Create(ctx, op); err != nil {
			return err
		}
		kubectl(t, "wait", "--for=condition=Stalled", "--timeout=3m", "etcdoperation/"+op.Name)
		must(t, shared.Client.Get(t.Context(), client.ObjectKeyFromObject(op), op))
		// The members of pods that were deleted by force keep running for a moment.
		if op.Status.Step == "" && strings.Contains(op.Status.Message, "The Etcd has a quorum") {
			return errors.New(op.Status.Message)
		}
		if op.Status.Step != "" || !strings.Contains(op.Status.Message, "The cluster can regain its quorum") {
			t.Fatalf("it was not refused for the quorum: %+v", op.Status)
		}
		return nil
	}))
}
