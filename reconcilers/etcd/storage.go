package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

func (c *etcdCycle) volumeSize() resource.Quantity {
	return ptr.Deref(c.etcd.Spec.Storage.Size, resource.MustParse(defaultSize))
}

// volumeOf returns a member's claim with its capacity, or nil if it has no volume that stays.
func (c *etcdCycle) volumeOf(ordinal int) (*corev1.PersistentVolumeClaim, *resource.Quantity) {
	claim := c.claimOf(ordinal)
	if claim == nil || claim.Status.Phase != corev1.ClaimBound || !claim.DeletionTimestamp.IsZero() {
		return nil, nil
	}
	if has := claim.Status.Capacity.Storage(); !has.IsZero() {
		return claim, has
	}
	return claim, claim.Spec.Resources.Requests.Storage()
}

func (c *etcdCycle) smallestVolume() (smallest *resource.Quantity) {
	for i := range c.recorded().Size() {
		if _, has := c.volumeOf(i); has != nil && (smallest == nil || has.Cmp(*smallest) < 0) {
			smallest = has
		}
	}
	return smallest
}

// grow lets claims ask for spec.storage.size. The API server knows whether their class can do that.
func (c *etcdCycle) grow(ctx context.Context) error {
	size := c.volumeSize()
	c.ungrown = map[string]error{}
	var fixed []guard.Member
	for i := range c.replicas() {
		claim, has := c.volumeOf(i)
		if claim == nil || has.Cmp(size) >= 0 || claim.Spec.Resources.Requests.Storage().Cmp(size) >= 0 {
			continue
		}
		larger := claim.DeepCopy()
		larger.Spec.Resources.Requests[corev1.ResourceStorage] = size
		switch err := c.Client.Patch(ctx, larger, cycle.Unchanged(claim)); {
		case err == nil:
			c.Inform(v1alpha1.EventVolumeGrows, fmt.Sprintf("Claim %s grows from %s to %s.", claim.Name, has, &size))
		case apierrors.IsConflict(err), apierrors.IsNotFound(err):
			c.AgainWithin(soonest)
		default:
			c.ungrown[claim.Name] = err
			if m, listed := c.own(i); listed && cannotGrow(err) {
				fixed = append(fixed, m)
			}
		}
	}
	if len(fixed) == 0 || !c.mayReplace() {
		return nil
	}
	// A member that is removed gets a new volume by the usual steps.
	c.rolling, c.doing = true, fmt.Sprintf("Members are replaced one by one on volumes of %s; %d are left.", &size, len(fixed))
	c.AgainWithin(busy)
	return c.removeNext(ctx, fixed, false)
}

// cannotGrow tells the refusal for a class from that of a quota, which would refuse a new volume too.
func cannotGrow(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "support resize")
}

// mayReplace reports whether a member can be spared now, and would get a volume of the new size.
func (c *etcdCycle) mayReplace() bool {
	idle := !c.acted && !c.rolling && !c.changesHeld && c.etcd.Status.ScaleOperation == nil
	return c.etcd.Spec.Storage.OnResize == v1alpha1.ResizeReplace && idle && c.steady() && c.replicas() >= 3 && len(c.ill()) == 0 &&
		c.set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage().Cmp(c.volumeSize()) == 0
}

// keptVolumes names the volumes that are not as spec.storage asks, and why; nothing if there are none.
func (c *etcdCycle) keptVolumes() string {
	size, class := c.volumeSize(), c.etcd.Spec.Storage.Class
	smaller, last := map[string][]string{}, 0
	var others, texts []string
	for i := range c.replicas() {
		claim, has := c.volumeOf(i)
		if claim == nil {
			continue
		}
		if has.Cmp(size) < 0 {
			why := c.stillSmall(claim)
			smaller[why] = append(smaller[why], fmt.Sprintf("%s (%s)", claim.Name, has))
		}
		switch {
		case class != nil && ptr.Deref(claim.Spec.StorageClassName, *class) != *class:
			others, last = append(others, fmt.Sprintf("%s (%s of class %s)", claim.Name, has, *claim.Spec.StorageClassName)), i
		case claim.Spec.Resources.Requests.Storage().Cmp(size) > 0:
			others, last = append(others, fmt.Sprintf("%s (%s)", claim.Name, claim.Spec.Resources.Requests.Storage())), i
		}
	}
	for _, why := range slices.Sorted(maps.Keys(smaller)) {
		texts = append(texts, fmt.Sprintf("Volumes are smaller than the %s of spec.storage: %s. %s", &size, strings.Join(smaller[why], ", "), why))
	}
	if len(others) > 0 {
		texts = append(texts, fmt.Sprintf("Volumes were made for another spec.storage, which new ones follow: %s. %s", strings.Join(others, ", "), c.replaceByHand(last)))
	}
	return strings.Join(texts, " ")
}

func (c *etcdCycle) stillSmall(claim *corev1.PersistentVolumeClaim) string {
	switch err := c.ungrown[claim.Name]; {
	case cannotGrow(err):
		return "Their StorageClass cannot grow them; with three members or more, spec.storage.onResize: Replace gives each a new one."
	case err != nil:
		return "The API server refuses to grow it: " + conditions.Sentence(err)
	}
	for _, is := range claim.Status.Conditions {
		if is.Status == corev1.ConditionTrue && is.Message != "" {
			return "They are to grow, and say: " + sentence(is.Message)
		}
	}
	return "They are to grow, and wait for their storage driver."
}

// replaceByHand is how a person gives a member a new volume. The others must have what is
// on the old one.
func (c *etcdCycle) replaceByHand(ordinal int) string {
	if n := c.replicas(); guard.Quorum(n) == n {
		return "To replace one, have three members first: all that the cluster holds may be on it."
	}
	return fmt.Sprintf("To replace one, while the Etcd is Ready and one member at a time: %s.", c.deleteCommand(ordinal))
}

// deleteCommand deletes a member's volume and its pod: it joins afresh.
func (c *etcdCycle) deleteCommand(ordinal int) string {
	return shell.Command("kubectl", "delete", "-n", c.etcd.Namespace, "pvc/"+c.names.claim(dataVolume, ordinal), "pod/"+c.names.pod(ordinal))
}
