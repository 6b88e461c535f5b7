package etcd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
)

// A deleted PVC stays Terminating while its pod exists, and its data is lost when that pod stops.
// The deletion cannot be undone. This file keeps such pods running until their members are replaced.

func (c *etcdCycle) isTerminating(ordinal int) bool {
	claim := c.claimOf(ordinal)
	return claim != nil && !claim.DeletionTimestamp.IsZero() && claim.Status.Phase == corev1.ClaimBound
}

// terminatingVoters returns the ordinals of the voters whose PVC exists only because their pod does.
func (c *etcdCycle) terminatingVoters() []int {
	if c.etcd.Status.ClusterID == "" {
		return nil
	}
	unlisted := c.view == nil && len(c.etcd.Status.Members) == 0
	var ordinals []int
	for i := range maxOrdinals {
		if c.isTerminating(i) && c.podOf(i) != nil && (unlisted || c.isVoter(i)) {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals
}

// holdsNeededData reports whether stopping the pod of an ordinal would destroy data that the
// cluster still needs. Every step that stops a pod asks first.
func (c *etcdCycle) holdsNeededData(ordinal int) bool {
	return c.isTerminating(ordinal) && c.isDataNeeded(ordinal)
}

// isDataNeeded reports whether the volume of an ordinal may have writes that no lasting volume has.
func (c *etcdCycle) isDataNeeded(ordinal int) bool {
	s := &c.etcd.Status
	switch {
	case s.ClusterID == "":
		return false
	case c.isReplacingCluster(): // If the operation fails, the members start as they were.
		return !slices.Contains(s.Recovery.Abandoned, c.names.pod(ordinal))
	case c.view == nil:
		return c.diskState(ordinal) != v1alpha1.DiskEmpty
	case !c.isVoter(ordinal):
		return false
	}
	lasting := c.strangers()
	for i := range maxOrdinals {
		if m, listed := c.own(i); listed && i != ordinal && c.claimOf(i) != nil && !c.isTerminating(i) {
			lasting = append(lasting, m)
		}
	}
	return guard.CountOf(lasting).Healthy < guard.CountOf(c.view.Members).Quorum
}

// isReplacingCluster reports whether an operation has begun and has not recorded its new cluster yet.
func (c *etcdCycle) isReplacingCluster() bool {
	r := c.etcd.Status.Recovery
	return r != nil && r.Step != v1alpha1.RecoveryRejoining
}

func (c *etcdCycle) diskState(ordinal int) v1alpha1.DiskState {
	if disks := c.etcd.Status.Disks; ordinal < len(disks) {
		return disks[ordinal].State
	}
	return v1alpha1.DiskUnknown
}

// terminatingText names the Terminating PVCs, and says what happens next.
func (c *etcdCycle) terminatingText(ordinals []int) string {
	var claims []string
	for _, i := range ordinals {
		claims = append(claims, c.names.claim(dataVolume, i))
	}
	next := "Quorate replaces these members one at a time, whenever all other members are healthy and no scale-out is in progress."
	switch {
	case c.view == nil || c.isReplacingCluster():
		next = "Members cannot be replaced without a quorum. Quorate retains the PersistentVolumes that hold data, so a recovery can use them."
	case c.replicas() == 0:
		next = fmt.Sprintf("To have these members replaced before the Etcd hibernates, set spec.replicas back to %d.", c.recorded().Size())
	case guard.CountOf(c.view.Members).Voters == 1 && !c.isScalingOut():
		next = "The only member cannot be replaced. Add members, and Quorate replaces it: " + shell.Command("kubectl", "scale", "-n", c.etcd.Namespace, "etcd/"+c.etcd.Name, "--replicas=3")
	}
	return fmt.Sprintf("These PVCs are Terminating, and are deleted when their pods stop: %s. Do not delete those pods. %s", strings.Join(claims, ", "), next)
}

// replaceTerminating removes one member whose PVC is Terminating. The step replace then deletes its
// pod, and the next pod joins with a new PVC. Hibernation waits instead, since it would stop all pods.
func (c *etcdCycle) replaceTerminating(ctx context.Context) error {
	hibernates := c.replicas() == 0 && c.recorded().StatefulSet > 0
	if hibernates {
		if err := c.readPods(ctx, c.Live); err != nil {
			return err
		}
	}
	ordinals := c.terminatingVoters()
	if hibernates && slices.ContainsFunc(ordinals, c.holdsNeededData) {
		c.holdChanges(v1alpha1.ReasonBlocked, "Hibernation waits. "+c.terminatingText(ordinals))
	}
	if len(ordinals) == 0 || c.view == nil || c.acted {
		return nil
	}
	// etcd lets no member join during a downgrade, nor while a voter is unreachable.
	if c.isScalingOut() || c.changesHeld || c.etcd.Status.Downgrade != "" || c.decommissioned() || guard.CountOf(c.view.Members).Voters == 1 {
		return nil
	}
	var candidates []guard.Member
	for i := range c.replicas() {
		switch m, _ := c.own(i); {
		case slices.Contains(ordinals, i):
			candidates = append(candidates, m)
		case !c.isVoter(i) || !m.Healthy || c.lacksNode(i):
			return nil
		}
	}
	c.AgainWithin(busy)
	return c.removeNext(ctx, candidates, false)
}

// withoutNeededVoters drops the healthy members from the candidates of a removal while a member
// that stays has a Terminating PVC. Their volumes could be the only lasting ones.
func (c *etcdCycle) withoutNeededVoters(candidates []guard.Member) []guard.Member {
	if !slices.ContainsFunc(c.terminatingVoters(), func(i int) bool { return i < c.replicas() }) {
		return candidates
	}
	return slices.DeleteFunc(candidates, func(m guard.Member) bool { return m.Healthy && !m.Learner })
}
