// Package plan says what a live restore of a cluster's etcd would do, before
// anybody agrees to it: its steps in plain words, what is lost, and what stands in its
// way. A plan is values alone, for a command line and for a web page. Making one reads,
// as the caller, and writes only a probe to the store; what the caller may not read is said and left out.
package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
)

// Plan is what a restore would do. Times are in UTC.
type Plan struct {
	Namespace string `json:"namespace"`
	Cluster   string `json:"cluster"`
	Backup    string `json:"backup"`
	Snapshot  string `json:"snapshot"`
	// SnapshotTime and SnapshotRevision are when the snapshot was taken, by the clock and
	// by etcd; the revision is 0 if nobody has recorded it.
	SnapshotTime     time.Time `json:"snapshot_time"`
	SnapshotRevision int64     `json:"snapshot_revision,omitempty"`
	// RequestedTarget is set for a restore to a time or a revision, whose base is then Snapshot. ResolvedTarget is
	// the state that it selects, and nil if that could not be found.
	RequestedTarget *v1alpha1.RestoreTarget  `json:"requested_target,omitempty"`
	ResolvedTarget  *v1alpha1.ResolvedTarget `json:"resolved_target,omitempty"`
	// Signed: only a holder of the cluster's secrets can have written what is known of it.
	Signed bool `json:"signed"`
	// Steps say what happens, in order.
	Steps []string `json:"steps"`
	Lost  Lost     `json:"lost"`
	// WriteStopSeconds estimates how long the Kubernetes API rejects writes, apart from the nodes' reboot.
	WriteStopSeconds int64 `json:"write_stop_seconds"`
	// ControlPlanes are the approved ones, by their TalosMachines; Target is the one that
	// etcd is recovered on, ControllerOn the one that the controller runs on, empty if it
	// runs on none.
	ControlPlanes []string `json:"control_planes"`
	Target        string   `json:"target,omitempty"`
	ControllerOn  string   `json:"controller_on,omitempty"`
	Nodes         Nodes    `json:"nodes"`
	// Objects are those that differ; nil if they could not be compared.
	Objects *Differences `json:"objects,omitempty"`
	// ApplicationData is what was found on the partitions that are wiped.
	ApplicationData []restoring.ApplicationData `json:"application_data,omitempty"`
	// Alarms are those of etcd as it is now.
	Alarms   []string `json:"alarms,omitempty"`
	Warnings []string `json:"warnings"`
	// Unknown says what could not be read or compared, and why.
	Unknown []string `json:"unknown,omitempty"`
	// Blocked is what stands in the way; the restore can begin if it is empty.
	Blocked []restoring.Block `json:"blocked,omitempty"`
	// ConfirmName is what the requester must repeat.
	ConfirmName string `json:"confirm_name"`
	// OverrideRequired: the requester needs the verb override on the cluster. Always so.
	OverrideRequired bool `json:"override_required"`
	// RecoverCommand finishes the restore without Kubernetes.
	RecoverCommand string `json:"recover_command"`
}

// Lost is what the rewind takes away.
type Lost struct {
	Since   time.Time `json:"since"`
	Seconds int64     `json:"seconds"`
	// Revisions are the changes of etcd since the snapshot, 0 if that cannot be said.
	Revisions int64 `json:"revisions,omitempty"`
}

// Nodes are the control planes at the snapshot and now.
type Nodes struct {
	// Then are the members of etcd at the snapshot, by name; empty if not known.
	Then []string `json:"then,omitempty"`
	Now  []string `json:"now"`
	// Removed were members then and are no control plane now; Added the reverse.
	Removed []string `json:"removed,omitempty"`
	Added   []string `json:"added,omitempty"`
}

// HarmlessSteps is how many steps at the beginning of every plan change nothing in the cluster.
const HarmlessSteps = 2

