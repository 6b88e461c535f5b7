package console

import (
	"cmp"
	"fmt"
	"html/template"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/snapshot"
)

// summary is what is said of a cluster first, in the list and at the head of its page.
type summary struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Quorate is the status of that condition, and Why its message.
	Quorate metav1.ConditionStatus `json:"quorate"`
	Why     string                 `json:"message,omitempty"`
	// MayFail is how many more voters may fail. It is nil without a quorum, and if it is not known.
	MayFail    *int      `json:"mayFail,omitempty"`
	OnItsWay   string    `json:"onItsWay,omitempty"`
	LastBackup time.Time `json:"lastProvedBackup,omitzero"`
	BackupLate bool      `json:"backupLate,omitempty"`

	State state     `json:"-"`
	Since time.Time `json:"-"`
	// NoBackup stands in place of LastBackup.
	NoBackup string      `json:"-"`
	Needs    []need      `json:"-"`
	Count    guard.Count `json:"-"`
	learners int
}

// need is something that waits for a person.
type need struct {
	state
	Text  string
	Since time.Time
	Act   link
}

func (c *summary) Path() string { return pathTo(c.Kind, c.Namespace, c.Name) }

// Down reports whether the cluster should have a quorum, and has none.
func (c *summary) Down() bool { return c.State.Tone == bad }

// Mark has a bar for each voter, the healthy ones first, with a line where the quorum is reached.
func (c *summary) Mark() template.HTML {
	var bars template.HTML
	for i := range c.Count.Voters {
		if i < c.Count.Healthy && c.State.Tone != off {
			bars += "<i></i>"
		} else {
			bars += `<i class="down"></i>`
		}
		if i+1 == c.Count.Quorum {
			bars += "<b></b>"
		}
	}
	for range c.learners {
		bars += `<i class="learner"></i>`
	}
	return bars
}

// urgency is the worst that can be said of the cluster.
func (c *summary) urgency() tone {
	switch {
	case len(c.Needs) > 0 || c.BackupLate || c.Quorate == metav1.ConditionUnknown:
		return min(c.State.Tone, edgy)
	case c.OnItsWay != "":
		return min(c.State.Tone, busy)
	}
	return c.State.Tone
}

func summarize(o client.Object, conditions []metav1.Condition, members []v1alpha1.EtcdMember) *summary {
	quorate := cmp.Or(meta.FindStatusCondition(conditions, v1alpha1.ConditionQuorate), &metav1.Condition{
		Status: metav1.ConditionUnknown, Message: "The controller has not reported yet.",
	})
	c := &summary{
		Kind: operate.KindOf(o), Namespace: o.GetNamespace(), Name: o.GetName(), NoBackup: "No backup",
		Quorate: quorate.Status, Why: quorate.Message, Since: quorate.LastTransitionTime.Time, Needs: needsOf(o, conditions),
	}
	var listed []guard.Member
	for _, m := range members {
		listed = append(listed, guard.Member{Learner: m.Role == v1alpha1.RoleLearner, Started: m.Started, Healthy: m.Healthy})
	}
	c.Count = guard.CountOf(listed)
	c.learners = len(members) - c.Count.Voters
	switch {
	case quorate.Reason == v1alpha1.ReasonHibernated:
		c.State = state{off, "Hibernated"}
	case c.Quorate == metav1.ConditionUnknown:
		c.State = state{off, "Unknown"}
	case c.Quorate == metav1.ConditionFalse:
		c.State = state{bad, "Not quorate"}
	case c.Count.Margin() == 0 && c.Count.Voters > 1:
		c.State = state{edgy, "Quorate, at risk"}
	default:
		c.State = state{well, "Quorate"}
	}
	if c.Quorate == metav1.ConditionTrue && c.Count.Quorate() {
		c.MayFail = new(c.Count.Margin())
	}
	if !o.GetDeletionTimestamp().IsZero() {
		c.OnItsWay = "Being deleted"
	}
	return c
}

// calls are the conditions that call for a person while they are True.
var calls = map[string]string{
	v1alpha1.ConditionStalled:           "is stalled",
	v1alpha1.ConditionRebootRequired:    "needs a reboot",
	v1alpha1.ConditionSnapshotsUnproved: "has untrusted snapshots",
	v1alpha1.ConditionSnapshotsVanished: "has lost snapshots",
	v1alpha1.ConditionScratchSpaceLow:   "is outgrowing the manager's disk",
	v1alpha1.ConditionMarkerUnproved:    "has an untrusted restore marker",
}

