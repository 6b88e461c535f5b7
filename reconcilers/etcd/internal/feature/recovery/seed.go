package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

const (
	// seedAttempts is how often the pod's container may fail.
	seedAttempts = 3
	// seedTimeout bounds the pod, for each started GiB of the quota.
	seedTimeout = 2 * time.Hour
	// seedRetry is how long a failed pod of spec.etcd.restoreFrom stays, so that its log can be read.
	seedRetry = 5 * time.Minute
	// quotaDelay is how long a ResourceQuota may still count the members' pods after they are gone.
	quotaDelay = time.Minute
)

// seeder has a pod build the new cluster's data on the founder's volume, while no member runs.
type seeder struct{ *job }

// awaitVolume waits for the volume and the quota that other pods still have. The end of the reconcile deletes those pods.
func (r seeder) awaitVolume(ctx context.Context) replacing.Result {
	s := r.State
	pods, err := helperPods(r).preparing(ctx)
	if err != nil {
		return resultOfCall(err)
	}
	for _, pod := range pods {
		if pod.Name != s.Names.StoreCheckPod() && !isStuckTerminating(s, pod) { // The check pod has no volume, and quotaDelay covers its quota.
			return working("Waiting for the staging pods to terminate.")
		}
	}
	if pvc := s.AwaitedPVC(); pvc != "" {
		return working("The members have stopped. PVC " + pvc + " will be recreated with its data once the Terminating PVC is gone.")
	}
	if r.kind == replacing.RestoreFrom {
		return r.checkOwnVolumes(ctx)
	}
	return done
}

// checkOwnVolumes fails if a PVC has appeared that spec.etcd.restoreFrom has not created. Releases up to 7e6178c2
// did not mark the founder's PVC. They recorded its disk as empty, which holds for as long as that PVC exists.
func (r seeder) checkOwnVolumes(ctx context.Context) replacing.Result {
	if err := r.Observe.RefreshPods(ctx); err != nil {
		return resultOfCall(err)
	}
	s, founder := r.State, &r.Out.Status.Recovery.Founder
	if s.PVC(0) == nil {
		founder.State = v1alpha1.DiskUnknown
	}
	for _, pvc := range s.PVCs {
		isOfEarlierRelease := founder.State == v1alpha1.DiskEmpty && pvc.Name == s.Names.PVC(0)
		if pvc.Annotations[render.JobAnnotation] != string(s.Etcd.UID) && !isOfEarlierRelease {
			return failedForPVC(pvc.Name)
		}
	}
	return done
}

func (r seeder) run(ctx context.Context) replacing.Result {
	s, recorded := r.State, r.Out.Status.Recovery
	founder, _ := s.Names.Ordinal(recorded.Founder.Name)
	pod, err := cycle.Get[corev1.Pod](ctx, r.Live, s.Names.Key(s.Names.SeedPod()))
	if err == nil {
		err = r.deleteWrongSeedPVC(ctx, pod, founder)
	}
	// Each new pod has the whole progress deadline to start, so an operation must not get new ones for ever.
	mayRenewLink := r.kind == replacing.RestoreFrom || s.Clock.Since(recorded.Since.Time) < s.ProgressDeadline()
	var result replacing.Result
	switch pvc := s.PVC(founder); {
	case err != nil:
		return resultOfCall(err)
	case pod == nil && pvc != nil && !pvc.DeletionTimestamp.IsZero():
		return working("Waiting for PVC " + pvc.Name + " to be deleted.")
	case pod == nil:
		result = r.createPod(ctx, founder)
	case !s.Owns(pod):
		return failed("pod %s: %s", pod.Name, state.ErrForeign)
	case pod.Annotations[render.JobAnnotation] != seedToken(s):
		result = resultOfCall(r.Act.DeleteHelperPod(ctx, pod))
	case jobExit(pod) != nil && jobExit(pod).ExitCode == 0:
		if result = r.readResult(pod, founder); result.Verdict != replacing.Done {
			return result
		}
		return r.checkSurvivor(ctx)
	case isBeingReplaced(s, pod):
		return working("Pod " + pod.Name + " was evicted or deleted. A new pod will build the cluster once it is gone.")
	case mayRenewLink && startsAfterLinkExpired(s, pod):
		result = resultOfCall(r.Act.DeleteHelperPod(ctx, pod))
	default:
		result = r.checkPod(ctx, pod)
	}
	if result.Verdict != replacing.Done {
		return result
	}
	text := fmt.Sprintf("Pod %s is building the new cluster on the volume of %s (its logs show the progress)", s.Names.SeedPod(), recorded.Founder.Name)
	if pod != nil && diagnose.PodProblem(s, pod).Text != "" {
		text += ": " + diagnose.PodProblem(s, pod).Text
	} else if doing := r.Remote.SeedProgress(ctx, pod); doing != "" {
		text += ". It is " + doing
	}
	return working(diagnose.WithPeriod(text))
}

