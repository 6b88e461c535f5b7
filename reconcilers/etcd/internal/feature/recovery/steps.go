package recovery

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// steps writes status.recovery of the Etcd, which has the state of the work. An operation's status.step only reports it.
type steps struct{ *job }

func (r steps) recordStopping(ctx context.Context) replacing.Result {
	op, status := r.operation, r.Out.Status
	recorded := &v1alpha1.Recovery{
		Operation: op.Name, Token: r.source.Token, Step: v1alpha1.RecoveryStopping, Since: r.State.Now(), Founder: r.plan.Founder, Abandoned: r.plan.Abandoned,
	}
	if r.chosen != nil {
		recorded.ClusterVersion = v1alpha1.Release(guard.ReleaseOf(r.chosen.ClusterVersion).String())
		recorded.SafetySnapshot = room.SafetySnapshot(r.State, op, r.chosen.Backup)
		recorded.Origin = backup.RestoredOrigin(r.chosen.Meta)
		r.warnOfAuthentication()
	}
	if r.source.Target != nil {
		recorded.Snapshot = r.source.Snapshot
	}
	if r.staging() == replacing.StagingComplete {
		recorded.Staged = op.Status.Staging.DeepCopy()
	}
	status.Recovery, status.SnapshotRequest, status.Disks, r.Out.Failures = recorded, nil, nil, nil
	r.Out.Inform(v1alpha1.ReasonRestoreStarted, fmt.Sprintf("EtcdOperation %s (%s) is stopping all members. "+
		"The new cluster will start on %s.", op.Name, op.Spec.Kind, foundersOf(recorded)))
	return resultOfCall(r.Out.WriteStatus(ctx))
}

// returnToPending changes the phase first, because an operation that is Running without status.recovery is refused.
func (r steps) returnToPending(ctx context.Context) replacing.Result {
	if err := r.Operations.Report(ctx, r.operation, v1alpha1.PhasePending, "", "Repeating the checks."); err != nil {
		return resultOfCall(err)
	}
	r.memory.restarts++
	return r.clear(ctx)
}

func (r steps) recordSeeding(ctx context.Context) replacing.Result {
	status := r.Out.Status
	if status.Recovery == nil { // A new Etcd has no members to stop.
		founder := v1alpha1.MemberDisk{Name: r.State.Names.Pod(0), State: v1alpha1.DiskUnknown} // See checkOwnVolumes.
		status.Recovery = &v1alpha1.Recovery{Token: r.source.Token, Founder: founder}
	}
	status.Recovery.Step, status.Recovery.Since = v1alpha1.RecoverySeeding, r.State.Now()
	return resultOfCall(r.Out.WriteStatus(ctx))
}

// commit makes the new cluster the Etcd's own. No member runs at the time of that write.
func (r steps) commit(ctx context.Context) replacing.Result {
	if pvcs := abandoned(r.State, r.State.PVC); len(pvcs) > 0 { // They would tie the new pods to nodes that are gone.
		action, err := r.Act.Begin(ctx)
		if err != nil {
			return resultOfCall(err)
		}
		if action == nil {
			return working("Waiting to delete the PVCs of the excluded members.")
		}
		if err := action.DeletePVCs(ctx, pvcs...); err != nil {
			return resultOfCall(err)
		}
		members(r).warnOfUnkept(pvcs)
	}
	status, seeded := r.Out.Status, r.built
	room.RecordCommit(r.State, r.Out, seeded.ClusterID)
	r.Out.ReplaceCluster(etcdclient.FormatID(uint64(seeded.ClusterID)))
	status.Lineage.Revision = seeded.Revision
	if op := r.operation; op != nil {
		status.Lineage.CompletedOperations = guard.WithCompleted(status.Lineage.CompletedOperations, guard.Fingerprint(op.Name))
	}
	if r.kind != replacing.RecoverQuorum { // A quorum recovery keeps the data that may be wrong or outdated.
		if !equality.Semantic.DeepEqual(status.Origin, status.Recovery.Origin) {
			r.Out.RemoveConditions(v1alpha1.ConditionDataOutdated)
		}
		status.Origin = status.Recovery.Origin
		status.Repair.OverwrittenDispute, status.Repair.FirstOverwrittenDispute = metav1.Time{}, metav1.Time{}
	}
	if wantsAuthentication(r.State) { // The new data has it enabled, so admission must keep spec.etcd.auth before any member answers.
		status.AuthenticationEnabled = true
	}
	if version := guard.ReleaseOf(string(status.Recovery.ClusterVersion)); version.Known() {
		// No member has an older release, so they may be more than one minor version ahead of the snapshot.
		_, requested := desired.RequestedImage(r.State)
		version.Minor = max(version.Minor, requested.Minor-1)
		status.ClusterVersion, status.Downgrade = v1alpha1.Release(version.String()), ""
	}
	status.Recovery.Step, status.Recovery.Since = v1alpha1.RecoveryRejoining, r.State.Now()
	text := fmt.Sprintf("Created cluster %s on %s at revision %d.", status.ClusterID, foundersOf(status.Recovery), seeded.Revision)
	r.Out.Inform(v1alpha1.ReasonRestored, text)
	if seeded.OpenUsers != "" {
		r.Out.Warn(v1alpha1.EventAuthentication, diagnose.OpenUsers(seeded.OpenUsers))
	}
	if err := r.Out.WriteStatus(ctx); err != nil {
		return resultOfCall(err)
	}
	r.Out.AgainWithin(state.RequeueImmediate)
	return replacing.Result{Verdict: replacing.Done, Text: text}
}

// foundersOf names the members whose volumes get the new cluster's first data.
func foundersOf(recorded *v1alpha1.Recovery) string {
	if recorded.Staged != nil {
		return strings.Join(recorded.Staged.Members, ", ")
	}
	return recorded.Founder.Name
}

func (r steps) clear(ctx context.Context) replacing.Result {
	if err := helperPods(r).delete(ctx, r.Live, r.State.Names.SeedPod()); err != nil {
		return resultOfCall(err)
	}
	r.Out.Status.Recovery = nil
	return resultOfCall(r.Out.WriteStatus(ctx))
}
