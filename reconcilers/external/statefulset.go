package external

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// The limits of status.statefulSet.
const (
	maxClaimTemplates = 4
	maxDependencies   = 64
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
		c.set, c.object.Status.StatefulSet = set, describe(set, c.object.Spec.CredentialsRef.Name)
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
	case slices.ContainsFunc(set.Spec.VolumeClaimTemplates, func(t corev1.PersistentVolumeClaim) bool { return !isName(t.Name) }):
		return cause("has a volumeClaimTemplate whose name is invalid")
	}
	return v1alpha1.Problem{}
}

// isName is needed because Kubernetes does not check every name in a StatefulSet, and these become part of a match condition.
var isName = regexp.MustCompile(`^[a-z0-9][-.a-z0-9]{0,252}$`).MatchString

func describe(set *appsv1.StatefulSet, credentials string) *v1alpha1.ExternalStatefulSet {
	d := &v1alpha1.ExternalStatefulSet{
		Replicas: *set.Spec.Replicas, Selector: metav1.FormatLabelSelector(set.Spec.Selector), Dependencies: dependenciesOf(set, credentials),
	}
	persistent := map[string]bool{}
	for _, volume := range set.Spec.Template.Spec.Volumes {
		persistent[volume.Name] = volume.PersistentVolumeClaim != nil || volume.HostPath != nil
	}
	for _, template := range set.Spec.VolumeClaimTemplates {
		d.ClaimTemplates, persistent[template.Name] = append(d.ClaimTemplates, template.Name), true
	}
	d.Ephemeral = !slices.ContainsFunc(set.Spec.Template.Spec.Containers, func(container corev1.Container) bool {
		return slices.ContainsFunc(container.VolumeMounts, func(m corev1.VolumeMount) bool { return persistent[m.Name] && !m.ReadOnly })
	})
	return d
}

// replicasOf returns the names of the pods that a StatefulSet wants.
func replicasOf(set *appsv1.StatefulSet) (names []string) {
	start := cmp.Or(set.Spec.Ordinals, &appsv1.StatefulSetOrdinals{}).Start
	for i := range *set.Spec.Replicas {
		names = append(names, fmt.Sprintf("%s-%d", set.Name, start+i))
	}
	return names
}

// dependenciesOf lists the objects without which a new pod could not start, or could not find the other members.
// It adds the Secret of the credentials, without which the pods would lose their protection.
func dependenciesOf(set *appsv1.StatefulSet, credentials string) (all []string) {
	need := func(resource, name string, isOptional *bool) {
		if entry := resource + "/" + name; isName(name) && (isOptional == nil || !*isOptional) && !slices.Contains(all, entry) {
			all = append(all, entry)
		}
	}
	pod := set.Spec.Template.Spec
	need("services", set.Spec.ServiceName, nil)
	need("secrets", credentials, nil)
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
	return all[:min(len(all), maxDependencies)]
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

var (
	clientURLs    = regexp.MustCompile(`(?i)(?:listen|advertise)[-_]client[-_]urls["']?[= ]["']?([^\s"',]+)`)
	portOfURL     = regexp.MustCompile(`:([0-9]{1,5})$`)
	clusterDomain = regexp.MustCompile(`\.svc((?:\.[a-z0-9][-a-z0-9]*)*)[:\s"']`)
)

// clientURL returns where a pod serves clients, and the host of that URL. It reads etcd's flags and variables as far as the pod spells
// them out, and otherwise assumes the defaults. The host is not looked up, so it matters only for the certificate.
func clientURL(pod *corev1.Pod, hasCertificates bool) (url, host string) {
	var text strings.Builder
	var namedPort string
	for _, container := range pod.Spec.Containers {
		text.WriteString(strings.Join(slices.Concat(container.Command, container.Args), " ") + "\n")
		for _, variable := range container.Env {
			text.WriteString(variable.Name + "=" + variable.Value + "\n")
		}
		if i := slices.IndexFunc(container.Ports, func(p corev1.ContainerPort) bool { return strings.Contains(p.Name, "client") }); i >= 0 {
			namedPort = cmp.Or(namedPort, strconv.Itoa(int(container.Ports[i].ContainerPort)))
		}
	}
	scheme, port, domain := "http", cmp.Or(namedPort, "2379"), ""
	configured := clientURLs.FindStringSubmatch(text.String())
	if hasCertificates || configured != nil && strings.HasPrefix(configured[1], "https://") {
		scheme, domain = "https", ".cluster.local"
		if found := clusterDomain.FindStringSubmatch(text.String()); found != nil && len(found[1]) < 100 {
			domain = found[1]
		}
	}
	if configured != nil && portOfURL.MatchString(configured[1]) {
		port = portOfURL.FindStringSubmatch(configured[1])[1]
	}
	host = strings.Join(slices.DeleteFunc([]string{pod.Name, pod.Spec.Subdomain, pod.Namespace, "svc"}, func(s string) bool { return s == "" }), ".")
	return scheme + "://" + host + domain + ":" + port, host + domain
}
