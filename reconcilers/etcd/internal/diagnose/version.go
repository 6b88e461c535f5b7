package diagnose

import (
	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// UndecidedVersion is for healthy members without a cluster version. That can last, because Raft also works over connections that only
// the followers can open, but the leader has to connect to each member to learn its release.
func UndecidedVersion(s *state.Observed) v1alpha1.Problem {
	p := v1alpha1.Problem{Cause: "etcd has not reported its cluster version yet", Severity: v1alpha1.SeverityInfo}
	if ready := s.Condition(v1alpha1.ConditionReady); ready != nil && ready.Reason == v1alpha1.ReasonVersionUndecided &&
		s.Clock.Since(ready.LastTransitionTime.Time) >= s.ProgressDeadline() {
		p.Severity = v1alpha1.SeverityWarning
		p.Steps = conditions.Do("Check that the manager's HTTP requests for /version reach the leader's client port")
		if s.View.VersionUndecided {
			p.Detail = "The leader decides it once it reaches every member at its peer URL"
			p.Steps = conditions.Do(`Look for "failed to reach the peer URL" in the logs of the leader's container ` + render.EtcdContainer)
		}
	}
	return conditions.WithMessage(p)
}
