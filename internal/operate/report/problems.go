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

// Problem is something that the user must act on or check.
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

	// Item is the first item that reports the problem, and messages has the texts of all of them.
	Item     Item `json:"-"`
	messages []string
}

// Reports returns whether a message says nothing beyond the problem.
func (p Problem) Reports(message string) bool {
	return slices.ContainsFunc(p.messages, func(reported string) bool { return includes(reported, message) })
}

// includes reports whether a text has all of a message. The period keeps "orders-1" from matching "orders-10".
func includes(text, message string) bool {
	return message != "" && strings.Contains(conditions.WithPeriod(text), conditions.WithPeriod(message))
}

// Problems lists each problem once, beginning with the quorum. doctor is the command that checks the installation.
func (c *Summary) Problems(doctor string) []Problem {
	out := []Problem{}
	items := slices.Concat(c.quorumItems(doctor), c.memberItems(), c.Attention, c.Conditions, c.warnings,
		c.backupItems(), c.otherItems(doctor))
	for _, item := range items {
		// The state "at risk" follows from the number of healthy voters. Ready or memberItems reports any unhealthy member.
		if item.Severity > Warn || item.State == c.State && !c.Down() {
			continue
		}
		p := c.problemOf(item)
		i := slices.IndexFunc(out, func(earlier Problem) bool {
			if isStall(earlier) && len(p.Steps) > 0 && p.Message != earlier.Message {
				return false // The stall only quotes this problem, without its steps.
			}
			return earlier.Object == p.Object && (earlier.Reports(p.Message) || p.Cause != "" && earlier.Cause == p.Cause)
		})
		if i < 0 {
			i, out = len(out), append(out, p)
		}
		out[i].messages = append(out[i].messages, p.Message, item.Text)
		if item.code != "" && !slices.Contains(out[i].Codes, item.code) {
			out[i].Codes = append(out[i].Codes, item.code)
		}
	}
	return withoutRepeatedStall(out)
}

func isStall(p Problem) bool {
	return p.Item.reason == v1alpha1.ReasonUnschedulable || p.Item.reason == v1alpha1.ReasonDeadlineExceeded
}

// withoutRepeatedStall merges the condition Stalled of a scale operation into the problem that has caused the stall.
func withoutRepeatedStall(all []Problem) []Problem {
	at := slices.IndexFunc(all, isStall)
	if at < 0 {
		return all
	}
	stall := all[at]
	for i := range all {
		p := &all[i]
		shared := slices.IndexFunc(p.Steps, func(step v1alpha1.ProblemStep) bool { return slices.Contains(stall.Steps, step) })
		if i == at || p.Object != stall.Object || shared < 0 && !stall.Reports(p.Message) {
			continue
		}
		if shared >= 0 { // The stall's own steps lose nothing, so they precede the later ones, which may.
			own := slices.DeleteFunc(stall.Steps, func(step v1alpha1.ProblemStep) bool { return slices.Contains(p.Steps, step) })
			p.Steps = slices.Insert(p.Steps, shared+1, own...)
			p.Message = conditions.Describe(p.Problem)
		}
		p.Title += ", and stalled"
		p.Codes, p.Item.Label = append(p.Codes, stall.Codes...), p.Title
		return slices.Delete(all, at, at+1)
	}
	return all
}

func (c *Summary) problemOf(item Item) Problem {
	p := conditions.FindProblem(problemsOf(item.Object), item.Text)
	if len(item.steps) > 0 {
		p.Steps = append(p.Steps, item.steps...)
		p.Message = conditions.Describe(p)
	}
	return Problem{
		Object: reference(item.Object), Title: item.Label, Since: item.Since, Problem: p, Inspect: c.inspect(item.Object), Item: item,
	}
}

func problemsOf(o client.Object) []v1alpha1.Problem {
	switch o := o.(type) {
	case *v1alpha1.Etcd:
		return o.Status.Problems
	case v1alpha1.Backup:
		return o.BackupStatus().Problems
	case *v1alpha1.TalosCluster:
		return o.Status.Problems
	case *v1alpha1.TalosMachine:
		return o.Status.Problems
	case *v1alpha1.TalosOperation:
		return o.Status.Problems
	}
	return nil
}

