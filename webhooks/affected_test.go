package webhooks

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// addEtcd creates a healthy copy of orders in a namespace. Its members run on these nodes.
func (o *orders) addEtcd(namespace string, nodes ...int) {
	o.t.Helper()
	etcd := ordersEtcd(len(nodes))
	objects := []client.Object{etcd}
	for i, node := range nodes {
		pod := memberPod(i, true, false)
		pod.Spec.NodeName = memberNode(node).Name
		etcd.Status.Members, objects = append(etcd.Status.Members, healthyVoter(i)), append(objects, pod, memberPVC(i, false))
	}
	for _, object := range objects {
		object.SetNamespace(namespace)
		if err := o.Client.Create(o.t.Context(), object); err != nil {
			o.t.Fatal(err)
		}
	}
}

func TestNodesAndVolumesShareTheBudget(t *testing.T) {
	for want, first := range map[string]client.Object{
		"The deletion of the Node of orders-0":             memberNode(0),
		"The deletion of the PersistentVolume of orders-0": memberVolume(0),
		"The deletion of pod orders-0":                     readyPod(0),
	} {
		o := newOrders(t, 3, true)
		o.admits(first)
		for _, second := range []client.Object{memberNode(1), memberVolume(1), readyPod(1), memberPVC(1, false)} {
			o.refuses(second, want)
		}
		if allowed := o.pdb().Status.DisruptionsAllowed; allowed != 0 {
			t.Errorf("%s leaves %d evictions, want none", want, allowed)
		}
	}
}

func TestTaintReservesEveryMemberOnTheNode(t *testing.T) {
	o := newOrders(t, 5, true)
	beside := memberPod(1, true, false)
	beside.Spec.NodeName = memberNode(0).Name
	o.replace(beside)
	if response := askToTaint(t.Context(), t, gateOver(t, o.options, o, noon), memberNode(0)); !response.Allowed {
		t.Fatalf("the taint is refused: %s", response.Result.Message)
	}
	o.refuses(readyPod(2), "A taint of the Node of orders-0")
	o.refuses(readyPod(2), "A taint of the Node of orders-1")
}

// The pod may become ready before Kubernetes deletes it.
func TestNodeOfAStartingPodIsReserved(t *testing.T) {
	o := newOrders(t, 3, true)
	o.replace(memberPod(0, false, false))
	o.admits(memberNode(0))
	o.replace(readyPod(0))
	o.refuses(readyPod(1), "The deletion of the Node of orders-0")
}

func TestNodeIsReservedOnlyIfEveryEtcdAdmits(t *testing.T) {
	o := newOrders(t, 3, true)
	o.addEtcd("shop", 0, 0, 1)
	o.refuses(memberNode(0), "would stop orders-0 and orders-1, and Etcd shop/orders would lose its quorum")
	o.wantNothingReserved()

	o.admits(memberNode(1))
	other := readyPod(0)
	other.SetNamespace("shop")
	o.refuses(other, "The deletion of the Node of orders-2")
	o.refuses(readyPod(0), "The deletion of the Node of orders-1")
}

func TestEtcdOutsideTheWatchedNamespacesHoldsNoNode(t *testing.T) {
	o := newOrders(t, 3, true)
	o.options.Namespaces = []string{"ns"}
	o.addEtcd("shop", 0, 0, 0)
	o.admits(memberNode(0))
	o.refuses(memberNode(1), "Etcd ns/orders would lose its quorum")
}

func TestSmallEtcdOnlyWarnsOfItsNode(t *testing.T) {
	o := newOrders(t, 3, true)
	o.addEtcd("shop", 0)
	response := askToTaint(t.Context(), t, gateOver(t, o.options, o, noon), memberNode(0))
	if !response.Allowed || len(response.Warnings) != 1 || !strings.Contains(response.Warnings[0], "Etcd shop/orders cannot spare a member") {
		t.Errorf("got %+v, want an admission with one warning", response)
	}
}

type failingPods struct{}

func (failingPods) PodsOnNode(context.Context, string, string, string) ([]any, error) {
	return nil, errors.New("planted")
}

func TestNodeWhosePodsAreUnknownIsRefusedWithTheOverride(t *testing.T) {
	o := newOrders(t, 3, true)
	g := gateOver(t, o.options, o, noon)
	g.pods = failingPods{}
	response := askToDelete(t.Context(), t, g, Path, memberNode(0), false)
	if response.Allowed || !strings.Contains(response.Result.Message, "kubectl annotate node/node-0 quorate.dev/skip-protection=true") {
		t.Errorf("got %+v, want a refusal with the override", response)
	}
}

func TestHealthyMembersWithSilentKubeletsAreNeeded(t *testing.T) {
	o := newOrders(t, 3, true)
	for _, pod := range []*corev1.Pod{silentPod(0), silentPod(1)} {
		o.replace(pod)
	}
	o.refuses(silentPod(0), "the manager has just seen its member healthy")
	o.refuses(memberNode(1), "node-needed")
}
