package integrity

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// isOverwritten reports whether a finding that confirms data ends a dispute because a version was lost. Members of
// different groups then have the same data, or the only members that differed have left before anybody chose.
func isOverwritten(s *state.Observed, f guard.DataFinding) bool {
	return groupsAmong(s.Etcd.Status.Repair.DataGroups, formatIDs(f.Confirmed)) > 1 || s.AwaitsDataChoice() && f.Identical
}

// regroup updates the groups of a dispute that continues. If a member has changed sides, a command that names it would
// now choose other data. The dispute then begins again, which voids the earlier commands and the choice.
func regroup(s *state.Observed, found *v1alpha1.RepairStatus, compared [][]uint64) {
	before := found.DataGroups
	found.DataGroups = nil
	for _, group := range compared {
		found.DataGroups = append(found.DataGroups, v1alpha1.DataGroup{Members: formatIDs(group)})
	}
	isMixed := func(g v1alpha1.DataGroup) bool { return groupsAmong(before, g.Members) > 1 }
	for _, old := range before { // A member that is away keeps its side, so that a change shows when it returns.
		away := slices.DeleteFunc(slices.Clone(old.Members), func(id v1alpha1.HexID) bool {
			return groupsAmong(found.DataGroups, []v1alpha1.HexID{id}) > 0 || slices.Contains(found.CorruptMembers, id)
		})
		i := slices.IndexFunc(found.DataGroups, func(g v1alpha1.DataGroup) bool { return !isMixed(g) && hasAnyOf(g, old.Members) })
		if i >= 0 {
			found.DataGroups[i].Members = append(found.DataGroups[i].Members, away...)
		} else if len(away) > 0 {
			found.DataGroups = append(found.DataGroups, v1alpha1.DataGroup{Members: away})
		}
	}
	if !slices.ContainsFunc(found.DataGroups, isMixed) {
		return
	}
	if len(found.DataGroups) < len(before) {
		recordOverwrite(s, found)
	}
	found.DisputedSince = s.Now()
}

// groupsAmong counts the groups that these members belong to.
func groupsAmong(groups []v1alpha1.DataGroup, ids []v1alpha1.HexID) (count int) {
	for _, group := range groups {
		if hasAnyOf(group, ids) {
			count++
		}
	}
	return count
}

func hasAnyOf(group v1alpha1.DataGroup, ids []v1alpha1.HexID) bool {
	return slices.ContainsFunc(ids, func(id v1alpha1.HexID) bool { return slices.Contains(group.Members, id) })
}

// recordOverwrite must be called before the dispute is ended.
func recordOverwrite(s *state.Observed, found *v1alpha1.RepairStatus) {
	if found.OverwrittenDispute.IsZero() {
		found.FirstOverwrittenDispute = found.DisputeStart
	}
	found.OverwrittenDispute = found.DisputedSince
	if found.DisputedSince.IsZero() { // An earlier release did not record it.
		found.OverwrittenDispute = s.Now()
	}
}

// ReportOverwrite keeps the Etcd from being Ready until a user acknowledges that a version of its data was lost.
func (r *Reconciler) ReportOverwrite(context.Context) error {
	e, found := r.State.Etcd, &r.Out.Status.Repair
	since := found.OverwrittenDispute
	if since.IsZero() {
		return nil
	}
	// The time keeps an annotation that was left behind from acknowledging a later loss.
	value := strconv.FormatInt(since.Unix(), 10)
	if e.Annotations[v1alpha1.AnnotationAcknowledgeOverwrite] == value {
		found.OverwrittenDispute, found.FirstOverwrittenDispute = metav1.Time{}, metav1.Time{}
		return nil
	}
	loss := fmt.Sprintf("at %s, and one version has been overwritten or lost since.", since.UTC().Format(time.RFC3339))
	if first := found.FirstOverwrittenDispute; !first.IsZero() && !first.Equal(&since) {
		loss = fmt.Sprintf("first at %s and last at %s, and one or more versions have been overwritten or lost since the first time.",
			first.UTC().Format(time.RFC3339), since.UTC().Format(time.RFC3339))
	}
	acknowledge := shell.Command("kubectl", "annotate", "--overwrite", "-n", e.Namespace, "etcd/"+e.Name,
		v1alpha1.AnnotationAcknowledgeOverwrite+"="+value)
	r.Out.FailWith(v1alpha1.ErrDataOverwritten, v1alpha1.Problem{
		Cause: "The members were found to have different data " + loss,
		Risk:  "The data that is left may be the wrong one.",
		Steps: append(conditions.Do("Check the data, and restore a snapshot if it is wrong"),
			conditions.Run("Only if the data is right, acknowledge the loss, after which backups delete old snapshots again", acknowledge)...),
	})
	return nil
}
