package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// EtcdRequest describes the restore of an Etcd, or the recovery of its quorum.
type EtcdRequest struct {
	RecoverQuorum bool
	// Backup and Snapshot default to the newest snapshot that is not a safety snapshot, unless changes were recorded after it.
	Backup, Snapshot string
	WithoutUndo      bool
	Without          []string
	WithoutForeign   []v1alpha1.HexID
	// AllowUncheckedForeign lets WithoutForeign include members that no agent could check.
	AllowUncheckedForeign bool
	// AllowDisablingAuthentication accepts data that may lack the authentication which the cluster requires.
	AllowDisablingAuthentication bool
	// AllowOutdated accepts that a quorum recovery gives up writes which a backup has.
	AllowOutdated bool
	// Target selects a time or a revision instead of a snapshot. Snapshot then names its base, if any.
	Target *v1alpha1.RestoreTarget
	// WriteStopDeadline is 0 for the default.
	WriteStopDeadline time.Duration
}

// EtcdPlan is what an EtcdOperation would do.
type EtcdPlan struct {
	Namespace string                     `json:"namespace"`
	Title     string                     `json:"title"`
	Order     v1alpha1.EtcdOperationSpec `json:"order"`
	guard.RecoveryPlan
	// Lost and Steps are complete sentences. Both are empty if the plan is blocked.
	Lost  []string `json:"lost,omitempty"`
	Steps []string `json:"steps,omitempty"`
	// OldData says in complete sentences which replaced data stays on the volumes, and which is deleted.
	OldData []string `json:"oldData,omitempty"`
	// StagingSkipped says why a restore cannot build the new data while the members run.
	StagingSkipped string `json:"stagingSkipped,omitempty"`
	// WriteStopSeconds estimates how long etcd accepts no writes.
	WriteStopSeconds int64 `json:"writeStopSeconds,omitempty"`
	// Instead is the Etcd's status.recoveryCommand, if this plan is blocked or loses more data.
	Instead string `json:"instead,omitempty"`
	// EarlierEtcds are the deleted Etcds of this name whose data could be restored instead.
	EarlierEtcds []v1alpha1.EarlierEtcd `json:"earlierEtcds,omitempty"`
}

