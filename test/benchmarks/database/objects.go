package database

import (
	"fmt"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type kind struct {
	apiVersion, name, prefix, manager string
	// percent is the kind's share of the keys.
	percent int
	create  func(*workload) metav1.Object
}

var kinds = []kind{
	{"v1", "Pod", "pods", "kube-controller-manager", 25, (*workload).newPod},
	{"apps/v1", "ReplicaSet", "replicasets", "kube-controller-manager", 15, (*workload).newReplicaSet},
	{"v1", "Event", "events", "kubelet", 30, (*workload).newEvent},
	{"v1", "ConfigMap", "configmaps", "helm", 9, (*workload).newConfigMap},
	{"v1", "Secret", "secrets", "helm", 9, (*workload).newSecret},
	{"example.com/v1", "Application", "example.com/applications", "application-controller", 9, (*workload).newApplication},
	{"coordination.k8s.io/v1", "Lease", "leases", "kubelet", 2, (*workload).newLease},
	{"v1", "Node", "minions", "kubelet", 1, (*workload).newNode},
}

// KubernetesObjects returns objects as an API server stores them. Each belongs to a random one of 2,000 workloads, so a compressor
// rarely finds a replica nearby.
func KubernetesObjects() Source {
	r, workloads := newRandom(), make([]*workload, 2000)
	for i := range workloads {
		workloads[i] = newWorkload(r)
	}
	var weighted []kind
	for _, k := range kinds {
		weighted = append(weighted, slices.Repeat([]kind{k}, k.percent)...)
	}
	return func() (string, []byte) {
		k, w := weighted[r.IntN(len(weighted))], workloads[r.IntN(len(workloads))]
		object := k.create(w)
		if w.fields[k.name] == nil {
			w.fields[k.name] = managedFields(k, object)
		}
		for i := range w.fields[k.name] {
			w.fields[k.name][i].Time = new(r.time())
		}
		object.SetManagedFields(w.fields[k.name])
		return path.Join("/registry", k.prefix, object.GetNamespace(), object.GetName()), encode(k, object)
	}
}

func (w *workload) newPod() metav1.Object {
	pod := &corev1.Pod{ObjectMeta: w.newOwnedMeta("ReplicaSet"), Spec: w.spec}
	pod.GenerateName, pod.Spec.NodeName = w.name+"-", w.nodeName()
	pod.Annotations = map[string]string{"checksum/config": w.hex(64)}
	host, address, started := w.address(), w.address(), pod.CreationTimestamp
	pod.Status = corev1.PodStatus{
		Phase: corev1.PodRunning, QOSClass: corev1.PodQOSBurstable, StartTime: &started,
		HostIP: host, HostIPs: []corev1.HostIP{{IP: host}}, PodIP: address, PodIPs: []corev1.PodIP{{IP: address}},
	}
	conditions := []corev1.PodConditionType{"PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"}
	for _, condition := range conditions {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: condition, Status: "True", LastTransitionTime: w.time()})
	}
	for _, c := range w.spec.Containers {
		repository, _, _ := strings.Cut(c.Image, ":")
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{
			Name: c.Name, Image: c.Image, ImageID: repository + "@sha256:" + w.imageDigest, ContainerID: "containerd://" + w.hex(64),
			Ready: true, RestartCount: w.Int32N(4), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}},
		})
	}
	return pod
}

func (w *workload) newReplicaSet() metav1.Object {
	replicas := w.Int32N(12)
	template := metav1.ObjectMeta{Labels: w.labels, Annotations: map[string]string{"checksum/config": w.hex(64)}}
	set := &appsv1.ReplicaSet{
		ObjectMeta: w.newOwnedMeta("Deployment"),
		Spec: appsv1.ReplicaSetSpec{
			Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: w.labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: template, Spec: w.spec},
		},
		Status: appsv1.ReplicaSetStatus{Replicas: replicas, ReadyReplicas: replicas, ObservedGeneration: w.Int64N(20)},
	}
	set.Annotations = map[string]string{"deployment.kubernetes.io/revision": fmt.Sprint(w.IntN(300))}
	return set
}

