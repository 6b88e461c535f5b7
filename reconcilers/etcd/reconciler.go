// Package etcd is the controller for Etcds. It runs their members as a StatefulSet, and changes the
// membership one member at a time. This file lists the steps of a reconcile. The steps belong to the
// packages in internal/feature, and CONTRIBUTING.md describes how those fit together.
package etcd

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// reconcileTimeout bounds one reconcile, whatever hangs. It has room for the status update, the dry
	// runs and the writes of one action, even if a slow admission webhook delays each of them.
	reconcileTimeout = 2*time.Minute + 6*kube.WriteTimeout
	// reportTimeout is the extra time in which a failed reconcile writes its error into the status.
	reportTimeout = kube.WriteTimeout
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
	f := r.newFeatures(e)
	f.observe.ReadNamespace(ctx)
	switch {
	case f.state.DeletedAt() != nil:
		err = f.deletionSteps().Run(ctx)
	case f.state.IsPaused():
		err = f.pausedSteps().Run(ctx)
	default:
		err = f.steps().Run(ctx)
	}
	if err == nil || errors.Is(err, state.ErrSkipToStatus) {
		err = f.statusSteps().Run(ctx)
		f.out.AgainWithin(state.ResyncPeriod)
	}
	result, err := f.out.Result(err)
	if err != nil {
		ctx, cancel := context.WithTimeout(parent, reportTimeout)
		defer cancel()
		if err := f.status.ReportError(ctx, err); err != nil {
			f.out.Log.V(1).Info("cannot report the error in the status", "why", err.Error())
		}
	}
	return result, err
}

// steps are in order of priority: only one of them gets to take a destructive action.
func (f *features) steps() cycle.Steps {
	return cycle.Steps{
		// Record the intent. These steps do not need the Etcd's own members, so an outage does not stop them.
		{"begin", f.status.Begin},                                     // Any later write includes lastOperation.
		{"read objects", f.observe.ReadObjects},                       // Pods are read before the member list.
		{"add finalizer", f.addFinalizer},                             // No member may exist without it.
		{"adopt orphans", f.adoption.AdoptOrphans},                    // They have the defaults of the earlier Etcd.
		{"record defaults", f.upgrade.RecordDefaults},                 // Joining a source may change the default release.
		{"write Secrets", f.access.WriteSecrets},                      // Every connection and every pod needs them.
		{"verify options", f.rollout.VerifyOptions},                   // Every pod template depends on the result.
		{"read CAs", f.observe.ReadTrustedCAs},                        // Every pod template includes them.
		{"record source", f.membership.RecordSource},                  // A join changes what counts as a scale-out.
		{"record scale operation", f.membership.RecordScaleOperation}, // Admission must see it before anything is done.
		{"adopt cluster", f.adoption.AdoptCluster},                    // The creation has to be recorded first.

		// Observe etcd.
		{"read members", f.observe.ReadMembers},                       // All later decisions use this list.
		{"restart removed pods", f.membership.RestartPossiblyRemoved}, // Without a list, only a new agent can tell.
		{"record disks", f.recovery.RecordDisks},                      // A recovery is planned from them.
		{"check Secrets", f.access.HoldUnsafeSecrets},                 // Later steps would give them to pods.

		// Recover. While the cluster is being replaced, no later step runs.
		{"start operation", f.recovery.StartOperation}, // It decides which data is needed.
		{"resume writes", f.recovery.ResumeWrites},     // That also decides whether they stay stopped.
		{"retain volumes", f.recovery.RetainVolumes},   // Needed data is safe before pods stop.
		{"expand PVCs", f.storage.ExpandPVCs},          // A restore may need the room.
		{"replace cluster", f.recovery.ReplaceCluster}, // Later steps would start the old members.

		// Hold back changes that the cluster is not ready for.
		{"hold minor change", f.upgrade.HoldMinorChange},            // An unhealthy cluster keeps its release.
		{"flush legacy WAL", f.upgrade.FlushLegacyWALEntries},       // It writes, so only for a release that is not held.
		{"snapshot before change", f.recovery.SnapshotBeforeChange}, // It is taken as late as possible.
		{"downgrade", f.upgrade.Downgrade},                          // It converts the data, so it follows the snapshot.

		// Change the membership and the objects.
		{"scale in", f.membership.ScaleIn},                        // Members leave etcd before their pods stop.
		{"replace terminating", f.membership.ReplaceTerminating},  // The PDB must count the member that leaves.
		{"free nodes", f.workload.FreeNodesForVoters},             // Sync then removes the preempted ordinals.
		{"delete unbound PVCs", f.storage.DeleteStaleUnboundPVCs}, // Timestamps cannot tell them from a new StatefulSet's.
		{"sync authentication", f.access.SyncAuthentication},      // A restored cluster has no users until then.
		{"sync", f.workload.Sync},                                 // It respects all holds above.

		// Repair, then update, then maintain. These steps need the current StatefulSet.
		{"report foreign volumes", f.adoption.ReportForeignVolumes}, // It explains the failures so far.
		{"delete replaced volume", f.repair.DeleteReplacedVolume},   // It ends a repair, so it precedes the next one.
		{"restart crash loops", f.membership.RestartCrashLooping},   // A restart may reveal a lost disk.
		{"replace lost members", f.membership.ReplaceLostMembers},   // The rolling update needs healthy members.
		{"compare data", f.integrity.CompareData},                   // A member with wrong data needs a repair.
		{"follow choice", f.integrity.FollowChoice},                 // So does one that differs from the chosen data.
		{"move leadership", f.integrity.MoveLeadership},             // It must not wait for a repair.
		{"repair", f.repair.RepairMember},                           // The rolling update may be waiting for this member.
		{"rolling update", f.rollout.RestartOutdatedPod},            // A new template may be what heals.
		{"replace small volumes", f.storage.ReplaceUnexpandable},    // It waits for a rolling update.
		{"maintain", f.maintenance.CompactAndDefragment},            // It runs only when nothing else does.
		{"protect PVCs", f.storage.ProtectPVCs},                     // Nothing later depends on the PVCs' versions.
		{"release kept volumes", f.repair.ReleaseKeptVolumes},       // It needs the result of the comparison.
		{"prune ledger", f.membership.PruneLedger},                  // It needs the volumes to be gone.
		{"update source members", f.membership.UpdateSourceMembers}, // It needs a list that no removal has outdated.
	}
}

