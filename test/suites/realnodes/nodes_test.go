//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/realnode"
)

const maintenanceTaint = "example.com/maintenance"

// exposedNodes are those that these tests disrupt. Quorate and DNS keep the other two, because the webhook for Nodes fails open.
var exposedNodes = []string{"n3", "n4", "n5"}

func TestRequestsThatStopHealthyMembers(t *testing.T) {
	e, nodes := tiedEtcd(t, "tied")
	w := written(t, e)
	for _, c := range []struct {
		name string
		play func(*testing.T, realnode.Etcd, []string, *realnode.Writer)
	}{
		{"resize and rollout restart", resizeAndRestart},
		{"taints", taintTwoNodes},
		{"silent kubelets", deletePodsOfSilentKubelets},
		{"deleted Nodes", deleteTwoNodes},
	} {
		t.Run(c.name, func(t *testing.T) { c.play(t, e, nodes, w) })
		must(t, awaitCalm(within(t, limit), e))
		awaitSpareMember(t, e)
		wantNoOutage(t, w)
	}
}

func resizeAndRestart(t *testing.T, e realnode.Etcd, _ []string, _ *realnode.Writer) {
	resize := func(container, resources string) string {
		return fmt.Sprintf(`patch pod main-0 --subresource=resize --dry-run=server -p {"spec":{"containers":[{"name":%q,"resources":%s}]}}`,
			container, resources)
	}
	// Only the agent has a limit by default. The requests are lowered too, or Kubernetes itself would refuse.
	const tiny = `{"requests":{"memory":"16Mi"},"limits":{"memory":"16Mi"}}`
	refused(t, e, resize("etcd", tiny), "memory-limit-kept")
	refused(t, e, resize("guard", tiny), "memory-limit-kept")
	admitted(t, e, resize("guard", `{"limits":{"memory":"512Mi"}}`))
	refused(t, e, "rollout restart statefulset main", "statefulset-template")
}

func taintTwoNodes(t *testing.T, e realnode.Etcd, nodes []string, w *realnode.Writer) {
	saveNodes(t, nodes...)
	result := refused(t, e, "taint node "+nodes[0]+" "+nodes[1]+" "+maintenanceTaint+":NoExecute", "node-needed")
	if result.Stdout != "node/"+nodes[0]+" tainted\n" {
		t.Fatalf("one Node can be spared, but got: %s", result.Stdout)
	}
	wantNothingToSpare(t, e, 1)
	must(t, cluster.UntilStable(within(t, limit), "a new pod main-0 without a node", func(ctx context.Context) error {
		return checkUnscheduled(ctx, e, "main-0")
	}))
	wantNothingToSpare(t, e, 1)
	goesOn(t, w, 50)
}

// The pod of a deleted Node says Ready until Kubernetes deletes it, about a minute later.
func deleteTwoNodes(t *testing.T, e realnode.Etcd, nodes []string, w *realnode.Writer) {
	saveNodes(t, nodes...)
	result := refused(t, e, "delete node "+nodes[0]+" "+nodes[1], "node-needed")
	if strings.Count(result.Stdout, "deleted") != 1 {
		t.Fatalf("one Node can be spared, but got: %s", result.Stdout)
	}
	must(t, cluster.UntilStable(within(t, limit), "a new pod main-0 without a node", func(ctx context.Context) error {
		wantNothingToSpare(t, e, 1)
		return checkUnscheduled(ctx, e, "main-0")
	}))
	goesOn(t, w, 50)
}

func deletePodsOfSilentKubelets(t *testing.T, e realnode.Etcd, nodes []string, w *realnode.Writer) {
	freezeKubelets(t, nodes[:2]...)
	admitted(t, e, "wait --for=condition=Ready=False --timeout=3m pod/main-0 pod/main-1")
	// The gate believes a status for a minute, so the manager has to confirm it in the meantime.
	const step = 40
	for range 75 * time.Second / (step * e.WritesEvery) {
		for ordinal := range 3 {
			wantNothingToSpare(t, e, ordinal)
		}
		goesOn(t, w, step)
	}
	refused(t, e, "delete pod main-0 main-1 --wait=false", "member-needed")
}