// PlanEtcd builds the plan from statuses only, so it needs no permission to read Secrets.
func PlanEtcd(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd, r EtcdRequest) (*EtcdPlan, error) {
	e, err := withoutEndedOperation(ctx, kube, e)
	if err != nil {
		return nil, err
	}
	p := &EtcdPlan{
		Namespace: e.Namespace, Title: "Restore Etcd " + e.Name,
		Order: v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore, EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Confirm: e.Name, ClusterID: e.Status.ClusterID, Without: r.Without},
	}
	p.Order.WithoutForeign, p.Order.AllowUncheckedForeign = r.WithoutForeign, r.AllowUncheckedForeign
	if r.RecoverQuorum {
		p.Title, p.Order.Kind = "Recover the quorum of Etcd "+e.Name, v1alpha1.OperationRecoverQuorum
		p.Order.AllowOutdated = r.AllowOutdated
	}
	order := p.Order
	if !r.RecoverQuorum { // The snapshot is chosen later, and a blocked plan has none.
		order.Restore = &v1alpha1.SnapshotChoice{WithoutUndo: r.WithoutUndo}
	}
	p.RecoveryPlan = guard.PlanRecovery(e, order)
	if p.Blocked == "" {
		if p.Blocked, err = unfinishedBlocker(ctx, kube, e); err != nil || p.Blocked != "" {
			return p, err
		}
	}
	if p.Blocked == "" && !r.RecoverQuorum && !r.WithoutUndo && !p.mayHaveData() {
		p.Blocked = "No member has any data left, so no safety snapshot can be taken. To restore without one, pass --without-undo."
	}
	hasData := slices.ContainsFunc(e.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.State == v1alpha1.DiskLog })
	if p.Blocked != "" || !r.RecoverQuorum && hasData {
		p.Instead = e.Status.RecoveryCommand
	}
	if p.Blocked != "" {
		return p, nil
	}
	var from source
	switch {
	case r.RecoverQuorum:
		from.text = "that member's Raft log"
		if size := e.Status.Space.Size; size != nil {
			from.size = size.Value()
		}
		p.Lost = []string{fmt.Sprintf("All data on %s is kept. Writes that reached only the lost members are lost, even if etcd acknowledged them.", p.Founder.Name)}
		p.addRecordedChanges(ctx, kube, e)
	case r.Target != nil:
		b, err := p.addTarget(ctx, kube, e, r)
		if err != nil {
			return nil, err
		}
		if p.Blocked != "" {
			return p, nil
		}
		if _, isRecorded := listed.Of(b).NewestRange(); isRecorded && p.Instead != "" { // No status shows whether the recording or a member is further.
			p.Instead = ""
			p.Lost = append(p.Lost, "A surviving member may have later writes, unless it was down or cut off before the others. A quorum recovery (--recover-quorum) keeps its data.")
		}
		p.warnOfMismatch(e, b)
		p.addAuthentication(e, b, listed.Of(b).Base(p.Order.Restore.Target))
		p.Lost = append(p.Lost, plan.ConcurrentHistory(b, string(p.Order.Restore.Target.BaseSnapshot))...)
		from.text = "the built snapshot. " + identityNote(b)
		for _, s := range b.Status.AllSnapshots() { // The target is built from one of them.
			if r.Snapshot == s.Name || r.Snapshot == "" && stored.KindOf(s).IsTaken() {
				from.size = max(from.size, s.RestoredSize())
			}
		}
	default:
		b, s, blocked, err := chooseSnapshot(ctx, kube, e, r)
		if err != nil {
			return nil, err
		}
		p.addEarlierEtcds(e, b)
		if p.Blocked = blocked; blocked != "" {
			return p, nil
		}
		from = source{fmt.Sprintf("%s of EtcdBackup %s. %s", s.Name, b.Name, identityNote(b)), s.RestoredSize()}
		p.addSnapshot(b, s, r.WithoutUndo)
		if r.Snapshot == "" && isRestoredSince(e, s.Revision) {
			p.Lost = append(p.Lost, "The newest snapshot is from before the last restore or recovery, so it may have the data that was "+
				"replaced then. To choose another, use --snapshot.")
		}
		p.Lost = append(p.Lost, plan.ConcurrentHistory(b, r.Snapshot)...)
		p.addAuthentication(e, b, s)
		p.warnOfMismatch(e, b)
	}
	switch restore := p.Order.Restore; {
	case restore == nil:
	case r.AllowDisablingAuthentication: // The controller may find a risk that no status shows.
		restore.AllowDisablingAuthentication = true
	case restore.AllowDisablingAuthentication:
		p.Order.Restore, p.Lost, p.Steps = nil, nil, nil
		p.Blocked = authenticationRisk + " To accept it, run quorate restore etcd with --allow-disabling-authentication."
		return p, nil
	}
	if !r.RecoverQuorum && r.WithoutUndo {
		p.Lost = append(p.Lost, "No safety snapshot of the current data is taken.")
	}
	raisesAlarm := !r.RecoverQuorum && !r.WithoutUndo && meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionQuorate)
	if raisesAlarm && e.Status.AuthenticationEnabled && guard.ReleaseOf(string(e.Status.ClusterVersion)).Minor == 5 {
		p.Lost = append(p.Lost, "While writes are stopped for the safety snapshot, etcd 3.5 lets any client that can connect change users and roles. "+
			"To avoid that, upgrade to etcd 3.6 first, or take a snapshot and restore with --without-undo.")
	}
	if len(p.Abandoned) > 0 {
		p.Lost = append(p.Lost, fmt.Sprintf("The PVCs of %s are deleted without being inspected, and their volumes are retained for a week. "+
			"Their nodes must be powered off, or these members could keep running as a second cluster.", strings.Join(p.Abandoned, ", ")))
	}
	p.addSteps(e, from)
	p.addOtherSide(e)
	p.addDeadline(e, r.WriteStopDeadline, from.size)
	p.OldData = describeOldData(e, p.Order)
	return p, nil
}

