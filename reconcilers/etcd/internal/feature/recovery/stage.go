package recovery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/room"
)

// minStagingPoll is for a small database, whose staging is over at once. No watch reports that.
const minStagingPoll = 200 * time.Millisecond

// stager builds the new cluster's data on every member's volume while the members still serve. Whatever gets
// in the way, other than a bad snapshot, only skips the staging. The checks of a restore without staging follow then.
type stager struct{ *job }

// stage is done once the data is complete or the staging is skipped. It also checks data that was complete before.
func (r stager) stage(ctx context.Context) replacing.Result {
	staging := r.operation.Status.Staging.DeepCopy()
	if staging != nil && staging.Skipped != "" {
		return done
	}
	inputs, err := r.stagingInputs(ctx)
	switch {
	case err != nil:
		return resultOfCheck(err)
	case staging == nil || staging.Inputs != inputs:
		return r.startStaging(ctx, inputs)
	}
	pods, err := r.readStagingPods(ctx, staging)
	if err != nil {
		return resultOfCheck(err)
	}
	if why := r.stagingObstacle(ctx, staging); why != "" {
		return r.skipStaging(ctx, staging, why)
	}
	switch outcome := outcomeOf(pods); outcome.State {
	case staged.BadData:
		return failed("the snapshot cannot be restored: %s", outcome.Message)
	case staged.Complete:
		if staging.ClusterID != "" {
			return done
		}
		staging.Ended, staging.ClusterID, staging.Revision = r.State.Now(), etcdclient.FormatID(outcome.ClusterID), outcome.Revision
		return resultOfCall(r.recordStaging(ctx, staging))
	case staged.Building:
	default:
		return r.skipStaging(ctx, staging, outcome.Message)
	}
	if staging.ClusterID != "" { // A pod was lost, and the next one starts from the beginning.
		*staging = v1alpha1.Staging{Since: staging.Since, Members: staging.Members, Floor: staging.Floor, Inputs: inputs}
		if err := r.recordStaging(ctx, staging); err != nil {
			return resultOfCall(err)
		}
	}
	return r.continueStaging(ctx, staging, pods)
}

// startStaging records the inputs that all pods share, or why there are no pods.
func (r stager) startStaging(ctx context.Context, inputs string) replacing.Result {
	s := r.State
	staging := &v1alpha1.Staging{Since: s.Now(), Inputs: inputs}
	if r.operation.Status.Staging == nil && s.View != nil && s.View.Frozen && safety(r).request() == replacing.WholeSnapshot {
		return r.skipStaging(ctx, staging, "an earlier release of Quorate has stopped the writes already")
	}
	if s.View == nil { // The status can show a quorum even so, as when only the manager's DNS fails.
		return r.skipStaging(ctx, staging, cmp.Or(guard.PlanStaging(observedEtcd(s), r.operation.Spec, 0).Skipped, "the manager cannot list the members"))
	}
	floor, err := r.revisionFloor(ctx)
	if err != nil {
		return resultOfCheck(err)
	}
	current := observedEtcd(s)
	current.Status.Space.Quota, current.Status.Space.SinglePod = resource.NewQuantity(desired.Quota(s), resource.BinarySI), room.HasSinglePodPVC(s)
	current.Status.Space.Free = nil
	if free := room.LeastFree(room.Reports(ctx, s, r.Remote)); free > 0 {
		current.Status.Space.Free = resource.NewQuantity(free, resource.BinarySI)
	}
	plan := guard.PlanStaging(current, r.operation.Spec, r.snapshotSize())
	if plan.Skipped != "" {
		return r.skipStaging(ctx, staging, plan.Skipped)
	}
	staging.Members, staging.Floor = plan.Members, max(floor, s.View.Revision)
	if why := r.stagingObstacle(ctx, staging); why != "" {
		return r.skipStaging(ctx, staging, why)
	}
	// Members that start on staged data have one more mount, which a policy may forbid.
	if obstacle := checks(r).stopObstacle(ctx, true); obstacle != nil {
		return r.skipStaging(ctx, staging, "a member's pod might not start after it: "+obstacle.Cause)
	}
	if err := r.recordStaging(ctx, staging); err != nil || r.staging() == replacing.StagingSkipped {
		return resultOfCall(err)
	}
	pods, err := r.readStagingPods(ctx, staging)
	if err != nil {
		return resultOfCheck(err)
	}
	return r.continueStaging(ctx, staging, pods)
}

// continueStaging gives each member a pod, and reports their progress.
func (r stager) continueStaging(ctx context.Context, staging *v1alpha1.Staging, pods []stagingPod) replacing.Result {
	s := r.State
	age := s.Clock.Since(staging.Since.Time)
	if age > buildLimit(s) {
		return r.skipStaging(ctx, staging, fmt.Sprintf("the data was not complete after %s", buildLimit(s)))
	}
	switch obstacle, err := r.syncStagingPods(ctx, staging, pods); {
	case err != nil:
		return resultOfCheck(err)
	case obstacle != "":
		return r.skipStaging(ctx, staging, obstacle)
	}
	r.Out.AgainWithin(max(age/20, minStagingPoll))
	return working(describeStaging(pods))
}