func TestNodesOfDeadMembers(t *testing.T) {
	e, nodes := tiedEtcd(t, "dead-nodes")
	w := written(t, e)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		must(t, e.WaitSettled(ctx, 3)) // The writer checks its keys next.
	})
	restoreNodes := saveNodes(t, nodes...)
	// The renewals prolong the time for which Kubernetes takes a failed node and its pod for ready.
	stopRenewals := renewLeases(t, nodes[0])
	cutPower(t, nodes[0])
	t.Run("a dead member is not counted", func(t *testing.T) {
		awaitStatus(t, e, limit, "main-0 voter healthy=false")
		wantNothingToSpare(t, e, 1)
		// The eviction API also refuses while the PDB's status is outdated, which would prove nothing.
		awaitPDB(t, e, func(policyv1.PodDisruptionBudgetStatus) bool { return true })
		wantNothingToSpare(t, e, 1)
		if !podReady(member(t, e, 0)) {
			t.Fatal("main-0 no longer says Ready, so the refusals show nothing")
		}
	})
	goesOn(t, w, 50)

	commands, _ := examples(t, "docs/restore/recover-quorum.md")
	outOfService := func(node string) string {
		return strings.Replace(commands[0], "kubectl taint node node-1 node-2", "taint node "+node, 1)
	}
	t.Run("a dead Node can go", func(t *testing.T) {
		stopRenewals()
		// Kubernetes' own taint must get through as well.
		admitted(t, e, `wait --timeout=3m --for=jsonpath={.spec.taints[?(@.effect=="NoExecute")].key}=`+
			corev1.TaintNodeUnreachable+" node/"+nodes[0])
		refused(t, e, outOfService(nodes[1])+" --dry-run=server", "node-needed")
		admitted(t, e, outOfService(nodes[0]), "delete node "+nodes[0])
		goesOn(t, w, 50)
	})

	t.Run("a lost quorum holds up no Node", func(t *testing.T) {
		stopRenewals := renewLeases(t, nodes[1])
		cutPower(t, nodes[1])
		t.Cleanup(restoreNodes)
		awaitStatus(t, e, limit, "Quorate=False")
		must(t, cluster.UntilStable(within(t, deadPodLimit), "the taint to be admitted", func(context.Context) error {
			if result := try(t, e, outOfService(nodes[1])+" --dry-run=server"); result.Code != 0 {
				return fmt.Errorf("%w: %s%s", cluster.ErrRefused, result.Stderr, describeWithDisks(t, e))
			}
			return nil
		}))
		stopRenewals() // A Node's Lease is deleted with the Node.
		admitted(t, e, "wait --for=condition=Ready --timeout=0 node/"+nodes[1], "delete --dry-run=server node "+nodes[1]+" "+nodes[2],
			outOfService(nodes[1]), "delete node "+nodes[1])
	})
}

// tiedEtcd creates the cluster's only Etcd on the exposed nodes, with local volumes. It returns the nodes in the members' order.
func tiedEtcd(t *testing.T, namespace string) (_ realnode.Etcd, nodes []string) {
	t.Helper()
	clearExposedNodes(t)
	t.Cleanup(func() { kubectlLater(t, "uncordon", "n1", "n2") })
	kubectl(t, "cordon", "n1", "n2")
	e := ownEtcd(t, namespace)
	for ordinal := range 3 {
		pod := member(t, e, ordinal)
		volume, err := e.Volume(t.Context(), pod.Name)
		must(t, err)
		must(t, shared.TieVolume(t.Context(), volume, pod.Spec.NodeName))
		nodes = append(nodes, pod.Spec.NodeName)
	}
	kubectl(t, "uncordon", "n1", "n2")
	must(t, awaitCalm(within(t, limit), e))
	awaitSpareMember(t, e)
	return e, nodes
}

// clearExposedNodes also deletes the Etcds of earlier tests, because each Etcd on a Node has a say in its disruption.
func clearExposedNodes(t *testing.T) {
	t.Helper()
	installed(t)
	var etcds v1alpha1.EtcdList
	must(t, shared.Client.List(t.Context(), &etcds))
	for _, e := range etcds.Items {
		must(t, client.IgnoreNotFound(shared.Client.Patch(t.Context(), &e, mergePatch(`{"spec":{"deletionProtection":false}}`))))
		kubectl(t, "-n", e.Namespace, "delete", "--ignore-not-found", "--cascade=foreground", "etcd", e.Name)
		kubectl(t, "-n", e.Namespace, "delete", "--ignore-not-found", "pvc", "--selector=app.kubernetes.io/instance="+e.Name)
	}
	defer kubectlLater(t, append([]string{"uncordon"}, exposedNodes...)...)
	moveAwayFrom(t, exposedNodes)
}

func clientset(t *testing.T) kubernetes.Interface {
	t.Helper()
	c, err := kubernetes.NewForConfig(shared.Config)
	must(t, err)
	return c
}

