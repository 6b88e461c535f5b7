package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/operate"
)

// Problem is something that the user must act on or check. Its object and its ID identify it.
type Problem struct {
	// Object names the object that has the problem, such as etcdbackup/hourly.
	Object string `json:"object"`
	Title  string `json:"title"`
	// Codes are those of the entries of an Etcd's status.lastErrors that report the problem.
	Codes []v1alpha1.ErrorCode `json:"codes,omitempty"`
	Since time.Time            `json:"since,omitzero"`
	// Problem has only a cause if the controller has not reported the parts of its message.
	v1alpha1.Problem
	// Inspect is a command that shows more, and changes nothing.
	Inspect string `json:"inspect"`

	On client.Object `json:"-"`
	// IsHeld is set if the problem is that a restore holds the object.
	IsHeld bool `json:"-"`
}

// Has reports whether a condition reports the problem.
func (p Problem) Has(condition string) bool { return slices.Contains(p.Conditions, condition) }

// HasCommand reports whether a step has a command.
func (p Problem) HasCommand() bool {
	return slices.ContainsFunc(p.Steps, func(step v1alpha1.ProblemStep) bool { return step.Command != "" })
}

// Reference stands for the problem's message further down a page.
func (p Problem) Reference() string { return "See “" + p.Title + "” above." }

// ProblemOf returns the problem that a condition of an object reports, or nil.
func (c *Summary) ProblemOf(o client.Object, condition string) *Problem {
	if i := slices.IndexFunc(c.Problems, func(p Problem) bool { return p.Object == reference(o) && p.Has(condition) }); i >= 0 {
		return &c.Problems[i]
	}
	return nil
}

func (c *Summary) add(p Problem) {
	p.Object, p.Inspect = reference(p.On), c.inspect(p.On)
	if p.Code != "" {
		p.Codes, p.Code = []v1alpha1.ErrorCode{p.Code}, ""
	}
	c.reported = append(c.reported, p)
}

// warn adds a problem that no status reports.
func (c *Summary) warn(on client.Object, id, title, cause string, steps ...v1alpha1.ProblemStep) {
	p := v1alpha1.Problem{ID: id, Severity: v1alpha1.SeverityWarning, Cause: cause, Steps: steps}
	p.Message = conditions.Describe(p)
	c.add(Problem{On: on, Title: title, Problem: p})
}

// listProblems completes a summary with each problem once, the worst first, and with the cluster's work in progress.
func (c *Summary) listProblems(installation string) *Summary {
	c.addDerivedProblems(doctorCommand(installation))
	slices.SortStableFunc(c.reported, func(a, b Problem) int { return conditions.CompareSeverities(a.Severity, b.Severity) })
	var all []Problem
	for _, p := range c.reported {
		if i := slices.IndexFunc(all, func(earlier Problem) bool { return earlier.Object == p.Object && earlier.ID == p.ID }); i >= 0 {
			all[i].merge(p)
		} else {
			all = append(all, p)
		}
	}
	c.Problems = []Problem{}
	var work []v1alpha1.Problem
	for _, p := range all {
		if p.Severity != v1alpha1.SeverityInfo {
			c.Problems = append(c.Problems, p)
		} else if p.On == c.object && !c.IsExternal {
			work = append(work, p.Problem)
		}
	}
	c.work = append(work, c.work...)
	return c
}

// merge adds what another description of the same problem has. A later step may give up data, so a new step comes right after
// the one that precedes it in the other description.
func (p *Problem) merge(other Problem) {
	if other.Has(v1alpha1.ConditionStalled) && other.Message != p.Message {
		p.Title += ", and stalled"
	}
	p.Conditions, p.Codes = append(p.Conditions, other.Conditions...), append(p.Codes, other.Codes...)
	next := len(p.Steps)
	if slices.ContainsFunc(other.Steps, func(step v1alpha1.ProblemStep) bool { return slices.Contains(p.Steps, step) }) {
		next = 0
	}
	for _, step := range other.Steps {
		if i := slices.Index(p.Steps, step); i >= 0 {
			next = i + 1
		} else {
			p.Steps, next = slices.Insert(p.Steps, next, step), next+1
			p.Message = conditions.Describe(p.Problem)
		}
	}
}

// outageSteps returns what to do about a lost quorum, beyond the controller's steps.
func (c *Summary) outageSteps(known []v1alpha1.ProblemStep) []v1alpha1.ProblemStep {
	back := "Bring members back"
	if c.Count.Voters > 0 {
		back += fmt.Sprintf(" until %d of %d voters respond", c.Count.Quorum, c.Count.Voters)
	}
	steps := conditions.Do(back + ". Check the consoles of the control plane nodes, and that ports 50000 and 2379 are reachable")
	when, command := "Only if the nodes are permanently lost, restore without them, which loses all writes that have not reached the "+
		"object store. Exclude each lost node with --without", c.OfflineCommand
	e, isEtcd := c.object.(*v1alpha1.Etcd)
	_, isExternalEtcd := c.object.(*v1alpha1.ExternalEtcd)
	switch {
	case c.isRestoring, isExternalEtcd, isEtcd && (len(known) > 0 || !c.HasLostQuorum()):
		return nil
	case isEtcd:
		steps = conditions.Do(back + ". Check their pods and nodes")
		when, command = "Only if they cannot return, make sure that lost nodes are powered off", e.Status.RecoveryCommand
	}
	if command == "" {
		return steps
	}
	return append(steps, conditions.Run(when+", and run this command, which shows its plan first", command)...)
}

