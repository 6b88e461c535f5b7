package upgrade

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
)

// HoldForWrongVoters keeps the members on etcd 3.6 until every agent reports the right voters. Only on 3.6 does a restart correct
// wrong ones, so an upgrade would keep them. The agents are asked again, because the observed reports can be old or missing.
func (r *Reconciler) HoldForWrongVoters(ctx context.Context) error {
	release, isLeaving := r.leavesEtcd36()
	if !isLeaving {
		return nil
	}
	for i := range r.State.SetReplicas() {
		if why := r.whyVotersAreInDoubt(ctx, i); why != "" {
			r.holdRelease(fmt.Sprintf("Waiting to roll out etcd %s: Quorate corrects wrong voters only for etcd 3.6, and %s",
				release, diagnose.WithPeriod(why)))
			return nil
		}
	}
	return nil
}

func (r *Reconciler) whyVotersAreInDoubt(ctx context.Context, ordinal int) string {
	name := r.State.Names.Pod(ordinal)
	switch report, err := r.Remote.StatusReport(ctx, ordinal); {
	case err != nil:
		return "the voters of " + name + " cannot be checked: " + diagnose.CallFailure(err.Error())
	case report.WrongVoters:
		return name + " has the wrong voters. Follow the steps of the condition " + v1alpha1.ConditionVotersAtRisk
	case report.VotersUnchecked != "":
		return "the voters of " + name + " cannot be checked: " + report.VotersUnchecked
	}
	return ""
}