// unfinishedBlocker names an operation that has not ended. The Etcd's status has it only once the members are stopped.
// The controller runs one operation at a time, so the plan also works for a user who may not list them.
func unfinishedBlocker(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd) (string, error) {
	var all v1alpha1.EtcdOperationList
	if err := kube.List(ctx, &all, client.InNamespace(e.Namespace)); err != nil && !IsKindUnavailable(err) {
		return "", fmt.Errorf("list the EtcdOperations: %w", err)
	}
	for _, op := range all.Items {
		if op.Spec.EtcdRef.Name == e.Name && op.Spec.Kind != v1alpha1.OperationRestoreKeys && !op.Ended() && op.DeletionTimestamp.IsZero() {
			// It may wait for something that does not return, and so keep an emergency's recovery from starting.
			progress := strings.TrimSpace("EtcdOperation " + op.Name + " is in progress. " + conditions.WithPeriod(op.Status.Message))
			cancel := shell.Command("kubectl", "delete", "etcdoperation", op.Name, "-n", op.Namespace)
			return progress + " Wait for it to finish, or cancel it: " + cancel, nil
		}
	}
	return "", nil
}

// mayHaveData reports whether a member that the operation keeps might provide a snapshot.
func (p *EtcdPlan) mayHaveData() bool {
	return slices.ContainsFunc(p.Members, func(d v1alpha1.MemberDisk) bool {
		return d.State != v1alpha1.DiskEmpty && !slices.Contains(p.Abandoned, d.Name)
	})
}

const authenticationRisk = "Authentication may be disabled by this restore: the cluster requires it, and the snapshot is not known to. " +
	"Any client that can connect could then read and write every key. To prevent that, restore a later state, or set spec.etcd.auth first."

// addAuthentication says so if a restore may enable or disable authentication. To disable it, the operation gets
// the field that the controller requires, which PlanEtcd keeps only with the user's consent.
func (p *EtcdPlan) addAuthentication(e *v1alpha1.Etcd, b *v1alpha1.EtcdBackup, base v1alpha1.Snapshot) {
	p.warnOfStaleTokens(e)
	followsSpec := e.Spec.Etcd != nil && e.Spec.Etcd.Auth != nil
	isEnabled := e.Status.AuthenticationEnabled || listed.Of(b).WasAuthenticating()
	if followsSpec || isEnabled == base.AuthenticationEnabled {
		return
	}
	if base.AuthenticationEnabled {
		p.Lost = append(p.Lost, "The snapshot has authentication enabled, so clients lose their access unless they log in as one of its users.")
		return
	}
	p.Order.Restore.AllowDisablingAuthentication = true
	p.Lost = append(p.Lost, authenticationRisk)
}

// addRecordedChanges says how far the recordings reach, because the surviving member may have been behind.
// A recovery needs no backup, so it also works for a user who cannot list them.
func (p *EtcdPlan) addRecordedChanges(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd) {
	var all v1alpha1.EtcdBackupList
	if err := kube.List(ctx, &all, client.InNamespace(e.Namespace)); err != nil {
		p.Lost = append(p.Lost, "A continuous backup may have some of those writes, but the EtcdBackups cannot be listed.")
		return
	}
	consequence := "the recovery is paused before it replaces any data, and gives the command for a restore, which loses less"
	if p.Order.AllowOutdated {
		consequence = "its later writes are lost too, because of --allow-outdated"
	}
	for _, b := range all.Items {
		if newest, ok := listed.Of(&b).NewestRange(); ok && b.Spec.EtcdRef.Name == e.Name {
			p.Lost = append(p.Lost, fmt.Sprintf("EtcdBackup %s has recorded the writes up to %s (revision %d). If it is ahead of %s, %s.",
				b.Name, newest.To.UTC().Format(time.RFC3339), newest.ToRevision, p.Founder.Name, consequence))
		}
	}
}