// steps are those of the restore, in plain words.
func (f *facts) steps() []string {
	var out []string
	say := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	planes, own, target := f.controlPlanes(), f.Prospect().Own, f.target()
	if f.request.WithoutUndo {
		say("Skip the safety snapshot: this restore cannot be undone")
	} else {
		say("Take a safety snapshot of the current etcd data, so that this restore can be undone")
	}
	if t := f.request.Target; t != nil {
		say("Build a snapshot with %s from backup %s, verify it, and store an encrypted copy in the object store", t, f.backup.Name)
	} else {
		say("Verify snapshot %s of backup %s, and store an encrypted copy in the object store", f.snapshot.Name, f.backup.Name)
	}
	if len(planes) == 0 {
		return out
	}
	if own != "" {
		say("Remove %s (where the controller runs) from etcd", own)
	}
	if !f.request.WithoutUndo {
		say("%s", WriteStopStep(restore.WriteStopDeadline(f.request.WriteStopDeadlineSeconds, cmp.Or(f.CurrentSize(), f.snapshot.RestoredSize()))))
	}
	say("Erase EPHEMERAL, with etcd's data, on %s", wiped(planes, own))
	say("%s", RecoveryStep(target, TalosStop.Seconds(f.snapshot.RestoredSize())))
	if others := slices.DeleteFunc(slices.Clone(planes), func(p string) bool { return p == target }); len(others) > 0 {
		say("Wait until %s %s rejoined etcd", english.WordSeries(others, "and"), english.PluralWord(len(others), "has", "have"))
	}
	if workers := f.workers(); len(workers) > 0 {
		say("Restart the kubelet on %s, and replace the kube-proxy and CNI pods there", english.WordSeries(workers, "and"))
	}
	say("Reconcile every machine against the restored state, and wait until each is Ready: %s", english.WordSeries(f.approved(), "and"))
	say("Delete the encrypted copy")
	return out
}

// wiped names who is wiped, the controller's own node last: its reboot ends the
// controller.
func wiped(planes []string, own string) string {
	if own == "" {
		return strings.Join(planes, ", ")
	}
	others := slices.DeleteFunc(slices.Clone(planes), func(p string) bool { return p == own })
	if len(others) == 0 {
		return own + " (where the controller runs)"
	}
	return fmt.Sprintf("%s, then %s (where the controller runs) once the others have rejoined", strings.Join(others, ", "), own)
}

// span is a time in the two largest of its units.
func span(d time.Duration) string {
	d = d.Round(time.Second)
	days, hours, minutes, seconds := int(d.Hours())/24, int(d.Hours())%24, int(d.Minutes())%60, int(d.Seconds())%60
	switch {
	case days > 0:
		return fmt.Sprintf("%dd%dh", days, hours)
	case hours > 0:
		return fmt.Sprintf("%dh%dm", hours, minutes)
	case minutes > 0:
		return fmt.Sprintf("%dm%ds", minutes, seconds)
	}
	return fmt.Sprintf("%ds", seconds)
}

