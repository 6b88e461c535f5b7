package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/gate"
)

// titles follow an object's name in the title of a condition's problem. Without an entry, the title has the condition's type.
var titles = map[string]string{
	v1alpha1.ConditionStalled:           "is stalled",
	v1alpha1.ConditionRulesViolated:     "violates AdmissionRules",
	v1alpha1.ConditionRestoreReady:      "is not ready for a restore",
	v1alpha1.ConditionRebootRequired:    "needs a reboot",
	v1alpha1.ConditionWrongVoters:       "has the wrong etcd voters",
	v1alpha1.ConditionSnapshotsUnproved: "has untrusted snapshots",
	v1alpha1.ConditionSnapshotsVanished: "has lost snapshots",
	v1alpha1.ConditionScratchSpaceLow:   "is outgrowing the manager's disk",
	v1alpha1.ConditionMergeFailed:       "cannot merge a safety snapshot",
	v1alpha1.ConditionRetentionFailed:   "cannot apply its retention",
	v1alpha1.ConditionSnapshotsExpiring: "has snapshots that expire soon",
	v1alpha1.ConditionMarkerUnproved:    "has an untrusted restore marker",

	v1alpha1.ConditionCertificateExpiring: "has a certificate that expires soon",
	v1alpha1.ConditionClusterReplaced:     "was restored or replaced",
	v1alpha1.ConditionEndpointsOutdated:   "has outdated endpoints",
	v1alpha1.ConditionMemberUnreachable:   "cannot reach a member",
	v1alpha1.ConditionMembersUnmatched:    "has members without a pod",
	v1alpha1.ConditionConcurrentHistory:   "shares its prefix with another cluster",

	v1alpha1.ConditionClusterSplit:       "has split",
	v1alpha1.ConditionMemberNeedsRepair:  "has a member that needs a repair",
	v1alpha1.ConditionPodCannotStart:     "has a pod that cannot start",
	v1alpha1.ConditionRolloutStalled:     "has a stalled rolling update",
	v1alpha1.ConditionServiceUnavailable: "has a Service that reaches no pod",
	v1alpha1.ConditionVotersShareNode:    "depends on one node",

	v1alpha1.ConditionPaused:            "is paused",
	v1alpha1.ConditionVolumeSpaceLow:    "is low on volume space",
	v1alpha1.ConditionMemberDisrupted:   "had a member disrupted",
	v1alpha1.ConditionVotersAtRisk:      "may count the wrong voters",
	v1alpha1.ConditionDataOutdated:      "has outdated data",
	v1alpha1.ConditionOpen:              "is open to every pod",
	v1alpha1.ConditionDrainsBlocked:     "blocks node drains",
	v1alpha1.ConditionCARotationBlocked: "cannot rotate a CA",
}

// titleOf returns the title of a condition's problem.
func titleOf(o client.Object, c metav1.Condition) string {
	_, isBackup := o.(v1alpha1.Backup)
	_, isMachine := o.(*v1alpha1.TalosMachine)
	switch {
	case c.Type == v1alpha1.ConditionReady && isBackup:
		return "Backup " + o.GetName() + " is failing"
	case c.Type == v1alpha1.ConditionReady && isMachine:
		return o.GetName() + " is not ready"
	case c.Type == v1alpha1.ConditionRecording:
		return "Backup " + o.GetName() + ": not recording"
	case c.Type == v1alpha1.ConditionQuorate && c.Status == metav1.ConditionUnknown:
		return unknownTitle
	case c.Status == metav1.ConditionUnknown:
		return ReasonToWords(cmp.Or(c.Reason, c.Type))
	case titles[c.Type] != "":
		return o.GetName() + " " + titles[c.Type]
	case c.Status == metav1.ConditionFalse:
		return "Not " + strings.ToLower(ReasonToWords(c.Type))
	}
	return o.GetName() + ": " + strings.ToLower(ReasonToWords(c.Type))
}

// addStatus adds all that an object's status reports. It needs the cluster's final state.
func (c *Summary) addStatus(o client.Object, known []v1alpha1.Problem, all []metav1.Condition) {
	var status *v1alpha1.EtcdStatus
	if e, ok := o.(*v1alpha1.Etcd); ok {
		status = &e.Status
	}
	listed := conditions.Problems(known, all, status)
	if _, isHeld := gate.Held(o); isHeld {
		listed = c.addHold(o, listed)
	}
	for _, reported := range listed {
		p := Problem{Problem: reported, On: o, Title: string(reported.Code)}
		if len(p.Conditions) > 0 {
			named := p.Conditions[0]
			if p.Has(v1alpha1.ConditionStalled) && !p.Has(v1alpha1.ConditionQuorate) {
				named = v1alpha1.ConditionStalled
			}
			if _, isExternal := o.(*v1alpha1.ExternalEtcd); isExternal && p.Has(p.ID) { // Ready only repeats that condition.
				named = p.ID
			}
			condition := *meta.FindStatusCondition(all, named)
			if named != v1alpha1.ConditionReconciling || p.Code == "" {
				p.Title, p.Since = titleOf(o, condition), condition.LastTransitionTime.Time
			}
			if isRolloutOverdue(o, condition) {
				p.Severity = v1alpha1.SeverityWarning
			}
		}
		if o != c.object || c.fitToState(&p) {
			c.add(p)
		}
	}
}

