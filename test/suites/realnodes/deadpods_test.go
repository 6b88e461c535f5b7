//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/world/script"
)

// deadPodLimit bounds the wait until a dead member's pod can be deleted. A live member's pod is tried for at least as long.
const deadPodLimit = 2 * time.Minute

// After vcluster pause and resume, no node lifecycle controller corrects the pods of dead members. They protect no quorum.
func TestDeadPodsThatSayReadyCanBeDeleted(t *testing.T) {
	e := ownEtcd(t, "two-dead")
	w := writeSome(t, e)
	powerOffUnnoticed(t, e, 1, 2)
	awaitNoQuorum(t, e)
	deleteDeadPods(t, e)
	must(t, awaitCalm(within(t, limit), e))
	must(t, w.Check(within(t, time.Minute)))
}

// A manager that reaches no member also reports no quorum, but these pods are ready, and the last two are needed.
func TestPodsStayProtectedWhileTheManagerIsCutOff(t *testing.T) {
	e := ownEtcd(t, "cut-off")
	w := written(t, e)
	cutOffManagers(t, e)
	awaitNoQuorum(t, e)
	t.Cleanup(func() { kubectlLater(t, "uncordon", "-l", "kubernetes.io/hostname") })
	admitted(t, e, "cordon -l kubernetes.io/hostname") // The first pod must not come back.
	deleteOnceAdmitted(t, e, "main-0")
	const step = 40
	for range deadPodLimit / (step * e.WritesEvery) {
		for _, pod := range []string{"main-1", "main-2"} {
			if refused(t, e, "delete pod "+pod+" --dry-run=server", "member-needed"); t.Failed() {
				t.Fatal(describeWithDisks(t, e))
			}
		}
		goesOn(t, w, step)
	}
	t.Log(describeWithDisks(t, e))
}

// The first new pod cannot become ready while the other two are dead.
func TestDeadPodsCanBeDeletedBesideANewPod(t *testing.T) {
	e := ownEtcd(t, "three-dead")
	w := writeSome(t, e)
	old := member(t, e, 0).UID
	bringBack := powerOffUnnoticed(t, e, 0, 1, 2)
	awaitNoQuorum(t, e)
	deleteOnceAdmitted(t, e, "main-0 --force")
	must(t, cluster.UntilStable(within(t, limit), "a new running pod main-0", func(context.Context) error {
		for _, pod := range members(t, e) {
			if pod.Name == "main-0" && pod.UID != old && pod.Status.Phase == corev1.PodRunning {
				return nil
			}
		}
		return errNotYet
	}))
	deleteDeadPods(t, e)
	bringBack() // The other two nodes cannot run three members.
	must(t, awaitCalm(within(t, limit), e))
	must(t, w.Check(within(t, time.Minute)))
}

// freeNodesOf moves Quorate and DNS away from some members' nodes, and returns those nodes.
func freeNodesOf(t *testing.T, e realnode.Etcd, ordinals ...int) (nodes []string) {
	t.Helper()
	must(t, awaitCalm(within(t, limit), e))
	for _, ordinal := range ordinals {
		nodes = append(nodes, member(t, e, ordinal).Spec.NodeName)
	}
	t.Cleanup(func() { kubectlLater(t, append([]string{"uncordon"}, nodes...)...) })
	moveAwayFrom(t, nodes)
	return nodes
}

// powerOffUnnoticed turns off some members' nodes and keeps renewing their Leases, so that their pods still say Ready.
func powerOffUnnoticed(t *testing.T, e realnode.Etcd, ordinals ...int) (bringBack func()) {
	t.Helper()
	nodes := freeNodesOf(t, e, ordinals...)
	renewLeases(t, nodes...)
	powerOn := cutPower(t, nodes...)
	return func() {
		powerOn()
		admitted(t, e, "uncordon "+strings.Join(nodes, " "))
	}
}

func awaitNoQuorum(t *testing.T, e realnode.Etcd) {
	t.Helper()
	must(t, cluster.UntilStable(within(t, limit), "a status without a quorum", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && meta.IsStatusConditionTrue(got.Status.Conditions, v1alpha1.ConditionQuorate) {
			err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		return err
	}))
}

// deleteDeadPods deletes main-1 and main-2. Both pods stay Terminating at first, because
// a new pod for main-1 would bring the quorum back, and make the second deletion an ordinary one.
func deleteDeadPods(t *testing.T, e realnode.Etcd) {
	t.Helper()
	must(t, cluster.UntilStable(within(t, limit), "only the dead pods to say Ready", func(ctx context.Context) error {
		ready, err := e.ServingPods(ctx)
		if err == nil && (len(ready) != 2 || ready["main-0"] != "") {
			err = fmt.Errorf("%w: %v", errNotYet, ready)
		}
		return err
	}))
	t.Log(describeWithDisks(t, e))
	for ordinal := 1; ordinal <= 2; ordinal++ {
		pod := member(t, e, ordinal)
		deleteOnceAdmitted(t, e, pod.Name)
		if !podReady(member(t, e, ordinal)) {
			t.Fatalf("%s no longer says Ready, so its deletion shows nothing", pod.Name)
		}
	}
	admitted(t, e, "delete pod main-1 main-2 --force")
}

// deleteOnceAdmitted takes a pod's name and further flags of kubectl delete.
func deleteOnceAdmitted(t *testing.T, e realnode.Etcd, pod string) {
	t.Helper()
	err := cluster.UntilStable(within(t, deadPodLimit), "the deletion of "+pod+" to be admitted", func(context.Context) error {
		result := try(t, e, "delete pod "+pod+" --dry-run=server")
		if result.Code == 0 {
			return nil
		}
		if !slices.Equal(script.RulesIn(result.Stderr), []string{"member-needed"}) {
			t.Logf("the dry run failed: %s", result.Stderr)
		}
		return fmt.Errorf("%w: %s", cluster.ErrRefused, strings.TrimSpace(result.Stderr))
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, describeWithDisks(t, e))
	}
	admitted(t, e, "delete pod "+pod+" --wait=false")
}

func describeWithDisks(t *testing.T, e realnode.Etcd) string {
	t.Helper()
	got, err := e.Get(t.Context())
	must(t, err)
	return fmt.Sprintf("%s; disks: %s", realnode.Describe(got), try(t, e, "get etcd "+e.Name+" -o jsonpath={..disks}").Stdout)
}

// cutOffManagers drops the managers' packets to the members and their agents until the test ends, as a NetworkPolicy would.
func cutOffManagers(t *testing.T, e realnode.Etcd) {
	t.Helper()
	freeNodesOf(t, e, 0, 1, 2) // Packets between pods of one node may bypass its firewall.
	for _, manager := range pods(t, "quorate-system", client.MatchingLabels{"app.kubernetes.io/component": "manager"}) {
		for _, pod := range members(t, e) {
			change := func(verb string) {
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				defer cancel()
				_, err := shared.Exec(ctx, pod.Spec.NodeName,
					"iptables", verb, "FORWARD", "-s", manager.Status.PodIP, "-d", pod.Status.PodIP, "-j", "DROP")
				must(t, err)
			}
			change("-I")
			t.Cleanup(func() { change("-D") })
		}
	}
}
