package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/seed"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// recovery takes the recorded step of a restore or a recovery. Everything hangs on one write of the
// status, which names the new cluster: before it every volume still has the old one, and after it
// no agent starts the old one again. No member runs at the time of that write.
func (c *etcdCycle) recovery(ctx context.Context) error {
	r := c.etcd.Status.Recovery
	if r == nil {
		return nil
	}
	if r.Step == v1alpha1.RecoveryRejoining {
		return c.rejoin(ctx)
	}
	waits, err := c.untouched(ctx)
	if err == nil && !waits {
		err = c.replaceCluster(ctx)
	}
	failed, ok := errors.AsType[recoveryError](err)
	switch {
	case ok && c.operation != nil:
		err = c.pause(ctx, c.operation, "It is called off: "+conditions.Sentence(failed.error))
	case ok:
		c.fail(v1alpha1.ErrRestoreFrom, "the Etcd does not start yet: "+oneLine(failed)+". It is tried again, and spec.etcd.restoreFrom can be corrected")
		c.AgainWithin(usual)
		err = nil
	}
	if err != nil {
		return err
	}
	return c.conclude(ctx)
}

// recoveryError is a failure that a person has to look at.
type recoveryError struct{ error }

// conclude ends a cycle in which no member may be started.
func (c *etcdCycle) conclude(ctx context.Context) error {
	if err := errors.Join(c.status(ctx), c.finish(ctx)); err != nil {
		return err
	}
	return cycle.ErrOver
}

// reportWait says what the recovery waits for, on the Etcd and on its operation.
func (c *etcdCycle) reportWait(ctx context.Context, text string) error {
	c.holdChanges(v1alpha1.ReasonRestoreInProgress, text)
	if c.operation == nil {
		return nil
	}
	return c.report(ctx, c.operation, v1alpha1.PhaseRunning, c.etcd.Status.Recovery.Step, text)
}

func (c *etcdCycle) replaceCluster(ctx context.Context) error {
	if c.retentionErr != nil && c.recorded().StatefulSet > 0 { // Stopping the members would destroy a volume.
		return refusedByAPI(c.retentionErr)
	}
	if stopped, err := c.stopMembers(ctx); err != nil || !stopped {
		return err
	}
	if claim := c.awaitedClaim(); claim != "" {
		return c.reportWait(ctx, "The members are stopped. PVC "+claim+" is created again with its data, once the Terminating one is gone.")
	}
	if r := c.etcd.Status.Recovery; r.Step == v1alpha1.RecoveryStopping {
		r.Step, r.Since = v1alpha1.RecoverySeeding, c.now()
		if err := c.WriteStatus(ctx); err != nil {
			return err
		}
	}
	result, err := c.seed(ctx)
	if err != nil || result == nil {
		return err
	}
	return c.commit(ctx, *result)
}

// stopWithin is how long a pod may outlast its grace period before its node counts as silent.
const stopWithin = time.Minute

// stopMembers reports whether no member runs and none can start.
func (c *etcdCycle) stopMembers(ctx context.Context) (bool, error) {
	c.changesHeld = c.operation != nil // A new Etcd follows a corrected version.
	wanted, err := c.statefulSet(0)
	if err != nil {
		return false, err
	}
	if c.set != nil {
		wanted.Spec.VolumeClaimTemplates = c.set.Spec.VolumeClaimTemplates
	}
	if _, err := c.apply(ctx, wanted, &appsv1.StatefulSet{}); err != nil {
		return false, refusedByAPI(err)
	}
	if c.set, err = c.liveSet(ctx); err != nil {
		return false, err
	}
	if c.set == nil || c.recorded().StatefulSet > 0 || c.set.Status.ObservedGeneration != c.set.Generation {
		return false, c.reportWait(ctx, "The members are stopped.")
	}
	if err := c.readPods(ctx, c.Live); err != nil {
		return false, err
	}
	var left []string
	for _, pod := range c.pods {
		if _, own := c.ordinalOf(pod.Name); !own {
			continue
		}
		left = append(left, pod.Name)
		if slices.Contains(c.etcd.Status.Recovery.Abandoned, pod.Name) {
			if err := ignoreMissing(c.Client.Delete(ctx, &pod, client.GracePeriodSeconds(0), client.Preconditions{UID: &pod.UID})); err != nil {
				return false, fmt.Errorf("delete pod %s by force: %w", pod.Name, err)
			}
		}
		if at := pod.DeletionTimestamp; at != nil && c.Clock.Since(at.Time) > stopWithin && (len(pod.Finalizers) > 0 || !slices.Contains(c.etcd.Status.Recovery.Abandoned, pod.Name)) {
			return false, recoveryError{fmt.Errorf("pod %s does not end, and may still serve the old cluster. Bring node %s back, or turn it off and give the member up with --without (spec.without)", pod.Name, pod.Spec.NodeName)}
		}
	}
	if len(left) > 0 {
		return false, c.reportWait(ctx, "The members are stopped; still there: "+strings.Join(left, ", ")+".")
	}
	return true, nil
}

