//go:build linux

package realnodes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/disrupt"
)

// toleratedTaint is tolerated by the Etcd of three members, which would otherwise refuse each second Node before the other Etcd has to.
const toleratedTaint = "example.com/tolerated"

// neighbours are two Etcds that each have a member on every exposed node. They get their rounds together, because a Node's fate hits both.
type neighbours struct {
	t      *testing.T
	random *rand.Rand
	lanes  []*lane
}

func playOnNodes(t *testing.T, random *rand.Rand, rounds int) {
	clearExposedNodes(t)
	placement := fmt.Sprintf(`    tolerations: [{key: %s, operator: Exists}]
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]`,
		toleratedTaint, strings.Join(exposedNodes, ", "))
	n := &neighbours{t: t, random: random, lanes: []*lane{
		newLane(t, "nodes-three", 3, v1alpha1.BudgetEnabled, placement), newLane(t, "nodes-five", 5, v1alpha1.BudgetDisabled),
	}}
	for round := range rounds {
		n.play(round)
	}
}

func (n *neighbours) play(round int) {
	t, restoreNodes := n.t, saveNodes(n.t, exposedNodes...)
	when, resume := "idle", func() {}
	switch {
	case round%3 == 1:
		silent := n.drawNodes(1 + n.random.IntN(len(exposedNodes)))
		when, resume = fmt.Sprint("with silent kubelets on ", silent), n.silence(silent)
	case round%6 == 2:
		when = fmt.Sprintf("during an update, after %d pods", n.lanes[0].beginUpdate(n.random))
	}
	answers := n.lanes[0].send(n.draw()...)
	t.Logf("%s round %d, %s: %q", time.Now().Format(time.TimeOnly), round+1, when, answers)
	if when == "idle" && !slices.ContainsFunc(answers, func(a disrupt.Answer) bool { return a.Err == nil }) {
		t.Error("idle Etcds can spare a member, but no request was admitted")
	}
	for _, a := range answers {
		if a.Err != nil && !a.IsRefused() && !apierrors.IsNotFound(a.Err) {
			t.Errorf("neither admitted nor refused: %s in %s", a, a.Request.Namespace)
		}
	}

	deleted := make([][]string, len(n.lanes))
	for i, l := range n.lanes {
		deleted[i] = l.awaitConsequences(answers)
		l.dropReservations()
	}
	restoreNodes()
	resume()
	for i, l := range n.lanes {
		l.awaitRecovery(deleted[i])
	}
}

func (n *neighbours) drawNodes(count int) []string {
	nodes := slices.Clone(exposedNodes)
	n.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:count]
}

// draw returns one request for each of some Nodes, and requests for up to three members of each Etcd.
func (n *neighbours) draw() (requests []disrupt.Request) {
	forNode := []disrupt.Request{
		{Action: disrupt.DeleteNode}, {Action: disrupt.TaintNode, Taint: maintenanceTaint}, {Action: disrupt.TaintNode, Taint: toleratedTaint},
	}
	count := 1 + n.random.IntN(len(exposedNodes))
	for _, node := range n.drawNodes(count) {
		r := forNode[n.random.IntN(len(forNode))]
		r.Node = node
		requests = append(requests, r)
	}
	for _, l := range n.lanes {
		// A request for a pod reserves sooner than one for a Node. With many of them, no Node would ever win.
		for range n.random.IntN(2 + len(exposedNodes) - count) {
			requests = append(requests, l.request(l.drawAction(n.random), n.random.IntN(l.replicas)))
		}
	}
	return requests
}

// silence freezes some kubelets, and at once writes what the node lifecycle controller would write 50 seconds later.
func (n *neighbours) silence(nodes []string) (resume func()) {
	t, controller := n.t, impersonate(n.t, "node-controller")
	setReady := func(o client.Object, status corev1.ConditionStatus) {
		patch := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"Ready","status":%q,"lastTransitionTime":%q}]}}`,
			status, time.Now().UTC().Format(time.RFC3339))
		must(t, controller.Status().Patch(t.Context(), o, client.RawPatch(types.StrategicMergePatchType, patch)))
	}
	resumeKubelets := freezeKubelets(t, nodes...)
	for _, node := range nodes {
		setReady(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}, corev1.ConditionUnknown)
	}
	for _, l := range n.lanes {
		for _, pod := range members(t, l.etcd) {
			if slices.Contains(nodes, pod.Spec.NodeName) {
				setReady(&pod, corev1.ConditionFalse)
			}
		}
		// Until then, Kubernetes itself admits evictions by an outdated count.
		if l.hasPDB {
			awaitPDB(t, l.etcd, func(s policyv1.PodDisruptionBudgetStatus) bool { return int(s.CurrentHealthy) == l.replicas-len(nodes) })
		}
	}
	return resumeKubelets
}

// impersonate returns a client that acts as one of Kubernetes' controllers.
func impersonate(t *testing.T, controller string) client.Client {
	t.Helper()
	config := rest.CopyConfig(shared.Config)
	config.Impersonate.UserName = "system:serviceaccount:kube-system:" + controller
	c, err := client.New(config, client.Options{Scheme: shared.Client.Scheme(), Mapper: shared.Client.RESTMapper()})
	must(t, err)
	return c
}

// awaitConsequences waits until each doomed pod is being deleted, and returns the lane's objects that the admitted requests have deleted.
// It deletes the pods of a deleted Node itself, as the pod garbage collector would a minute later.
func (l *lane) awaitConsequences(answers []disrupt.Answer) (deleted []string) {
	collector := impersonate(l.t, "pod-garbage-collector")
	must(l.t, l.watch.await(within(l.t, limit), "the deletion of the doomed pods", func(o *etcdObjects) error {
		for _, a := range answers {
			if node := o.nodes[a.Request.Node]; a.Err == nil && node != nil && !isShownBy(node, a.Request) {
				return fmt.Errorf("%w: the watch lacks %s", errNotYet, a)
			}
		}
		var errs []error
		for _, pod := range o.pods {
			if o.doomed[pod.UID] && pod.DeletionTimestamp == nil {
				errs = append(errs, fmt.Errorf("%w: %s still runs", errNotYet, pod.Name))
				if o.nodes[pod.Spec.NodeName] == nil {
					errs = append(errs, collector.Delete(l.t.Context(), pod, client.GracePeriodSeconds(0), client.Preconditions{UID: &pod.UID}))
				}
			}
		}
		return errors.Join(errs...)
	}))
	for _, a := range answers {
		if a.Err == nil && a.Request.Namespace == l.etcd.Namespace {
			deleted = append(deleted, a.Request.Object())
		}
	}
	return deleted
}

// isShownBy reports whether a Node that exists has the effect of a request.
func isShownBy(node *corev1.Node, r disrupt.Request) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == r.Taint })
}

// dropReservations saves the two minutes for which an Etcd is held by a request that has reserved there, and then lost in the other Etcd.
func (l *lane) dropReservations() {
	meta := metav1.ObjectMeta{Namespace: l.etcd.Namespace, Name: l.etcd.Name}
	pdb, lease := &policyv1.PodDisruptionBudget{ObjectMeta: meta}, &coordinationv1.Lease{ObjectMeta: meta}
	lease.Name += "-quorate-disruptions"
	ctx := l.t.Context()
	must(l.t, client.IgnoreNotFound(shared.Client.Patch(ctx, lease, mergePatch(`{"metadata":{"annotations":null}}`))))
	must(l.t, client.IgnoreNotFound(shared.Client.Status().Patch(ctx, pdb, mergePatch(`{"status":{"disruptedPods":null}}`))))
}
