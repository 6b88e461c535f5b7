package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
)

// restartServingPod restarts one of the outdated pods, the leader's last.
func (r *Reconciler) restartServingPod(ctx context.Context, action *act.Action, outdated []int) error {
	s := r.State
	if r.Out.SecretMissing {
		r.Out.SetActivity("The rolling update is waiting for a Secret that the new pods need.")
		return nil
	}
	if outdated = slices.DeleteFunc(outdated, s.HoldsNeededData); len(outdated) == 0 {
		r.Out.SetActivity("The rolling update is waiting until the members with deleted volumes are replaced.")
		return nil
	}
	ordinal := outdated[max(0, slices.IndexFunc(outdated, func(i int) bool {
		m, _ := s.Member(i)
		return !m.Leader
	}))]
	m, _ := s.Member(ordinal)
	if safe, why := guard.MayRestart(s.View.Members, m.ID); !safe {
		r.Out.SetActivity(fmt.Sprintf("The rolling update cannot restart pod %s yet: %s.", s.Names.Pod(ordinal), why))
		return nil
	}
	if err := r.Act.CheckRestart(ctx, s.Pod(ordinal)); err != nil {
		return err
	}
	if m.Leader && action.TransferLeadership(ctx, m) {
		return nil
	}
	return r.restartPod(ctx, action, s.Pod(ordinal))
}

func (r *Reconciler) restartPod(ctx context.Context, action *act.Action, pod *corev1.Pod) error {
	refusal, err := r.Restart(ctx, action, pod)
	if refusal != "" {
		r.Out.SetActivity(fmt.Sprintf("The rolling update cannot restart pod %s yet: %s", pod.Name, refusal))
		return err
	}
	return r.announceRestart(pod, err)
}

// Restart evicts a pod so that every PDB is respected, or returns the end of a sentence on why not. An
// eviction cannot work in three cases: the Etcd's own PDB never allows one with one or two members, it has
// already paid for a ready pod whose member is down, and the API server evicts no pod that two PDBs cover. The pod
// is then deleted, once the PDBs that count allow a disruption.
func (r *Reconciler) Restart(ctx context.Context, action *act.Action, pod *corev1.Pod) (refusal string, _ error) {
	pdbs, err := pdbsCovering(ctx, r.Live, pod.Namespace, *pod)
	if err != nil {
		return "", err
	}
	size := r.State.SetReplicas()
	skipsOwnPDB := guard.Quorum(size) == size || r.State.IsDownButReady(pod)
	if skipsOwnPDB {
		pdbs = slices.DeleteFunc(pdbs, func(b policyv1.PodDisruptionBudget) bool { return r.State.Owns(&b) })
	}
	if skipsOwnPDB || len(pdbs) > 1 {
		if i := slices.IndexFunc(pdbs, allowsNoDisruption); i >= 0 {
			return fmt.Sprintf("PodDisruptionBudget %s allows no disruptions. Relax the PDB, or delete the pod yourself.", pdbs[i].Name), nil
		}
		return "", action.DeletePod(ctx, pod)
	}
	if i := slices.IndexFunc(pdbs, isUnprocessed); i >= 0 { // The eviction would block for ten seconds.
		return fmt.Sprintf("Kubernetes has not yet processed a change of PodDisruptionBudget %s.", pdbs[i].Name), nil
	}
	switch err := action.EvictPod(ctx, pod); {
	case errors.Is(err, act.ErrNoSuccessor), errors.Is(err, act.ErrDisrupted):
		return "", err
	case err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err):
		return "the eviction failed: " + conditions.Sentence(err), nil
	}
	return "", nil
}

// announceRestart sends an event unless the restart has failed with err, which it returns.
func (r *Reconciler) announceRestart(pod *corev1.Pod, err error) error {
	if err == nil {
		r.Out.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Restarting pod %s for a rolling update.", pod.Name))
	}
	return err
}

// pdbsCovering returns the PDBs that select any of the pods, whoever owns them.
func pdbsCovering(ctx context.Context, live client.Reader, namespace string, pods ...corev1.Pod) ([]policyv1.PodDisruptionBudget, error) {
	var list policyv1.PodDisruptionBudgetList
	if err := live.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list the PodDisruptionBudgets: %w", err)
	}
	return slices.DeleteFunc(list.Items, func(b policyv1.PodDisruptionBudget) bool {
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		return err != nil || !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return selector.Matches(labels.Set(pod.Labels)) })
	}), nil
}

func allowsNoDisruption(b policyv1.PodDisruptionBudget) bool {
	return b.Status.DisruptionsAllowed < 1 || isUnprocessed(b)
}

func isUnprocessed(b policyv1.PodDisruptionBudget) bool {
	return b.Status.ObservedGeneration < b.Generation
}
