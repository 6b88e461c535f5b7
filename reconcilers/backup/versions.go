package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// This file saves each version of the data while an Etcd's members disagree, because any may be overwritten.

// versionsToSave returns the member IDs of each version that a healthy member can give. It returns none once a user has
// chosen: the newest snapshot must not have rejected data, and the volumes with that data are kept anyway.
func versionsToSave(e *v1alpha1.Etcd) (versions [][]string) {
	if !e.Status.Repair.DataDisputed || len(guard.TrustedMembers(e)) > 0 {
		return nil
	}
	for _, group := range e.Status.Repair.DataGroups {
		if !slices.ContainsFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.Healthy && slices.Contains(group.Members, m.ID) }) {
			continue
		}
		var ids []string
		for _, id := range group.Members {
			ids = append(ids, string(id))
		}
		versions = append(versions, ids)
	}
	return versions
}

// UnsavedVersion returns the members of a version without a snapshot, or nil. Members leave and join a
// group, so one member in common is enough.
func (c *etcdSubject) UnsavedVersion(catalog *backup.Catalog) []string {
	dispute := c.etcd.Status.Repair.DisputedSince.Time
	var saved []string
	for _, e := range catalog.SavedVersions(dispute) {
		saved = append(saved, e.VersionOf(dispute)...)
	}
	for _, members := range versionsToSave(c.etcd) {
		if !slices.ContainsFunc(members, func(id string) bool { return slices.Contains(saved, id) }) {
			return members
		}
	}
	return nil
}

// VersionMembers implements engine.Operator.
func (c *etcdSubject) VersionMembers(ctx context.Context, ids []string, meta *snapshot.Meta) ([]stored.Source, error) {
	e := c.etcd.DeepCopy()
	c.identify(meta)
	meta.MarkVersion(e.Status.Repair.DisputedSince.Time, ids)
	// A member that the status does not list is no source.
	e.Status.Members = slices.DeleteFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool { return !slices.Contains(ids, string(m.ID)) })
	return c.reconciler.Etcds.Members(ctx, e)
}

// report sets VersionsSaved during a dispute, and until the loss of a version is acknowledged.
func (c *etcdSubject) report(f frame, catalog *backup.Catalog) {
	var descriptions []string
	var steps []v1alpha1.ProblemStep
	repair := cmp.Or(c.etcd, &v1alpha1.Etcd{}).Status.Repair
	if since, isDoubtful := doubtfulSince(repair); isDoubtful {
		for _, dispute := range catalog.DisputesFrom(since) {
			saved := catalog.SavedVersions(dispute)
			text, diffs := describeVersions(c.object, dispute, saved), diffSteps(c.object, saved)
			if dispute.Unix() == repair.DisputedSince.Unix() { // Only these snapshots match the commands that choose the data.
				descriptions, steps = slices.Insert(descriptions, 0, text), append(diffs, steps...)
				continue
			}
			// No other version of that time can be saved any more, but the newest snapshot may have it.
			if newest := catalog.Listed()[0]; len(saved) == 1 && newest.Name != saved[0].Name {
				diffs = diffSteps(c.object, []backup.Entry{saved[0], newest})
			}
			for _, diff := range diffs {
				diff.Text += ", for the disagreement at " + conditions.Time(dispute)
				steps = append(steps, diff)
			}
			descriptions = append(descriptions,
				"These snapshots are from the disagreement at "+conditions.Time(dispute)+", and their members may have other data now: "+text)
		}
	}
	if len(descriptions) > 0 {
		f.Report(v1alpha1.ConditionVersionsSaved, metav1.ConditionTrue, v1alpha1.ReasonDataDisputed, v1alpha1.Problem{
			Severity: v1alpha1.SeverityInfo, // The Etcd repeats it as a warning.
			Cause:    "The members' versions of the data are saved in snapshots.", Detail: strings.Join(descriptions, " "), Steps: steps,
		})
	} else {
		f.RemoveConditions(v1alpha1.ConditionVersionsSaved)
	}
}

// doubtfulSince returns the start of the first dispute that continues, or whose loss is not acknowledged. The time is zero
// if an earlier manager or CRD has not recorded it, so that all saved versions are listed and none is hidden.
func doubtfulSince(repair v1alpha1.RepairStatus) (_ time.Time, isDoubtful bool) {
	var times []time.Time // Any of them is the earliest if a clock was set back.
	if !repair.OverwrittenDispute.IsZero() {
		times = append(times, repair.FirstOverwrittenDispute.Time, repair.OverwrittenDispute.Time)
	}
	if !repair.DisputedSince.IsZero() {
		times = append(times, repair.DisputeStart.Time, repair.DisputedSince.Time)
	}
	if len(times) == 0 {
		return time.Time{}, false
	}
	return slices.MinFunc(times, time.Time.Compare), true
}

func describeVersions(b *v1alpha1.EtcdBackup, dispute time.Time, saved []backup.Entry) string {
	var sentences []string
	for _, e := range saved {
		var names []string
		for _, id := range e.VersionOf(dispute) {
			if i := slices.IndexFunc(e.Members, func(m snapshot.Member) bool { return m.ID == id }); i >= 0 {
				id = e.Members[i].Name
			}
			names = append(names, id)
		}
		slices.Sort(names)
		sentences = append(sentences, fmt.Sprintf("Snapshot %s of EtcdBackup %s has the data of %s.", e.Name, b.Name, strings.Join(names, " and ")))
	}
	return strings.Join(sentences, " ")
}

// diffSteps compares the first snapshot with each of the others.
func diffSteps(b *v1alpha1.EtcdBackup, saved []backup.Entry) (steps []v1alpha1.ProblemStep) {
	for _, other := range saved[1:] {
		steps = append(steps, diffStep(b, saved[0].Meta, other.Meta))
	}
	return steps
}

// diffStep compares at the last revision that both snapshots have, so that the writes between them do not count.
func diffStep(b *v1alpha1.EtcdBackup, from, to snapshot.Meta) v1alpha1.ProblemStep {
	args := []string{"quorate", "backup", "diff", b.Name, "--snapshot", from.Name, "--to-snapshot", to.Name, "-n", b.Namespace}
	common := min(from.Revision, to.Revision)
	if common < max(from.OldestRevision, to.OldestRevision) {
		return v1alpha1.ProblemStep{Text: "List the keys that differ or were written between the snapshots", Command: shell.Command(args...)}
	}
	revision := strconv.FormatInt(common, 10)
	args = append(args, "--revision", revision, "--to-revision", revision)
	return v1alpha1.ProblemStep{Text: "List the keys that differ", Command: shell.Command(args...)}
}
