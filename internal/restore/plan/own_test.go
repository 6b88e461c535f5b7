package plan

import (
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/lease"
)

func managerPod(namespace, name, node string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: managerLabels},
		Spec:       corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

func leaseOf(namespace, holder string) *coordinationv1.Lease {
	return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: lease.Election}, Spec: coordinationv1.LeaseSpec{HolderIdentity: &holder}}
}

func nodeAt(name string, addresses ...string) *corev1.Node {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	for _, a := range addresses {
		n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a})
	}
	return n
}

func TestControllerNode(t *testing.T) {
	ended := managerPod("quorate-system", "manager-0", "cp-c")
	ended.Status.Phase = corev1.PodFailed
	other := managerPod("quorate-system", "web", "cp-c")
	other.Labels = map[string]string{"app.kubernetes.io/name": "web"}
	for _, tt := range []struct {
		name    string
		objects []client.Object
		want    string
	}{
		{"nowhere", nil, ""},
		{"of another program", []client.Object{other}, ""},
		{"in its namespace", []client.Object{managerPod("quorate-system", "manager-1", "cp-b"), managerPod("default", "manager-1", "cp-a")}, "cp-b"},
		{"in the cluster's namespace", []client.Object{managerPod("default", "manager-1", "cp-a"), managerPod("elsewhere", "manager-1", "cp-b")}, "cp-a"},
		{"anywhere", []client.Object{managerPod("elsewhere", "manager-1", "cp-b")}, "cp-b"},
		{"one that has ended, one that is not placed", []client.Object{ended, managerPod("quorate-system", "manager-1", ""), managerPod("elsewhere", "manager-2", "cp-a")}, "cp-a"},
		{"the leader of two", []client.Object{managerPod("quorate-system", "manager-1", "cp-a"), managerPod("quorate-system", "manager-2", "cp-b"), leaseOf("quorate-system", "manager-2_6f1c")}, "cp-b"},
		{"the leader on the host's network", []client.Object{managerPod("quorate-system", "manager-1", "cp-a"), managerPod("quorate-system", "manager-2", "cp-b"), leaseOf("quorate-system", "cp-b_6f1c")}, "cp-b"},
		{"nobody leads", []client.Object{managerPod("quorate-system", "manager-2", "cp-b"), managerPod("quorate-system", "manager-1", "cp-a"), leaseOf("quorate-system", "")}, "cp-a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := ControllerNode(t.Context(), apiServer(t, nil, tt.objects...), "quorate-system", "default")
			if err != nil || got != tt.want {
				t.Errorf("got %q, %v; want %q", got, err, tt.want)
			}
		})
	}
}