func (c *Summary) quorumItems(doctor string) []Item {
	item := Item{State: c.State, Text: c.Why, Since: c.Since, Object: c.object}
	switch _, isTalos := c.object.(*v1alpha1.TalosCluster); {
	case c.State == unknownState:
		item.State = State{Warn, "The state is unknown"}
		if c.Since.IsZero() {
			item.steps = conditions.Run("If that lasts, check that a manager serves this namespace", doctor)
		}
	case !c.Down():
		return nil
	case isTalos && !c.isRestoring:
		item.steps = c.talosQuorumSteps()
	}
	return []Item{item}
}

func (c *Summary) talosQuorumSteps() []v1alpha1.ProblemStep {
	back := "Bring members back"
	if c.Count.Voters > 0 {
		back += fmt.Sprintf(" until %d of %d voters respond", c.Count.Quorum, c.Count.Voters)
	}
	steps := conditions.Do(back + ". Check the consoles of the control plane nodes, and that ports 50000 and 2379 are reachable")
	if c.OfflineCommand == "" {
		return steps
	}
	return append(steps, conditions.Run("Only if the nodes are permanently lost, restore without them, which loses all writes that have "+
		"not reached the object store. Exclude each lost node with --without, and run this command, which shows its plan first",
		c.OfflineCommand)...)
}

// memberItems reports unhealthy members while Ready does not, as when Ready describes the wait for a snapshot.
func (c *Summary) memberItems() []Item {
	var names []string
	for _, m := range c.Members {
		if m.State.Severity == Bad {
			names = append(names, cmp.Or(m.Name, string(m.ID)))
		}
	}
	if len(names) == 0 || c.Down() || c.hasReadyWarning {
		return nil
	}
	text := "Unhealthy: " + strings.Join(names, ", ") + "."
	return []Item{{State: State{Warn, "Not all members are healthy"}, Text: text, Object: c.object}}
}

// IsStopped reports whether the cluster has no quorum on purpose, because it is hibernated or decommissioned.
func (c *Summary) IsStopped() bool { return c.State.Severity == Off && c.State != unknownState }

func (c *Summary) backupItems() (out []Item) {
	for _, b := range c.Backups {
		add := func(what, text string, steps ...v1alpha1.ProblemStep) {
			out = append(out, Item{State: State{Warn, "Backup " + b.Object.GetName() + what}, Text: text, Object: b.Object, steps: steps})
		}
		if b.Failure != "" {
			add(" is failing", b.Failure)
		} else if isOverdue(b.Object) && !c.IsStopped() {
			add(" is overdue", "A scheduled snapshot is missing or not verified.",
				conditions.Run("To take one, run", commandFor(b.Object, "quorate", "backup", "now"))...)
		}
		if r := b.Recording; r != nil && r.State.Severity <= Warn {
			add(": "+strings.ToLower(r.State.Label), r.Message)
		}
		if b.restorable.Time.IsZero() && len(b.Newest) > 0 && c.State != BeingRestored {
			add(" has no default for a restore", "A restore may have to name its snapshot.",
				conditions.Run("To list the snapshots, run", commandFor(b.Object, "quorate", "backup", "list"))...)
		}
	}
	return out
}

// nearQuota is the share of the quota at which the alert QuorateNearQuota fires.
const nearQuota = 0.8

// otherItems returns the problems that no condition reports.
func (c *Summary) otherItems(doctor string) (out []Item) {
	add := func(title, text string, steps ...v1alpha1.ProblemStep) {
		out = append(out, Item{State: State{Warn, title}, Text: text, Object: c.object, steps: steps})
	}
	if c.space.Quota > 0 && float64(c.space.Size) > nearQuota*float64(c.space.Quota) {
		add("The database is near its quota",
			"If most of it is in use, delete keys, keep less history with spec.etcd.autoCompaction, or increase spec.etcd.quota.")
	}
	if c.isOutdated {
		add("The status is out of date", "The manager has not finished a check with the current spec.",
			conditions.Run("If that lasts, run", doctor)...)
	}
	if len(c.deniedKinds) > 0 {
		add("The status is incomplete", DescribeDenied(c.deniedKinds))
	}
	return out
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