// isBeingReplaced reports whether the seed pod is terminating and worth creating again. Its exit says nothing about the data then.
func isBeingReplaced(s *state.Observed, pod *corev1.Pod) bool {
	return pod.DeletionTimestamp != nil && !isStuckTerminating(s, pod) && s.Clock.Since(s.Etcd.Status.Recovery.Since.Time) < buildLimit(s)
}

// deleteWrongSeedPVC lets a corrected spec.storage take effect. It deletes only a PVC without data: one
// that was still unbound when the spec changed, or one that was created for spec.etcd.restoreFrom.
func (r seeder) deleteWrongSeedPVC(ctx context.Context, pod *corev1.Pod, founder int) error {
	s := r.State
	pvc, wanted := s.PVC(founder), render.PVC(s.Names, founder).Spec
	if pvc == nil || !pvc.DeletionTimestamp.IsZero() || pod == nil || pod.Annotations[render.JobAnnotation] == seedToken(s) {
		return nil
	}
	differs := pvc.Spec.Resources.Requests.Storage().Cmp(*wanted.Resources.Requests.Storage()) < 0 ||
		wanted.StorageClassName != nil && !ptr.Equal(wanted.StorageClassName, pvc.Spec.StorageClassName)
	if !diagnose.IsBlankPVC(pvc) && (s.HasFormed() || !differs || diagnose.IsRestoredPVC(pvc)) {
		return nil
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return cmp.Or(err, state.ErrSkipToStatus)
	}
	return action.DeleteUnchangedPVC(ctx, pvc)
}

// seedToken includes the generation of the StatefulSet. After another one members may have run, so the seed is built again.
func seedToken(s *state.Observed) string {
	return fmt.Sprintf("%s %d %s %d", s.Etcd.Status.Recovery.Token, s.Etcd.Generation, s.Set.UID, s.Set.Generation)
}

func (r seeder) readResult(pod *corev1.Pod, founder int) replacing.Result {
	if pvc := r.State.PVC(founder); pvc == nil || !pvc.DeletionTimestamp.IsZero() {
		return failed("the volume of %s was deleted", r.State.Names.Pod(founder))
	}
	var result seed.Result
	if err := json.Unmarshal([]byte(jobExit(pod).Message), &result); err != nil || result.ClusterID == 0 {
		return failed("pod %s exited without a result", pod.Name)
	}
	r.built = &result
	return done
}

// checkPod passes while the pod is worth waiting for.
func (r seeder) checkPod(ctx context.Context, pod *corev1.Pod) replacing.Result {
	failure := seedFailure(r.State, pod)
	if failure != nil && r.kind == replacing.RestoreFrom && r.State.Clock.Since(pod.CreationTimestamp.Time) > seedRetry {
		failure = errors.Join(failure, r.Act.DeleteHelperPod(ctx, pod))
	}
	return resultOfCheck(failure)
}

func seedFailure(s *state.Observed, pod *corev1.Pod) error {
	container, age := render.JobStatus(pod), s.Clock.Since(pod.CreationTimestamp.Time)
	failures := container.RestartCount
	if container.State.Waiting != nil || container.State.Terminated != nil {
		failures++
	}
	isStuckStarting := age > s.ProgressDeadline() && pod.Status.Phase == corev1.PodPending
	switch {
	case failures >= seedAttempts && container.LastTerminationState.Terminated != nil:
		return fmt.Errorf("pod %s has failed %d times%s", pod.Name, seedAttempts, diagnose.LastExit(container))
	case pod.Status.Phase == corev1.PodFailed, pod.Status.Phase == corev1.PodSucceeded:
		return fmt.Errorf("pod %s has failed: %s", pod.Name, cmp.Or(pod.Status.Message, "it was terminated externally"))
	case age > buildLimit(s), isStuckStarting, isStuckTerminating(s, pod):
		return fmt.Errorf("pod %s timed out: %s", pod.Name, cmp.Or(diagnose.PodProblem(s, pod).Text, "check its events"))
	}
	return nil
}

