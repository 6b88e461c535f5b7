package render

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// addPlacement keeps members on separate nodes, and spreads them over zones if the spec asks for
// that. spread makes zones only a preference: a Pending member would be worse than two in one zone.
func addPlacement(spec *corev1.PodSpec, n Names) {
	term := corev1.PodAffinityTerm{LabelSelector: n.Selector(), TopologyKey: corev1.LabelHostname}
	apart := &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}
	if PrefersAntiAffinity(n.Etcd) {
		apart = &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 100, PodAffinityTerm: term}}}
	}
	spec.Affinity = &corev1.Affinity{PodAntiAffinity: apart}
	s := n.podSettings()
	_ = json.Unmarshal(mustJSON(s.NodeAffinity), &spec.Affinity.NodeAffinity) // Both types have the same JSON form.
	constraints := slices.Clip(s.TopologySpreadConstraints)
	if s.Spread == v1alpha1.SpreadZone && !slices.ContainsFunc(constraints, func(c v1alpha1.TopologySpreadConstraint) bool { return c.TopologyKey == corev1.LabelTopologyZone }) {
		constraints = append(constraints, v1alpha1.TopologySpreadConstraint{MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: string(corev1.ScheduleAnyway)})
	}
	for _, c := range constraints {
		spec.TopologySpreadConstraints = append(spec.TopologySpreadConstraints, corev1.TopologySpreadConstraint{
			MaxSkew: c.MaxSkew, TopologyKey: c.TopologyKey, WhenUnsatisfiable: corev1.UnsatisfiableConstraintAction(c.WhenUnsatisfiable),
			MinDomains: c.MinDomains, LabelSelector: n.Selector(),
			NodeTaintsPolicy: new(corev1.NodeInclusionPolicyHonor), // Ignore domains that have only tainted nodes.
		})
	}
}

// PrefersAntiAffinity reports whether the spec lets members share a node.
func PrefersAntiAffinity(e *v1alpha1.Etcd) bool {
	return e.Spec.Pod != nil && e.Spec.Pod.AntiAffinity == v1alpha1.AntiAffinityPreferred
}
