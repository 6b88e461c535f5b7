package manager

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func podWith(containers ...corev1.Container) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: DefaultNamespace, Name: "quorate-manager-x"}, Spec: corev1.PodSpec{Containers: containers}}
}

// The members' agent follows the image of the manager's own pod, whoever has set it there.
func TestAgentImage(t *testing.T) {
	const own = "registry.example.com/quorate:1.2.3"
	manager, mesh := corev1.Container{Name: "manager", Image: own}, corev1.Container{Name: "mesh", Image: "mesh:1"}
	for _, c := range []struct {
		name, told, in string
		pod            *corev1.Pod
		want, err      string
	}{
		{"of the own pod", "", "quorate-manager-x", podWith(manager), own, ""},
		{"beside a sidecar", "", "quorate-manager-x", podWith(mesh, manager), own, ""},
		{"of a container that was renamed", "", "quorate-manager-x", podWith(corev1.Container{Name: "quorate", Image: own}), own, ""},
		{"as told", "mirror.example.com/quorate:1", "quorate-manager-x", podWith(manager), "mirror.example.com/quorate:1", ""},
		{"outside of a pod", "", "", podWith(manager), "quorate:latest", ""},
		{"not to be told apart", "", "quorate-manager-x", podWith(mesh, mesh), "", "no container is named manager"},
		{"of a pod that is gone", "", "quorate-manager-y", podWith(manager), "", `pods "quorate-manager-y" not found`},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := Defaults()
			o.AgentImage, o.PodName = c.told, c.in
			got, err := agentImage(t.Context(), fake.NewFakeClient(c.pod), o)
			if got != c.want || (c.err == "") != (err == nil) || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("got %q and error %v, want %q and %q", got, err, c.want, c.err)
			}
		})
	}
}

// Members run an image that exists. etcd's release notes name gcr.io/etcd-development/etcd as
// the primary registry and quay.io/coreos/etcd as the secondary one, with a v before the release.
func TestDefaultEtcdImageIsPublished(t *testing.T) {
	published := []string{"gcr.io/etcd-development/etcd:v3.6.16", "quay.io/coreos/etcd:v3.6.16"}
	if got := strings.ReplaceAll(Defaults().EtcdImage, "{version}", "3.6.16"); !slices.Contains(published, got) {
		t.Errorf("members run %s unless told otherwise, want one of %q", got, published)
	}
}
