// Package etcd is the controller for Etcds. It runs their members as a StatefulSet, and changes the
// membership one member at a time. This file lists the steps of a reconcile. The steps belong to the
// packages in internal/feature, and CONTRIBUTING.md describes how those fit together.
package etcd

import (
	"cmp"
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/status"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// reconcileTimeout bounds one reconcile, whatever hangs. It has room for the status update, the dry
	// runs and the writes of one action, even if a slow admission webhook delays each of them.
	reconcileTimeout = 2*time.Minute + 6*kube.WriteTimeout
	// reportTimeout is the extra time in which a failed reconcile writes its error into the status.
	reportTimeout = kube.WriteTimeout
	// interruptionTimeout is the extra time in which a reconcile that ended early resumes etcd's writes.
	interruptionTimeout = time.Minute + 2*kube.WriteTimeout
)

// Reconcile reads one Etcd and does what is due next. Every reconcile starts at the first step, so
// each step has to recognize work that is already done.
func (r *Reconciler) Reconcile(parent context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(parent, reconcileTimeout)
	defer cancel()
	e, err := cycle.Get[v1alpha1.Etcd](ctx, r.Live, request.NamespacedName)
	switch {
	case err != nil:
		return reconcile.Result{}, err
	case e == nil:
		return reconcile.Result{}, r.forget(ctx, request.NamespacedName)
	}
	return r.runSteps(ctx, parent, e)
}

// runSteps reconciles an Etcd that was just read. What has to outlast the deadline of ctx uses parent.
func (r *Reconciler) runSteps(ctx, parent context.Context, e *v1alpha1.Etcd) (_ reconcile.Result, err error) {
	f := r.newFeatures(e)
	f.recovery.Source.Lifetime = parent
	f.observe.ReadNamespace(ctx)
	switch {
	case f.state.DeletedAt() != nil:
		err = f.deletionSteps().Run(ctx)
	case f.state.IsPaused():
		err = f.pausedSteps().Run(ctx)
	default:
		err = f.withHolds(f.steps()).Run(ctx)
	}
	isOverdue := f.recovery.RecordInterruption()
	if err == nil || errors.Is(err, state.ErrSkipToStatus) {
		err = f.statusSteps().Run(ctx)
		f.out.AgainWithin(state.ResyncPeriod)
	}
	result, err := f.out.Result(err)
	if err != nil {
		ctx, cancel := context.WithTimeout(parent, reportTimeout)
		defer cancel()
		if err := f.reportFailure(ctx, status.FailureOf(err)); err != nil {
			f.out.Log.V(1).Info("cannot report the error in the status", "why", err.Error())
		}
	}
	if isOverdue {
		if err := r.limitInterruption(parent, client.ObjectKeyFromObject(e)); err != nil {
			f.out.Log.Info("cannot end the operations or resume the writes", "why", err.Error())
		}
	}
	return result, err
}

// limitInterruption runs after reconciles that keep ending early. It reads the Etcd again, because a write of
// status.recovery that seemed to fail may have been stored, and the writes must then stay stopped.
func (r *Reconciler) limitInterruption(ctx context.Context, key client.ObjectKey) error {
	ctx, cancel := context.WithTimeout(ctx, interruptionTimeout)
	defer cancel()
	e, err := cycle.Get[v1alpha1.Etcd](ctx, r.Live, key)
	if e == nil {
		return err
	}
	f := r.newFeatures(e)
	_ = f.observe.ReadObjects(ctx) // This may be the step that fails. The Service leads to etcd without it.
	return f.recovery.LimitInterruption(ctx)
}

