package status

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

func TestRepeatedWarningsStayWithTheirCommandsAndObjects(t *testing.T) {
	const warning = "Unless a majority of the members are on other nodes, do not wipe the machine. "
	machine := func(name, message string) *v1alpha1.TalosMachine {
		m := &v1alpha1.TalosMachine{ObjectMeta: named(name)}
		m.Spec.ClusterRef.Name = "plant"
		set(&m.Status.Conditions, "WrongVoters", "True", v1alpha1.ReasonWrongVoters, warning+message)
		return m
	}
	c, stalled := &v1alpha1.TalosCluster{ObjectMeta: named("plant")}, machine("a", "")
	wipeA, wipeB := "Run `"+restoring.WipeCommand("192.0.2.1")+"`.", "Run `"+restoring.WipeCommand("192.0.2.2")+"`."
	set(&stalled.Status.Conditions, "Stalled", "True", v1alpha1.ReasonBlocked, warning+wipeA)
	for name, a := range map[string]*api{
		"two machines with commands":     serving(c, machine("a", wipeA), machine("b", wipeB)),
		"two machines without commands":  serving(c, machine("a", "It counts 1 voter."), machine("b", "It counts 2 voters.")),
		"one machine with a new command": serving(c, stalled),
	} {
		if output := a.run(t, 0, "plant"); strings.Count(output, "do not wipe") != 2 {
			t.Errorf("%s: want the warning in both problems:\n%s", name, output)
		}
	}
}

func TestProblemHasNumberedSteps(t *testing.T) {
	e := healthyEtcd("orders")
	p := conditions.WithMessage(v1alpha1.Problem{
		Cause: "No quorum.", Detail: strings.Repeat("No node fits. ", 20), Risk: "All writes fail.",
		Steps: []v1alpha1.ProblemStep{{Text: "Add nodes\x1b[2J"}, {Text: "Or recover", Command: "quorate restore etcd orders\x1b[2J"}},
	})
	e.Status.Problems = []v1alpha1.Problem{p}
	e.Status.LastErrors = []v1alpha1.LastError{{Code: v1alpha1.ErrListMembers, Description: p.Message}}
	e.Status.LastOperation = &v1alpha1.LastOperation{State: v1alpha1.StateError, Description: p.Message + " Waiting.", Activity: "Waiting."}
	set(&e.Status.Conditions, "Quorate", "False", v1alpha1.ReasonNoQuorum, p.Message)
	output := serving(e).run(t, 0, "orders")
	statusscreen.Check(t, output, "quorate restore etcd orders")
	expect(t, output, "Running: Waiting.", "ERR_LIST_MEMBERS) No quorum. All writes fail. 1. Add nodes",
		"2. Or recover:", "Details: No node", "!\x1b")
	expect(t, serving(e).run(t, 0, "orders -o json"), `"message": "No quorum. All`, `"cause": "No quorum."`, `"text": "Or recover"`)

	// After a rollback, an older manager changes the message and leaves status.problems as it is.
	const command = "quorate restore etcd orders -n shop --recover-quorum --override --follow"
	set(&e.Status.Conditions, "Quorate", "False", v1alpha1.ReasonNoQuorum, "No quorum. The nodes are down. To recover, run: "+command)
	e.Status.LastErrors[0].Description, e.Status.LastOperation = "No quorum. The nodes are down.", nil
	expect(t, serving(e).run(t, 0, "orders"), "ERR_LIST_MEMBERS) No quorum. The nodes are down. To recover, run: "+command, "!Add nodes")
}

func TestLongDetailOfRunningWorkFollowsItsSteps(t *testing.T) {
	for detail, want := range map[string]string{
		"it is starting":                         "orders-2: it is starting. No other pod is updated. Correct the change",
		strings.Repeat("etcd has crashed. ", 20): "orders-2. No other pod is updated. Correct the change Details: etcd has",
	} {
		e := healthyEtcd("orders")
		p := conditions.WithMessage(v1alpha1.Problem{
			Cause: "Waiting for orders-2", Detail: detail, Risk: "No other pod is updated.", Steps: conditions.Do("Correct the change"),
		})
		e.Status.Problems = []v1alpha1.Problem{p}
		e.Status.LastOperation = &v1alpha1.LastOperation{State: v1alpha1.StateProcessing, Description: p.Message}
		expect(t, serving(e).run(t, 0, "orders"), "Running: Waiting for "+want)
	}
}

func TestOverdueRollingUpdateIsAProblem(t *testing.T) {
	e := healthyEtcd("orders")
	set(&e.Status.Conditions, "Ready", "False", v1alpha1.ReasonRollingOut, "Waiting for the canary.")
	meta.FindStatusCondition(e.Status.Conditions, "Ready").LastTransitionTime = ago(40 * time.Minute)
	expect(t, serving(e).run(t, 0, "orders"), "Running: Rolling update", "Problem: Not ready (began 40 min ago) Waiting for the canary.")
	e.Spec.ProgressDeadlineSeconds = new(int32(1200))
	expect(t, serving(e).run(t, 0, "orders"), "No problems.")
}

func TestRequestedWorkHidesNoUnhealthyMember(t *testing.T) {
	e := healthyEtcd("orders")
	e.Status.Members[2].Healthy = false
	set(&e.Status.Conditions, "Ready", "False", v1alpha1.ReasonTakingSnapshot, "Waiting for a snapshot.")
	statusscreen.Check(t, serving(e).run(t, 0, "orders"), "kubectl get pods", "Problem: Not all members are healthy Unhealthy: orders-2.")
	set(&e.Status.Conditions, "Ready", "False", v1alpha1.ReasonMemberUnhealthy, "orders-2 is unhealthy.")
	expect(t, serving(e).run(t, 0, ""), "1 problem: Not ready")
}

func TestQuorumWithUnknownMembersIsNotCalledLost(t *testing.T) {
	e := healthyEtcd("orders")
	for i := range e.Status.Members {
		e.Status.Members[i].Healthy = false
	}
	set(&e.Status.Conditions, "Quorate", "True", v1alpha1.ReasonQuorate, "A pod is ready, which requires a quorum.")
	expect(t, serving(e).run(t, 0, "orders"), "Quorum: A pod is ready", "!Too few")
}

func TestCommandsKeepTheClusterAndTheInstallation(t *testing.T) {
	outdated := healthyEtcd("orders")
	outdated.Generation++
	a := serving(outdated, &v1alpha1.Etcd{ObjectMeta: named("new")}, healthyEtcd("carts"))
	for _, name := range []string{"orders", "new"} {
		expect(t, a.run(t, 0, name+" --installation ops --token secret"),
			"quorate doctor --installation ops", "Add --kubeconfig=", "--server=http://", "to each command", "!secret")
	}
	expect(t, a.run(t, 0, "carts"), "!to each command")
	// The empty kubeconfig has no cluster to name.
	expect(t, a.run(t, 0, "--cluster= --installation ops"), "--cluster= --server=", "--installation=ops")
}
