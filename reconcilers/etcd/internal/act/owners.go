package act

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// Kubernetes updates all pods of a StatefulSet at once when it orphans or adopts them. Those updates pass through
// admission, and a policy that is newer than the pods may change their images, which restarts them, or make the
// updates fail. The functions in this file find that out with dry runs.

// ownersPatch resembles the updates of Kubernetes. The annotation makes it a change also for a pod without an owner.
var ownersPatch = client.RawPatch(types.MergePatchType,
	[]byte(`{"metadata":{"ownerReferences":null,"annotations":{"quorate.dev/dry-run":"true"}}}`))

var (
	errPodRestarts   = errors.New("an admission policy would restart pod")
	errUpdateRefused = errors.New("the API server refuses to update pod")
)

const exemptPods = "exempt updates of this Etcd's pods from the admission policy"

// OrphanStatefulSet deletes the StatefulSet unless that has to wait, and reports whether it did. That needs no Action,
// because the pods and the PVCs stay, and so it does not have to wait for the end of a scale-in.
func (a *Actor) OrphanStatefulSet(ctx context.Context) (isDeleted bool, _ error) {
	if blocked, err := a.IsBlocked(ctx); blocked {
		return false, err
	}
	// This check cannot be waived, because a restart of the pods ends the wait, and nothing urgent depends on it.
	cause := a.findCause(&a.memory.lastUpdateFailure, "orphan the pods", "", func() error { return a.checkPodUpdates(ctx, a.state.Pods) })
	if cause != "" {
		alternative := v1alpha1.ProblemStep{
			Text: "Or restart the pods one at a time if new pods comply with it", Command: restartCommand(a.state),
		}
		if len(diagnose.Outdated(diagnose.PodStates(a.state))) > 0 {
			alternative = v1alpha1.ProblemStep{Text: "Or wait for the rolling update, whose new pods may comply with it"}
		}
		a.out.AgainWithin(state.RequeueBlocked)
		a.out.FailWith(v1alpha1.ErrSyncResource, v1alpha1.Problem{
			Cause:  "Waiting to recreate the StatefulSet with a new PVC template, because Kubernetes would update all pods",
			Detail: cause,
			Steps:  []v1alpha1.ProblemStep{{Text: "If a policy is the cause, " + exemptPods}, alternative},
		})
		return false, nil
	}
	a.out.AgainWithin(state.RequeueImmediate)
	err := a.delete(ctx, a.state.Set, client.PropagationPolicy(metav1.DeletePropagationOrphan))
	return err == nil, err
}

// restartCommand has the generation in it, so that it changes the pod template each time.
func restartCommand(s *state.Observed) string {
	return diagnose.PatchCommand(s, fmt.Sprintf(`{"pod":{"annotations":{"restarted-after":"%d"}}}`, s.Etcd.Generation))
}

// CanCreateStatefulSet reports whether a new StatefulSet can adopt the running pods without restarting them.
// If it cannot, the status says why.
func (a *Actor) CanCreateStatefulSet(ctx context.Context) bool {
	s := a.state
	if s.View == nil && !s.HasReadyPod() || !wantsSuccessors(s) { // A cluster that serves nobody needs its missing pods more.
		return true
	}
	serving := slices.DeleteFunc(slices.Clone(s.Pods), func(pod corev1.Pod) bool {
		ordinal, isMember := s.Names.Ordinal(pod.Name)
		return !isMember || !isInService(s, ordinal)
	})
	cause := a.findCause(&a.memory.lastUpdateFailure, "adopt the pods", "", func() error {
		// A StatefulSet that cannot adopt a pod does no harm, and ReportRefusedPodUpdates explains it.
		if err := a.checkPodUpdates(ctx, serving); !errors.Is(err, errUpdateRefused) {
			return err
		}
		return nil
	})
	if cause != "" {
		a.failFirst(v1alpha1.Problem{
			Cause:  "Waiting to create the StatefulSet, because Kubernetes would update all pods",
			Detail: cause,
			Risk:   "Deleted pods do not return meanwhile.",
			Steps: []v1alpha1.ProblemStep{
				{Text: "If a policy is the cause, " + exemptPods},
				{Text: "To continue although all members may restart at once, run", Command: guard.WaiveCommand(s.Etcd)},
			},
		})
	}
	return cause == ""
}

