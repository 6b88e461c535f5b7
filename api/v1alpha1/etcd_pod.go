package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
)

// PodSettings configures the scheduling, resources and metadata of the
// member pods. A change triggers a rolling update, which restarts one pod at
// a time and only while the cluster keeps quorum.
type PodSettings struct {
	// labels are added to the pods. The controller's own labels take precedence.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Labels map[string]LabelValue `json:"labels,omitempty"`
	// annotations are added to the pods, except those that begin with quorate.dev/.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Annotations map[string]AnnotationValue `json:"annotations,omitempty"`
	// resources are the requests and limits of the etcd container. CPU without a
	// request or a limit gets a request of 100m, and memory one of 256Mi, unless
	// the condition RequestsOmitted says why not. There is no default limit,
	// because a limit that is too low kills etcd under load. If the namespace
	// has a ResourceQuota on limits, set them here or with a LimitRange.
	// +optional
	Resources *PodResources `json:"resources,omitempty"`
	// agentResources are the requests and limits of the agent containers that
	// run next to etcd. Requests default to 10m CPU and 32Mi of memory, and
	// limits to 500m CPU and 256Mi of memory.
	// +optional
	AgentResources *PodResources `json:"agentResources,omitempty"`
	// nodeSelector restricts the pods to nodes that have these labels.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	NodeSelector map[string]LabelValue `json:"nodeSelector,omitempty"`
	// tolerations are the tolerations of the member pods, at most 16.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Tolerations []Toleration `json:"tolerations,omitempty"`
	// spread is how members are distributed. Node places them on different
	// nodes. Zone also spreads them across zones as evenly as possible, and
	// behaves like Node if the nodes have no zone. Defaults to Node.
	// +optional
	// +kubebuilder:default=Node
	Spread Spread `json:"spread,omitempty"`
	// antiAffinity controls whether members can share a node. With Required,
	// each member needs its own node. With Preferred, members share a node if no
	// other node fits, so losing that node can break quorum. Use Preferred only
	// for development, such as on a single-node cluster. Defaults to Required.
	// +optional
	AntiAffinity AntiAffinity `json:"antiAffinity,omitempty"`
	// nodeAffinity restricts the pods to nodes, or prefers some nodes.
	// +optional
	NodeAffinity *NodeAffinity `json:"nodeAffinity,omitempty"`
	// topologySpreadConstraints spread the members over zones, racks or other
	// domains. One for the zone replaces that of spread. At most 4.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	TopologySpreadConstraints []TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`
	// securityContext sets the user and the groups of the pods.
	// +optional
	SecurityContext *SecurityContext `json:"securityContext,omitempty"`
	// priorityClassName is the PriorityClass of the pods. Defaults to
	// quorate-etcd, which preempts no other pod, unless the condition
	// PriorityOmitted says why not.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	PriorityClassName string `json:"priorityClassName,omitempty"`
	// serviceAccountName is the ServiceAccount that the pods run as. By default,
	// the controller creates one that has no permissions.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
	// imagePullSecrets names the Secrets used to pull the pods' images, at most
	// 8.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=8
	ImagePullSecrets []LocalRef `json:"imagePullSecrets,omitempty"`
	// terminationGracePeriodSeconds is how long etcd has to shut down, from 1 to
	// 600 seconds. Defaults to 30.
	// +optional
	// +kubebuilder:default=30
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=600
	TerminationGracePeriodSeconds *int64 `json:"terminationGracePeriodSeconds,omitempty"`
}

// SecurityContext sets the IDs of the member pods, which never run as root.
type SecurityContext struct {
	// runAsUser is the user ID. Defaults to 65532.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=2147483647
	RunAsUser *int64 `json:"runAsUser,omitempty"`
	// runAsGroup is the group ID. Defaults to the user ID.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=2147483647
	RunAsGroup *int64 `json:"runAsGroup,omitempty"`
	// fsGroup is the group that owns the volumes. Defaults to the user ID.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=2147483647
	FSGroup *int64 `json:"fsGroup,omitempty"`
	// assignedByPlatform turns off the defaults of the other fields, so that a
	// platform such as OpenShift can assign the IDs.
	// +optional
	AssignedByPlatform bool `json:"assignedByPlatform,omitempty"`
}

// LabelValue is the value of a label.
// +kubebuilder:validation:MaxLength=63
type LabelValue string

// AnnotationValue is the value of an annotation.
// +kubebuilder:validation:MaxLength=4096
type AnnotationValue string

// Spread is how members are distributed across nodes and zones.
// +kubebuilder:validation:Enum=Node;Zone
type Spread string

const (
	// SpreadNode places members on different nodes.
	SpreadNode Spread = "Node"
	// SpreadZone places members on different nodes, and spreads them across zones as evenly as
	// possible.
	SpreadZone Spread = "Zone"
)

// AntiAffinity controls whether members can share a node.
// +kubebuilder:validation:Enum=Required;Preferred
type AntiAffinity string

const (
	// AntiAffinityRequired gives each member its own node.
	AntiAffinityRequired AntiAffinity = "Required"
	// AntiAffinityPreferred lets members share a node if no other node fits.
	AntiAffinityPreferred AntiAffinity = "Preferred"
)

// PodResources are a container's requests and limits.
type PodResources struct {
	// requests are the resources reserved for the container.
	// +optional
	Requests *ComputeResources `json:"requests,omitempty"`
	// limits are the maximum resources that the container can use.
	// +optional
	Limits *ComputeResources `json:"limits,omitempty"`
}

// ComputeResources are amounts of CPU and memory.
type ComputeResources struct {
	// cpu is a number of cores, such as 500m or 2.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	CPU *resource.Quantity `json:"cpu,omitempty"`
	// memory is a number of bytes, such as 512Mi.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Memory *resource.Quantity `json:"memory,omitempty"`
}

// Toleration allows the pods to run on nodes with a matching taint. Its
// fields have the same meaning as in a Pod.
type Toleration struct {
	// key is the taint key to match. An empty key with the operator Exists
	// matches all keys.
	// +optional
	// +kubebuilder:validation:MaxLength=316
	Key string `json:"key,omitempty"`
	// operator is Exists or Equal. Defaults to Equal.
	// +optional
	// +kubebuilder:validation:Enum=Exists;Equal
	Operator string `json:"operator,omitempty"`
	// value is the taint value to match if the operator is Equal.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Value string `json:"value,omitempty"`
	// effect is the taint effect to match. If unset, all effects match.
	// +optional
	// +kubebuilder:validation:Enum=NoSchedule;PreferNoSchedule;NoExecute
	Effect string `json:"effect,omitempty"`
	// tolerationSeconds is how many seconds a NoExecute taint is tolerated. If
	// unset, it is tolerated forever.
	// +optional
	// +kubebuilder:validation:Minimum=0
	TolerationSeconds *int64 `json:"tolerationSeconds,omitempty"`
}
