package members

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/startup"
)

// Request is the update or the deletion of a pod, a PVC, a PersistentVolume, a Node or a StatefulSet.
type Request struct {
	User string
	// New is nil for a deletion. The creation of a StatefulSet has the same object twice, because it takes over the pods that an
	// earlier one has left.
	Old, New metav1.Object
}

func (r Request) isForVolume() bool {
	switch r.Old.(type) {
	case *corev1.PersistentVolumeClaim, *corev1.PersistentVolume:
		return true
	}
	return false
}

// deletesBoundVolume includes a Lost PVC, which may still be mounted, and whose volume can be created again.
func (r Request) deletesBoundVolume() bool {
	switch old := r.Old.(type) {
	case *corev1.PersistentVolumeClaim:
		return old.DeletionTimestamp == nil && old.Status.Phase != corev1.ClaimPending
	case *corev1.PersistentVolume:
		return old.DeletionTimestamp == nil && old.Status.Phase != corev1.VolumePending
	}
	return false
}

// applyRequest marks what the request does to each member.
func (l *list) applyRequest() {
	l.RisksData = l.Request.deletesBoundVolume()
	for _, e := range l.own {
		if e.IsTarget = l.isTarget(e); !e.IsTarget {
			continue
		}
		if l.Request.isForVolume() {
			e.IsDisrupted, e.LosesData = l.RisksData, l.RisksData
		} else {
			changed, isScaled := l.Request.New.(*appsv1.StatefulSet)
			e.IsDisrupted, e.LosesData = e.MayServe, l.holdsLastMount(e) || isScaled && deletesScaledPVCs(changed)
			l.RisksData = l.RisksData || e.LosesData
		}
	}
}

func (l *list) isTarget(e *entry) bool {
	switch old := l.Request.Old.(type) {
	case *corev1.Pod:
		return e.Name == old.Name && !l.isCondemned(e)
	case *corev1.PersistentVolumeClaim:
		return l.isClaimOf(e.Name, old.Name)
	case *corev1.PersistentVolume:
		return slices.ContainsFunc(e.pvcs, func(pvc *corev1.PersistentVolumeClaim) bool { return pvc.Spec.VolumeName == old.Name })
	case *corev1.Node:
		changed, _ := l.Request.New.(*corev1.Node)
		return e.pod != nil && e.pod.Spec.NodeName == old.Name && stopsPod(old, changed, e.pod)
	case *appsv1.StatefulSet:
		changed, _ := l.Request.New.(*appsv1.StatefulSet)
		if changed == nil || wants(changed, e.Name) || e.pod == nil && (l.StatefulSet == nil || !e.Votes && l.isCondemned(e)) {
			return false
		}
		// A changed retention policy also applies to the pods that are still stopping.
		return !l.isCondemned(e) || deletesScaledPVCs(changed) && !deletesScaledPVCs(old)
	}
	return false
}

// listNewPods takes every pod of a new StatefulSet for new, unless it exists already.
func (l *list) listNewPods() {
	changed, isScaled := l.Request.New.(*appsv1.StatefulSet)
	if !isScaled {
		return
	}
	for _, name := range PodNames(changed) {
		exists := slices.ContainsFunc(l.Pods, func(pod *corev1.Pod) bool { return pod.Name == name })
		if !exists && (l.StatefulSet == nil || !wants(l.StatefulSet, name)) {
			l.NewPods = append(l.NewPods, NewPod{
				Name: name, HasData: l.hasData(&entry{pvcs: l.pvcsOf(name)}), FormsOwnCluster: startup.FormsOwnCluster(changed, name),
				IsDiverged: slices.ContainsFunc(l.own, func(e *entry) bool { return e.Name == name && e.IsDiverged && l.hasData(e) }),
			})
		}
	}
}

// PodNames returns the names of the pods that a StatefulSet wants, as far as an ExternalEtcd can have them.
func PodNames(set *appsv1.StatefulSet) (names []string) {
	for i := range min(replicasOf(set), v1alpha1.MaxExternalMembers) {
		names = append(names, set.Name+"-"+strconv.Itoa(firstOrdinal(set)+i))
	}
	return names
}

// stopsPod reports whether Kubernetes deletes a pod after a change of its Node. changed is nil for a deletion.
func stopsPod(old, changed *corev1.Node, pod *corev1.Pod) bool {
	if changed == nil || old.DeletionTimestamp != nil && len(changed.Finalizers) == 0 {
		return true
	}
	return slices.ContainsFunc(changed.Spec.Taints, func(taint corev1.Taint) bool {
		isOld := slices.ContainsFunc(old.Spec.Taints, func(t corev1.Taint) bool {
			return t.MatchTaint(&taint) && t.Value == taint.Value && t.TimeAdded.Equal(taint.TimeAdded)
		})
		return taint.Effect == corev1.TaintEffectNoExecute && !isOld && !toleratesForGood(pod, taint)
	})
}

// toleratesForGood is false beside a toleration with tolerationSeconds, which only delays the eviction.
func toleratesForGood(pod *corev1.Pod, taint corev1.Taint) (isTolerated bool) {
	for _, t := range pod.Spec.Tolerations {
		hasValue := t.Operator == corev1.TolerationOpExists ||
			(t.Operator == "" || t.Operator == corev1.TolerationOpEqual) && t.Value == taint.Value
		if hasValue && (t.Effect == "" || t.Effect == taint.Effect) && (t.Key == "" || t.Key == taint.Key) {
			if t.TolerationSeconds != nil {
				return false
			}
			isTolerated = true
		}
	}
	return isTolerated
}

// isCondemned reports whether an ExternalEtcd's StatefulSet no longer wants a pod. Kubernetes stops those one at a time.
func (l *list) isCondemned(e *entry) bool {
	return l.StatefulSet != nil && !wants(l.StatefulSet, e.Name)
}

func firstOrdinal(set *appsv1.StatefulSet) int {
	if set.Spec.Ordinals == nil {
		return 0
	}
	return int(set.Spec.Ordinals.Start)
}

func replicasOf(set *appsv1.StatefulSet) int {
	if set.Spec.Replicas == nil {
		return 1
	}
	return int(*set.Spec.Replicas)
}

func wants(set *appsv1.StatefulSet, pod string) bool {
	_, digits, _ := strings.CutLast(pod, "-")
	ordinal, err := strconv.Atoi(digits)
	return err == nil && ordinal >= firstOrdinal(set) && ordinal < firstOrdinal(set)+replicasOf(set)
}

func deletesScaledPVCs(set *appsv1.StatefulSet) bool {
	policy := set.Spec.PersistentVolumeClaimRetentionPolicy
	return policy != nil && policy.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
}