// addHold reports a hold from its annotation, which is current without a manager. It returns the problems that are not about the hold.
func (c *Summary) addHold(o client.Object, listed []v1alpha1.Problem) []v1alpha1.Problem {
	held := HeldProblem(o.GetName(), operate.ReleaseEffect(o))
	held.On, held.Steps = o, conditions.Run("To release it, run", commandFor(o, "quorate", "operation", "release"))
	listed = slices.DeleteFunc(listed, func(p v1alpha1.Problem) bool {
		if p.ID == held.ID {
			held.Conditions = append(held.Conditions, p.Conditions...)
			if len(p.Steps) > 0 { // The controller may know a step that loses less than the release.
				held.Steps = p.Steps
			}
		}
		return p.ID == held.ID
	})
	held.Message = conditions.Describe(held.Problem)
	c.add(held)
	return listed
}

// HeldProblem says that a restore holds an object, and what happens once the object is released.
func HeldProblem(name, then string) Problem {
	p := v1alpha1.Problem{ID: v1alpha1.ReasonHeldByRestore, Severity: v1alpha1.SeverityWarning, Cause: "When released: " + then}
	return Problem{Title: name + " is held by a restore", Problem: p, IsHeld: true}
}

// fitToState adjusts one of the cluster's own problems to what is known beyond its status. It returns false if the state says it all.
func (c *Summary) fitToState(p *Problem) bool {
	isOutage := p.Has(v1alpha1.ConditionQuorate) && c.Quorate == metav1.ConditionFalse
	switch {
	case c.State == BeingRestored && (isOutage || p.Code == v1alpha1.ErrListMembers), isOutage && c.IsStopped():
		return false
	case c.State == BeingRestored && p.Code == "" && p.Has(v1alpha1.ConditionReady):
		p.Severity = v1alpha1.SeverityInfo
	case isOutage && c.Down():
		p.Severity = v1alpha1.SeverityCritical
		if more := c.outageSteps(p.Steps); len(more) > 0 {
			p.Steps = append(p.Steps, more...)
			p.Message = conditions.Describe(p.Problem)
		}
	case isOutage && c.State == forming && p.Severity != v1alpha1.SeverityInfo: // There is no data yet that could be unavailable.
		p.Severity, p.Title = v1alpha1.SeverityWarning, "Not ready"
	}
	return true
}

// defaultProgressDeadlineSeconds is the default of an Etcd's spec.progressDeadlineSeconds.
const defaultProgressDeadlineSeconds = 600

// isRolloutOverdue allows one progress deadline for each member. The controller does not set Stalled for a rolling update
// that waits, for example for a canary, although that wait may never end.
func isRolloutOverdue(o client.Object, c metav1.Condition) bool {
	e, ok := o.(*v1alpha1.Etcd)
	if !ok || c.Reason != v1alpha1.ReasonRollingOut {
		return false
	}
	deadline := time.Duration(ptr.Deref(e.Spec.ProgressDeadlineSeconds, defaultProgressDeadlineSeconds)) * time.Second
	return Now().Sub(c.LastTransitionTime.Time)/time.Duration(max(1, len(e.Status.Members))) > deadline
}

// Condition is a condition of a cluster, with its state.
type Condition struct {
	State
	// Text is the condition's message, or refers to the problem that has that message.
	Text  string
	Since time.Time
}

// Conditions describes the cluster's own conditions.
func (c *Summary) Conditions() (out []Condition) {
	for _, condition := range c.conditions {
		row := Condition{State{Good, ReasonToWords(condition.Type)}, condition.Message, condition.LastTransitionTime.Time}
		if condition.Status != metav1.ConditionTrue {
			row.State = State{Off, "Not " + strings.ToLower(row.Label)}
		}
		if p := c.ProblemOf(c.object, condition.Type); p != nil {
			row.Severity, row.Text = Warn, p.Reference()
		} else if conditions.SeverityOf(condition) != "" {
			row.Severity = Busy
		}
		if condition.Type == v1alpha1.ConditionQuorate {
			row.State = c.State
		}
		if condition.Type != v1alpha1.ConditionScaleOperationInProgress { // Activity has it.
			out = append(out, row)
		}
	}
	return out
}