// stagingInputs hashes the settings that the staged data depends on. An operation's own spec is immutable.
func (r stager) stagingInputs(ctx context.Context) (string, error) {
	access, err := r.access(ctx)
	if err != nil {
		return "", err
	}
	settings, _ := json.Marshal([]any{r.State.Names.InitialMembers(r.State.Replicas()), wantsAuthentication(r.State), access}) // These types always encode.
	return fmt.Sprintf("%.8x", sha256.Sum256(settings)), nil
}

// stagingObstacle returns why the staging must not go on, whatever its pods report.
func (r stager) stagingObstacle(ctx context.Context, staging *v1alpha1.Staging) string {
	s := r.State
	if s.View != nil && s.View.Revision-staging.Floor > snapshot.RevisionBump/2 {
		return "the running cluster's revision has come too close to that of the staged data"
	}
	for i, member := range staging.Members {
		switch pvc, pod := s.PVC(i), s.Pod(i); {
		case pvc == nil || !pvc.DeletionTimestamp.IsZero(): // A staging pod would keep it from being replaced.
			return "the PVC of " + member + " was deleted"
		case pod == nil && s.PodCreationFailure != "", diagnose.Unschedulable(pod) != nil:
			return "the pod of " + member + " cannot start, and may need the resources of the staging pods"
		}
	}
	// Running members keep their connections whatever happens to the certificate. Staged members would have no
	// quorum without new ones, whereas the founder of a restore that is not staged serves alone.
	if ref := render.PeerSecret(s.Names); ref.Name != "" && len(staging.Members) > 1 {
		config, err := r.Remote.ReadTLS(ctx, ref)
		if err != nil {
			return "the peer certificate cannot be read: " + conditions.OneLine(err)
		}
		if problem := diagnose.PeerCertificate(s, config); problem != "" {
			return "the peer certificate in Secret " + ref.Name + " " + problem
		}
	}
	return ""
}

// skipStaging records why the members stop first.
func (r stager) skipStaging(ctx context.Context, staging *v1alpha1.Staging, why string) replacing.Result {
	staging.Ended, staging.Skipped = r.State.Now(), conditions.Cut(strings.TrimSuffix(why, "."), maxSkipped)
	if view := r.State.View; view != nil {
		staging.Floor = max(staging.Floor, view.Revision)
	}
	if err := r.recordStaging(ctx, staging); err != nil {
		return resultOfCall(err)
	}
	r.Out.Inform(v1alpha1.EventStagingSkipped, fmt.Sprintf("EtcdOperation %s builds the new data after the members have stopped, because %s.", r.operation.Name, staging.Skipped))
	return done
}

// maxSkipped leaves room for the rest of an event's note.
const maxSkipped = 600

func (r stager) recordStaging(ctx context.Context, staging *v1alpha1.Staging) error {
	return r.Operations.record(ctx, r.operation, func(status *v1alpha1.EtcdOperationStatus) { status.Staging = staging.DeepCopy() })
}

// confirm sets built, or else skips the staging after all.
func (r stager) confirm(ctx context.Context) replacing.Result {
	built, why, err := r.stagedResult(ctx)
	if err != nil || built != nil {
		r.built = built
		return resultOfCall(err)
	}
	recorded := r.Out.Status.Recovery
	result := r.skipStaging(ctx, recorded.Staged.DeepCopy(), why)
	if result.Verdict == replacing.Done {
		recorded.Staged = nil
	}
	return result
}

// stagedResult returns the new cluster if every volume has its data now, and otherwise why not. No member runs, so
// a pod that reports complete data keeps it.
func (r stager) stagedResult(ctx context.Context) (_ *seed.Result, why string, _ error) {
	staging := r.Out.Status.Recovery.Staged
	if inputs, err := r.stagingInputs(ctx); err != nil || inputs != staging.Inputs {
		return nil, "the Etcd's settings have changed since the data was staged", nil //nolint:nilerr // The seed pod's job reports the error.
	}
	if why := r.stagingObstacle(ctx, staging); why != "" {
		return nil, why, nil
	}
	var pods []stagingPod
	for range evidenceAttempts {
		var err error
		if pods, err = r.readStagingPods(ctx, staging); err != nil {
			return nil, "", err
		}
		if !slices.ContainsFunc(pods, func(p stagingPod) bool { return p.isSilent }) {
			break
		}
	}
	for _, p := range pods {
		if p.isSilent || p.State != staged.Complete || etcdclient.FormatID(p.ClusterID) != staging.ClusterID || p.Revision != staging.Revision {
			return nil, strings.TrimSuffix(fmt.Sprintf("pod %s has not confirmed its data after the members stopped: %s", p.name, p.Message), ": "), nil
		}
	}
	return &seed.Result{ClusterID: rejoin.ID(pods[0].ClusterID), Revision: staging.Revision, OpenUsers: pods[0].OpenUsers}, "", nil
}