// source is what the new cluster is built from. size is in bytes.
type source struct {
	text string
	size int64
}

func (p *EtcdPlan) addSteps(e *v1alpha1.Etcd, from source) {
	add := func(format string, args ...any) { p.Steps = append(p.Steps, fmt.Sprintf(format, args...)) }
	staging, restore := guard.PlanStaging(e, p.Order, from.size), p.Order.Restore
	isStaged, isQuorate := staging.Skipped == "", meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionQuorate)
	switch {
	case isStaged:
		add("While the members keep running, the new data is built on the volumes of %s, from %s. If this step fails, nothing is changed.", strings.Join(staging.Members, ", "), from.text)
	case restore != nil && isQuorate:
		p.StagingSkipped = staging.Skipped
		add("The new data cannot be built while the members run, because %s. Writes stop for longer.", staging.Skipped)
	}
	switch {
	case restore == nil || restore.WithoutUndo:
	case isQuorate && e.Status.Repair.DataDisputed:
		add("Writes stop, and a safety snapshot of the chosen data is taken. They stay stopped for the whole snapshot, because the members have different data. If the snapshot fails, nothing is changed.")
	case isQuorate:
		add("A safety snapshot of the current data is taken while writes continue. Writes then stop, and the last changes are added. If the snapshot fails, nothing is changed.")
	default:
		add("A safety snapshot of the current data is taken. If no member can provide one, nothing is changed.")
	}
	switch silent := strings.Join(p.Silent, ", "); {
	case silent == "":
		add("All members are stopped.")
	case isQuorate:
		add("All members are stopped. Currently unhealthy: %s. If the node of an unhealthy member is down, the operation is paused before that, unless you exclude the member with --without.", silent)
	default:
		add("All members are stopped. Currently unhealthy: %s. If the pod of an unhealthy member does not terminate, the operation is aborted.", silent)
	}
	const watches = "Watches fail with a compaction error, so clients list again."
	if isStaged {
		p.WriteStopSeconds = plan.StagedStop.Seconds(from.size)
		add("The members start together with the new data and a new cluster ID. %s", watches)
	} else {
		p.WriteStopSeconds = plan.SeededStop.Seconds(from.size)
		add("A new cluster is built on the volume of %s, from %s. If this step fails, the members restart with their existing data.", p.Founder.Name, from.text)
		add("%s starts with a new cluster ID and accepts writes, and the other members join it. %s", p.Founder.Name, watches)
	}
	add("Writes are expected to resume %s after the members stop. Slow volumes or pods that start slowly add to that time.", plan.About(p.WriteStopSeconds))
}

// addDeadline puts the deadline into the operation, so that the controller keeps the one that the plan states.
func (p *EtcdPlan) addDeadline(e *v1alpha1.Etcd, chosen time.Duration, size int64) {
	restore := p.Order.Restore
	if restore == nil {
		return
	}
	restore.WriteStopDeadlineSeconds = int32(chosen.Seconds())
	if !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionQuorate) {
		return
	}
	deadline := plan.WriteStopDeadline(e, restore, size)
	restore.WriteStopDeadlineSeconds = int32(deadline.Seconds())
	p.Steps = append(p.Steps, fmt.Sprintf("If the new data is not in place %s after the writes have stopped, the operation is paused, and the old cluster serves again. "+
		"To allow more time, use --write-stop-deadline.", deadline))
}

