package report

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/gate"
)

// Item is a state of an object with its explanation, such as a condition or a problem that needs the user.
type Item struct {
	State
	Text   string
	Since  time.Time
	Object client.Object
	// IsHeld is set if the item says that a restore holds the object.
	IsHeld bool

	// code is set for an entry of status.lastErrors.
	code v1alpha1.ErrorCode
	// reason is set for a condition.
	reason string
	// steps are those that the reader of the status adds to the text.
	steps []v1alpha1.ProblemStep
}

func itemOf(o client.Object, is State, c metav1.Condition) Item {
	return Item{State: is, Text: c.Message, Since: c.LastTransitionTime.Time, Object: o, reason: c.Reason}
}

// HeldItem says that a restore holds an object, and what happens once the object is released.
func HeldItem(name, then string) Item {
	return Item{State: State{Warn, name + " is held by a restore"}, Text: "When released: " + then, IsHeld: true}
}

// attentionConditions are the conditions that need the user while they are True, each with its label.
var attentionConditions = map[string]string{
	v1alpha1.ConditionStalled:           "is stalled",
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
	v1alpha1.ConditionConcurrentHistory:   "shares its prefix with another cluster",

	v1alpha1.ConditionPaused:            "is paused",
	v1alpha1.ConditionVolumeSpaceLow:    "is low on volume space",
	v1alpha1.ConditionMemberDisrupted:   "had a member disrupted",
	v1alpha1.ConditionVotersAtRisk:      "may count the wrong voters",
	v1alpha1.ConditionDataOutdated:      "has outdated data",
	v1alpha1.ConditionOpen:              "is open to every pod",
	v1alpha1.ConditionDrainsBlocked:     "blocks node drains",
	v1alpha1.ConditionCARotationBlocked: "cannot rotate a CA",
}

func attentionItems(o client.Object, all []metav1.Condition) (out []Item) {
	_, isHeld := gate.Held(o)
	if isHeld {
		held := HeldItem(o.GetName(), operate.ReleaseEffect(o))
		held.Object, held.steps = o, conditions.Run("To release it, run", commandFor(o, "quorate", "operation", "release"))
		for _, c := range all { // The controller may know a step that loses less than the release.
			if steps := conditions.FindProblem(problemsOf(o), c.Message).Steps; c.Reason == v1alpha1.ReasonHeldByRestore && len(steps) > 0 {
				held.steps = steps
			}
		}
		out = append(out, held)
	}
	for _, c := range all {
		switch what := attentionConditions[c.Type]; {
		case isHeld && c.Reason == v1alpha1.ReasonHeldByRestore:
		case what != "" && c.Status == metav1.ConditionTrue:
			out = append(out, itemOf(o, State{Warn, o.GetName() + " " + what}, c))
		case c.Type == v1alpha1.ConditionRestoreReady && c.Status == metav1.ConditionFalse:
			out = append(out, itemOf(o, State{Warn, o.GetName() + " is not ready for a restore"}, c))
		}
	}
	return out
}

// workReasons are the reasons of the conditions that are False because of requested work.
var workReasons = []string{
	v1alpha1.ReasonPreparing, v1alpha1.ReasonTakingSnapshot, v1alpha1.ReasonRollingOut, v1alpha1.ReasonJoining,
	v1alpha1.ReasonScalingIn, v1alpha1.ReasonScalingOut, v1alpha1.ReasonBootstrapMembersRemoval,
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

// addConditions needs the cluster's final state.
func (c *Summary) addConditions(all []metav1.Condition) {
	for _, condition := range all {
		n := itemOf(c.object, State{Good, ReasonToWords(condition.Type)}, condition)
		negated := "Not " + strings.ToLower(n.Label)
		switch {
		case attentionConditions[condition.Type] != "" && condition.Status == metav1.ConditionUnknown:
			n.State = State{Warn, ReasonToWords(condition.Reason)}
		case attentionConditions[condition.Type] != "" || condition.Type == v1alpha1.ConditionScaleOperationInProgress:
			continue // Attention and Activity already have these.
		case condition.Type == v1alpha1.ConditionQuorate:
			n.State = c.State
		case condition.Type == v1alpha1.ConditionReconciling:
			n.Severity, c.ActivityDetail = Busy, condition.Message
		case condition.Type == v1alpha1.ConditionVersionsSaved, condition.Reason == v1alpha1.ReasonMembersAbandoned,
			condition.Reason == v1alpha1.ReasonPodCannotStart:
			n.Severity = Warn
		case condition.Status == metav1.ConditionTrue:
		case condition.Reason == v1alpha1.ReasonHibernated, condition.Reason == v1alpha1.ReasonDecommissioned:
			n.State = State{Off, negated}
		case c.State == BeingRestored, slices.Contains(workReasons, condition.Reason) && !isRolloutOverdue(c.object, condition):
			n.State = State{Busy, negated}
		default:
			n.State = State{Warn, negated}
		}
		c.Conditions = append(c.Conditions, n)
		if condition.Type == v1alpha1.ConditionReady {
			c.hasReadyWarning = n.Severity <= Warn
		}
		if n.Severity == Busy && condition.Type != v1alpha1.ConditionQuorate {
			c.work = append(c.work, conditions.Do(n.Text)...)
		}
	}
}
