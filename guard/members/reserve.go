package members

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Present returns the UIDs of the pods and the PVCs that are not being deleted. A reservation ends once its object is not among them.
func (s *State) Present() map[types.UID]bool {
	present := map[types.UID]bool{}
	for _, pod := range s.Pods {
		present[pod.UID] = pod.DeletionTimestamp == nil
	}
	for _, pvc := range s.PVCs {
		present[pvc.UID] = pvc.DeletionTimestamp == nil
	}
	return present
}

// Disruption is what an admitted request reserves of one member.
type Disruption struct {
	Member string
	// UID is that of the pod or the PVC that will go.
	UID types.UID
}

// Disruptions returns what the request has to reserve once the rules have admitted it.
func (s *State) Disruptions() (all []Disruption) {
	c, present := Of(s), s.Present()
	if !c.IsGuarded || c.IsTooSmall {
		return nil
	}
	for _, m := range c.Members {
		if uid := s.reservedObject(c, m); m.IsTarget && uid != "" && present[uid] {
			all = append(all, Disruption{Member: m.Name, UID: uid})
		}
	}
	return all
}

// reservedObject is empty if the member needs no reservation. A forged review reserves nothing without the UID of a live object.
func (s *State) reservedObject(c Cluster, m Member) types.UID {
	var pod types.UID
	if i := slices.IndexFunc(s.Pods, func(p *corev1.Pod) bool { return p.Name == m.Name }); i >= 0 {
		pod = s.Pods[i].UID
	}
	switch old := s.Request.Old.(type) {
	case *corev1.Node, *appsv1.StatefulSet:
		// The pod is reserved even if it is down, because it may come up before Kubernetes deletes it.
		if !c.IsQuorumLost {
			return pod
		}
	case *corev1.Pod:
		// A chart's member may be up before the status says so.
		if pod == old.UID && (m.IsDisrupted || c.IsExternal) {
			return pod
		}
	case *corev1.PersistentVolumeClaim:
		isSent := func(c *corev1.PersistentVolumeClaim) bool { return c.Name == old.Name && c.UID == old.UID }
		if m.IsDisrupted && slices.ContainsFunc(s.PVCs, isSent) {
			return old.UID
		}
	case *corev1.PersistentVolume:
		i := slices.IndexFunc(s.PVCs, func(c *corev1.PersistentVolumeClaim) bool { return c.Spec.VolumeName == old.Name })
		if m.IsDisrupted && i >= 0 {
			return s.PVCs[i].UID
		}
	}
	return ""
}