// buildLimit is how long building the new cluster's data may take.
func buildLimit(s *state.Observed) time.Duration {
	return seedTimeout * time.Duration(1+(desired.Quota(s)-1)>>30)
}

func (r seeder) createPod(ctx context.Context, founder int) replacing.Result {
	s := r.State
	work, err := r.seedJob(ctx)
	if err != nil {
		return resultOfCheck(err)
	}
	if r.kind == replacing.RestoreFrom { // The reconcile that finds the pod's result does not read the store.
		if result := r.inheritProtocols(ctx); result.Verdict != replacing.Done {
			return result
		}
		r.Out.Status.Recovery.Origin = r.source.Origin
		if err := r.Out.WriteStatus(ctx); err != nil {
			return resultOfCall(err)
		}
	}
	if s.Names.HasOwnServiceAccount() {
		if _, err := r.Apply.Apply(ctx, render.ServiceAccount(s.Names)); err != nil {
			return resultOfWrite(err)
		}
	}
	if s.PVC(founder) == nil {
		if result := r.createPVC(ctx, founder); result.Verdict != replacing.Done {
			return result
		}
	}
	pod := render.SeedPod(desired.Params(s, r.Out), work, s.Names.PVC(founder), r.identity())
	pod.Annotations[render.JobAnnotation] = seedToken(s)
	err = r.Apply.Client.Create(ctx, pod)
	if successor.IsOverQuota(err) && s.Clock.Since(s.Etcd.Status.Recovery.Since.Time) < quotaDelay {
		return done
	}
	return resultOfWrite(err)
}

// inheritProtocols gives a new Etcd whose spec says nothing about TLS the protocols that its clients have used so far.
func (r seeder) inheritProtocols(ctx context.Context) replacing.Result {
	n, earlier := r.State.Names, (*agent.Protocols)(r.chosen.Protocols)
	if earlier == nil && n.Settings().Insecure {
		earlier = &agent.Protocols{}
	}
	switch {
	case render.SpecNamesTLS(n):
		return done
	case earlier == nil || !desired.CanInherit(n, *earlier):
		r.Out.FailWith(v1alpha1.ErrTLSUndecided, diagnose.UndecidedTLS(n, earlier))
		return working("Waiting for the spec to say whether this Etcd uses TLS.")
	case r.Out.Status.PeerTLS == render.PeerTLSIf(earlier.PeerTLS):
		return done
	}
	if err := r.Out.RecordPeerTLS(ctx, render.PeerTLSIf(earlier.PeerTLS)); err != nil {
		return resultOfCall(err)
	}
	r.Out.AgainWithin(state.RequeueImmediate) // The Secrets have to be written first.
	return working("Taking over the protocols of the snapshot's Etcd.")
}

func (r seeder) createPVC(ctx context.Context, founder int) replacing.Result {
	pvc := render.PVC(r.State.Names, founder)
	if r.kind != replacing.RestoreFrom {
		return resultOfWrite(client.IgnoreAlreadyExists(r.Apply.Client.Create(ctx, pvc)))
	}
	metav1.SetMetaDataAnnotation(&pvc.ObjectMeta, render.JobAnnotation, string(r.State.Etcd.UID))
	err := r.Apply.Client.Create(ctx, pvc)
	if apierrors.IsAlreadyExists(err) { // It has just appeared, or lacks the Etcd's labels.
		return failedForPVC(r.State.Names.PVC(founder))
	}
	return resultOfWrite(err)
}

func (r seeder) seedJob(ctx context.Context) (work seed.Job, err error) {
	status := r.Out.Status
	founder := status.Recovery.Founder
	if r.kind == replacing.RecoverQuorum {
		var id uint64
		id, err = etcdclient.ParseID(status.ClusterID)
		work = r.newSeedJob()
		work.Survivor = &seed.Survivor{ClusterID: rejoin.ID(id), Term: uint64(founder.Term), Index: uint64(founder.Index)}
	} else {
		work, err = r.restoreJob(ctx)
	}
	peerURLs := strings.Join(r.State.Names.PeerURLs(founder.Name), ",")
	work.Founder = worker.Founder{Name: founder.Name, PeerURL: peerURLs, Token: status.Recovery.Token}
	return work, err
}
