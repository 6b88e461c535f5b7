package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/storecheck"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// The checks in this file run before a restore stops any member, so that a restore that cannot
// succeed causes no outage.

// checkTemplate fails while a rolling update has stopped at a pod that does not start. A restore would
// give the same template to the members that still serve.
func checkTemplate(s *state.Observed) error {
	if image, _ := desired.RequestedImage(s); image != render.EtcdImageOf(s.Set) || s.IsTemplateVerified() {
		return nil
	}
	states := diagnose.PodStates(s)
	failed := slices.IndexFunc(states, func(p diagnose.PodState) bool { return p.UpToDate && p.Down })
	if failed < 0 || !slices.ContainsFunc(states, func(p diagnose.PodState) bool { return !p.UpToDate && p.Ready }) {
		return nil
	}
	return fmt.Errorf("pod %s does not start with the current spec%s. Correct the spec first, or no member would start after the restore", states[failed].Name, diagnose.ProblemSuffix(s, failed))
}

// awaitSuccessors reports whether the operation has to wait, because its pods might not start. The wait
// ends at the progress deadline, because it holds up repairs, and an unrelated change must not start a forgotten restore.
func (r *Reconciler) awaitSuccessors(ctx context.Context, plan guard.RecoveryPlan, identity string) (waits bool, _ error) {
	s := r.State
	obstacle := r.stopObstacle(ctx, plan.Founder.Name, plan.Abandoned, identity, isStaged(r.operation))
	switch {
	case obstacle == nil:
		return false, nil
	case r.waited() >= s.ProgressDeadline():
		return false, errors.New("a new pod might not start: " + obstacle.Cause)
	}
	r.Out.HoldChanges(v1alpha1.ReasonRestartBlocked, obstacle.Text)
	r.Out.RestartBlocked = true
	return true, nil
}

// stopObstacle checks the pods that the current spec gives. The StatefulSet may have an older template.
func (r *Reconciler) stopObstacle(ctx context.Context, founder string, abandoned []string, identity string, staged bool) *act.Obstacle {
	s := r.State
	params := desired.Params(s, &state.Outcome{ReleaseHeld: true})
	params.EtcdImage, params.Release = desired.RequestedImage(s)
	params.HostsFile = params.HostsFile || staged
	ordinal, _ := s.Names.Ordinal(founder)
	set := render.StatefulSet(params, s.Replicas())
	set.UID = s.Etcd.UID // An owner reference needs one.
	if s.Set != nil {
		set.UID = s.Set.UID
	}
	seedPod := render.SeedPod(params, seed.Job{}, s.Names.PVC(ordinal), identity)
	var staging []*corev1.Pod
	if op := r.operation; op != nil && op.Status.Staging != nil {
		staging, _ = r.stagingPodsOf(ctx, r.Live, 0, len(op.Status.Staging.Members)) // Without them, the check is only stricter.
	}
	return r.Act.StopAllObstacle(ctx, successor.Successor{Pod: seedPod, Ordinal: ordinal}, set, abandoned, staging)
}


// checkStoreAccess returns what it waits for.
func (r *Reconciler) checkStoreAccess(ctx context.Context, founder string, chosen verifiedSnapshot) (waiting string, _ error) {
	checker := storecheck.Checker{State: r.State, Out: r.Out, Live: r.Live, Apply: r.Apply, Act: r.Act, Remote: r.Remote, Memory: &r.Memory.storeCheck}
	result, err := checker.Check(ctx, storecheck.Request{
		Operation: r.operation.UID, Founder: founder, Identity: chosen.backup.Spec.IdentityRef.Name,
		Link: func(ctx context.Context) (store.Link, error) {
			return store.LinkTo(ctx, chosen.store, chosen.Name, seedTimeout)
		},
	})
	switch {
	case err != nil, result.Verdict == storecheck.Passed:
		return "", err
	case result.Verdict == storecheck.Failed:
		return "", errors.New(result.Text)
	}
	return result.Text, nil
}

// deleteStoreCheckPod cleans up once no operation waits for that pod.
func (r *Reconciler) deleteStoreCheckPod(ctx context.Context) error {
	if r.operation != nil && r.Out.Status.Recovery == nil {
		return nil
	}
	return r.deleteHelperPod(ctx, r.Apply.Client, r.State.Names.StoreCheckPod())
}