// refusedByAPI marks an answer that another try does not change, such as that of a quota.
func refusedByAPI(err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || errors.Is(err, errForeign) {
		return recoveryError{err}
	}
	return err
}

// maxReplaced is what the API allows.
const maxReplaced = 16

// commit makes the seeded cluster the Etcd's own.
func (c *etcdCycle) commit(ctx context.Context, seeded seed.Result) error {
	s := &c.etcd.Status
	// Their volumes would tie the new pods to nodes that are gone.
	for _, name := range s.Recovery.Abandoned {
		if ordinal, own := c.ordinalOf(name); own && c.claimOf(ordinal) != nil {
			if err := c.deleteExactly(ctx, c.claimOf(ordinal)); err != nil {
				return err
			}
		}
	}
	lineage := ptr.Deref(s.Lineage, v1alpha1.Lineage{})
	if s.ClusterID != "" {
		lineage.Replaced = append(lineage.Replaced[max(0, len(lineage.Replaced)+1-maxReplaced):], s.ClusterID)
	}
	if op := c.operation; op != nil {
		lineage.CompletedOperations = guard.WithCompleted(lineage.CompletedOperations, guard.Fingerprint(op.Name, op.Spec))
	}
	lineage.Revision = seeded.Revision
	s.Lineage = &lineage
	s.ClusterID, s.Members, s.RemovedMembers = hexOf(uint64(seeded.ClusterID)), nil, nil
	s.Recovery.Step, s.Recovery.Since = v1alpha1.RecoveryRejoining, c.now()
	text := fmt.Sprintf("Cluster %s begins on %s at revision %d.", s.ClusterID, s.Recovery.Founder.Name, seeded.Revision)
	c.Inform(v1alpha1.ReasonRestored, text)
	if err := c.WriteStatus(ctx); err != nil {
		return err
	}
	c.AgainWithin(soonest)
	return c.reportWait(ctx, text)
}

// rejoin waits until the usual steps have started the founder and the others have joined it.
func (c *etcdCycle) rejoin(ctx context.Context) error {
	if err := c.deleteSeedPod(ctx); err != nil {
		return err
	}
	s := &c.etcd.Status
	var text string
	late := c.Clock.Since(s.Recovery.Since.Time) >= c.deadline()
	switch {
	case c.replicas() == 0:
		return c.report(ctx, c.operation, v1alpha1.PhaseRunning, s.Recovery.Step, "The Etcd sleeps. The members join when it wakes.")
	case c.view == nil:
		founder, _ := c.ordinalOf(s.Recovery.Founder.Name)
		text = s.Recovery.Founder.Name + " starts the new cluster" + c.podTrouble(founder)
	case len(c.ill()) > 0:
		text = fmt.Sprintf("The new cluster takes writes, and %d of %d members have joined", c.replicas()-len(c.ill()), c.replicas())
		if troubles, remedies := c.troubles(); late {
			text += ": " + strings.Join(c.ill(), "; ")
		} else if len(remedies) > 0 {
			text += ": " + strings.Join(troubles, "; ")
		}
	default:
		c.AgainWithin(soonest)
		return c.report(ctx, c.operation, v1alpha1.PhaseCompleted, "", fmt.Sprintf("%d members are healthy voters of cluster %s, which began at revision %d.", c.replicas(), s.ClusterID, s.Lineage.Revision))
	}
	if !late {
		c.failures = slices.DeleteFunc(c.failures, func(f failure) bool { return f.code == v1alpha1.ErrListMembers })
		return c.reportWait(ctx, sentence(text))
	}
	err := c.reportWait(ctx, sentence(text)+" This takes too long. Heal what is named, or delete the operation to scale the Etcd or to restore it again.")
	c.waiting.reason = v1alpha1.ReasonDeadlineExceeded
	return err
}
