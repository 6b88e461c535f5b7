package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

const (
	// seedAnnotation says for which operation, and which generation of the StatefulSet, a seed pod was
	// created. After another generation members may have run, so the seed is built again.
	seedAnnotation = "quorate.dev/seed"
	// seedAttempts is how often the pod's container may fail.
	seedAttempts = 3
	// seedTimeout bounds the pod's link to the snapshot, and the pod itself for each started GiB of the quota.
	seedTimeout = 2 * time.Hour
	// seedRetry is how long a failed pod of spec.etcd.restoreFrom stays, so that its log can be read.
	seedRetry = 5 * time.Minute
	// quotaDelay is how long a ResourceQuota may still count the members' pods after they are gone.
	quotaDelay = time.Minute
)

// runSeedPod has a pod build the new cluster's data on the first member's volume. The result is nil until it is done.
func (r *Reconciler) runSeedPod(ctx context.Context) (*seed.Result, error) {
	s := r.State
	founder, _ := s.Names.Ordinal(s.Etcd.Status.Recovery.Founder.Name)
	pod, err := cycle.Get[corev1.Pod](ctx, r.Live, s.Names.Key(s.Names.SeedPod()))
	if err == nil {
		err = r.deleteWrongSeedPVC(ctx, pod, founder)
	}
	switch pvc := s.PVC(founder); {
	case err != nil:
	case pod == nil && pvc != nil && !pvc.DeletionTimestamp.IsZero():
		return nil, r.reportWait(ctx, "Waiting for PVC "+pvc.Name+" to be deleted.")
	case pod == nil:
		err = r.createSeedPod(ctx, founder)
		if text := r.outage(err); text != "" {
			return nil, r.reportWait(ctx, text)
		}
	case !s.Owns(pod):
		err = permanentError{fmt.Errorf("pod %s: %w", pod.Name, state.ErrForeign)}
	case pod.Annotations[seedAnnotation] != seedToken(s):
		err = r.Act.DeleteHelperPod(ctx, pod)
	case pod.Status.Phase == corev1.PodSucceeded:
		return seedResult(s, pod, founder)
	default:
		err = seedFailure(s, pod)
		if err != nil && r.operation == nil && s.Clock.Since(pod.CreationTimestamp.Time) > seedRetry {
			err = errors.Join(err, r.Act.DeleteHelperPod(ctx, pod))
		}
	}
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("Pod %s is building the new cluster on the volume of %s (its logs show the progress)", s.Names.SeedPod(), s.Etcd.Status.Recovery.Founder.Name)
	if pod != nil && diagnose.PodProblem(s, pod).Text != "" {
		text += ": " + diagnose.PodProblem(s, pod).Text
	} else if doing := r.Remote.SeedProgress(ctx, pod); doing != "" {
		text += ". It is " + doing
	}
	return nil, r.reportWait(ctx, diagnose.WithPeriod(text))
}

// deleteWrongSeedPVC lets a corrected spec.storage take effect. It deletes only a PVC without data: one
// that was still unbound when the spec changed, or one that was created for spec.etcd.restoreFrom.
func (r *Reconciler) deleteWrongSeedPVC(ctx context.Context, pod *corev1.Pod, founder int) error {
	s := r.State
	pvc, wanted := s.PVC(founder), render.PVC(s.Names, founder).Spec
	if pvc == nil || !pvc.DeletionTimestamp.IsZero() || pod == nil || pod.Annotations[seedAnnotation] == seedToken(s) {
		return nil
	}
	unbound := pvc.Status.Phase == corev1.ClaimPending && pvc.Spec.VolumeName == ""
	differs := pvc.Spec.Resources.Requests.Storage().Cmp(*wanted.Resources.Requests.Storage()) < 0 ||
		wanted.StorageClassName != nil && !ptr.Equal(wanted.StorageClassName, pvc.Spec.StorageClassName)
	if !unbound && (s.HasFormed() || !differs) {
		return nil
	}
	action, err := r.Act.Begin(ctx)
	if action == nil {
		return cmp.Or(err, state.ErrSkipToStatus)
	}
	return action.DeleteUnchangedPVC(ctx, pvc)
}

