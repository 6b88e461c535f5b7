package origin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// applyTime is how long a new Etcd waits for a backup that follows it in the same manifest. Its creation time is rounded down to
	// the second, so it waits at least one.
	applyTime = 2 * time.Second
	// listingPause is short, because a backup normally reads an empty store at once.
	listingPause = 250 * time.Millisecond
	// listingTime is how long a backup may be without a result before the Etcd reports that.
	listingTime = time.Minute
)

// CheckEmptyStart keeps the members from forming an empty cluster while a backup may have the data of an earlier Etcd. Otherwise it
// records the empty start, which the revision no longer shows after a quorum recovery.
func (r *Reconciler) CheckEmptyStart(ctx context.Context) error {
	s := r.State
	if s.HasFormed() || s.HasSource() || s.Names.Settings().RestoreFrom != nil {
		return nil
	}
	if s.Etcd.Annotations[v1alpha1.AnnotationStartEmpty] == string(s.Etcd.UID) {
		r.Out.Status.Origin = nil
		return nil
	}
	hasStarted := s.SetReplicas() > 0 && s.Owns(s.Set)
	if r.CanReadBackups && !hasStarted && s.Replicas() > 0 {
		if err := r.awaitBackups(ctx); err != nil {
			return err
		}
	}
	r.Out.Status.Origin = &v1alpha1.DataOrigin{Empty: true}
	return nil
}

// awaitBackups returns state.ErrSkipToStatus unless every backup has shown that it has no data.
func (r *Reconciler) awaitBackups(ctx context.Context) error {
	s := r.State
	backups, err := r.listBackups(ctx)
	if err != nil {
		return err
	}
	if p := earlierData(s, backups); p.Cause != "" {
		r.Out.AgainWithin(state.RequeueWaiting)
		r.Out.FailWith(v1alpha1.ErrEarlierData, p)
		return state.ErrSkipToStatus
	}
	switch age, unlisted := s.Clock.Since(s.Etcd.CreationTimestamp.Time), slices.IndexFunc(backups, hasNoResult); {
	case unlisted >= 0:
		r.Out.HoldChanges(v1alpha1.ReasonPreparing, conditions.Plain(fmt.Sprintf(
			"Waiting for EtcdBackup %s to read its store, which may have the data of an earlier Etcd.", backups[unlisted].Name)))
		r.Out.AgainWithin(listingPause)
	case len(backups) == 0 && age.Abs() < applyTime:
		r.Out.HoldChanges(v1alpha1.ReasonPreparing, conditions.Plain("Checking whether an EtcdBackup is applied together with this Etcd."))
		r.Out.AgainWithin(applyTime - age.Abs())
	default:
		return nil
	}
	return state.ErrSkipToStatus
}

func hasNoResult(b v1alpha1.EtcdBackup) bool {
	return b.Status.ObservedGeneration != b.Generation || meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReady) == nil
}

// hasData needs no Etcd's UID, because this Etcd has no snapshot yet. Recorded changes may follow an empty snapshot, and the status
// lists only those of the current Etcd.
func hasData(b v1alpha1.EtcdBackup) bool {
	mayHaveChanges := b.Spec.Continuous != nil || b.Status.Continuous != nil
	return slices.ContainsFunc(b.Status.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Revision > 1 || mayHaveChanges })
}

// whyUnread names the condition that says why a backup has not read its whole store, or is empty.
func whyUnread(b v1alpha1.EtcdBackup, waited time.Duration) string {
	afterListing := []string{v1alpha1.ReasonNoSnapshot, v1alpha1.ReasonClusterNotFound, v1alpha1.ReasonEtcdNotRunning}
	switch ready := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReady); {
	case hasNoResult(b) && waited < listingTime:
	case hasNoResult(b), ready.Status != metav1.ConditionTrue && !slices.Contains(afterListing, ready.Reason):
		return v1alpha1.ConditionReady
	case meta.IsStatusConditionTrue(b.Status.Conditions, v1alpha1.ConditionSnapshotsUnproved):
		return v1alpha1.ConditionSnapshotsUnproved
	}
	return ""
}

// earlierData is zero unless a backup has data, or has failed to read its store.
func earlierData(s *state.Observed, backups []v1alpha1.EtcdBackup) (p v1alpha1.Problem) {
	withData := slices.DeleteFunc(slices.Clone(backups), func(b v1alpha1.EtcdBackup) bool { return !hasData(b) })
	waited := s.Clock.Since(s.Etcd.CreationTimestamp.Time)
	unread := slices.IndexFunc(backups, func(b v1alpha1.EtcdBackup) bool { return whyUnread(b, waited) != "" })
	switch {
	case len(withData) > 0:
		b := slices.MaxFunc(withData, func(a, b v1alpha1.EtcdBackup) int {
			return a.Status.Snapshots[0].Time.Compare(b.Status.Snapshots[0].Time.Time)
		})
		newest := b.Status.Snapshots[0]
		p.Cause = "This Etcd does not start empty, because EtcdBackup " + b.Name + " has the data of an earlier Etcd with its name."
		p.Detail = fmt.Sprintf("The newest snapshot has %d keys, and is from %s.", newest.Keys, conditions.Time(newest.Time.Time))
		p.Steps = append(adoptionSteps(s, newest.ClusterID), v1alpha1.ProblemStep{
			Text: "To restore the latest data, add spec.etcd.restoreFrom to the manifest, as this command does", Command: restoreFromCommand(&b),
		})
	case unread >= 0:
		b := backups[unread]
		p.Cause = "This Etcd does not start empty, because EtcdBackup " + b.Name + " has not read all of its store, " +
			"which may have the data of an earlier Etcd."
		p.Steps = conditions.Run("Fix what the backup's "+whyUnread(b, waited)+" condition reports",
			shell.Command("kubectl", "describe", "-n", b.Namespace, "etcdbackup/"+b.Name))
	default:
		return p
	}
	annotation := v1alpha1.AnnotationStartEmpty + "=" + string(s.Etcd.UID)
	p.Steps = append(p.Steps, conditions.Run("Only to start without that data, run",
		shell.Command("kubectl", "annotate", "--overwrite", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, annotation))...)
	return p
}

// adoptionSteps come before a restore, because kept volumes have every write.
func adoptionSteps(s *state.Observed, clusterID string) []v1alpha1.ProblemStep {
	var pvcs []string
	for _, pvc := range s.PVCs {
		if pvc.DeletionTimestamp.IsZero() {
			pvcs = append(pvcs, pvc.Name)
		}
	}
	if len(pvcs) == 0 {
		return nil
	}
	return conditions.Do(
		fmt.Sprintf("If the PVCs %s still have the data, reuse them, which loses nothing: delete this Etcd, which keeps its PVCs, "+
			"and recreate it with spec.storage.adoptClusterID: %s", strings.Join(pvcs, ", "), clusterID),
		"Otherwise, delete those PVCs before one of the next steps")
}

func restoreFromCommand(b *v1alpha1.EtcdBackup) string {
	from := v1alpha1.RestoreFrom{ObjectStore: b.Spec.ObjectStore, IdentityRef: b.Spec.IdentityRef, Target: &v1alpha1.RestoreTarget{Latest: true}}
	field, _ := json.Marshal(from) // This type always encodes.
	return shell.Command("kubectl", "patch", "-n", b.Namespace, "etcd/"+b.Spec.EtcdRef.Name, "--type=merge",
		"-p", fmt.Sprintf(`{"spec":{"etcd":{"restoreFrom":%s}}}`, field))
}