// warnings are what whoever agrees has to know.
func (f *facts) warnings(p *Plan, prospect restoring.Prospect) []string {
	var out []string
	say := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if f.gone != "" {
		say("The newest snapshot listed by backup %s, %s, is no longer in the object store, or its metadata was modified. Using %s, the newest intact snapshot.", f.backup.Name, f.gone, f.snapshot.Name)
	}
	if all := f.backup.Status.Snapshots; f.snapshot.FirstPart {
		say("This is only the first part of a safety snapshot. It lacks the last writes before that restore.")
	} else if f.snapshot.UndoOf != "" {
		say("This is the safety snapshot taken before restore %s. Restoring it undoes that restore.", f.snapshot.UndoOf)
	} else if f.request.Snapshot == "" && f.request.Target == nil && all[0].UndoOf != "" {
		say("The newest snapshot, %s, is skipped because it is the safety snapshot taken before restore %s. To undo that restore, select it with --snapshot.", all[0].Name, all[0].UndoOf)
	}
	if f.request.Target == nil { // The preflight warns of it for a target.
		out = append(out, ConcurrentHistory(f.backup, f.request.Snapshot)...)
	}
	if from := f.snapshot.DerivedFrom; from != "" && f.request.Target == nil {
		say("An earlier restore built this snapshot from %s. Its data ends at revision %d, and is older than the time in its name.", from, f.snapshot.Revision)
	}
	if f.Meta.Name != "" && !p.Signed && prospect.Unproved == "" {
		say(snapshot.UnsignedWarning)
	}
	switch t := p.ResolvedTarget; {
	case p.RequestedTarget == nil && !f.snapshot.IsTaken():
		say("All writes after revision %d will be lost, including Quorate's own objects and Secrets.", f.snapshot.Revision)
	case p.RequestedTarget == nil, t != nil && t.Time != nil:
		say("All writes after %s will be lost%s, including Quorate's own objects and Secrets.", p.Lost.Since.Format(time.RFC3339), f.extent(p.Lost))
	default:
		say("All writes after %s will be lost, including Quorate's own objects and Secrets.", p.RequestedTarget)
	}
	if p.RequestedTarget != nil {
		say("etcd's own users and roles are those of the base snapshot. Kubernetes' RBAC objects are restored like all others.")
	} else if note := NewerChanges(f.backup, f.snapshot); note != "" && f.request.Snapshot != "" { // Otherwise the plan is blocked.
		say("%s", note)
	}
	say("The Kubernetes API will be unavailable from the wipe until etcd is recovered. Pods on workers keep running, but no new pods are scheduled.")
	say("Machines are reconciled against the restored state, so changes made to their objects since the snapshot are reverted. Check each machine afterwards.")
	say(restoring.ErasedText)
	for _, name := range p.Nodes.Removed {
		say("%s was an etcd member when the snapshot was taken but is no longer a control plane node. "+
			"Its TalosMachine will be restored, but its etcd member will not. Delete that TalosMachine after the restore.", name)
	}
	for _, name := range p.Nodes.Added {
		say("%s became a control plane node after the snapshot was taken. It will join the restored etcd, but is unknown to Quorate until you recreate and approve its TalosMachine.", name)
	}
	for _, alarm := range p.Alarms {
		say("etcd has an active alarm: %s. If the snapshot contains the same alarm, it will still be active after the restore.", alarm)
	}
	out = append(out, f.Doubts()...)
	if f.skippedWorkers != "" {
		say("%s", f.skippedWorkers)
	}
	if f.Own != nil && prospect.Own == "" {
		say("The controller runs on %s, which will not be wiped.", f.Own.Name)
	}
	if f.request.WithoutUndo {
		say("No safety snapshot will be taken, so this restore cannot be undone.")
	}
	if f.request.AllowUnconditionalStore {
		say("An object store that ignores conditional writes is allowed. You must make sure that no other restore of this cluster runs at the same time.")
	}
	return out
}

// extent is how much is lost. A difference as large as a restore's own counts no changes.
func (f *facts) extent(l Lost) string {
	since := span(time.Duration(l.Seconds) * time.Second)
	switch {
	case l.Revisions >= snapshot.RevisionBump:
		return fmt.Sprintf(" (%s; the changes cannot be counted because the cluster has been restored since)", since)
	case l.Revisions > 0:
		return fmt.Sprintf(" (%s, %d etcd %s)", since, l.Revisions, english.PluralWord(int(l.Revisions), "revision", "revisions"))
	}
	return " (" + since + ")"
}

// WriteStopStep is the step of a Talos restore that stops the writes, with its deadline.
func WriteStopStep(deadline time.Duration) string {
	return fmt.Sprintf("Stop etcd's writes, and add the last changes to the safety snapshot; "+
		"if the wipe cannot start within %s (--write-stop-deadline), writes resume and the restore pauses", deadline)
}
