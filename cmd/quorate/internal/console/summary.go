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

// summary describes a cluster in the overview and at the top of its own page.
type summary struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Quorate is the status of the Quorate condition, and Why is its message.
	Quorate metav1.ConditionStatus `json:"quorate"`
	Why     string                 `json:"message,omitempty"`
	// MayFail is how many more voters may fail. It is nil if the cluster has no quorum or its quorum is unknown.
	MayFail    *int      `json:"mayFail,omitempty"`
	Activity   string    `json:"onItsWay,omitempty"`
	LastBackup time.Time `json:"lastProvedBackup,omitzero"`
	BackupLate bool      `json:"backupLate,omitempty"`

	State state     `json:"-"`
	Since time.Time `json:"-"`
	// NoBackup is the text to show if LastBackup is zero.
	NoBackup  string       `json:"-"`
	Attention []statusItem `json:"-"`
	Count     guard.Count  `json:"-"`
	learners  int
	// IsExternal is set for the cluster of an ExternalEtcdBackup, whose quorum is always unknown.
	IsExternal bool `json:"-"`
}

// statusItem is a state with an explanation and an optional link, such as a condition or a problem that needs the user.
type statusItem struct {
	state
	Text   string
	Since  time.Time
	Action link
}

func (c *summary) Path() string { return pathTo(c.Kind, c.Namespace, c.Name) }

// Down reports whether the cluster has lost its quorum unexpectedly.
func (c *summary) Down() bool { return c.State.Severity == bad }

