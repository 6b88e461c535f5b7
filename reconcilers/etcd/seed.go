package etcd

import (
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
	"github.com/quorate/quorate/internal/seed"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

const (
	seedContainer = "seed"
	identityDir   = "/etc/quorate-identity"
	// seedAnnotation says for which order, and which generation of the StatefulSet, a pod was made.
	// After another generation members may have run, and the seed is built anew.
	seedAnnotation = "quorate.dev/seed"
	// seedAttempts is how often the pod's container may fail.
	seedAttempts = 3
	// seedTimeout bounds the pod and its link to the snapshot.
	seedTimeout = 2 * time.Hour
	// seedRetry is how long the failed pod of restoreFrom stays, with its log.
	seedRetry = 5 * time.Minute
)

// seed has a pod build the new cluster's data on the founder's volume. The result is nil until then.
func (c *etcdCycle) seed(ctx context.Context) (*seed.Result, error) {
	pod, err := c.seedPod(ctx)
	switch {
	case err != nil:
	case pod == nil:
		err = c.createSeedPod(ctx)
	case !c.owns(pod):
		err = recoveryError{fmt.Errorf("pod %s: %w", pod.Name, errForeign)}
	case pod.Annotations[seedAnnotation] != c.seedOrder():
		err = c.deleteExactly(ctx, pod)
	case pod.Status.Phase == corev1.PodSucceeded:
		return c.seedResult(pod)
	default:
		err = c.seedFailure(pod)
		if err != nil && c.operation == nil && c.Clock.Since(pod.CreationTimestamp.Time) > seedRetry {
			err = errors.Join(err, c.deleteExactly(ctx, pod))
		}
	}
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("Pod %s builds the new cluster on the volume of %s; its log shows how far it is", c.names.seedPod(), c.etcd.Status.Recovery.Founder.Name)
	if pod != nil && c.troubleOf(pod).text != "" {
		text += "; " + c.troubleOf(pod).text
	}
	return nil, c.reportWait(ctx, sentence(text))
}

func (c *etcdCycle) seedOrder() string {
	return fmt.Sprintf("%s %d %s %d", c.etcd.Status.Recovery.Token, c.etcd.Generation, c.set.UID, c.set.Generation)
}

func (c *etcdCycle) seedPod(ctx context.Context) (*corev1.Pod, error) {
	return cycle.Get[corev1.Pod](ctx, c.Live, client.ObjectKey{Namespace: c.etcd.Namespace, Name: c.names.seedPod()})
}

func (c *etcdCycle) deleteSeedPod(ctx context.Context) error {
	pod, err := c.seedPod(ctx)
	if err != nil || pod == nil || !c.owns(pod) || !pod.DeletionTimestamp.IsZero() {
		return err
	}
	return c.deleteExactly(ctx, pod)
}

func (c *etcdCycle) seedResult(pod *corev1.Pod) (*seed.Result, error) {
	founder, _ := c.ordinalOf(c.etcd.Status.Recovery.Founder.Name)
	if claim := c.claimOf(founder); claim == nil || !claim.DeletionTimestamp.IsZero() {
		return nil, recoveryError{fmt.Errorf("the volume of %s was deleted", c.names.pod(founder))}
	}
	var result seed.Result
	for _, s := range pod.Status.ContainerStatuses {
		if t := s.State.Terminated; s.Name == seedContainer && t != nil && json.Unmarshal([]byte(t.Message), &result) == nil && result.ClusterID != 0 {
			return &result, nil
		}
	}
	return nil, recoveryError{fmt.Errorf("pod %s has ended without a result", pod.Name)}
}

// seedFailure returns nil while the pod is worth waiting for.
func (c *etcdCycle) seedFailure(pod *corev1.Pod) error {
	for _, s := range pod.Status.ContainerStatuses {
		failures := s.RestartCount
		if t := s.State.Terminated; s.State.Waiting != nil || t != nil && t.ExitCode != 0 {
			failures++
		}
		if s.Name == seedContainer && failures >= seedAttempts && s.LastTerminationState.Terminated != nil {
			return recoveryError{fmt.Errorf("pod %s has failed %d times%s", pod.Name, seedAttempts, lastLog(s))}
		}
	}
	switch age := c.Clock.Since(pod.CreationTimestamp.Time); {
	case pod.Status.Phase == corev1.PodFailed:
		return recoveryError{fmt.Errorf("pod %s has failed: %s", pod.Name, or(pod.Status.Message, "it was ended from outside"))}
	case age > seedTimeout, age > c.deadline() && pod.Status.Phase == corev1.PodPending, pod.DeletionTimestamp != nil && c.Clock.Since(pod.DeletionTimestamp.Time) > stopWithin:
		return recoveryError{fmt.Errorf("pod %s takes too long: %s", pod.Name, or(c.troubleOf(pod).text, "see its events"))}
	}
	return nil
}

func (c *etcdCycle) createSeedPod(ctx context.Context) error {
	job, identity, err := c.seedJob(ctx)
	if err != nil {
		return recoveryError{err}
	}
	founder, _ := c.ordinalOf(job.Name)
	claim := c.claimTemplate()
	claim.Namespace, claim.Name = c.etcd.Namespace, c.names.claim(dataVolume, founder)
	pod, err := c.newSeedPod(job, claim.Name, identity)
	if err != nil {
		return err
	}
	if p := c.etcd.Spec.Pod; p == nil || p.ServiceAccountName == "" {
		if _, err := c.apply(ctx, c.account(), &corev1.ServiceAccount{}); err != nil {
			return refusedByAPI(err)
		}
	}
	if c.claimOf(founder) == nil {
		if err := c.Client.Create(ctx, &claim); client.IgnoreAlreadyExists(err) != nil {
			return refusedByAPI(err)
		}
	}
	return refusedByAPI(c.Client.Create(ctx, pod))
}

// seedJob returns the pod's job, and the Secret with the identity if the job needs one. The pod
// gets a link to one object, and never the store's credentials.
func (c *etcdCycle) seedJob(ctx context.Context) (job seed.Job, identity string, _ error) {
	s := c.etcd.Status
	founder := s.Recovery.Founder
	job.Founder = worker.Founder{Name: founder.Name, PeerURL: c.names.peerURL(founder.Name), Token: s.Recovery.Token}
	job.Floor = ptr.Deref(s.Lineage, v1alpha1.Lineage{}).Revision
	if c.operation != nil && c.operation.Spec.Restore == nil {
		id, err := parseID(s.ClusterID)
		job.Survivor = &seed.Survivor{ClusterID: rejoin.ID(id), Term: uint64(founder.Term), Index: uint64(founder.Index)}
		return job, "", err
	}
	chosen, err := c.chooseSnapshot(ctx)
	if err != nil {
		return job, "", err
	}
	for _, listed := range chosen.backup.Status.Snapshots {
		job.Floor = max(job.Floor, listed.Revision)
	}
	link, err := store.LinkTo(ctx, chosen.store, chosen.Name, seedTimeout)
	job.Snapshot = &seed.Snapshot{Link: link, Size: chosen.PlainSize, Sum: chosen.PlainSum}
	return job, chosen.backup.Spec.IdentityRef.Name, err
}

// newSeedPod is placed like a member's pod, but no Service and no budget selects it.
func (c *etcdCycle) newSeedPod(job seed.Job, claim, identity string) (*corev1.Pod, error) {
	template, err := c.plainTemplate()
	if err != nil {
		return nil, err
	}
	order, err := json.Marshal(job)
	if err != nil {
		return nil, fmt.Errorf("print the job of the seed pod: %w", err)
	}
	run := container(seedContainer, c.Images.Agent, "/quorate", seed.Role, dataDir, identityDir+"/"+v1alpha1.KeyIdentity, corev1.TerminationMessagePathDefault)
	run.Env = []corev1.EnvVar{{Name: seed.JobVariable, Value: string(order)}}
	run.Resources = c.resources() // It opens the database as etcd does.
	run.VolumeMounts = []corev1.VolumeMount{{Name: dataVolume, MountPath: dataMount}}
	volumes := []corev1.Volume{{Name: dataVolume, VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}}}
	if identity != "" {
		run.VolumeMounts = append(run.VolumeMounts, corev1.VolumeMount{Name: "identity", MountPath: identityDir, ReadOnly: true})
		volumes = append(volumes, corev1.Volume{Name: "identity", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: identity, Items: []corev1.KeyToPath{{Key: v1alpha1.KeyIdentity, Path: v1alpha1.KeyIdentity}}, DefaultMode: ptr.To[int32](0o440),
		}}})
	}
	pod := &corev1.Pod{ObjectMeta: c.meta(c.names.seedPod()), Spec: template.Spec}
	pod.Labels, pod.Annotations = template.Labels, template.Annotations
	pod.Labels[labelName], pod.Annotations[seedAnnotation] = "etcd-seed", c.seedOrder()
	pod.Spec.InitContainers, pod.Spec.Containers, pod.Spec.Volumes = nil, []corev1.Container{run}, volumes
	pod.Spec.RestartPolicy = corev1.RestartPolicyOnFailure
	return pod, nil
}
