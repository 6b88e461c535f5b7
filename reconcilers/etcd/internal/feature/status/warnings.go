package status

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
)

// disruptionShownFor lets a person find a disruption of the night before.
const disruptionShownFor = 24 * time.Hour

// setMemberDisrupted keeps a record of the last disruption, because the pod that shows it may be gone
// within seconds. The condition's transition time is that of the disruption, so each one gets one event.
func (r *Reconciler) setMemberDisrupted() {
	s, d := r.State, diagnose.LastDisruption(r.State)
	at, before := metav1.NewTime(d.At).Rfc3339Copy(), s.Condition(v1alpha1.ConditionMemberDisrupted)
	switch {
	case d.Reason != "" && s.Clock.Since(at.Time) < disruptionShownFor && (before == nil || !at.Before(&before.LastTransitionTime)):
		if before == nil || !at.Equal(&before.LastTransitionTime) {
			r.Out.Warn(v1alpha1.EventMemberDisrupted, conditions.Describe(d.Problem()))
		}
		r.Out.Report(v1alpha1.ConditionMemberDisrupted, metav1.ConditionTrue, d.Reason, d.Problem())
		s.Condition(v1alpha1.ConditionMemberDisrupted).LastTransitionTime = at
	case before == nil:
	case before.ObservedGeneration != s.Etcd.Generation, s.Clock.Since(before.LastTransitionTime.Time) >= disruptionShownFor:
		r.Out.RemoveConditions(v1alpha1.ConditionMemberDisrupted) // Its remedy has the values of an earlier spec.
	}
}

func (r *Reconciler) setVotersAtRisk() {
	reason, problem := diagnose.Voters(r.State)
	if reason == "" {
		r.Out.RemoveConditions(v1alpha1.ConditionVotersAtRisk)
		return
	}
	if reason == v1alpha1.ReasonVotersUnchecked { // It gets no event, because etcd may just be writing the snapshot.
		r.Out.Report(v1alpha1.ConditionVotersAtRisk, metav1.ConditionUnknown, reason, problem)
		return
	}
	if before := r.State.Condition(v1alpha1.ConditionVotersAtRisk); before == nil || before.Reason != reason {
		r.Out.Warn(v1alpha1.EventVotersAtRisk, conditions.Describe(problem))
	}
	r.Out.Report(v1alpha1.ConditionVotersAtRisk, metav1.ConditionTrue, reason, problem)
}