// withoutEndedOperation drops status.recovery if its EtcdOperation has ended or is gone. The
// controller clears that field a moment later, and always before it begins another operation.
func withoutEndedOperation(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd) (*v1alpha1.Etcd, error) {
	r := e.Status.Recovery
	if r == nil || r.Operation == "" {
		return e, nil
	}
	var op v1alpha1.EtcdOperation
	err := kube.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: r.Operation}, &op)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get EtcdOperation %s: %w", r.Operation, err)
	}
	if err == nil && string(op.UID) == r.Token && !op.Ended() && op.DeletionTimestamp.IsZero() {
		return e, nil
	}
	e = e.DeepCopy()
	e.Status.Recovery = nil
	return e, nil
}

func (p *EtcdPlan) addSnapshot(b *v1alpha1.EtcdBackup, s v1alpha1.Snapshot, withoutUndo bool) {
	p.Order.Restore = &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: b.Name}, Snapshot: v1alpha1.SnapshotName(s.Name), WithoutUndo: withoutUndo}
	p.Lost = []string{fmt.Sprintf("All writes after %s (revision %d) are lost. etcd users and roles also revert to the snapshot, except those of spec.etcd.auth.", s.Time.UTC().Format(time.RFC3339), s.Revision)}
	if _, isListed := listed.Of(b).Snapshot(s.Name); !isListed {
		p.Lost[0] = "All current data is replaced, and so are etcd's users and roles, except those of spec.etcd.auth. " +
			"The backup's status has no room for this snapshot, so the controller looks for it in the object store before it changes anything."
	}
	if !s.IsTaken() {
		p.Lost[0] = fmt.Sprintf("All current data is replaced. %s etcd users and roles also revert to the snapshot, except those of spec.etcd.auth.", OriginText(s))
	}
	if s.OfEarlierEtcd {
		p.Lost = append(p.Lost, "The snapshot is of an earlier Etcd, so all data of the current one is replaced.")
	}
	if s.WithoutQuorum {
		p.Lost = append(p.Lost, snapshot.NoQuorumWarning)
	}
	if s.DataDisputed {
		p.Lost = append(p.Lost, snapshot.DisputedWarning)
	}
	if note := plan.NewerChanges(b, s); note != "" {
		p.Lost = append(p.Lost, note)
	}
}

// warnOfMismatch warns unless the restore starts from a snapshot that was taken after the members last had different data.
func (p *EtcdPlan) warnOfMismatch(e *v1alpha1.Etcd, b *v1alpha1.EtcdBackup) {
	at, target := e.Status.Repair.LastMismatch, cmp.Or(p.Order.Restore.Target, &v1alpha1.RestoreTarget{})
	named := string(cmp.Or(p.Order.Restore.Snapshot, target.BaseSnapshot))
	isSoundBase := func(s v1alpha1.Snapshot) bool {
		isLater := stored.KindOf(s).IsTaken() && s.Time.After(at.Time) && !s.DataDisputed
		if named != "" {
			return s.Name == named && (isLater || s.Imported)
		}
		return isLater && (target.Latest || target.Time != nil && !target.Time.Before(&s.Time) || target.Revision > 0 && s.Revision <= target.Revision)
	}
	isOverwritten := !e.Status.Repair.OverwrittenDispute.IsZero() // The data that is left may be the wrong one.
	if !at.IsZero() && (isOverwritten || !slices.ContainsFunc(b.Status.AllSnapshots(), isSoundBase)) {
		p.Lost = append(p.Lost, fmt.Sprintf("The members had different data at %s, and possibly earlier. The restored data may come from a member whose data was wrong.", at.UTC().Format(time.RFC3339)))
	}
}

func identityNote(b *v1alpha1.EtcdBackup) string {
	return fmt.Sprintf("Decrypting the snapshot requires the identity in Secret %s; no snapshot of this backup can be restored without it", b.Spec.IdentityRef.Name)
}

