package machine

import (
	"context"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
)

// votersReader is an optional part of Node, which cannot grow because other programs implement it.
type votersReader interface {
	Voters(context.Context) (talos.Voters, error)
}

var _ votersReader = (*talos.Node)(nil)

// recordVoters sets the condition WrongVoters. Once the condition is True, only a correct snapshot removes it.
func (i *inspector) recordVoters(ctx context.Context, node Node) {
	reader, ok := node.(votersReader)
	if !ok {
		return
	}
	before := i.out.Condition(v1alpha1.ConditionWrongVoters)
	wereWrong := before != nil && before.Status == metav1.ConditionTrue
	switch voters, err := reader.Voters(ctx); {
	case err == nil && voters.AreWrong():
		message := wrongVotersMessage(voters, controlplane.Address(i.state.machine))
		i.out.SetCondition(v1alpha1.ConditionWrongVoters, true, v1alpha1.ReasonWrongVoters, message)
		if !wereWrong {
			i.out.Warn(v1alpha1.ReasonWrongVoters, message)
		}
	case err != nil && wereWrong:
		i.out.log.V(1).Info("failed to check the voters", "why", err.Error())
	case err == nil, errors.Is(err, talos.ErrNotFound):
		i.out.RemoveConditions(v1alpha1.ConditionWrongVoters)
	default:
		i.out.SetConditionStatus(v1alpha1.ConditionWrongVoters, metav1.ConditionUnknown, v1alpha1.ReasonVotersUnchecked, conditions.Sentence(err))
	}
}

func wrongVotersMessage(v talos.Voters, host string) string {
	return fmt.Sprintf("etcd's newest Raft snapshot on this machine counts the voters %s, but lists the voters %s. "+
		"From its next start on, or already now, the member may acknowledge writes that the others do not have. Do not reboot the machine. "+
		"Unless two other control plane nodes are Ready without this condition, take a backup and restore it. "+
		"If they are, wipe the machine's EPHEMERAL volume, so that it joins etcd again: %s",
		formatIDs(v.Counted), formatIDs(v.Listed), restoring.WipeCommand(host))
}

func formatIDs(ids []uint64) string {
	var formatted []string
	for _, id := range ids {
		formatted = append(formatted, string(etcd.FormatID(id)))
	}
	return "[" + strings.Join(formatted, " ") + "]"
}
