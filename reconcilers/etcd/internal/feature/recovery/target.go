package recovery

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// A restore to a target first builds that state into a snapshot, while nothing has stopped. From then on
// it is the restore of that snapshot.

// buildRetry is the least time between two attempts to build a target.
const buildRetry = 30 * time.Second

// buildError is why a build has failed. That is never the API server, although a disk's errors implement net.Error.
type buildError struct{ error }

func (e buildError) Unwrap() error { return e.error }

// retryBuild forgets a failed build after a delay, so that the next reconcile starts another.
func (r *Reconciler) retryBuild(b *build, delay time.Duration) {
	now := r.State.Clock.Now()
	if b.retryAt.IsZero() {
		b.retryAt = now.Add(delay)
	}
	if !now.Before(b.retryAt) {
		r.Memory.StopBuild()
	}
}

// StopBuild cancels the build of a target, if there is one.
func (m *Memory) StopBuild() {
	if b := m.build.Swap(nil); b != nil {
		b.cancel()
	}
}

// stopUnwantedBuild cancels a build whose operation has ended, or whose spec.etcd.restoreFrom has changed.
func (r *Reconciler) stopUnwantedBuild() {
	wanted := ""
	if r.operation != nil {
		wanted = string(r.operation.UID)
	} else if startsFromSnapshot(r.State) && !r.State.IsPaused() {
		wanted = restoreFromToken(r.State)
	}
	if b := r.Memory.build.Load(); b != nil && b.derivation.Token != wanted {
		r.Memory.StopBuild()
	}
}

// restoreFromToken changes with a target's settings, so that a correction does not use the snapshot that was built before.
func restoreFromToken(s *state.Observed) string {
	token, from := "restored-"+string(s.Etcd.UID), s.Names.Settings().RestoreFrom
	if from.Target == nil {
		return token
	}
	settings, _ := json.Marshal(from) // This type always encodes.
	sum := sha256.Sum256(settings)
	return fmt.Sprintf("%s-%x", token, sum[:6])
}

// ensureBuild returns the build for a token, and starts it if this process has none.
func (r *Reconciler) ensureBuild(ctx context.Context, token string, target v1alpha1.RestoreTarget, known *v1alpha1.ResolvedTarget) (*build, error) {
	if b := r.Memory.build.Load(); b != nil && b.derivation.Token == token {
		return b, nil
	}
	r.Memory.StopBuild()
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	source, _, err := r.openSource(ctx)
	if err != nil {
		return nil, err
	}
	s := r.State
	b := &build{
		archive: changes.ArchiveOf(source.backup, source.store, source.beside.Key, ""), target: target, began: s.Clock.Now(),
		derivation: changes.Derivation{Token: token, Version: r.Version, Now: s.Clock.Now}, state: buildState{resolved: known.DeepCopy()},
	}
	if from := s.Names.Settings().RestoreFrom; r.operation == nil {
		b.newEtcd = &newEtcd{name: s.Etcd.Namespace + "/" + s.Etcd.Name, source: from.SourceEtcd, allowOutdated: from.AllowOutdated}
	} else {
		b.archive.Owner.EtcdUID = string(s.Etcd.UID)
		b.startRevision = max(1, ptr.Deref(s.Etcd.Status.Lineage, v1alpha1.Lineage{}).Revision)
	}
	lifetime, stop := context.WithCancel(r.Lifetime)
	b.cancel = stop
	r.Memory.build.Store(b)
	go b.run(lifetime, s.Etcd.Namespace)
	return b, nil
}

func buildMessage(target *v1alpha1.RestoreTarget, at buildState) string {
	if at.resolved == nil {
		return fmt.Sprintf("Looking for %s in the object store.", target)
	}
	text := fmt.Sprintf("Building a snapshot of %s from %s.", at.resolved, at.resolved.BaseSnapshot)
	if at.step != "" {
		text += " Quorate is " + at.step + "."
	}
	return text
}

// awaitTarget reports whether the operation has to wait for the snapshot of its target. The operation's status
// keeps what the target has resolved to, because "latest" would later select the safety snapshot.
func (r *Reconciler) awaitTarget(ctx context.Context) (waits bool, _ error) {
	op := r.operation
	target, known := op.Spec.Restore.Target, op.Status.ResolvedTarget
	if target == nil || known != nil && known.Snapshot != "" {
		return false, nil
	}
	b, err := r.ensureBuild(ctx, string(op.UID), *target, known)
	if err != nil {
		return false, err
	}
	at := b.current()
	if at.resolved != nil && !equality.Semantic.DeepEqual(at.resolved, known) {
		if err := r.Operations.record(ctx, op, func(status *v1alpha1.EtcdOperationStatus) { status.ResolvedTarget = at.resolved.DeepCopy() }); err != nil {
			r.Out.Log.Info("cannot record the resolved target; retrying", "why", err.Error())
			r.Out.HoldChanges(v1alpha1.ReasonPreparing, buildMessage(target, at))
			return true, nil
		}
	}
	if at.err != nil {
		r.retryBuild(b, buildRetry)
		return false, buildError{at.err}
	}
	if at.isBuilt() {
		r.Memory.StopBuild()
		return false, nil
	}
	r.Out.HoldChanges(v1alpha1.ReasonPreparing, buildMessage(target, at)+" Nothing has stopped yet.")
	return true, nil
}

// awaitRestoreFromTarget reports whether a new Etcd has to wait for the snapshot of its target.
func (r *Reconciler) awaitRestoreFromTarget(ctx context.Context) (waits bool, _ error) {
	s, recorded := r.State, r.Out.Status.Recovery
	if r.operation != nil {
		return false, nil
	}
	if token := restoreFromToken(s); recorded.Token != token {
		recorded.Token, recorded.Snapshot = token, ""
	}
	target := s.Names.Settings().RestoreFrom.Target
	if target == nil || recorded.Snapshot != "" {
		return false, nil
	}
	b, err := r.ensureBuild(ctx, recorded.Token, *target, nil)
	if err != nil {
		return true, permanentError{err}
	}
	switch at := b.current(); {
	case at.err != nil:
		r.retryBuild(b, buildRetry+s.Clock.Since(b.began)) // A build that always fails takes at most half of the time.
		r.Out.AgainWithin(state.RequeueBlocked)
		return true, permanentError{at.err}
	case !at.isBuilt():
		return true, r.reportWait(ctx, buildMessage(target, at))
	default:
		recorded.Snapshot = at.resolved.Snapshot
		r.Out.Inform(v1alpha1.ReasonRestoreStarted, fmt.Sprintf("Restoring %s, which is in snapshot %s.", at.resolved, recorded.Snapshot))
	}
	if err := r.Out.WriteStatus(ctx); err != nil {
		return true, err
	}
	r.Memory.StopBuild()
	return false, nil
}

// waited returns how long the operation has waited to start. The build of its target and the staging do not count.
func (r *Reconciler) waited() time.Duration {
	since := r.operation.CreationTimestamp.Time
	if r.builtAt.After(since) {
		since = r.builtAt
	}
	if staging := r.operation.Status.Staging; staging != nil && staging.Ended.After(since) {
		since = staging.Ended.Time
	}
	return r.State.Clock.Since(since)
}
