package render

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/quorate/quorate/api/v1alpha1"
)

// NetworkPolicy admits the members to all ports, the manager to the client and agent ports, and the
// spec's clients to the client port. The client port goes by its name, because pods differ while it is changed.
func NetworkPolicy(n Names, managerNamespace string) *networkingv1.NetworkPolicy {
	clientPort, agentPort := intstr.FromString(clientPortName), intstr.FromInt32(AgentPort)
	rules := []networkingv1.NetworkPolicyIngressRule{{From: []networkingv1.NetworkPolicyPeer{{PodSelector: n.Selector()}}}}
	if managerNamespace != "" {
		rules = append(rules, networkingv1.NetworkPolicyIngressRule{
			From:  podsIn(managerNamespace, map[string]string{LabelName: "quorate", "app.kubernetes.io/component": "manager"}),
			Ports: []networkingv1.NetworkPolicyPort{{Port: &clientPort}, {Port: &agentPort}},
		})
	}
	admit := func(clients []v1alpha1.NetworkClient, port intstr.IntOrString) {
		for _, c := range clients {
			labels := map[string]string{}
			for key, value := range c.PodLabels {
				labels[key] = string(value)
			}
			rules = append(rules, networkingv1.NetworkPolicyIngressRule{
				From: podsIn(cmp.Or(c.Namespace, n.Etcd.Namespace), labels), Ports: []networkingv1.NetworkPolicyPort{{Port: &port}},
			})
		}
	}
	admit(n.Etcd.Spec.NetworkPolicy.Clients, clientPort)
	admit(n.Etcd.Spec.NetworkPolicy.MetricsClients, intstr.FromString(metricsPortName))
	return &networkingv1.NetworkPolicy{
		TypeMeta:   metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "NetworkPolicy"},
		ObjectMeta: n.Meta(n.NetworkPolicy()),
		Spec:       networkingv1.NetworkPolicySpec{PodSelector: *n.Selector(), PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}, Ingress: rules},
	}
}

func podsIn(namespace string, labels map[string]string) []networkingv1.NetworkPolicyPeer {
	return []networkingv1.NetworkPolicyPeer{{
		NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: namespace}},
		PodSelector:       &metav1.LabelSelector{MatchLabels: labels},
	}}
}