// ReportRefusedPodUpdates explains a StatefulSet that cannot release or adopt its pods. It creates no pod until it can.
func (a *Actor) ReportRefusedPodUpdates(ctx context.Context) {
	set := a.state.Set
	isTerminating := !set.DeletionTimestamp.IsZero()
	if !isTerminating && set.Status.ObservedGeneration == set.Generation { // Its controller has got past the adoption.
		return
	}
	pending := slices.DeleteFunc(slices.Clone(a.state.Pods), func(pod corev1.Pod) bool {
		isOwned := metav1.GetControllerOfNoCopy(&pod) != nil
		if isTerminating {
			return !isOwned
		}
		return isOwned || !pod.DeletionTimestamp.IsZero() // A terminating pod is released, but not adopted.
	})
	if len(pending) == 0 {
		return
	}
	cause := a.findCause(&a.memory.lastUpdateFailure, "update the pods", "", func() error {
		if err := a.checkPodUpdates(ctx, pending); errors.Is(err, errUpdateRefused) {
			return err
		}
		return nil
	})
	switch {
	case cause == "":
	case isTerminating:
		a.failFirst(conditions.Plain(fmt.Sprintf(
			"The StatefulSet cannot release its pods, so deleted pods do not return: %s To let Kubernetes finish, %s. "+
				"Do not remove the StatefulSet's finalizer, because that would delete all pods.", cause, exemptPods)))
	default:
		a.failFirst(conditions.Plain(fmt.Sprintf(
			"The StatefulSet cannot adopt its pods, so deleted pods do not return: %s To let Kubernetes finish, %s.",
			cause, exemptPods)))
	}
}

// failFirst reports the cause of what else goes wrong, such as a missing pod.
func (a *Actor) failFirst(p v1alpha1.Problem) {
	a.out.FailFirst(v1alpha1.ErrSyncResource, p)
	a.out.AgainWithin(state.RequeueBlocked)
}

// checkPodUpdates returns nil if an update of each pod is admitted and restarts none. A restart is reported before
// any other result.
func (a *Actor) checkPodUpdates(ctx context.Context, pods []corev1.Pod) error {
	errs := parallel.Map(pods, func(pod corev1.Pod) error {
		updated := pod.DeepCopy()
		switch err := a.clients.Kubernetes.Patch(ctx, updated, ownersPatch, client.DryRunAll); {
		case err == nil:
			return checkImagesKept(&pod, updated)
		case client.IgnoreNotFound(err) == nil:
			return nil
		case apierrors.IsForbidden(err) && strings.Contains(err.Error(), `cannot patch resource "pods"`): // RBAC has no reason of its own.
			return errors.New("the controller's role lacks the verb patch on pods, so the updates cannot be tried in a dry run")
		case isSpecInvalid(err): // The message is a long diff, and the patch itself is valid.
			return fmt.Errorf("%w %s, because an admission policy changes a part of its spec that is immutable", errUpdateRefused, pod.Name)
		case state.IsRefusal(err):
			return fmt.Errorf("%w %s: %w", errUpdateRefused, pod.Name, err)
		default:
			return fmt.Errorf("the dry run of an update of pod %s failed: %w", pod.Name, err)
		}
	})
	if i := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, errPodRestarts) }); i >= 0 {
		return errs[i]
	}
	return cmp.Or(errs...)
}

// isSpecInvalid tells Kubernetes' validation of a pod from the denial of a ValidatingAdmissionPolicy, which has the same reason.
func isSpecInvalid(err error) bool {
	cause, found := apierrors.StatusCause(err, metav1.CauseTypeForbidden)
	return apierrors.IsInvalid(err) && found && cause.Field == "spec"
}

func checkImagesKept(pod, updated *corev1.Pod) error {
	if pod.UID != updated.UID || !pod.DeletionTimestamp.IsZero() {
		return nil
	}
	before := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
	after := slices.Concat(updated.Spec.InitContainers, updated.Spec.Containers)
	for i := range min(len(before), len(after)) {
		if before[i].Image != after[i].Image {
			return fmt.Errorf("%w %s by changing the image %s to %s", errPodRestarts, pod.Name, before[i].Image, after[i].Image)
		}
	}
	return nil
}
