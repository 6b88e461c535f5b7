package startup

import (
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// IsEphemeral reports whether a member loses its data with its pod, because etcd's data directory or its WAL directory is neither on a
// PVC nor on a hostPath volume.
func IsEphemeral(set *appsv1.StatefulSet) bool {
	s := OfTemplate(set, set.Name+"-0")
	if mount, isVisible := s.MountOf("wal-dir"); isVisible && !isPersistent(set, mount) {
		return true
	}
	if mount, isVisible := s.MountOf("data-dir"); isVisible {
		return !isPersistent(set, mount)
	}
	// A volume for each pod is there for the data. A volume that all pods share may as well be for snapshots.
	var hasPersistent, hasEmptyDir bool
	for _, mount := range s.Container.VolumeMounts {
		switch {
		case mount.ReadOnly:
		case isClaimTemplate(set, mount.Name):
			return false
		case isPersistent(set, mount):
			hasPersistent = true
		case path.Clean(mount.MountPath) != "/tmp":
			volume := volumeOf(set, mount)
			hasEmptyDir = hasEmptyDir || volume.EmptyDir != nil || volume.Ephemeral != nil
		}
	}
	return hasEmptyDir || !hasPersistent
}

// MountOf returns the mount that has the directory or the file of a setting. It has no name if that is in the container's own file system.
func (s Start) MountOf(flag string) (mount corev1.VolumeMount, isVisible bool) {
	setting := s.Settings[flag]
	file := setting.Value
	if file != "" && !path.IsAbs(file) && setting.IsResolved() {
		file = path.Join(s.Container.WorkingDir, file)
	}
	if !path.IsAbs(file) {
		return mount, false
	}
	longest := 0
	for _, m := range s.Container.VolumeMounts {
		prefix := strings.TrimSuffix(path.Join("/", m.MountPath), "/") + "/"
		if strings.HasPrefix(path.Clean(file)+"/", prefix) && len(prefix) > longest {
			mount, longest = m, len(prefix)
		}
	}
	return mount, longest > 0 || setting.IsResolved()
}

func isPersistent(set *appsv1.StatefulSet, mount corev1.VolumeMount) bool {
	volume := volumeOf(set, mount)
	return isClaimTemplate(set, mount.Name) || volume.PersistentVolumeClaim != nil || volume.HostPath != nil
}

func isClaimTemplate(set *appsv1.StatefulSet, name string) bool {
	return slices.ContainsFunc(set.Spec.VolumeClaimTemplates, func(t corev1.PersistentVolumeClaim) bool { return t.Name == name })
}

func volumeOf(set *appsv1.StatefulSet, mount corev1.VolumeMount) corev1.Volume {
	for _, volume := range set.Spec.Template.Spec.Volumes {
		if volume.Name == mount.Name {
			return volume
		}
	}
	return corev1.Volume{}
}