// IsStopped reports whether the cluster has no quorum on purpose, because it is hibernated or decommissioned.
func (c *Summary) IsStopped() bool { return c.State.Severity == Off && c.State != unknownState }

// nearQuota is the share of the quota at which the alert QuorateNearQuota fires.
const nearQuota = 0.8

const unknownTitle = "The state is unknown"

// addDerivedProblems adds the problems that follow from other fields than conditions. doctor is the command that checks the installation.
func (c *Summary) addDerivedProblems(doctor string) {
	if c.State == unknownState && c.Since.IsZero() && !c.isReported(c.object, v1alpha1.ConditionQuorate) {
		steps := conditions.Run("If that lasts, check that a manager serves this namespace", doctor)
		c.warn(c.object, "NotReported", unknownTitle, c.Why, steps...)
	}
	var unhealthy []string
	for _, m := range c.Members {
		if m.State.Severity == Bad {
			unhealthy = append(unhealthy, cmp.Or(m.Name, string(m.ID)))
		}
	}
	if len(unhealthy) > 0 && !c.Down() && !c.isReported(c.object, v1alpha1.ConditionReady) { // Ready may describe the wait for a snapshot.
		c.warn(c.object, v1alpha1.ReasonMemberUnhealthy, "Not all members are healthy", "Unhealthy: "+strings.Join(unhealthy, ", ")+".")
	}
	for _, b := range c.Backups {
		c.addBackupProblems(b)
	}
	if c.space.Quota > 0 && float64(c.space.Size) > nearQuota*float64(c.space.Quota) {
		c.warn(c.object, "NearQuota", "The database is near its quota",
			"If most of it is in use, delete keys, keep less history with spec.etcd.autoCompaction, or increase spec.etcd.quota.")
	}
	if c.isOutdated {
		c.warn(c.object, "StatusOutdated", "The status is out of date", "The manager has not finished a check with the current spec.",
			conditions.Run("If that lasts, run", doctor)...)
	}
	if len(c.deniedKinds) > 0 {
		c.warn(c.object, "StatusIncomplete", "The status is incomplete", DescribeDenied(c.deniedKinds))
	}
}

// isReported reports whether a condition of an object is a problem, and not work in progress.
func (c *Summary) isReported(o client.Object, condition string) bool {
	return slices.ContainsFunc(c.reported, func(p Problem) bool {
		return p.On == o && p.Has(condition) && p.Severity != v1alpha1.SeverityInfo
	})
}

func (c *Summary) addBackupProblems(b Backup) {
	o, name := b.Object, "Backup "+b.Object.GetName()
	c.addStatus(o, o.BackupStatus().Problems, o.BackupStatus().Conditions)
	if isOverdue(o) && !c.IsStopped() && !c.isReported(o, v1alpha1.ConditionReady) {
		c.warn(o, "Overdue", name+" is overdue", "A scheduled snapshot is missing or not verified.",
			conditions.Run("To take one, run", commandFor(o, "quorate", "backup", "now"))...)
	}
	if r := b.Recording; r != nil && r.State == recordingBehind {
		c.warn(o, "RecordingBehind", name+": recording is behind", r.Message)
	}
	if b.restorable.Time.IsZero() && len(b.Newest) > 0 && c.State != BeingRestored {
		c.warn(o, "NoDefaultSnapshot", name+" has no default for a restore", "A restore may have to name its snapshot.",
			conditions.Run("To list the snapshots, run", commandFor(o, "quorate", "backup", "list"))...)
	}
}

// DescribeDenied says that the user may not list some kinds.
func DescribeDenied(kinds []string) string {
	return "You may not list these kinds: " + strings.Join(kinds, ", ") + ". The ClusterRole quorate-viewer grants that permission."
}

func (c *Summary) inspect(o client.Object) string {
	if e, ok := o.(*v1alpha1.Etcd); ok && (c.MayFail == nil || c.Count.Healthy < c.Count.Voters) {
		return shell.Command("kubectl", "get", "pods", "-n", e.Namespace, "-o", "wide", "-l", "app.kubernetes.io/instance="+e.Name)
	}
	return commandFor(o, "kubectl", "describe")
}

func reference(o client.Object) string { return strings.ToLower(operate.KindOf(o)) + "/" + o.GetName() }

// commandFor completes a command with an object and its namespace.
func commandFor(o client.Object, command ...string) string {
	return shell.Command(append(command, reference(o), "-n", o.GetNamespace())...)
}
