// Package origin keeps a new Etcd from starting empty beside the backup of an earlier one, and warns if an Etcd
// lacks data that was not visible when it was created.
package origin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Reconciler has the steps for one reconcile.
type Reconciler struct {
	State *state.Observed
	Out   *state.Outcome
	Cache client.Reader
	// CanReadBackups is false if the manager cannot read EtcdBackups.
	CanReadBackups bool
}

// listBackups returns the backups that name the Etcd, sorted by name.
func (r *Reconciler) listBackups(ctx context.Context) ([]v1alpha1.EtcdBackup, error) {
	if !r.CanReadBackups {
		return nil, nil
	}
	own, err := observe.BackupsOf(ctx, r.Cache, r.State.Etcd)
	slices.SortFunc(own, func(a, b v1alpha1.EtcdBackup) int { return strings.Compare(a.Name, b.Name) })
	return own, err
}

// ReportOutdated sets the condition DataOutdated from the statuses of the Etcd's backups.
func (r *Reconciler) ReportOutdated(ctx context.Context) error {
	e := r.State.Etcd
	if value := acknowledgement(e); value != "" && e.Annotations[v1alpha1.AnnotationAcknowledgeOutdated] == value {
		r.Out.Status.Origin = nil
	}
	var backups []v1alpha1.EtcdBackup
	if acknowledgement(e) != "" {
		var err error
		if backups, err = r.listBackups(ctx); err != nil {
			return err
		}
	}
	c, problem := outdated(e, backups)
	// The data is still missing after its backup has been moved or deleted. A restore that changes the origin removes the condition.
	was := meta.FindStatusCondition(r.Out.Status.Conditions, v1alpha1.ConditionDataOutdated)
	if was != nil && was.Status == metav1.ConditionTrue && c.Status != metav1.ConditionTrue && acknowledgement(e) != "" {
		c, problem = *was, conditions.ProblemOf(r.Out.Status.Problems, *was)
	}
	if c.Reason == "" {
		r.Out.RemoveConditions(v1alpha1.ConditionDataOutdated)
		return nil
	}
	if c.Status == metav1.ConditionTrue && !r.State.IsTrue(v1alpha1.ConditionDataOutdated) {
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, conditions.Describe(problem))
	}
	r.Out.Report(v1alpha1.ConditionDataOutdated, c.Status, c.Reason, problem)
	return nil
}

// acknowledgement returns the annotation's value, or "" without a rebuild or an empty start. The time keeps an annotation
// that was left in the manifest from acknowledging a later one.
func acknowledgement(e *v1alpha1.Etcd) string {
	switch origin := e.Status.Origin; {
	case origin == nil:
	case len(origin.Rebuilds) > 0:
		return strconv.FormatInt(origin.Rebuilds[len(origin.Rebuilds)-1].Time.Unix(), 10)
	case origin.Empty && e.Status.ClusterID != "":
		return strconv.FormatInt(e.CreationTimestamp.Unix(), 10)
	}
	return ""
}

// outdated returns the condition without its message, which the problem gives. The condition has no reason if nothing is wrong.
func outdated(e *v1alpha1.Etcd, backups []v1alpha1.EtcdBackup) (c metav1.Condition, p v1alpha1.Problem) {
	annotation := v1alpha1.AnnotationAcknowledgeOutdated + "=" + acknowledgement(e)
	acknowledge := shell.Command("kubectl", "annotate", "--overwrite", "-n", e.Namespace, "etcd/"+e.Name, annotation)
	for _, b := range backups {
		for _, earlier := range b.Status.EarlierEtcds {
			if !e.Status.Origin.Empty && !timeline.IsLeftOut(e.Status.Origin, earlier.Time.Time, earlier.Revision) {
				continue
			}
			return metav1.Condition{Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonBackupHasOtherData}, v1alpha1.Problem{
				Cause: "This Etcd was created without the data of an earlier Etcd with its name.",
				Detail: fmt.Sprintf("EtcdBackup %s has that data up to revision %d (%s).",
					b.Name, earlier.Revision, conditions.Time(earlier.Time.Time)),
				Steps: []v1alpha1.ProblemStep{
					{Text: "Either plan the restore of that data", Command: earlier.RestoreCommand},
					{Text: "Or keep the current data with this command, and then take a snapshot", Command: acknowledge},
				},
			}
		}
		if cause := unreadCondition(&b.Status, e.Status.Origin); cause != "" {
			c, p = metav1.Condition{Status: metav1.ConditionUnknown, Reason: v1alpha1.ReasonBackupUnread}, v1alpha1.Problem{
				Cause: "EtcdBackup " + b.Name + " cannot read all of its store, which may have newer data than this Etcd was created with.",
				Steps: []v1alpha1.ProblemStep{
					{Text: "Check its " + cause + " condition"},
					{Text: "If you do not need any newer data, end this check", Command: acknowledge},
				},
			}
		}
	}
	return c, p
}

// unreadCondition names the condition that says why a backup has not read its whole store since the last rebuild, or returns "".
// A backup that has outlasted the earlier Etcd still lists what it has read before.
func unreadCondition(status *v1alpha1.TalosEtcdBackupStatus, origin *v1alpha1.DataOrigin) string {
	if len(origin.Rebuilds) == 0 { // Most Etcds that start empty are the first with their names.
		return ""
	}
	rebuilt := origin.Rebuilds[len(origin.Rebuilds)-1].Time.Time
	reasons := []string{v1alpha1.ReasonStoreUnreachable, v1alpha1.ReasonStoreUnusable, v1alpha1.ReasonIdentityUnusable}
	unproved := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionSnapshotsUnproved)
	isFailing := func(kind string) bool {
		c := meta.FindStatusCondition(status.Conditions, kind)
		return c != nil && slices.Contains(reasons, c.Reason)
	}
	hasSnapshot := slices.ContainsFunc(status.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Time.After(rebuilt) })
	switch {
	case isFailing(v1alpha1.ConditionReady) && !hasSnapshot:
		return v1alpha1.ConditionReady
	case isFailing(v1alpha1.ConditionRecording) && !changes.RecordedOf(status.Continuous).Until.After(rebuilt):
		return v1alpha1.ConditionRecording
	case unproved != nil && unproved.Status == metav1.ConditionTrue && unproved.Reason != v1alpha1.ReasonMetadataMissing:
		return v1alpha1.ConditionSnapshotsUnproved
	}
	return ""
}