// steps are in order of priority: only one of them gets to take a destructive action. Once a step
// has held the changes, only those marked despiteHold still run.
func (f *features) steps() []holdableStep {
	return []holdableStep{
		// Record the intent. These steps do not need the Etcd's own members, so an outage does not stop them.
		step("begin", f.status.Begin),                                     // Any later write includes lastOperation.
		step("read objects", f.observe.ReadObjects),                       // Pods are read before the member list.
		step("label volumes", f.volumes.LabelVolumes),                     // Until then, admission lets anybody delete them.
		step("hold reverted change", f.reverted.HoldUnfinishedChange),     // Any write of the Etcd would hide its age.
		step("add finalizer", f.addFinalizer),                             // No member may exist without it.
		step("adopt orphans", f.adoption.AdoptOrphans),                    // They have the defaults of the earlier Etcd.
		step("record defaults", f.upgrade.RecordDefaults),                 // Joining a source may change the default release.
		step("record protocols", f.access.RecordProtocols),                // They decide which Secrets are needed.
		step("write Secrets", f.access.WriteSecrets),                      // Every connection and every pod needs them.
		step("verify options", f.rollout.VerifyOptions),                   // Every pod template depends on the result.
		step("read CAs", f.observe.ReadTrustedCAs),                        // Every pod template includes them.
		step("record source", f.membership.RecordSource),                  // A join changes what counts as a scale-out.
		step("record scale operation", f.membership.RecordScaleOperation), // Admission must see it before anything is done.
		step("record shrinking", f.storage.RecordShrinking),               // A PVC that is created afterwards has the new size.
		step("adopt cluster", f.adoption.AdoptCluster),                    // The creation has to be recorded first.
		step("check empty start", f.origin.CheckEmptyStart),               // An adopted cluster is not empty.

		// Observe etcd.
		step("read members", f.observe.ReadMembers),                       // All later decisions use this list.
		step("restart removed pods", f.membership.RestartPossiblyRemoved), // Without a list, only a new agent can tell.
		step("adopt later cluster", f.adoptLaterCluster),                  // Its volumes would otherwise count as unknown.
		step("record disks", f.volumes.RecordDisks),                       // A recovery is planned from them.
		step("record other side", f.membership.RecordForeignMembers),      // It asks the agents that have reported a log.
		step("check Secrets", f.holdUnsafeSecrets),                        // Later steps would give them to pods.
		step("review defaults", f.workload.ReviewDefaults),                // A restore's pods get them too.

		// Recover. While the cluster is being replaced, no later step runs.
		step("hold reverted operations", f.reverted.HoldPendingOperations), // It must see the same cache as the next step.
		step("replace cluster", f.recovery.ReplaceCluster),                 // It decides which data is needed.
		step("keep volumes", f.keepVolumes).despiteHold(),                  // Needed data is safe before pods stop.

		// Hold back changes that the cluster is not ready for.
		step("hold minor change", f.upgrade.HoldMinorChange).despiteHold(),      // An unhealthy cluster keeps its release.
		step("flush legacy WAL", f.upgrade.FlushLegacyWALEntries).despiteHold(), // It writes, so only for a release that is not held.
		step("check voters", f.upgrade.HoldForWrongVoters).despiteHold(),        // etcd 3.7 would keep wrong voters.
		step("snapshot before change", f.snapshots.SnapshotBeforeChange),        // As late as possible. An operation has its own request.
		step("end downgrade", f.upgrade.EndDowngrade).despiteHold(),             // It holds the release, so that no new downgrade starts.
		step("start downgrade", f.upgrade.StartDowngrade),                       // It converts the data, so it follows the snapshot.

		// Change the membership and the objects.
		step("confirm removals", f.membership.ConfirmRemovals).despiteHold(),        // Scale-ins and replacements both wait for it.
		step("scale in", f.membership.ScaleIn),                                      // Members leave etcd before their pods stop.
		step("hold hibernation", f.membership.HoldHibernation).despiteHold(),        // Sync would stop all pods.
		step("replace deleted volumes", f.membership.ReplaceDeletedVolumes),         // The PDB must count the member that leaves.
		step("free nodes", f.workload.FreeNodesForVoters).despiteHold(),             // Sync then removes the preempted ordinals.
		step("delete unbound PVCs", f.storage.DeleteStaleUnboundPVCs).despiteHold(), // Timestamps cannot tell them from a new StatefulSet's.
		step("sync authentication", f.access.SyncAuthentication).despiteHold(),      // A restored cluster has no users until then.
		step("delete old data", f.room.DeleteOldData).despiteHold(),                 // Sync passes the order to the agents.
		step("sync", f.workload.Sync).despiteHold(),                                 // It respects all holds above.

		// Repair, then update, then maintain. These steps need the current StatefulSet.
		step("report foreign volumes", f.adoption.ReportForeignVolumes).despiteHold(), // It explains the failures so far.
		step("delete replaced volume", f.repair.DeleteReplacedVolume).despiteHold(),   // It ends a repair, so it precedes the next one.
		step("restart crash loops", f.membership.RestartCrashLooping).despiteHold(),   // A restart may reveal a lost disk.
		step("replace lost members", f.membership.ReplaceLostMembers).despiteHold(),   // The rolling update needs healthy members.
		step("compare data", f.integrity.CompareData).despiteHold(),                   // A member with wrong data needs a repair.
		step("follow choice", f.integrity.FollowChoice).despiteHold(),                 // So does one that differs from the chosen data.
		step("hold drains", f.workload.HoldDrains).despiteHold(),                      // A drain must not get ahead of a finding.
		step("reserve tainted pods", f.workload.ReserveTaintedPods).despiteHold(),     // The steps that stop a pod must see that.
		step("move leadership", f.integrity.MoveLeadership).despiteHold(),             // It must not wait for a repair.
		step("prune repairs", f.repair.PruneHistory).despiteHold(),                    // The history limits the repairs.
		step("repair", f.repair.RepairMember),                                         // The rolling update may be waiting for this member.
		step("repair rejoining", f.repair.RepairRejoining).despiteHold(),              // The operation that holds the changes waits for this member.
		step("rolling update", f.rollout.RestartOutdatedPod).despiteHold(),            // A new template may be what heals.
		step("replace small volumes", f.storage.ReplaceUnexpandable),                  // It waits for a rolling update.
		step("replace large volumes", f.storage.ShrinkVolumes),                        // So does this one, which may bring a lower quota.
		step("maintain", f.maintenance.CompactAndDefragment).despiteHold(),            // It runs only when nothing else does.
		step("protect PVCs", f.storage.ProtectPVCs).despiteHold(),                     // Nothing later depends on the PVCs' versions.
		step("release kept volumes", f.repair.ReleaseKeptVolumes).despiteHold(),       // It needs the result of the comparison.
		step("prune ledger", f.membership.PruneLedger).despiteHold(),                  // It needs the volumes to be gone.
		step("update source members", f.membership.UpdateSourceMembers).despiteHold(), // It needs a list that no removal has outdated.
		step("add peer TLS", f.membership.AddPeerTLS).despiteHold(),                   // Each of its states waits for a rolling update.
		step("sync peer URLs", f.membership.SyncPeerURLs).despiteHold(),               // It waits for a rolling update.
	}
}

