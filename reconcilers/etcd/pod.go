package etcd

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
)

const defaultGracePeriod = 30

// lingerSeconds is how long etcd serves on in a pod that is deleted. A client that connects anew
// before its node has heard of that would be led to the pod that ends, and wait for 20 seconds.
const lingerSeconds = 5

// pod adds what spec.pod asks for. The controller's own labels win.
func (c *etcdCycle) pod(t *corev1.PodTemplateSpec) {
	s := c.etcd.Spec.Pod
	if s == nil {
		s = &v1alpha1.PodSettings{}
	}
	for k, v := range s.Labels {
		t.Labels[k] = string(v)
	}
	maps.Copy(t.Labels, c.names.labels())
	for k, v := range s.Annotations {
		if _, own := t.Annotations[k]; !own {
			t.Annotations[k] = string(v)
		}
	}
	for k, v := range s.NodeSelector {
		if t.Spec.NodeSelector == nil {
			t.Spec.NodeSelector = map[string]string{}
		}
		t.Spec.NodeSelector[k] = string(v)
	}
	for _, tol := range s.Tolerations {
		t.Spec.Tolerations = append(t.Spec.Tolerations, corev1.Toleration{
			Key: tol.Key, Operator: corev1.TolerationOperator(tol.Operator), Value: tol.Value,
			Effect: corev1.TaintEffect(tol.Effect), TolerationSeconds: tol.TolerationSeconds,
		})
	}
	for _, secret := range s.ImagePullSecrets {
		t.Spec.ImagePullSecrets = append(t.Spec.ImagePullSecrets, corev1.LocalObjectReference{Name: secret.Name})
	}
	t.Spec.PriorityClassName = s.PriorityClassName
	t.Spec.TerminationGracePeriodSeconds = ptr.To(ptr.Deref(s.TerminationGracePeriodSeconds, defaultGracePeriod))
	if linger := min(lingerSeconds, *t.Spec.TerminationGracePeriodSeconds/2); linger > 0 {
		t.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: linger}}}
	}
	c.spread(&t.Spec, s.Spread)
}

// spread keeps members on nodes of their own, and where asked for as evenly over zones as
// can be. The scheduler weighs that and never insists: where nodes have no zone, or the
// next zone is full, a member that waits would be worse than one beside another.
func (c *etcdCycle) spread(spec *corev1.PodSpec, spread v1alpha1.Spread) {
	selector := &metav1.LabelSelector{MatchLabels: c.names.labels()}
	term := corev1.PodAffinityTerm{LabelSelector: selector, TopologyKey: corev1.LabelHostname}
	apart := &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}
	if c.prefersAntiAffinity() {
		apart = &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 100, PodAffinityTerm: term}}}
	}
	spec.Affinity = &corev1.Affinity{PodAntiAffinity: apart}
	if spread == v1alpha1.SpreadZone {
		spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
			MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: selector,
			NodeTaintsPolicy: ptr.To(corev1.NodeInclusionPolicyHonor), // a zone whose nodes are tainted is none to fill
		}}
	}
}

func (c *etcdCycle) prefersAntiAffinity() bool {
	return c.etcd.Spec.Pod != nil && c.etcd.Spec.Pod.AntiAffinity == v1alpha1.AntiAffinityPreferred
}

// lingering names a member that is still healthy in a pod that is about to end, or nothing. The
// quorum cannot count on it.
func (c *etcdCycle) lingering() string {
	for i := range maxOrdinals {
		if pod, m, _ := c.memberAt(i); pod != nil && m.Healthy && pod.DeletionTimestamp != nil && pod.DeletionTimestamp.After(c.Clock.Now()) {
			return pod.Name
		}
	}
	return ""
}
