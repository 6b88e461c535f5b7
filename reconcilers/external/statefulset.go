package external

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// The limits of status.statefulSet.
const (
	maxClaimTemplates = 4
	maxSelector       = 4096
)

// readStatefulSet goes on with the recorded selector if the StatefulSet is missing, because its pods may have been orphaned.
func (c *check) readStatefulSet(ctx context.Context) error {
	key := client.ObjectKey{Namespace: c.object.Namespace, Name: c.object.Spec.StatefulSetRef.Name}
	set, err := cycle.Get[appsv1.StatefulSet](ctx, c.reconciler.Live, key)
	if err != nil {
		return err
	}
	if c.unusable = problemOfStatefulSet(key, set); c.unusable.Cause == "" {
		c.set = set
		c.surroundings = c.readSurroundings(ctx)
		c.object.Status.StatefulSet = c.describe()
	}
	if c.object.Status.StatefulSet == nil {
		return nil
	}
	selector, err := labels.Parse(c.object.Status.StatefulSet.Selector)
	if err != nil {
		return fmt.Errorf("parse the selector: %w", err)
	}
	var pods corev1.PodList
	err = c.reconciler.Live.List(ctx, &pods, client.InNamespace(key.Namespace), client.MatchingLabelsSelector{Selector: selector})
	if err != nil {
		return fmt.Errorf("list the pods: %w", err)
	}
	c.pods = slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return !external.HasPod(c.object, pod.Name) })
	c.pods = c.pods[:min(len(c.pods), v1alpha1.MaxExternalMembers)]
	return nil
}

func problemOfStatefulSet(key client.ObjectKey, set *appsv1.StatefulSet) v1alpha1.Problem {
	cause := func(text string) v1alpha1.Problem {
		return v1alpha1.Problem{Cause: "StatefulSet " + key.Name + " " + text + "."}
	}
	switch {
	case set == nil:
		p := cause("does not exist")
		p.Steps = conditions.Run("Delete this ExternalEtcd if its etcd was uninstalled or has another name. To list the names, run",
			shell.Command("kubectl", "get", "-n", key.Namespace, "statefulsets"))
		return p
	case set.Labels["app.kubernetes.io/managed-by"] == "quorate":
		return cause("belongs to an Etcd, which protects it already")
	case *set.Spec.Replicas > v1alpha1.MaxExternalMembers:
		return cause(fmt.Sprintf("has more than %d replicas", v1alpha1.MaxExternalMembers))
	case len(set.Spec.VolumeClaimTemplates) > maxClaimTemplates:
		return cause(fmt.Sprintf("has more than %d volumeClaimTemplates", maxClaimTemplates))
	case len(metav1.FormatLabelSelector(set.Spec.Selector)) > maxSelector:
		return cause(fmt.Sprintf("has a selector of more than %d bytes", maxSelector))
	case slices.ContainsFunc(set.Spec.VolumeClaimTemplates, func(t corev1.PersistentVolumeClaim) bool { return !external.IsName(t.Name) }):
		return cause("has a volumeClaimTemplate whose name is invalid")
	}
	return v1alpha1.Problem{}
}

// describe adds the Secrets of the credentials to the dependencies, because the manager would be blind without them.
func (c *check) describe() *v1alpha1.ExternalStatefulSet {
	set, before := c.set, cmp.Or(c.object.Status.StatefulSet, &v1alpha1.ExternalStatefulSet{})
	d := &v1alpha1.ExternalStatefulSet{
		Replicas: *set.Spec.Replicas, Selector: metav1.FormatLabelSelector(set.Spec.Selector), Ephemeral: startup.IsEphemeral(set),
		Companions: before.Companions,
	}
	for _, template := range set.Spec.VolumeClaimTemplates {
		d.ClaimTemplates = append(d.ClaimTemplates, template.Name)
	}
	if c.surroundings != nil {
		d.Companions = c.surroundings.companions
	}
	entries := c.surroundings.clientServices(set.Spec.ServiceName, before.Dependencies)
	for _, secret := range []v1alpha1.LocalRef{c.object.Spec.CredentialsRef, c.object.Spec.CARef} {
		if secret.Name != "" {
			entries = append(entries, "secrets/"+secret.Name)
		}
	}
	entries = append(entries, external.Dependencies(set)...)
	d.Dependencies = slices.Compact(slices.Sorted(slices.Values(entries[:min(len(entries), external.MaxDependencies)])))
	return d
}

// wantedPods returns the names of the replicas, or those of the orphaned pods.
func (c *check) wantedPods() (names []string) {
	if c.set != nil {
		return members.PodNames(c.set)
	}
	for _, m := range c.object.Status.Members {
		if m.Pod != "" {
			names = append(names, m.Pod)
		}
	}
	return names
}

func (c *check) readPVCs(ctx context.Context) error {
	pods := c.wantedPods()
	for _, pod := range c.pods {
		pods = append(pods, pod.Name)
	}
	for _, name := range external.KnownPVCs(c.object, pods...) {
		pvc, err := cycle.Get[corev1.PersistentVolumeClaim](ctx, c.reconciler.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name})
		if err != nil {
			return err
		}
		if pvc != nil {
			c.pvcs = append(c.pvcs, pvc)
		}
	}
	return nil
}