// outage returns a message if an error may pass by itself, and has not lasted for the progress deadline.
func (r *Reconciler) outage(err error) string {
	if merging, ok := errors.AsType[mergingError](err); ok {
		return string(merging)
	}
	s, what := r.State, "the API server, which is unreachable"
	_, isBuild := errors.AsType[buildError](err)
	switch {
	case errors.Is(err, store.ErrUnreachable):
		what = "the object store, which is unreachable"
	case errors.Is(err, snapshot.ErrScratchInUse), errors.Is(err, snapshot.ErrRestoreNeedsRoom):
		what = "room in the manager's scratch space, which other snapshots are using"
	case isBuild, !state.IsAPIOutage(err):
		return ""
	}
	if r.Memory.outageSince = cmp.Or(r.Memory.outageSince, s.Clock.Now()); s.Clock.Since(r.Memory.outageSince) >= s.ProgressDeadline() {
		r.Memory.outageSince = time.Time{}
		return ""
	}
	r.Out.Log.Info("a restore is waiting", "for", what, "why", err.Error())
	return fmt.Sprintf("Waiting for %s. Quorate retries for %s.", what, s.ProgressDeadline())
}

// To check spec.etcd.restoreFrom, the newest maxNewer snapshots that were taken are read. maxNewerRead
// includes the imported and derived ones between them.
const maxNewer, maxNewerRead = 10, 100

// checkNewer returns the highest revision among newer snapshots of the same cluster or of this Etcd, so
// that clients never see the revision fall. A newer snapshot of a later Etcd with this name means that
// spec.etcd.restoreFrom was left in the manifest after an earlier restore.
func (r *Reconciler) checkNewer(ctx context.Context, chosen verifiedSnapshot) (revision int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	since := chosen.Name
	if chosen.Derived != nil { // Its name is later than its data.
		since = chosen.Derived.From
	}
	var names []string
	for info, err := range chosen.store.List(ctx, "etcd-") {
		if err != nil && !errors.Is(err, store.ErrDenied) { // Credentials that can only read objects are enough for a restore.
			return 0, err
		}
		if name, ok := snapshot.OfDescription(info.Name); ok && name > since && name != chosen.Name && !slices.Contains(names, name) {
			names = append(names[max(0, len(names)+1-maxNewerRead):], name)
		}
	}
	e, newest, read := r.State.Etcd, "", 0
	for _, name := range slices.Backward(names) {
		m, err := chosen.named(ctx, name)
		if err == nil && (m.IsImported() || m.Derived != nil) {
			continue
		}
		if read++; read > maxNewer {
			break
		}
		own := m.Namespace == e.Namespace && m.Cluster == e.Name
		switch {
		case errors.Is(err, store.ErrUnreachable):
			return 0, err
		case err != nil, !own && m.EtcdUID != chosen.EtcdUID:
		case own && m.EtcdUID != chosen.EtcdUID && !r.State.Names.Settings().RestoreFrom.AllowOutdated:
			return 0, outdatedError(name)
		default:
			revision, newest = max(revision, m.Revision), cmp.Or(newest, name)
		}
	}
	if newest != "" && r.State.Names.Settings().RestoreFrom.Target == nil {
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, fmt.Sprintf("The store has a newer snapshot than %s: %s.", chosen.Name, newest))
	}
	return revision, nil
}

// otherRevisions returns the highest revision that clients may have seen and that no listed snapshot has: that of
// recorded changes, and that of the snapshot which a target was rewound from.
func (r *Reconciler) otherRevisions(ctx context.Context, chosen verifiedSnapshot) (revision int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if chosen.Derived != nil {
		base, err := chosen.named(ctx, chosen.Derived.From)
		if errors.Is(err, store.ErrUnreachable) {
			return 0, err
		}
		revision = base.Revision // It is 0 if the base is gone.
	}
	if recorded := chosen.backup.Status.Continuous; recorded != nil {
		for _, span := range recorded.Ranges {
			revision = max(revision, span.ToRevision)
		}
	}
	if r.operation != nil {
		return revision, nil
	}
	// A new Etcd has no backup's status to go by.
	e := r.State.Etcd
	for _, owner := range slices.Compact([]changes.Owner{{Namespace: chosen.Namespace, Cluster: chosen.Cluster}, {Namespace: e.Namespace, Cluster: e.Name}}) {
		recorded, err := changes.Archive{Store: chosen.store, Key: chosen.beside.Key, Owner: owner}.HighestRecorded(ctx)
		if err != nil && !errors.Is(err, store.ErrDenied) {
			return 0, err
		}
		revision = max(revision, recorded)
	}
	return revision, nil
}