// QuorumBars draws a bar for each voter, the healthy ones first, with a line where the quorum is reached.
func (c *summary) QuorumBars() template.HTML {
	var bars template.HTML
	for i := range c.Count.Voters {
		if i < c.Count.Healthy && c.State.Severity != off {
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

// urgency returns the worst severity among the cluster's state, problems and activity.
func (c *summary) urgency() severity {
	switch {
	case len(c.Attention) > 0 || c.BackupLate || c.Quorate == metav1.ConditionUnknown && !c.IsExternal:
		return min(c.State.Severity, warn)
	case c.Activity != "":
		return min(c.State.Severity, busy)
	}
	return c.State.Severity
}

func summarize(o client.Object, conditions []metav1.Condition, members []v1alpha1.EtcdMember) *summary {
	quorate := cmp.Or(meta.FindStatusCondition(conditions, v1alpha1.ConditionQuorate), &metav1.Condition{
		Status: metav1.ConditionUnknown, Message: "The controller has not reported yet.",
	})
	c := &summary{
		Kind: operate.KindOf(o), Namespace: o.GetNamespace(), Name: o.GetName(), NoBackup: "No backup",
		Quorate: quorate.Status, Why: quorate.Message, Since: quorate.LastTransitionTime.Time, Attention: attentionItems(o, conditions),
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
		c.State = state{warn, "Quorate, at risk"}
	default:
		c.State = state{good, "Quorate"}
	}
	if c.Quorate == metav1.ConditionTrue && c.Count.Quorate() {
		c.MayFail = new(c.Count.Margin())
	}
	if !o.GetDeletionTimestamp().IsZero() {
		c.Activity = "Being deleted"
	}
	return c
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
}

func attentionItems(o client.Object, conditions []metav1.Condition) (out []statusItem) {
	_, isHeld := gate.Held(o)
	if isHeld {
		out = append(out, heldItem(o.GetName(), pathOf(o), operate.ReleaseEffect(o)))
	}
	for _, c := range conditions {
		if what := attentionConditions[c.Type]; what != "" && c.Status == metav1.ConditionTrue && (!isHeld || c.Reason != v1alpha1.ReasonHeldByRestore) {
			out = append(out, statusItem{state: state{warn, o.GetName() + " " + what}, Text: c.Message, Since: c.LastTransitionTime.Time})
		}
		if c.Type == v1alpha1.ConditionRestoreReady && c.Status == metav1.ConditionFalse {
			out = append(out, statusItem{state: state{warn, o.GetName() + " is not ready for a restore"}, Text: c.Message, Since: c.LastTransitionTime.Time})
		}
	}
	return out
}

func heldItem(name, path, then string) statusItem {
	return statusItem{state: state{warn, name + " is held by a restore"}, Text: "When released: " + then, Action: link{"Release " + name + "…", path + "/release"}}
}

func summarizeEtcd(e *v1alpha1.Etcd, in *inventory) *summary {
	c := summarize(e, e.Status.Conditions, e.Status.Members)
	c.addBackups(in.backupsOf(e), in.denied[&in.etcdBackups] != nil)
	switch op, ready := e.Status.ScaleOperation, meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady); {
	case c.Activity != "":
	case e.Status.Recovery != nil:
		c.Activity = "Restoring: " + strings.ToLower(string(e.Status.Recovery.Step))
	case op != nil && op.Type == v1alpha1.RemoveBootstrapMembers:
		c.Activity = "Removing the existing cluster's members"
	case op != nil:
		c.Activity = fmt.Sprintf("%s from %d to %d", reasonToWords(string(op.Type)), op.From, op.To)
	case ready != nil && ready.Reason == v1alpha1.ReasonRollingOut:
		c.Activity = "Rolling update"
	case ready != nil && ready.Reason == v1alpha1.ReasonDecommissioned:
		c.State, c.Why = state{off, "Decommissioned"}, ready.Message
	}
	switch {
	case c.Down() && e.Status.ClusterID == "" && len(c.Attention) == 0:
		c.State = state{busy, "Forming"}
	case e.Status.Recovery != nil && e.Status.Recovery.Operation != "" && !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionStalled):
		c.State = beingRestored
	}
	return c
}

// beingRestored is the state of a cluster that is down because of a requested restore, unless the restore has stalled.
var beingRestored = state{busy, "Being restored"}

func summarizeTalos(f talosObjects) *summary {
	c := summarize(f.cluster, f.cluster.Status.Conditions, f.cluster.Status.Members)
	for i := range f.machines {
		m := &f.machines[i]
		c.Attention = append(c.Attention, attentionItems(m, m.Status.Conditions)...)
		if !m.DeletionTimestamp.IsZero() {
			c.Activity = m.Name + " is being removed: " + strings.ToLower(machineState(m).Label)
		}
	}
	for i := range f.operations {
		op := &f.operations[i]
		for _, n := range attentionItems(op, op.Status.Conditions) {
			n.Action = cmp.Or(n.Action, link{"Open the restore", pathOf(op)})
			c.Attention = append(c.Attention, n)
		}
		if !operate.HasStopped(op) {
			c.Activity = "Restoring: " + stepOf(op)
		}
		if c.Down() && op.Status.Phase == v1alpha1.PhaseRunning && !meta.IsStatusConditionTrue(op.Status.Conditions, v1alpha1.ConditionStalled) {
			c.State = beingRestored
		}
	}
	c.addBackups(operate.Backups(f.backups), f.backupsDenied)
	return c
}

func (c *summary) addBackups(backups []v1alpha1.Backup, denied bool) {
	if denied {
		c.NoBackup = "Unknown"
	}
	for _, b := range backups {
		c.Attention = append(c.Attention, attentionItems(b, b.BackupStatus().Conditions)...)
		c.NoBackup, c.BackupLate = "None yet", c.BackupLate || isOverdue(b)
		if at := lastVerified(b); at.After(c.LastBackup) {
			c.LastBackup = at
		}
	}
}

func lastVerified(b v1alpha1.Backup) time.Time {
	for _, s := range b.BackupStatus().Snapshots {
		if s.Verified != nil {
			return s.Time.Time
		}
	}
	return time.Time{}
}

// overdueAfter is how long a scheduled snapshot may take to be taken and verified.
const overdueAfter = 15 * time.Minute

func isOverdue(b v1alpha1.Backup) bool {
	due, err := snapshot.Due(b.BackupSpec().Schedule, cmp.Or(lastVerified(b), b.GetCreationTimestamp().Time))
	return err != nil || now().Sub(due) > overdueAfter
}
