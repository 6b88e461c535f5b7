package database

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// workload is what the objects of one application have in common.
type workload struct {
	random
	name, namespace, imageDigest string
	owner                        types.UID
	labels                       map[string]string
	spec                         corev1.PodSpec
	// fields has the managedFields of each kind, which take longer to compute than the object.
	fields map[string][]metav1.ManagedFieldsEntry
}

func newWorkload(r random) *workload {
	w := &workload{
		random: r, name: r.words(2, "-"), namespace: r.words(1, "") + r.oneOf("-prod", "-staging", "-dev"),
		imageDigest: r.hex(64), owner: r.uid(), fields: map[string][]metav1.ManagedFieldsEntry{},
	}
	w.labels = map[string]string{"app.kubernetes.io/name": w.name, "app.kubernetes.io/version": r.version()}
	for range r.IntN(5) {
		w.labels["example.com/"+r.words(1, "")] = r.words(2, "-")
	}
	w.spec = corev1.PodSpec{
		ServiceAccountName: w.name, DeprecatedServiceAccount: w.name, RestartPolicy: corev1.RestartPolicyAlways,
		DNSPolicy: corev1.DNSClusterFirst, SchedulerName: corev1.DefaultSchedulerName, TerminationGracePeriodSeconds: new(int64(30)),
		SecurityContext: &corev1.PodSecurityContext{RunAsNonRoot: new(true), RunAsUser: new(r.Int64N(65536))},
	}
	for _, taint := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		w.spec.Tolerations = append(w.spec.Tolerations, corev1.Toleration{
			Key: taint, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300)),
		})
	}
	for range r.between(1, 4) {
		secret := &corev1.SecretVolumeSource{SecretName: w.name + "-" + r.hex(10), DefaultMode: new(int32(0o644))}
		w.spec.Volumes = append(w.spec.Volumes, corev1.Volume{Name: r.words(2, "-"), VolumeSource: corev1.VolumeSource{Secret: secret}})
	}
	for range r.between(1, 3) {
		w.spec.Containers = append(w.spec.Containers, w.newContainer())
	}
	return w
}

func (w *workload) newContainer() corev1.Container {
	port := int32(w.between(3000, 9999))
	c := corev1.Container{
		Name: w.words(2, "-"), Image: "registry.example.com/" + w.words(2, "/") + ":" + w.version(), ImagePullPolicy: corev1.PullIfNotPresent,
		Ports:     []corev1.ContainerPort{{Name: w.oneOf("http", "grpc", "metrics"), ContainerPort: port, Protocol: corev1.ProtocolTCP}},
		Resources: corev1.ResourceRequirements{Requests: w.newResources()},

		TerminationMessagePath: corev1.TerminationMessagePathDefault, TerminationMessagePolicy: corev1.TerminationMessageReadFile,
	}
	if w.IntN(3) > 0 {
		get := &corev1.HTTPGetAction{Path: w.oneOf("/healthz", "/ready", "/status"), Port: intstr.FromInt32(port), Scheme: corev1.URISchemeHTTP}
		c.ReadinessProbe = &corev1.Probe{
			ProbeHandler: corev1.ProbeHandler{HTTPGet: get}, TimeoutSeconds: 1, PeriodSeconds: 10, SuccessThreshold: 1, FailureThreshold: 3,
		}
	}
	for range w.IntN(6) {
		c.Args = append(c.Args, "--"+w.words(2, "-")+"="+w.setting())
	}
	for range w.IntN(16) {
		c.Env = append(c.Env, corev1.EnvVar{Name: strings.ToUpper(w.words(w.between(2, 3), "_")), Value: w.setting()})
	}
	for _, volume := range w.spec.Volumes {
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: volume.Name, MountPath: "/etc/" + w.words(2, "/"), ReadOnly: true})
	}
	return c
}

func (w *workload) newResources() corev1.ResourceList {
	return corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewMilliQuantity(int64(w.between(1, 80))*50, resource.DecimalSI),
		corev1.ResourceMemory: *resource.NewQuantity(int64(w.between(1, 128))<<26, resource.BinarySI),
	}
}

// newMeta returns the metadata of a new object. The random part of its name is long enough to be unique.
func (w *workload) newMeta() metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: w.name + "-" + w.hex(14), Namespace: w.namespace, UID: w.uid(), CreationTimestamp: w.time(), Labels: w.labels,
	}
}

func (w *workload) newOwnedMeta(ownerKind string) metav1.ObjectMeta {
	meta := w.newMeta()
	meta.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: ownerKind, Name: w.name, UID: w.owner, Controller: new(true), BlockOwnerDeletion: new(true)},
	}
	return meta
}
