package restoring

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// agentDirectories belong to the kubelet, the container runtime and the network plugins, which fill them again. The storagePlaces say
// what is data in those of Longhorn and Rook.
var agentDirectories = []string{
	"/var/lib/kubelet", "/var/lib/containerd", "/var/lib/etcd", "/var/lib/cni", "/var/lib/calico", "/var/system", "/var/lock",
	"/opt/cni", "/opt/containerd", "/var/lib/longhorn", "/var/lib/rook",
}

// nodeDirectories are those that only a pod which works on the node itself needs, beside the agentDirectories.
var nodeDirectories = []string{"/proc", "/sys", "/dev", "/run", "/var/run", "/var/log", "/lib/modules", "/usr/lib/modules", "/etc/cni"}

// HostPathsOf returns the hostPath volumes of a pod in which an application may keep data. A node agent has none: it is the pod of a
// DaemonSet that also mounts parts of the node's system, and it has to start on an empty node anyway.
func HostPathsOf(pod *corev1.PodSpec, isOfDaemonSet bool) (paths []string) {
	for _, volume := range pod.Volumes {
		if volume.HostPath == nil {
			continue
		}
		for _, at := range mountedPaths(pod, volume) {
			isOfSystem := at == "/" || isUnder(at, agentDirectories...) || isUnder(at, nodeDirectories...)
			if isOfSystem && isOfDaemonSet {
				return nil
			}
			if !isOfSystem {
				paths = append(paths, at)
			}
		}
	}
	return paths
}

// mountedPaths returns the paths on the node that the containers mount from a hostPath volume.
func mountedPaths(pod *corev1.PodSpec, volume corev1.Volume) (paths []string) {
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, mount := range container.VolumeMounts {
			if mount.Name == volume.Name {
				fixed, _, _ := strings.Cut(mount.SubPathExpr, "$")
				fixed, _ = path.Split(fixed)
				paths = append(paths, path.Join(volume.HostPath.Path, mount.SubPath, fixed))
			}
		}
	}
	return paths
}
