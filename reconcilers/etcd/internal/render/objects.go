package render

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/store"
)

// JobAnnotation identifies the work that a seed pod, a staging pod or a check pod was created for.
const JobAnnotation = "quorate.dev/seed"

const defaultVolumeSize = "8Gi"

// StatefulSet runs the members. Only the controller restarts pods (OnDelete), so that it can check
// the quorum first, and Kubernetes never deletes a PVC. Pods start in parallel, because no member
// becomes ready before a quorum runs.
func StatefulSet(p Params, replicas int) *appsv1.StatefulSet {
	template := podTemplate(p)
	template.Annotations[TemplateHashAnnotation] = TemplateHash()
	return &appsv1.StatefulSet{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "StatefulSet"},
		ObjectMeta: p.Meta(p.StatefulSet()),
		Spec: appsv1.StatefulSetSpec{
			Replicas:             new(int32(replicas)),
			ServiceName:          p.PeerService(),
			Selector:             p.Selector(),
			PodManagementPolicy:  appsv1.ParallelPodManagement,
			UpdateStrategy:       appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
			RevisionHistoryLimit: new(int32(2)),
			PersistentVolumeClaimRetentionPolicy: &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{
				WhenDeleted: appsv1.RetainPersistentVolumeClaimRetentionPolicyType,
				WhenScaled:  appsv1.RetainPersistentVolumeClaimRetentionPolicyType,
			},
			Template:             template,
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{pvcTemplate(p.Names)},
		},
	}
}

// VolumeSize returns spec.storage.size, or its default.
func VolumeSize(e *v1alpha1.Etcd) resource.Quantity {
	return ptr.Deref(e.Spec.Storage.Size, resource.MustParse(defaultVolumeSize))
}

func pvcTemplate(n Names) corev1.PersistentVolumeClaim {
	pvc := corev1.PersistentVolumeClaim{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"},
		ObjectMeta: metav1.ObjectMeta{Name: DataVolume, Labels: n.Labels()},
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			StorageClassName: n.Etcd.Spec.Storage.Class,
			Resources:        corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: VolumeSize(n.Etcd)}},
		},
	}
	AddMetadata(&pvc.ObjectMeta, n, ptr.Deref(n.Etcd.Spec.Storage.PVCMetadata, v1alpha1.ExtraMetadata{}))
	return pvc
}

// AddMetadata adds labels and annotations from the spec. The controller's own labels take precedence, and
// its annotations cannot be set: one of them would turn off the object's protection.
func AddMetadata(to *metav1.ObjectMeta, n Names, extra v1alpha1.ExtraMetadata) {
	for key, value := range extra.Labels {
		if _, own := n.Labels()[key]; !own {
			metav1.SetMetaDataLabel(to, key, string(value))
		}
	}
	for key, value := range extra.Annotations {
		if !strings.HasPrefix(key, v1alpha1.Group+"/") {
			metav1.SetMetaDataAnnotation(to, key, string(value))
		}
	}
}

// PVC returns the PVC that the StatefulSet would create for an ordinal.
func PVC(n Names, ordinal int) *corev1.PersistentVolumeClaim {
	pvc := pvcTemplate(n)
	pvc.Namespace, pvc.Name = n.Etcd.Namespace, n.PVC(ordinal)
	return &pvc
}

// PeerService gives each pod a DNS name before the pod is ready, because members must find each
// other to become ready.
func PeerService(n Names) *corev1.Service {
	s := service(n, n.PeerService(), peerPortName, n.peerPort())
	s.Spec.ClusterIP, s.Spec.PublishNotReadyAddresses = corev1.ClusterIPNone, true
	return s
}

// ClientService leads to the ready members, which are those that serve linearizable reads.
func ClientService(n Names) *corev1.Service {
	s := service(n, n.ClientService(), clientPortName, n.clientPort())
	if settings := n.Etcd.Spec.Service; settings != nil {
		AddMetadata(&s.ObjectMeta, n, settings.ExtraMetadata)
		s.Spec.Type, s.Spec.LoadBalancerSourceRanges = corev1.ServiceType(settings.Type), settings.LoadBalancerSourceRanges
	}
	return s
}

func service(n Names, name, port string, number int32) *corev1.Service {
	return &corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: n.Meta(name),
		Spec: corev1.ServiceSpec{
			Selector: n.Labels(),
			Ports:    []corev1.ServicePort{{Name: port, Port: number, TargetPort: intstr.FromString(port)}},
		},
	}
}

// ServiceAccount is what members run as unless the spec names another one. It has no permissions.
func ServiceAccount(n Names) *corev1.ServiceAccount {
	return &corev1.ServiceAccount{
		TypeMeta:                     metav1.TypeMeta{APIVersion: "v1", Kind: "ServiceAccount"},
		ObjectMeta:                   n.Meta(n.serviceAccount()),
		AutomountServiceAccountToken: new(false),
	}
}

// PDB returns the PodDisruptionBudget. Without a quorum no pod is ready and any running pod may be
// needed to regain it, so unready pods can be evicted only while the budget is met. A cluster that
// has not formed has nothing to protect.
func PDB(n Names, minAvailable int) *policyv1.PodDisruptionBudget {
	unready := policyv1.IfHealthyBudget
	if n.Etcd.Status.ClusterID == "" {
		unready = policyv1.AlwaysAllow
	}
	return &policyv1.PodDisruptionBudget{
		TypeMeta:   metav1.TypeMeta{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"},
		ObjectMeta: n.Meta(n.Etcd.Name),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable: new(intstr.FromInt(minAvailable)), Selector: n.Selector(), UnhealthyPodEvictionPolicy: &unready,
		},
	}
}

