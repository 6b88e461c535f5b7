package machine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// recordVoters sets the condition WrongVoters. Once the condition is True, only a correct snapshot removes it.
func (i *inspector) recordVoters(ctx context.Context, node Node) {
	before := i.out.Condition(v1alpha1.ConditionWrongVoters)
	wereWrong := before != nil && before.Status == metav1.ConditionTrue
	switch voters, err := node.Voters(ctx); {
	case err == nil && voters.AreWrong():
		p := wrongVotersProblem(voters)
		if !wereWrong { // An event is too short for the remedy, and could end in the middle of a command.
			i.out.Warn(v1alpha1.ReasonWrongVoters, conditions.Describe(p)+" The condition WrongVoters has the remedy.")
		}
		p.Steps = wrongVotersRemedy(controlplane.Address(i.state.machine))
		i.out.Report(v1alpha1.ConditionWrongVoters, metav1.ConditionTrue, v1alpha1.ReasonWrongVoters, p)
	case err != nil && wereWrong:
		i.out.log.V(1).Info("failed to check the voters", "why", err.Error())
	case err == nil, errors.Is(err, talos.ErrNotFound):
		i.out.RemoveConditions(v1alpha1.ConditionWrongVoters)
	default:
		p := errorProblem("Cannot check etcd's voters", err)
		i.out.Report(v1alpha1.ConditionWrongVoters, metav1.ConditionUnknown, v1alpha1.ReasonVotersUnchecked, p)
	}
}

func wrongVotersProblem(v talos.Voters) v1alpha1.Problem {
	return v1alpha1.Problem{
		Cause: "etcd has the wrong voters on this machine. Do not reboot the machine.",
		Risk:  "From its next start on, or already now, the member may acknowledge writes that the others do not have.",
		Detail: fmt.Sprintf("etcd's newest Raft snapshot on this machine counts the voters %s, but lists the voters %s",
			formatIDs(v.Counted), formatIDs(v.Listed)),
	}
}

// wrongVotersRemedy allows a wipe only if the others keep their quorum, and if the new member gets its voters from a
// leader that has the right ones.
func wrongVotersRemedy(host string) []v1alpha1.ProblemStep {
	return slices.Concat(
		conditions.Run("Save this member's data", shell.Command("talosctl", "-n", host, "etcd", "snapshot", "wrong-voters.snapshot")),
		conditions.Do("Check that a majority of all etcd members (2 of 3, 3 of 4 or 5) are on other nodes that are Ready without this "+
			"condition, and that the leader in the TalosCluster's status.members is one of them. "+
			"If not, do not wipe the machine: take a backup and restore it, and skip the other steps",
			"Make sure that the cluster endpoint leads to one of those nodes. A wipe then makes the machine join etcd again"),
		restoring.WipeSteps(host))
}

func formatIDs(ids []uint64) string {
	var formatted []string
	for _, id := range ids {
		formatted = append(formatted, string(etcd.FormatID(id)))
	}
	return "[" + strings.Join(formatted, " ") + "]"
}
