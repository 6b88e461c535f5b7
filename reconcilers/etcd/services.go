package etcd

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

// peers gives each pod a name, also before it is ready: members must find each other
// to become ready.
func (c *etcdCycle) peers() *corev1.Service {
	s := c.service(c.names.peerService(), "peer", c.names.peerPort())
	s.Spec.ClusterIP, s.Spec.PublishNotReadyAddresses = corev1.ClusterIPNone, true
	return s
}

// clients leads to the members that are ready: they serve linearizable reads.
func (c *etcdCycle) clients() *corev1.Service {
	return c.service(c.names.clientService(), clientPort, c.names.clientPort())
}

func (c *etcdCycle) service(name, port string, number int32) *corev1.Service {
	return &corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: c.meta(name),
		Spec: corev1.ServiceSpec{
			Selector: c.names.labels(),
			Ports:    []corev1.ServicePort{{Name: port, Port: number, TargetPort: intstr.FromString(port)}},
		},
	}
}

// account is what the members run as unless spec names another: without any right.
func (c *etcdCycle) account() *corev1.ServiceAccount {
	return &corev1.ServiceAccount{
		TypeMeta:                     metav1.TypeMeta{APIVersion: "v1", Kind: "ServiceAccount"},
		ObjectMeta:                   c.meta(c.names.serviceAccount()),
		AutomountServiceAccountToken: ptr.To(false),
	}
}
