package external

import (
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// MaxDependencies is the limit of each list of objects in an ExternalEtcd's status.
const MaxDependencies = 64

// IsName is needed because Kubernetes does not check every name in a StatefulSet, and these become part of a match condition.
var IsName = regexp.MustCompile(`^[a-z0-9][-.a-z0-9]{0,252}$`).MatchString

// Dependencies lists the objects without which a new pod could not start, or could not find the other members.
func Dependencies(set *appsv1.StatefulSet) (all []string) {
	need := func(resource, name string, isOptional *bool) {
		if entry := resource + "/" + name; IsName(name) && (isOptional == nil || !*isOptional) && !slices.Contains(all, entry) {
			all = append(all, entry)
		}
	}
	pod := set.Spec.Template.Spec
	need("services", set.Spec.ServiceName, nil)
	need("serviceaccounts", pod.ServiceAccountName, new(pod.ServiceAccountName == "default"))
	for _, secret := range pod.ImagePullSecrets {
		need("secrets", secret.Name, nil)
	}
	for _, volume := range pod.Volumes {
		needVolume(need, volume)
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		needEnvironment(need, container)
	}
	return all[:min(len(all), MaxDependencies)]
}

func needVolume(need func(resource, name string, isOptional *bool), v corev1.Volume) {
	switch {
	case v.Secret != nil:
		need("secrets", v.Secret.SecretName, v.Secret.Optional)
	case v.ConfigMap != nil:
		need("configmaps", v.ConfigMap.Name, v.ConfigMap.Optional)
	case v.PersistentVolumeClaim != nil:
		need("persistentvolumeclaims", v.PersistentVolumeClaim.ClaimName, nil)
	case v.Projected != nil:
		for _, source := range v.Projected.Sources {
			if source.Secret != nil {
				need("secrets", source.Secret.Name, source.Secret.Optional)
			}
			if source.ConfigMap != nil {
				need("configmaps", source.ConfigMap.Name, source.ConfigMap.Optional)
			}
		}
	}
}

func needEnvironment(need func(resource, name string, isOptional *bool), container corev1.Container) {
	for _, source := range container.EnvFrom {
		if source.SecretRef != nil {
			need("secrets", source.SecretRef.Name, source.SecretRef.Optional)
		}
		if source.ConfigMapRef != nil {
			need("configmaps", source.ConfigMapRef.Name, source.ConfigMapRef.Optional)
		}
	}
	for _, variable := range container.Env {
		switch from := variable.ValueFrom; {
		case from == nil:
		case from.SecretKeyRef != nil:
			need("secrets", from.SecretKeyRef.Name, from.SecretKeyRef.Optional)
		case from.ConfigMapKeyRef != nil:
			need("configmaps", from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Optional)
		}
	}
}
