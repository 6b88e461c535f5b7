package report

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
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
	// Message has the cause and the remedy. A command that changes something stays in the message, which says when to run it.
	Message string `json:"message"`
	// Inspect is a command that shows more, and changes nothing.
	Inspect string `json:"inspect"`
}

// problems lists each problem once, beginning with the quorum. doctor is the command that checks the installation.
func (c *Summary) problems(doctor string) []Problem {
	out := []Problem{}
	items := slices.Concat(c.quorumItems(doctor), c.memberItems(), c.Attention, c.Conditions, c.warnings,
		c.backupItems(), c.otherItems(doctor))
	for _, item := range items {
		// The state "at risk" follows from the number of healthy voters. Ready or memberItems reports any unhealthy member.
		if item.Severity > Warn || item.State == c.State && !c.Down() {
			continue
		}
		p := Problem{Object: reference(item.Object), Title: item.Label, Since: item.Since, Message: item.Text, Inspect: c.inspect(item.Object)}
		if item.IsHeld {
			p.Message = Normalize(p.Message) + ". To release it, run: " + commandFor(item.Object, "quorate", "operation", "release")
		}
		i := slices.IndexFunc(out, func(earlier Problem) bool {
			shown := Shown{Normalize(earlier.Message)}
			return earlier.Object == p.Object && p.Message != "" && shown.unseen(p.Message) == ""
		})
		if i < 0 {
			i, out = len(out), append(out, p)
		}
		if item.code != "" && !slices.Contains(out[i].Codes, item.code) {
			out[i].Codes = append(out[i].Codes, item.code)
		}
	}
	return out
}

func (c *Summary) quorumItems(doctor string) []Item {
	item := Item{State: c.State, Text: c.Why, Since: c.Since, Object: c.object}
	switch {
	case c.State == unknownState:
		item.State = State{Warn, "The state is unknown"}
		if c.Since.IsZero() {
			item.Text += " If that lasts, check that a manager serves this namespace: " + doctor
		}
	case !c.Down():
		return nil
	case c.OfflineCommand != "" && c.Activity == "":
		item.Text = Normalize(item.Text) + ". Only if the nodes are permanently lost, exclude each with --without, " +
			"and run this command, which shows its plan first: " + c.OfflineCommand
	}
	return []Item{item}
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
		add := func(what, text string) {
			out = append(out, Item{State: State{Warn, "Backup " + b.Object.GetName() + what}, Text: text, Object: b.Object})
		}
		if b.Failure != "" {
			add(" is failing", b.Failure)
		} else if isOverdue(b.Object) && !c.IsStopped() {
			add(" is overdue",
				"A scheduled snapshot is missing or not verified. To take one, run: "+commandFor(b.Object, "quorate", "backup", "now"))
		}
		if r := b.Recording; r != nil && r.State.Severity <= Warn {
			add(": "+strings.ToLower(r.State.Label), r.Message)
		}
		if b.restorable.Time.IsZero() && len(b.Newest) > 0 && c.State != BeingRestored {
			add(" has no default for a restore", "A restore may have to name its snapshot. To list the snapshots, run: "+
				commandFor(b.Object, "quorate", "backup", "list"))
		}
	}
	return out
}

// nearQuota is the share of the quota at which the alert QuorateNearQuota fires.
const nearQuota = 0.8

// otherItems returns the problems that no condition reports.
func (c *Summary) otherItems(doctor string) (out []Item) {
	add := func(title, text string) {
		out = append(out, Item{State: State{Warn, title}, Text: text, Object: c.object})
	}
	if c.space.Quota > 0 && float64(c.space.Size) > nearQuota*float64(c.space.Quota) {
		add("The database is near its quota",
			"If most of it is in use, delete keys, keep less history with spec.etcd.autoCompaction, or increase spec.etcd.quota.")
	}
	if c.isOutdated {
		add("The status is out of date", "The manager has not finished a check with the current spec. If that lasts, run: "+doctor)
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