func (w *workload) newEvent() metav1.Object {
	pod, node, container := w.newMeta(), w.nodeName(), w.spec.Containers[w.IntN(len(w.spec.Containers))]
	event := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Name: pod.Name + "." + w.hex(16), Namespace: w.namespace, UID: w.uid(), CreationTimestamp: w.time()},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: "v1", Kind: "Pod", Namespace: w.namespace, Name: pod.Name, UID: pod.UID,
			ResourceVersion: fmt.Sprint(w.IntN(1e9)), FieldPath: "spec.containers{" + container.Name + "}",
		},
		Source: corev1.EventSource{Component: "kubelet", Host: node}, ReportingController: "kubelet", ReportingInstance: node,
		FirstTimestamp: w.time(), LastTimestamp: w.time(), Count: 1 + w.Int32N(9),
		Type: corev1.EventTypeNormal, Reason: w.oneOf("Pulled", "Created", "Started", "Unhealthy"),
	}
	switch event.Reason {
	case "Pulled":
		event.Message = fmt.Sprintf("Pulled image %q of %d bytes in %dms", container.Image, w.IntN(1e9), w.IntN(60_000))
	case "Unhealthy":
		event.Type, event.Message = corev1.EventTypeWarning, "Readiness probe failed: connection refused by "+w.address()
	default:
		event.Message = event.Reason + " container " + container.Name
	}
	return event
}

func (w *workload) newConfigMap() metav1.Object {
	var text strings.Builder
	for range 1 << w.IntN(7) {
		fmt.Fprintf(&text, "%s:\n", w.words(1, ""))
		for range w.between(2, 10) {
			fmt.Fprintf(&text, "  %s: %s\n", w.words(2, "_"), w.setting())
		}
	}
	return &corev1.ConfigMap{ObjectMeta: w.newMeta(), Data: map[string]string{"config.yaml": text.String()}}
}

// newSecret returns sizes from that of a password to that of a Helm release.
func (w *workload) newSecret() metav1.Object {
	value := w.bytes(w.between(32, 64) << w.IntN(9))
	return &corev1.Secret{ObjectMeta: w.newMeta(), Type: corev1.SecretTypeOpaque, Data: map[string][]byte{"value": value}}
}

// application is a custom resource like those of GitOps tools.
type application struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`

	Spec struct {
		Repository string          `json:"repository"`
		Revision   string          `json:"revision"`
		Parameters []corev1.EnvVar `json:"parameters"`
	} `json:"spec"`
	Status struct {
		Conditions []metav1.Condition       `json:"conditions"`
		Resources  []corev1.ObjectReference `json:"resources"`
	} `json:"status"`
}

func (w *workload) newApplication() metav1.Object {
	a := &application{TypeMeta: metav1.TypeMeta{APIVersion: "example.com/v1", Kind: "Application"}, ObjectMeta: w.newMeta()}
	a.Spec.Repository, a.Spec.Revision, a.Spec.Parameters = "https://git.example.com/"+w.name, w.hex(40), w.spec.Containers[0].Env
	for _, condition := range []string{"Ready", "Synced"} {
		a.Status.Conditions = append(a.Status.Conditions, metav1.Condition{
			Type: condition, Status: "True", Reason: "Succeeded", Message: "Applied revision " + a.Spec.Revision, LastTransitionTime: w.time(),
		})
	}
	for range w.between(2, 20) {
		a.Status.Resources = append(a.Status.Resources, corev1.ObjectReference{
			APIVersion: "v1", Kind: w.oneOf("Service", "ConfigMap", "Secret"), Namespace: w.namespace, Name: w.words(2, "-"), UID: w.uid(),
		})
	}
	return a
}

func (w *workload) newLease() metav1.Object {
	return &coordinationv1.Lease{ObjectMeta: w.newMeta(), Spec: coordinationv1.LeaseSpec{
		HolderIdentity: new(w.nodeName() + "_" + string(w.uid())), LeaseDurationSeconds: new(int32(40)),
		RenewTime: new(metav1.NewMicroTime(w.time().Time)),
	}}
}

func (w *workload) newNode() metav1.Object {
	node := &corev1.Node{ObjectMeta: w.newMeta(), Spec: corev1.NodeSpec{PodCIDR: w.address() + "/24", ProviderID: "example://" + w.hex(16)}}
	node.Namespace = ""
	node.Labels = map[string]string{corev1.LabelHostname: node.Name, corev1.LabelTopologyZone: w.oneOf("a", "b", "c")}
	node.Status = corev1.NodeStatus{
		Capacity: w.newResources(), Allocatable: w.newResources(),
		Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: w.address()}, {Type: corev1.NodeHostName, Address: node.Name}},
		NodeInfo:  corev1.NodeSystemInfo{MachineID: w.hex(32), SystemUUID: string(w.uid()), BootID: string(w.uid()), KubeletVersion: w.version()},
	}
	for _, condition := range []corev1.NodeConditionType{"MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"} {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{
			Type: condition, Status: "False", Reason: "No" + string(condition), LastHeartbeatTime: w.time(), LastTransitionTime: w.time(),
		})
	}
	for range w.between(10, 50) {
		repository := "registry.example.com/" + w.words(2, "/")
		node.Status.Images = append(node.Status.Images, corev1.ContainerImage{
			Names: []string{repository + "@sha256:" + w.hex(64), repository + ":" + w.version()}, SizeBytes: w.Int64N(1e9),
		})
	}
	return node
}