type holdableStep struct {
	name     string
	do       func(context.Context) error
	isExempt bool
}

func step(name string, do func(context.Context) error) holdableStep {
	return holdableStep{name: name, do: do}
}

// despiteHold is for a step that only reports, that keeps the cluster available or its data safe, or that
// applies the hold to a part of its work.
func (s holdableStep) despiteHold() holdableStep { return holdableStep{s.name, s.do, true} }

// withHolds skips the steps that are not exempt while Outcome.ChangesHeld is set.
func (f *features) withHolds(steps []holdableStep) cycle.Steps {
	out := make(cycle.Steps, len(steps))
	for i, s := range steps {
		out[i].Name, out[i].Do = s.name, func(ctx context.Context) error {
			if f.out.ChangesHeld && !s.isExempt {
				return cycle.ErrSkip
			}
			return s.do(ctx)
		}
	}
	return out
}

// pausedSteps keep the status of a paused Etcd current, and its data safe.
func (f *features) pausedSteps() cycle.Steps {
	return cycle.Steps{
		{"begin", f.status.Begin},
		{"read objects", f.observe.ReadObjects},
		{"label volumes", f.volumes.LabelVolumes},
		{"hold reverted change", f.reverted.HoldUnfinishedChange},
		{"read CAs", f.observe.ReadTrustedCAs},
		{"read members", f.observe.ReadMembers},
		{"record disks", f.volumes.RecordDisks},
		{"record other side", f.membership.RecordForeignMembers},
		{"replace cluster", f.recovery.ReplaceCluster}, // It refuses operations, so that none starts by surprise later.
		{"retain volumes", f.volumes.RetainVolumes},
		{"compare data", f.integrity.CompareData},
		{"isolate wrong data", f.workload.IsolateWrongData},
		{"hold drains", f.workload.HoldDrains},
		{"reserve tainted pods", f.workload.ReserveTaintedPods},
		{"move leadership", f.integrity.MoveLeadership},
	}
}

// deletionSteps end a deleted Etcd.
func (f *features) deletionSteps() cycle.Steps {
	return cycle.Steps{
		{"check finalizer", f.stopIfFinalizerRemoved},
		{"read objects", f.observe.ReadObjects},
		{"begin", f.status.Begin},
		{"read members", f.observe.ReadMembers},
		{"restart removed pods", f.membership.RestartPossiblyRemoved}, // An Etcd whose members were removed may go at once.
		{"leave", f.leaveAndRemoveFinalizer},                          // A shared cluster must not keep dead voters.
		{"hold drains", f.workload.HoldDrains},                        // Leaving can take as long as the link is broken.
	}
}