// pausedSteps keep the status of a paused Etcd current, and its data safe.
func (f *features) pausedSteps() cycle.Steps {
	return cycle.Steps{
		{"begin", f.status.Begin},
		{"read objects", f.observe.ReadObjects},
		{"read CAs", f.observe.ReadTrustedCAs},
		{"read members", f.observe.ReadMembers},
		{"record disks", f.recovery.RecordDisks},
		{"start operation", f.recovery.StartOperation}, // It refuses them, so that none starts by surprise later.
		{"resume writes", f.recovery.ResumeWrites},
		{"retain volumes", f.recovery.RetainVolumes},
		{"compare data", f.integrity.CompareData},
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
	}
}

// statusSteps end every reconcile that has not failed.
func (f *features) statusSteps() cycle.Steps {
	return cycle.Steps{
		{"record versions", f.upgrade.RecordVersions},
		{"record CAs", f.rollout.RecordTrustedCAs},
		{"check certificates", f.observe.CheckCertificates},           // It adds the last failures.
		{"record sharing", f.membership.RecordSharing},                // It may explain those failures.
		{"finish scale operation", f.membership.FinishScaleOperation}, // The same write then says Ready.
		{"record space", f.maintenance.RecordSpace},                   // Admission needs the volume size by the time the Etcd is Ready.
		{"update status", f.status.Update},
		{"write status", f.out.WriteStatus}, // Events are sent only if this succeeds.
	}
}

func (f *features) addFinalizer(ctx context.Context) error {
	return f.out.AddFinalizer(ctx, v1alpha1.FinalizerEtcd)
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
	f.recovery.ReleaseVolumes(ctx)
	f.out.SendEvents()
	if err := f.out.RemoveFinalizer(ctx, v1alpha1.FinalizerEtcd); err != nil {
		return err
	}
	f.out.Log.Info("deleted the Etcd and kept its PVCs")
	return cycle.ErrOver
}