// chooseSnapshot also returns why the newest snapshot is not restored unless it is named, or "".
func chooseSnapshot(
	ctx context.Context, kube client.Reader, e *v1alpha1.Etcd, r EtcdRequest,
) (found *v1alpha1.EtcdBackup, chosen v1alpha1.Snapshot, blocked string, err error) {
	var all v1alpha1.EtcdBackupList
	if err := kube.List(ctx, &all, client.InNamespace(e.Namespace)); err != nil {
		return nil, chosen, "", fmt.Errorf("list the EtcdBackups: %w", err)
	}
	backups := slices.DeleteFunc(all.Items, func(b v1alpha1.EtcdBackup) bool {
		return b.Spec.EtcdRef.Name != e.Name || cmp.Or(r.Backup, b.Name) != b.Name
	})
	for _, b := range backups {
		if s, isListed := listed.Of(&b).Snapshot(r.Snapshot); isListed && (found == nil || isNewer(s, chosen)) {
			found, chosen = &b, s
		}
	}
	switch {
	case found == nil:
		found, chosen, err = chooseUnlisted(backups, e, r, "a snapshot that was taken of it")
	case r.Snapshot == "":
		blocked = cmp.Or(successorBlocker(found, chosen, chosen.Revision), disputeBlocker(e, chosen))
		for _, b := range backups { // The changes may be in another backup than the newest snapshot.
			blocked = cmp.Or(blocked, plan.UnnamedStateBlocker(&b, chosen))
		}
	}
	return found, chosen, blocked, err
}

// disputeBlocker returns why the newest snapshot may have the wrong version of the members' data, or "". A restore ends the
// dispute or its error, after which retention may delete the only snapshots with the other version.
func disputeBlocker(e *v1alpha1.Etcd, newest v1alpha1.Snapshot) string {
	if e.Status.Repair.OverwrittenDispute.IsZero() && !newest.DataDisputed {
		return ""
	}
	return fmt.Sprintf("The members had different data, and the newest snapshot may have the wrong version, so choose the state to restore: "+
		"--snapshot %s for the newest snapshot, or --snapshot with another one from %s",
		newest.Name, shell.Command("quorate", "backup", "list", "-n", e.Namespace))
}

// isNewer compares the snapshots of two backups. Their names depend on the clock, so the revisions of one Etcd come first.
func isNewer(a, b v1alpha1.Snapshot) bool {
	if a.Name == b.Name || a.Revision == b.Revision || a.OfEarlierEtcd || b.OfEarlierEtcd || a.DataDisputed || b.DataDisputed {
		return a.Name > b.Name
	}
	return a.Revision > b.Revision
}

// chooseUnlisted returns the backup whose status has no room for the named snapshot. wanted describes an unnamed one.
func chooseUnlisted(
	all []v1alpha1.EtcdBackup, e *v1alpha1.Etcd, r EtcdRequest, wanted string,
) (*v1alpha1.EtcdBackup, v1alpha1.Snapshot, error) {
	full := slices.DeleteFunc(slices.Clone(all), func(b v1alpha1.EtcdBackup) bool {
		hasRoom := max(len(b.Status.Snapshots), len(b.Status.OtherSnapshots)) < backup.MaxListed
		return hasRoom || b.Spec.EtcdRef.Name != e.Name || cmp.Or(r.Backup, b.Name) != b.Name
	})
	taken, isValid := snapshot.ParseName(r.Snapshot)
	s := v1alpha1.Snapshot{Name: r.Snapshot, Time: metav1.NewTime(taken)}
	switch {
	case !isValid || len(full) == 0:
		return nil, s, fmt.Errorf("no %s of Etcd %s lists %s; see %s", strings.TrimSpace("EtcdBackup "+r.Backup), e.Name,
			cmp.Or(r.Snapshot, wanted), shell.Command("quorate", "backup", "list", "-n", e.Namespace))
	case len(full) > 1:
		return nil, s, fmt.Errorf("several EtcdBackups have more snapshots than they list; name the one that has %s with --backup", s.Name)
	}
	for _, other := range full[0].Status.AllSnapshots() { // The deadline needs an estimate.
		s.Size = max(s.Size, other.RestoredSize())
	}
	return &full[0], s, nil
}
