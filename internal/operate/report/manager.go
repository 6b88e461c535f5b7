package report

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/operate"
)

const (
	// ManagerAbsentAfter is how old the leader election Lease must be before the manager counts as absent. It allows for a
	// change of leader and for clock skew.
	ManagerAbsentAfter = 2 * time.Minute
	// managerSilentAfter is twice the duration of the Lease, which a leader renews every few seconds.
	managerSilentAfter = 30 * time.Second
)

// The values of Manager.State.
const (
	ManagerRunning = "Running"
	ManagerAbsent  = "Absent"
	ManagerUnknown = "Unknown"
)

// Manager says whether a manager keeps the statuses current.
type Manager struct {
	State string `json:"state"`
	// LastSeen is when a manager last renewed its Lease, if that is known.
	LastSeen time.Time `json:"lastSeen,omitzero"`
	Message  string    `json:"message"`

	// Step has the text and the command of Message.
	Step v1alpha1.ProblemStep `json:"-"`
}

// ReadManager judges by the leader election Lease in the installation's namespace. The age of a status says nothing, because
// the manager writes a status only when it changes.
func ReadManager(ctx context.Context, kube client.Reader, installation string) Manager {
	var election coordinationv1.Lease
	err := kube.Get(ctx, client.ObjectKey{Namespace: installation, Name: lease.Election}, &election)
	m := Manager{State: ManagerUnknown}
	if renewed := election.Spec.RenewTime; renewed != nil {
		m.LastSeen = renewed.UTC()
	}
	const unknown = "This status may be out of date. "
	switch age := Now().Sub(m.LastSeen); {
	case apierrors.IsForbidden(err):
		m.Step.Text = unknown + "To see whether a manager runs, you need the role quorate-viewer in namespace " + installation + "."
	case client.IgnoreNotFound(err) != nil:
		m.Step.Text = fmt.Sprintf(unknown+"Cannot read the manager's Lease: %v.", operate.UnwrapURLError(err))
	case m.LastSeen.IsZero():
		m.State, m.Step.Text = ManagerAbsent, "No manager in namespace "+installation+" keeps this status current. "+
			"If Quorate is installed elsewhere, pass --installation. Otherwise, run"
		m.Step.Command = doctorCommand(installation)
	case age > ManagerAbsentAfter:
		m.State, m.Step.Text = ManagerAbsent, "No manager has kept this status current for "+FormatDuration(age)+". Run"
		m.Step.Command = doctorCommand(installation)
	case age < -managerSilentAfter:
		m.Step.Text = unknown + "The manager's clock is ahead of this machine's by " + FormatDuration(-age) + " or more."
	case age > managerSilentAfter, ptr.Deref(election.Spec.HolderIdentity, "") == "":
		m.Step.Text = unknown + "No manager has led for " + FormatDuration(age) + ". If that lasts, run"
		m.Step.Command = doctorCommand(installation)
	default:
		m.State, m.Step.Text = ManagerRunning, "Running, seen "+FormatDuration(age)+" ago."
	}
	m.Message = describeStep(m.Step)
	return m
}

// doctorCommand checks the manager's installation.
func doctorCommand(installation string) string {
	return shell.Command("quorate", "doctor", "--installation", installation)
}

func describeStep(step v1alpha1.ProblemStep) string {
	if step.Command == "" {
		return step.Text
	}
	return step.Text + ": " + step.Command
}
