package restoring

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func podWithHostPaths(paths ...string) *corev1.PodSpec {
	pod := &corev1.PodSpec{Containers: make([]corev1.Container, 1)}
	for _, at := range paths {
		source := corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: at}}
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: at, VolumeSource: source})
		pod.Containers[0].VolumeMounts = append(pod.Containers[0].VolumeMounts, corev1.VolumeMount{Name: at})
	}
	return pod
}

func TestHostPathsOf(t *testing.T) {
	withSubPath := podWithHostPaths("/var")
	withSubPath.Containers[0].VolumeMounts[0].SubPathExpr = "shop/$(POD_NAME)"
	for name, c := range map[string]struct {
		pod           *corev1.PodSpec
		isOfDaemonSet bool
		want          []string
	}{
		"a database":                  {podWithHostPaths("/var/lib/shop"), false, []string{"/var/lib/shop"}},
		"a database that reads /proc": {podWithHostPaths("/proc", "/var/lib/shop"), false, []string{"/var/lib/shop"}},
		"a database on every node":    {podWithHostPaths("/var/lib/shop"), true, []string{"/var/lib/shop"}},
		"a directory for each pod":    {withSubPath, false, []string{"/var/shop"}},
		"a network plugin":            {podWithHostPaths("/run/flannel", "/opt/cni/bin", "/etc/cni/net.d"), true, nil},
		"a log collector":             {podWithHostPaths("/var/lib/collector", "/var/log"), true, nil},
		"a CSI controller":            {podWithHostPaths("/var/lib/kubelet/plugins/csi"), false, nil},
	} {
		if got := HostPathsOf(c.pod, c.isOfDaemonSet); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
