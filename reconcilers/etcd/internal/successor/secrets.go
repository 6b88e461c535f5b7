package successor

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/reconcilers/cycle"
)

// requirement is a Secret without which the kubelet does not start a pod, and the keys that it must have.
type requirement struct {
	secret string
	keys   []string
}

func (c *Checker) checkSecrets(ctx context.Context, next Successor) error {
	for _, required := range requiredSecrets(next.Pod, c.State.Pod(next.Ordinal)) {
		secret, err := cycle.Get[corev1.Secret](ctx, c.Live, c.State.Names.Key(required.secret))
		switch {
		case err != nil:
			return err
		case secret == nil:
			return fmt.Errorf("pod %s requires Secret %s, which does not exist", next.Pod.Name, required.secret)
		}
		for _, key := range required.keys {
			if _, ok := secret.Data[key]; !ok {
				return fmt.Errorf("pod %s requires the key %s in Secret %s, which is missing", next.Pod.Name, key, required.secret)
			}
		}
	}
	return nil
}

// requiredSecrets includes the image pull Secrets only if the pod has an image that its predecessor
// lacks. The kubelet ignores a missing one unless a pull fails.
func requiredSecrets(pod, old *corev1.Pod) (out []requirement) {
	add := func(secret string, optional *bool, items ...corev1.KeyToPath) {
		if ptr.Deref(optional, false) {
			return
		}
		required := requirement{secret: secret}
		for _, item := range items {
			required.keys = append(required.keys, item.Key)
		}
		out = append(out, required)
	}
	for _, v := range pod.Spec.Volumes {
		if s := v.Secret; s != nil {
			add(s.SecretName, s.Optional, s.Items...)
		}
		for _, source := range ptr.Deref(v.Projected, corev1.ProjectedVolumeSource{}).Sources {
			if s := source.Secret; s != nil {
				add(s.Name, s.Optional, s.Items...)
			}
		}
	}
	pulls := false
	for _, c := range containersOf(pod) {
		pulls = pulls || !slices.ContainsFunc(containersOf(old), func(before corev1.Container) bool { return before.Image == c.Image })
		for _, from := range c.EnvFrom {
			if s := from.SecretRef; s != nil {
				add(s.Name, s.Optional)
			}
		}
		for _, variable := range c.Env {
			if s := ptr.Deref(variable.ValueFrom, corev1.EnvVarSource{}).SecretKeyRef; s != nil {
				add(s.Name, s.Optional, corev1.KeyToPath{Key: s.Key})
			}
		}
	}
	for _, s := range pod.Spec.ImagePullSecrets {
		add(s.Name, new(!pulls))
	}
	return out
}

func containersOf(pod *corev1.Pod) []corev1.Container {
	if pod == nil {
		return nil
	}
	return slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
}
