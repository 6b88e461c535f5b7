package repair

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

// symptom is what ails a member, as far as it decides on the repair.
type symptom int

const (
	// other has no automatic repair, such as an image that cannot be pulled.
	other symptom = iota
	// unreachable is a ready pod: its agent reads through the member, but the manager cannot.
	unreachable
	nodeOff
	// unschedulable is a pod without a node, whose volume's Node may or may not exist.
	unschedulable
	busy
	hanging
	crashing
	corrupt
)

// facts describe one unhealthy member of a cluster that has a quorum without it.
type facts struct {
	name    string
	symptom symptom
	// unlisted is set if the member has yet to join.
	unlisted bool
	// unhealthyFor counts from when the member became unhealthy, the quorum returned, its pod was created
	// or another repair was decided, whichever came last.
	unhealthyFor, deadline time.Duration
	// damage says what is wrong with the member's files, or is empty.
	damage string
	// nodeAbsentFor is negative if the volume's Node exists, or the volume is not tied to one.
	nodeAbsentFor time.Duration
	hasFreeNode   bool
	// expectsNode is set once a person has run waiveCommand. An autoscaler adds no node for a pod whose volume ties it to another one.
	expectsNode  bool
	waiveCommand string
	// restarted is set if a repair has restarted the member since it became unhealthy.
	restarted bool
	// needsThisLeader is set for a learner if only the leader can send the data that was chosen in a dispute.
	needsThisLeader bool
	// hasNoOldData is set if the agent confirms that no restore or recovery has left data on the volume.
	hasNoOldData bool
	// repeats counts the earlier repairs of this member within repeatWindow deadlines.
	repeats map[v1alpha1.RepairAction]int
	enabled bool
	// command replaces the member by hand. hold says why nobody may do that now, or is empty.
	command, hold string
}

// advise returns the step that replaces the member, unless the replacement is held.
func (f facts) advise(text string, flags ...string) []v1alpha1.ProblemStep {
	if f.hold != "" {
		return conditions.Do(f.hold)
	}
	return conditions.Run(text, strings.Join(append([]string{f.command}, flags...), " "))
}

const (
	// maxRepeats bounds the restarts, and the replacements, of one member within repeatWindow deadlines.
	// A fault that keeps coming back is not in the member, and needs a person.
	maxRepeats   = 3
	repeatWindow = 24
)

// decision is zero if there is nothing to do and nothing to add to the diagnosis.
type decision struct {
	// action is empty if the member is left alone for now.
	action v1alpha1.RepairAction
	// text is the reason for the action, or else a cause for the status, which steps may accompany.
	text  string
	steps []v1alpha1.ProblemStep
	// needsPerson is set if the member will stay unhealthy without one, and waits if time may be enough.
	needsPerson, waits bool
	// isDisposable is set if the volume need not be kept despite a dispute. A kept one could leave the next pod without a volume.
	isDisposable bool
}

func (d decision) problem() v1alpha1.Problem { return v1alpha1.Problem{Cause: d.text, Steps: d.steps} }

func wait(format string, args ...any) decision {
	return decision{waits: true, text: fmt.Sprintf(format, args...)}
}

// decide gives up a volume only if its data is shown to be damaged or wrong, if its Node is gone, or if its
// learner holds up the end of a dispute.
func decide(f facts) decision {
	late := f.unhealthyFor >= f.deadline
	switch {
	case f.symptom == corrupt:
		return f.act(v1alpha1.RepairReplace, "its data differs from that of the other members")
	case f.symptom == unreachable:
		return wait("Pod %s is ready, so only the manager cannot reach it, and Quorate does not repair it. Check the network between them.", f.name)
	case f.symptom == nodeOff:
		return decision{needsPerson: late, waits: !late, text: "The node of member " + f.name + " is not ready, and Quorate waits for it.",
			steps: f.advise("If it is gone for good, replace the member", "--force")}
	case f.symptom == unschedulable && f.nodeAbsentFor >= 0:
		return f.decideAbsentNode()
	case f.symptom == unschedulable && f.unlisted: // Most often there are too few nodes, as the diagnosis says.
		return decision{}
	case f.symptom == unschedulable && late:
		return decision{needsPerson: true, text: "Member " + f.name + " cannot be scheduled.",
			steps: f.advise("If no node that can mount its volume will come back, replace the member")}
	case f.symptom == busy:
		return wait("Member %s is catching up or defragmenting, and Quorate waits for it.", f.name)
	case f.symptom != hanging && f.symptom != crashing:
		return decision{}
	case f.damage != "" && late:
		return f.act(v1alpha1.RepairReplace, "its volume is damaged: "+f.damage)
	case f.symptom == hanging && f.needsThisLeader && late && (f.hasNoOldData || f.restarted):
		// The leader sends a new snapshot only to a new member ID. A volume that has to be kept gets a restart first.
		d := f.act(v1alpha1.RepairReplace, fmt.Sprintf("it has not responded for %s, and only the leader can send it the chosen data", f.deadline))
		d.isDisposable = f.hasNoOldData
		return d
	case f.symptom == hanging && f.needsThisLeader && !late && f.enabled:
		return wait("Quorate will restart or replace the learner %s if it stays unhealthy for %s.", f.name, f.deadline)
	case f.symptom == hanging && !f.restarted && late:
		return f.act(v1alpha1.RepairRestart, fmt.Sprintf("etcd has not responded for %s", f.deadline))
	case f.symptom == hanging && late:
		return decision{needsPerson: true, text: "Member " + f.name + " is still unhealthy after a restart, and its volume shows no damage.",
			steps: f.advise("Check its logs, the leader's logs and the network, or replace the member")}
	case f.symptom == hanging && !f.restarted && f.enabled:
		return wait("Quorate will restart pod %s if its member stays unhealthy for %s.", f.name, f.deadline)
	case f.symptom == crashing && !late && f.enabled:
		return wait("Quorate will replace member %s if it keeps crashing for %s and its volume is damaged.", f.name, f.deadline)
	}
	return decision{}
}

func (f facts) decideAbsentNode() decision {
	problem := fmt.Sprintf("The volume of member %s is on a Node that does not exist", f.name)
	switch {
	case !f.enabled: // act gives the command.
	case f.nodeAbsentFor < f.deadline:
		return wait("%s. Quorate will replace the member once the Node has been absent for %s.", problem, f.deadline)
	case !f.hasFreeNode && !f.expectsNode:
		return decision{needsPerson: true, text: problem + ", and no other node can run it.", steps: []v1alpha1.ProblemStep{
			{Text: "Add a node, and Quorate replaces the member"},
			{Text: "If an autoscaler will add a node for the new pod, run", Command: f.waiveCommand},
		}}
	case f.unhealthyFor < f.deadline:
		return wait("%s. Quorate repairs one member at a time.", problem)
	}
	return f.act(v1alpha1.RepairReplace, "its volume is on a Node that no longer exists")
}

// act returns the action, or a message if the spec or the limit on repeats forbids it.
func (f facts) act(action v1alpha1.RepairAction, why string) decision {
	var obstacle string
	switch {
	case !f.enabled:
		obstacle = "spec.autoRepair is false"
	case f.repeats[action] >= maxRepeats:
		obstacle = fmt.Sprintf("it has already done so %d times within %s; check the node and its storage", maxRepeats, repeatWindow*f.deadline)
	default:
		return decision{action: action, text: why}
	}
	return decision{needsPerson: true, text: fmt.Sprintf("Member %s needs a repair: %s. Quorate does not %s it, because %s.",
		f.name, why, strings.ToLower(string(action)), obstacle), steps: f.advise("To replace the member, run")}
}
