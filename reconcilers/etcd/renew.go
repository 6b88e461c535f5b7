package etcd

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/guard"
)

// refused goes on where the API server refuses a change of the StatefulSet. If it takes the
// change with the volumes as they are, it is made anew for other ones. The size waits for
// nothing else that spec asks for: members that have left etcd must lose their pods.
func (c *etcdCycle) refused(ctx context.Context, wanted *appsv1.StatefulSet, waits bool, why error) (changed bool, err error) {
	kept := wanted.DeepCopy()
	kept.Spec.VolumeClaimTemplates = c.set.Spec.VolumeClaimTemplates
	volumes, err := c.taken(ctx, kept)
	switch {
	case err != nil:
		return false, err
	case !volumes:
		kept.Spec.Template = c.set.Spec.Template
		changed, err = c.apply(ctx, kept, &appsv1.StatefulSet{})
		return changed, errors.Join(why, err)
	case !waits && c.comesBack(int(*wanted.Spec.Replicas)):
		return false, c.renew(ctx, wanted)
	}
	return c.apply(ctx, kept, &appsv1.StatefulSet{})
}

// taken asks whether the API server would take a StatefulSet. In what words it refuses
// other volumes depends on its release.
func (c *etcdCycle) taken(ctx context.Context, set *appsv1.StatefulSet) (bool, error) {
	body, err := bare(set)
	if err != nil {
		return false, fmt.Errorf("print the StatefulSet: %w", err)
	}
	err = c.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(body), fieldOwner, client.ForceOwnership, client.DryRunAll)
	if err != nil && !apierrors.IsInvalid(err) {
		return false, fmt.Errorf("ask whether the StatefulSet can be changed: %w", err)
	}
	return err == nil, nil
}

// comesBack tells whether a StatefulSet that is made anew gets this size. During a change
// of size the StatefulSet's own says how far that has come.
func (c *etcdCycle) comesBack(size int) bool {
	r := c.recorded()
	r.Exists, r.StatefulSet = false, 0
	return guard.TargetSize(r, c.progress()) == size
}

// renew makes room for a StatefulSet with other volumes: that part of one cannot be
// changed. Pods and volumes stay, and the new one takes them over.
func (c *etcdCycle) renew(ctx context.Context, wanted *appsv1.StatefulSet) error {
	if waits, err := c.untouched(ctx); err != nil || waits {
		return err
	}
	// One that would be refused leaves the members without any.
	trial := wanted.DeepCopy()
	trial.Name, trial.GenerateName = "", wanted.Name+"-"
	if err := c.Client.Create(ctx, trial, client.DryRunAll); err != nil {
		return fmt.Errorf("make the StatefulSet anew, for other volumes: %w", err)
	}
	uid, orphan := c.set.UID, metav1.DeletePropagationOrphan
	err := c.Client.Delete(ctx, c.set, &client.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid}, PropagationPolicy: &orphan})
	if err := ignoreMissing(err); err != nil {
		return fmt.Errorf("delete the StatefulSet and keep its pods, for other volumes: %w", err)
	}
	c.AgainWithin(soonest)
	return nil
}

// reclaim deletes claims that have no volume yet and are of an earlier StatefulSet, with
// their pods: nothing is on them, and what they ask for may not exist. It runs before a missing
// StatefulSet is made, since timestamps cannot tell which of the two came first within a second.
func (c *etcdCycle) reclaim(ctx context.Context) error {
	size := c.recorded().StatefulSet
	if c.set == nil {
		size = c.replicas()
	} else if !c.set.DeletionTimestamp.IsZero() {
		return nil
	}
	for i := range size {
		claim := c.claimOf(i)
		if claim == nil || !c.outlived(claim) {
			continue
		}
		if waits, err := c.untouched(ctx); err != nil || waits {
			return err
		}
		uid, version := claim.UID, claim.ResourceVersion // it may have a volume by now
		err := c.Client.Delete(ctx, claim, &client.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid, ResourceVersion: &version}})
		if err := ignoreMissing(err); err != nil {
			return fmt.Errorf("delete %s, which has no volume, for another one: %w", claim.Name, err)
		}
		c.log.Info("delete a claim without a volume", "claim", claim.Name)
		c.AgainWithin(soonest)
		if pod := c.podOf(i); pod != nil {
			if err := c.deleteExactly(ctx, pod); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *etcdCycle) claimOf(ordinal int) *corev1.PersistentVolumeClaim {
	for i := range c.claims {
		if c.claims[i].Name == c.names.claim(dataVolume, ordinal) {
			return &c.claims[i]
		}
	}
	return nil
}

// outlived tells whether a claim without a volume asks for another one than the StatefulSet
// does now. Which class is the default one is not known here, but when each was made is.
func (c *etcdCycle) outlived(claim *corev1.PersistentVolumeClaim) bool {
	if claim.Status.Phase != corev1.ClaimPending || claim.Spec.VolumeName != "" || !claim.DeletionTimestamp.IsZero() {
		return false
	}
	if c.set == nil {
		return true
	}
	class := c.set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName
	return claim.CreationTimestamp.Before(&c.set.CreationTimestamp) ||
		class != nil && claim.Spec.StorageClassName != nil && *class != *claim.Spec.StorageClassName
}