func needsOf(o client.Object, conditions []metav1.Condition) (out []need) {
	_, isHeld := gate.Held(o)
	if isHeld {
		out = append(out, held(o.GetName(), pathOf(o), operate.Afterwards(o)))
	}
	for _, c := range conditions {
		if what := calls[c.Type]; what != "" && c.Status == metav1.ConditionTrue && (!isHeld || c.Reason != v1alpha1.ReasonHeldByRestore) {
			out = append(out, need{state: state{edgy, o.GetName() + " " + what}, Text: c.Message, Since: c.LastTransitionTime.Time})
		}
	}
	return out
}

func held(name, path, then string) need {
	return need{state: state{edgy, name + " is held by a restore"}, Text: "When released: " + then, Act: link{"Release " + name + "…", path + "/release"}}
}

func summarizeEtcd(e *v1alpha1.Etcd, in *inventory) *summary {
	c := summarize(e, e.Status.Conditions, e.Status.Members)
	c.backedUpBy(in.backupsOf(e), in.denied[&in.etcdBackups] != nil)
	switch op, ready := e.Status.ScaleOperation, meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady); {
	case c.OnItsWay != "":
	case e.Status.Recovery != nil:
		c.OnItsWay = "Restoring: " + strings.ToLower(string(e.Status.Recovery.Step))
	case op != nil && op.Type == v1alpha1.RemoveBootstrapMembers:
		c.OnItsWay = "Removing the existing cluster's members"
	case op != nil:
		c.OnItsWay = fmt.Sprintf("%s from %d to %d", spaced(string(op.Type)), op.From, op.To)
	case ready != nil && ready.Reason == v1alpha1.ReasonRollingOut:
		c.OnItsWay = "Rolling update"
	case ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned:
		c.State, c.Why = state{off, "Decommissioned"}, ready.Message
	}
	switch {
	case c.Down() && e.Status.ClusterID == "" && len(c.Needs) == 0:
		c.State = state{busy, "Forming"}
	case e.Status.Recovery != nil && e.Status.Recovery.Operation != "" && !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionStalled):
		c.State = beingRestored
	}
	return c
}

// beingRestored is the state of a cluster whose outage a person has ordered, until that restore stalls.
var beingRestored = state{busy, "Being restored"}

func summarizeTalos(f family) *summary {
	c := summarize(f.cluster, f.cluster.Status.Conditions, f.cluster.Status.Members)
	for i := range f.machines {
		m := &f.machines[i]
		c.Needs = append(c.Needs, needsOf(m, m.Status.Conditions)...)
		if !m.DeletionTimestamp.IsZero() {
			c.OnItsWay = m.Name + " is being removed: " + strings.ToLower(machineState(m).Word)
		}
	}
	for i := range f.operations {
		op := &f.operations[i]
		for _, n := range needsOf(op, op.Status.Conditions) {
			n.Act = cmp.Or(n.Act, link{"Open the restore", pathOf(op)})
			c.Needs = append(c.Needs, n)
		}
		if !operate.Over(op) {
			c.OnItsWay = "Restoring: " + stepOf(op)
		}
		if c.Down() && op.Status.Phase == v1alpha1.PhaseRunning && !meta.IsStatusConditionTrue(op.Status.Conditions, v1alpha1.ConditionStalled) {
			c.State = beingRestored
		}
	}
	c.backedUpBy(operate.Backups(f.backups), f.backupsDenied)
	return c
}

func (c *summary) backedUpBy(backups []v1alpha1.Backup, denied bool) {
	if denied {
		c.NoBackup = "Unknown"
	}
	for _, b := range backups {
		c.Needs = append(c.Needs, needsOf(b, b.BackupStatus().Conditions)...)
		c.NoBackup, c.BackupLate = "None yet", c.BackupLate || late(b)
		if at := lastProved(b); at.After(c.LastBackup) {
			c.LastBackup = at
		}
	}
}

func lastProved(b v1alpha1.Backup) time.Time {
	for _, s := range b.BackupStatus().Snapshots {
		if s.Verified != nil {
			return s.Time.Time
		}
	}
	return time.Time{}
}

// lateAfter is the time that a snapshot has to be taken and proved once it is due.
const lateAfter = 15 * time.Minute

func late(b v1alpha1.Backup) bool {
	due, err := snapshot.Due(b.BackupSpec().Schedule, cmp.Or(lastProved(b), b.GetCreationTimestamp().Time))
	return err != nil || now().Sub(due) > lateAfter
}