// SeedPod returns the pod that builds a restored or recovered cluster on a PVC. It is scheduled like
// a member, but no Service and no PDB selects it. identity names the Secret that decrypts the
// snapshot, and is empty if the job has none.
func SeedPod(p Params, job seed.Job, pvc, identity string) *corev1.Pod {
	run := container(SeedContainer, p.AgentImage, "/quorate", seed.Role, dataDir, identityDir+"/"+v1alpha1.KeyIdentity, corev1.TerminationMessagePathDefault)
	run.Env = []corev1.EnvVar{{Name: seed.JobVariable, Value: string(mustJSON(job))}, agentAddress}
	// It opens the database as etcd does. By default it requests only as much as an agent, so it fits wherever a member would.
	run.Resources = p.resourcesWith(agentResources(p.podSettings()).Requests)
	run.VolumeMounts = []corev1.VolumeMount{{Name: DataVolume, MountPath: dataMount}}
	volumes := []corev1.Volume{{Name: DataVolume, VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: pvc}}}}
	if identity != "" {
		run.VolumeMounts = append(run.VolumeMounts, corev1.VolumeMount{Name: "identity", MountPath: identityDir, ReadOnly: true})
		volumes = append(volumes, corev1.Volume{Name: "identity", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: identity, Items: []corev1.KeyToPath{{Key: v1alpha1.KeyIdentity, Path: v1alpha1.KeyIdentity}}, DefaultMode: new(secretMode),
		}}})
	}
	template := podTemplate(p)
	pod := &corev1.Pod{ObjectMeta: p.Meta(p.SeedPod()), Spec: template.Spec}
	pod.Labels, pod.Annotations = template.Labels, template.Annotations
	pod.Labels[LabelName] = "etcd-seed"
	// While the members are stopped their nodes look idle, which invites an autoscaler to remove them.
	pod.Annotations["karpenter.sh/do-not-disrupt"] = "true"
	pod.Annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "false"
	pod.Spec.InitContainers, pod.Spec.Containers, pod.Spec.Volumes = nil, []corev1.Container{run}, volumes
	addReportTLS(&pod.Spec, p.Names)
	pod.Spec.RestartPolicy = corev1.RestartPolicyOnFailure
	// The members start as soon as the container has exited, while the pod may still exist. The scheduler of
	// Kubernetes 1.34 does not retry a pod for five minutes if another pod's anti-affinity has rejected it.
	pod.Spec.Affinity.PodAntiAffinity = nil
	return pod
}

// StoreCheckPod returns a seed pod that only opens the snapshot. It runs beside the members, so it has
// no volume, need not keep apart from them, and is as small as an agent. It keeps their node affinity,
// because other nodes may have other routes to the store.
func StoreCheckPod(p Params, link store.Link, identity string) *corev1.Pod {
	pod := SeedPod(p, seed.Job{Snapshot: &seed.Snapshot{Link: link}, CheckOnly: true}, "", identity)
	pod.Name = p.StoreCheckPod()
	pod.Spec.TopologySpreadConstraints = nil
	pod.Spec.Containers[0].Resources = agentResources(p.podSettings())
	pod.Spec.TerminationGracePeriodSeconds = new(int64(1)) // An injected sidecar must not hold on to quota that the seed pod needs.
	pod.Spec.Volumes, pod.Spec.Containers[0].VolumeMounts = pod.Spec.Volumes[1:], pod.Spec.Containers[0].VolumeMounts[1:]
	return pod
}

// StagingPod returns a seed pod that shares a running member's volume, and therefore its node. It bypasses
// the scheduler, so it preempts no pod. It requests as little as an agent, because the node may have no
// room for a second etcd, and so that the member gets the processor first.
func StagingPod(p Params, job seed.Job, ordinal int, node, seLinuxLevel, identity string) *corev1.Pod {
	pod := SeedPod(p, job, p.PVC(ordinal), identity)
	if seLinuxLevel != "" { // The runtime would relabel the volume with another level, and lock the member out of its files.
		pod.Spec.SecurityContext.SELinuxOptions = &corev1.SELinuxOptions{Level: seLinuxLevel}
	}
	if strings.HasPrefix(pod.Spec.PriorityClassName, "system-") { // The kubelet itself would preempt other pods for a critical one.
		pod.Spec.PriorityClassName = ""
	}
	pod.Name, pod.Spec.NodeName = p.StagingPod(ordinal), node
	pod.Spec.Affinity, pod.Spec.TopologySpreadConstraints, pod.Spec.NodeSelector = nil, nil, nil
	pod.Spec.RestartPolicy = corev1.RestartPolicyNever // A new container would delete data that the controller counts on.
	resources := &pod.Spec.Containers[0].Resources
	resources.Requests = agentResources(p.podSettings()).Requests
	for name, limit := range resources.Limits {
		if limit.Cmp(resources.Requests[name]) < 0 {
			resources.Requests[name] = limit
		}
	}
	return pod
}