// wantNothingToSpare tries each way to stop a member as a dry run, and ends the test unless all are refused.
func wantNothingToSpare(t *testing.T, e realnode.Etcd, ordinal int) {
	t.Helper()
	pod, c := member(t, e, ordinal), clientset(t)
	var wrong []disrupt.Answer
	for _, r := range []disrupt.Request{
		{Action: disrupt.Evict, Namespace: e.Namespace, Member: pod.Name},
		{Action: disrupt.DeletePod, Namespace: e.Namespace, Member: pod.Name},
		{Action: disrupt.TaintNode, Node: pod.Spec.NodeName, Taint: maintenanceTaint},
		{Action: disrupt.DeleteNode, Node: pod.Spec.NodeName},
	} {
		r.DryRun = true
		if answer := disrupt.Send(within(t, time.Minute), c, r); !answer.IsRefused() {
			wrong = append(wrong, answer)
		}
	}
	if len(wrong) > 0 {
		t.Fatalf("%s is needed, but got %q: %s", pod.Name, wrong, describeWithDisks(t, e))
	}
}

// awaitPDB waits for a current status of the Etcd's PDB that passes a check.
func awaitPDB(t *testing.T, e realnode.Etcd, isWanted func(policyv1.PodDisruptionBudgetStatus) bool) {
	t.Helper()
	must(t, cluster.UntilStable(within(t, limit), "the status of the PDB", func(ctx context.Context) error {
		pdb := &policyv1.PodDisruptionBudget{}
		err := shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: e.Name}, pdb)
		if err == nil && (pdb.Status.ObservedGeneration != pdb.Generation || !isWanted(pdb.Status)) {
			err = fmt.Errorf("%w: %+v", errNotYet, pdb.Status)
		}
		return err
	}))
}

func awaitSpareMember(t *testing.T, e realnode.Etcd) {
	t.Helper()
	awaitPDB(t, e, func(s policyv1.PodDisruptionBudgetStatus) bool { return s.DisruptionsAllowed == 1 })
}

func checkUnscheduled(ctx context.Context, e realnode.Etcd, name string) error {
	pod := &corev1.Pod{}
	err := shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: name}, pod)
	if err == nil && pod.Spec.NodeName != "" {
		err = fmt.Errorf("%w: it is on %s", errNotYet, pod.Spec.NodeName)
	}
	return err
}

// freezeKubelets stops some nodes' kubelets until resume is called or the test ends.
func freezeKubelets(t *testing.T, nodes ...string) (resume func()) {
	t.Helper()
	var frozen []func(context.Context) error
	resume = sync.OnceFunc(func() {
		for _, resume := range frozen {
			if err := resume(context.Background()); err != nil {
				t.Error(err)
			}
		}
	})
	t.Cleanup(resume)
	for _, node := range nodes {
		resumeOne, err := shared.FreezeKubelet(t.Context(), node)
		must(t, err)
		frozen = append(frozen, resumeOne)
	}
	return resume
}

// renewLeases keeps some Nodes and their pods Ready without their kubelets, until stop is called or the test ends.
func renewLeases(t *testing.T, nodes ...string) (stop func()) {
	t.Helper()
	stopRenewals := cluster.RenewNodeLeases(context.WithoutCancel(t.Context()), clientset(t), nodes...)
	stop = func() { must(t, stopRenewals()) }
	t.Cleanup(stop)
	return stop
}

// saveNodes returns a function that takes back the deletions and the taints of some Nodes, and that also runs when the test ends.
// A kubelet would register its Node again only after a restart, and without the labels that tie the volumes.
func saveNodes(t *testing.T, names ...string) (restore func()) {
	t.Helper()
	var list corev1.NodeList
	must(t, shared.Client.List(t.Context(), &list))
	saved := slices.DeleteFunc(list.Items, func(n corev1.Node) bool { return !slices.Contains(names, n.Name) })
	restore = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for _, old := range saved {
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: old.Name, Labels: old.Labels, Annotations: old.Annotations}, Status: old.Status}
			err := client.IgnoreAlreadyExists(shared.Client.Create(ctx, node))
			if err := errors.Join(err, shared.Client.Patch(ctx, node, mergePatch(`{"spec":{"taints":null}}`))); err != nil {
				t.Errorf("restore Node %s: %v", old.Name, err)
			}
		}
	})
	t.Cleanup(restore)
	return restore
}

func mergePatch(text string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(text)) }