func seedToken(s *state.Observed) string {
	return fmt.Sprintf("%s %d %s %d", s.Etcd.Status.Recovery.Token, s.Etcd.Generation, s.Set.UID, s.Set.Generation)
}

func (r *Reconciler) deleteHelperPod(ctx context.Context, from client.Reader, name string) error {
	pod, err := cycle.Get[corev1.Pod](ctx, from, r.State.Names.Key(name))
	if pod == nil || !r.State.Owns(pod) || !pod.DeletionTimestamp.IsZero() {
		return err
	}
	return r.Act.DeleteHelperPod(ctx, pod)
}

func seedResult(s *state.Observed, pod *corev1.Pod, founder int) (*seed.Result, error) {
	if pvc := s.PVC(founder); pvc == nil || !pvc.DeletionTimestamp.IsZero() {
		return nil, permanentError{fmt.Errorf("the volume of %s was deleted", s.Names.Pod(founder))}
	}
	var result seed.Result
	for _, c := range pod.Status.ContainerStatuses {
		if t := c.State.Terminated; c.Name == render.SeedContainer && t != nil && json.Unmarshal([]byte(t.Message), &result) == nil && result.ClusterID != 0 {
			return &result, nil
		}
	}
	return nil, permanentError{fmt.Errorf("pod %s exited without a result", pod.Name)}
}

// seedFailure returns nil while the pod is worth waiting for.
func seedFailure(s *state.Observed, pod *corev1.Pod) error {
	for _, c := range pod.Status.ContainerStatuses {
		failures := c.RestartCount
		if t := c.State.Terminated; c.State.Waiting != nil || t != nil && t.ExitCode != 0 {
			failures++
		}
		if c.Name == render.SeedContainer && failures >= seedAttempts && c.LastTerminationState.Terminated != nil {
			return permanentError{fmt.Errorf("pod %s has failed %d times%s", pod.Name, seedAttempts, diagnose.LastExit(c))}
		}
	}
	switch age := s.Clock.Since(pod.CreationTimestamp.Time); {
	case pod.Status.Phase == corev1.PodFailed:
		return permanentError{fmt.Errorf("pod %s has failed: %s", pod.Name, cmp.Or(pod.Status.Message, "it was terminated externally"))}
	case age > buildLimit(s), age > s.ProgressDeadline() && pod.Status.Phase == corev1.PodPending, pod.DeletionTimestamp != nil && s.Clock.Since(pod.DeletionTimestamp.Time) > stopTimeout:
		return permanentError{fmt.Errorf("pod %s timed out: %s", pod.Name, cmp.Or(diagnose.PodProblem(s, pod).Text, "check its events"))}
	}
	return nil
}

// buildLimit is how long building the new cluster's data may take.
func buildLimit(s *state.Observed) time.Duration {
	return seedTimeout * time.Duration(1+(desired.Quota(s)-1)>>30)
}

func (r *Reconciler) createSeedPod(ctx context.Context, founder int) error {
	s := r.State
	job, identity, err := r.seedJob(ctx)
	if err != nil {
		return permanentError{err}
	}
	if s.Names.HasOwnServiceAccount() {
		if _, err := r.Apply.Apply(ctx, render.ServiceAccount(s.Names)); err != nil {
			return markRefusal(err)
		}
	}
	if s.PVC(founder) == nil {
		if err := r.Apply.Client.Create(ctx, render.PVC(s.Names, founder)); client.IgnoreAlreadyExists(err) != nil {
			return markRefusal(err)
		}
	}
	pod := render.SeedPod(desired.Params(s, r.Out), job, s.Names.PVC(founder), identity)
	pod.Annotations[seedAnnotation] = seedToken(s)
	err = r.Apply.Client.Create(ctx, pod)
	if successor.IsOverQuota(err) && s.Clock.Since(s.Etcd.Status.Recovery.Since.Time) < quotaDelay {
		return nil
	}
	return markRefusal(err)
}