// statusSteps end every reconcile that has not failed.
func (f *features) statusSteps() cycle.Steps {
	return cycle.Steps{
		{"hold unknown voters", f.reverted.HoldUnknownVoters}, // The status must not list them before the hold.
		{"report hold", f.reverted.ReportHold},
		{"record versions", f.upgrade.RecordVersions},
		{"record CAs", f.rollout.RecordTrustedCAs},
		{"record managed CAs", f.access.RecordTrustedManagedCAs},      // It looks for them among those CAs.
		{"check certificates", f.observe.CheckCertificates},           // It adds the last failures.
		{"record sharing", f.membership.RecordSharing},                // It may explain those failures.
		{"finish scale operation", f.membership.FinishScaleOperation}, // The same write then says Ready.
		{"record space", f.maintenance.RecordSpace},                   // Admission needs the volume size by the time the Etcd is Ready.
		{"record room", f.room.Record},                                // It measures again once that size has changed.
		{"report unprotected", f.volumes.ReportUnprotected},           // It must not hide an outage.
		{"report overwrite", f.integrity.ReportOverwrite},             // Any other failure is more urgent.
		{"report saved versions", f.snapshots.ReportSavedVersions},    // It ends with the acknowledgement.
		{"report outdated data", f.origin.ReportOutdated},
		{"report access", f.access.ReportAccess},
		{"record overrides", f.overrides.Record}, // The next step exports their age.
		{"update status", f.status.Update},
		{"write status", f.out.WriteStatus},      // Events are sent only if this succeeds.
		{"report overrides", f.overrides.Report}, // The stored status keeps them from being reported again.
	}
}

// reportFailure ends a reconcile that has failed. It reports overrides too, because people set them when an Etcd is in trouble.
func (f *features) reportFailure(ctx context.Context, failure v1alpha1.Problem) error {
	return cycle.Steps{
		{"report failure", func(ctx context.Context) error { return f.status.ReportFailure(ctx, failure) }},
		{"record overrides", f.overrides.Record},
		{"write status", f.out.WriteStatus},
		{"report overrides", f.overrides.Report},
	}.Run(ctx)
}

func (f *features) addFinalizer(ctx context.Context) error {
	return f.out.AddFinalizer(ctx, v1alpha1.FinalizerEtcd)
}

// keepVolumes also runs while the cluster is being replaced, because a restore stops pods and may need more room.
func (f *features) keepVolumes(ctx context.Context) error {
	return cycle.Steps{{"retain volumes", f.volumes.RetainVolumes}, {"expand PVCs", f.storage.ExpandPVCs}}.Run(ctx)
}

// holdUnsafeSecrets ends the reconcile if the pods must not get the Secrets that the spec leads to. Holding
// only the rolling update would not do, because any pod that Kubernetes recreates has the new template.
func (f *features) holdUnsafeSecrets(ctx context.Context) error {
	return f.stopAtProblem(ctx, f.access.ReportUnsafeSecrets)
}

func (f *features) adoptLaterCluster(ctx context.Context) error {
	return f.stopAtProblem(ctx, f.reverted.AdoptLaterCluster)
}

// stopAtProblem is for a problem that lasts until a person acts, so neither an operation nor a write stop may wait for its end.
func (f *features) stopAtProblem(ctx context.Context, check func(context.Context) (problem string, _ error)) error {
	problem, err := check(ctx)
	if problem == "" {
		return err
	}
	steps := cycle.Steps{
		{"refuse operations", func(ctx context.Context) error { return f.recovery.RefuseOperations(ctx, problem) }},
		{"retain volumes", f.volumes.RetainVolumes},
		{"hold drains", f.workload.HoldDrains},
	}
	return cmp.Or(steps.Run(ctx), state.ErrSkipToStatus)
}

func (f *features) stopIfFinalizerRemoved(context.Context) error {
	if !controllerutil.ContainsFinalizer(f.state.Etcd, v1alpha1.FinalizerEtcd) {
		return cycle.ErrOver
	}
	return nil
}

// leaveAndRemoveFinalizer lets the Etcd go once its members have left. Kubernetes then deletes its
// objects, except for the PVCs.
func (f *features) leaveAndRemoveFinalizer(ctx context.Context) error {
	if done, err := f.membership.Leave(ctx); err != nil || !done {
		return err
	}
	f.volumes.ReleaseVolumes(ctx)
	f.out.SendEvents()
	if err := f.out.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcd); err != nil {
		return err
	}
	f.out.Log.Info("deleted the Etcd and kept its PVCs")
	return cycle.ErrOver
}