// seedJob returns the pod's job, and the Secret with the identity if the job needs one.
func (r *Reconciler) seedJob(ctx context.Context) (job seed.Job, identity string, err error) {
	status := r.Out.Status
	founder := status.Recovery.Founder
	if r.operation != nil && r.operation.Spec.Restore == nil {
		var id uint64
		id, err = etcdclient.ParseID(status.ClusterID)
		job = r.newJob()
		job.Survivor = &seed.Survivor{ClusterID: rejoin.ID(id), Term: uint64(founder.Term), Index: uint64(founder.Index)}
	} else {
		job, identity, err = r.restoreJob(ctx)
	}
	job.Founder = worker.Founder{Name: founder.Name, PeerURL: r.State.Names.PeerURL(founder.Name), Token: status.Recovery.Token}
	return job, identity, err
}

func (r *Reconciler) newJob() seed.Job {
	job := seed.Job{Floor: ptr.Deref(r.Out.Status.Lineage, v1alpha1.Lineage{}).Revision, Authentication: wantsAuthentication(r.State)}
	if r.operation != nil && r.operation.Status.Staging != nil {
		job.Floor = max(job.Floor, r.operation.Status.Staging.Floor)
	}
	return job
}

func wantsAuthentication(s *state.Observed) bool {
	auth := s.Names.Settings().Auth
	return auth != nil && !auth.Disabled
}

// restoreJob returns a job without a founder, and the Secret with the identity. The pod gets a link to one
// object, and never the store's credentials.
func (r *Reconciler) restoreJob(ctx context.Context) (job seed.Job, identity string, _ error) {
	job = r.newJob()
	chosen, err := r.verifySnapshot(ctx)
	if err != nil {
		return job, "", err
	}
	other, err := r.otherRevisions(ctx, chosen)
	if err != nil {
		return job, "", err
	}
	job.Floor = max(job.Floor, other)
	for _, listed := range chosen.backup.Status.AllSnapshots() {
		if !listed.Imported { // An import has the revisions of another cluster.
			job.Floor = max(job.Floor, listed.Revision)
		}
	}
	if r.operation == nil {
		newer, err := r.checkNewer(ctx, chosen)
		if err != nil {
			return job, "", err
		}
		job.Floor = max(job.Floor, newer)
	} else if job.Access, err = r.access(ctx); err != nil { // A new Etcd can still be given the certificate that it needs.
		return job, "", err
	}
	if quota := desired.Quota(r.State); chosen.PlainSize > quota {
		r.Out.Warn(v1alpha1.ReasonRestoreDoubtful, fmt.Sprintf("The snapshot (%d MiB) exceeds the quota (%d MiB), so etcd may reject writes. Raise spec.etcd.quota.", chosen.PlainSize>>20, quota>>20))
	}
	link, err := store.LinkTo(ctx, chosen.store, chosen.Name, seedTimeout)
	job.Snapshot = &seed.Snapshot{Link: link, Size: chosen.PlainSize, Sum: chosen.PlainSum}
	return job, chosen.backup.Spec.IdentityRef.Name, err
}

// access returns the user as which the controller connects to etcd. It returns nil with spec.etcd.auth,
// whose tokens work whatever password the snapshot has.
func (r *Reconciler) access(ctx context.Context) (*seed.Access, error) {
	switch settings := r.State.Names.Settings(); {
	case settings.Auth != nil:
		return nil, nil
	case settings.ClientTLS == nil, settings.ClientCertificates == v1alpha1.ClientCertificatesIgnored:
		return &seed.Access{}, nil
	case settings.TLS != nil && !r.Out.Status.AuthenticationEnabled:
		// The controller's certificate would log in as root, but that of the applications names no user.
		return &seed.Access{}, nil
	}
	config, err := r.Remote.ReadTLS(ctx, render.ClientSecret(r.State.Names))
	if err != nil {
		return nil, err
	}
	return &seed.Access{User: config.Certificates[0].Leaf.Subject.CommonName}, nil
}
