package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Etcd is an etcd cluster that runs as a StatefulSet. To resize it, edit
// spec.replicas or use `kubectl scale`. The controller adds and removes
// members one at a time, and only while the cluster keeps quorum.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=etcds,singular=etcd,shortName=qe,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector
// +kubebuilder:printcolumn:name="Desired",type=integer,JSONPath=`.spec.replicas`,description="The desired number of members"
// +kubebuilder:printcolumn:name="Current",type=integer,JSONPath=`.status.replicas`,description="The replica count of the StatefulSet"
// +kubebuilder:printcolumn:name="Quorate",type=string,JSONPath=`.status.conditions[?(@.type=="Quorate")].status`,description="Whether enough voters are healthy to commit writes"
// +kubebuilder:printcolumn:name="Operation",type=string,JSONPath=`.status.conditions[?(@.type=="ScaleOperationInProgress")].reason`,description="The membership change in progress"
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.lastOperation.state`,description="The result of the last reconcile"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the cluster matches its spec"
// +kubebuilder:printcolumn:name="Waiting For",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Stalled")].message`,description="The problem that blocks progress"
// +kubebuilder:printcolumn:name="Cluster ID",type=string,priority=1,JSONPath=`.status.clusterID`,description="The etcd cluster ID"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`,description="The reason of the Ready condition"
// +kubebuilder:printcolumn:name="Size",type=string,JSONPath=`.status.space.size`,description="The size of the largest database file"
// +kubebuilder:printcolumn:name="Quota",type=string,JSONPath=`.status.space.quota`,description="The database size at which etcd rejects writes"
// +kubebuilder:printcolumn:name="In Use",type=string,priority=1,JSONPath=`.status.space.inUse`,description="The part of the database that defragmentation would not free"
// +kubebuilder:printcolumn:name="Version",type=string,priority=1,JSONPath=`.status.version`,description="The etcd version"
type Etcd struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the cluster.
	// +required
	Spec EtcdSpec `json:"spec"`
	// status is the observed state of the cluster. Read-only.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status EtcdStatus `json:"status,omitzero"`
}

// EtcdSpec is the desired state of an Etcd.
type EtcdSpec struct {
	// replicas is the number of members, from 0 to 9. It has no default, so that
	// omitting it can never resize a cluster. Use an odd number: an even number
	// tolerates no more failures than the odd number below it. Setting it to 0
	// hibernates the cluster: all pods stop, and the PVCs and the membership are
	// kept. A hibernated cluster can resume only at its previous size.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9
	Replicas *int32 `json:"replicas,omitempty"`
	// storage configures the persistent volume of each member.
	// +optional
	// +kubebuilder:default={}
	Storage StorageSpec `json:"storage,omitzero"`
	// etcd configures etcd itself. All of its fields are optional.
	// +optional
	Etcd *EtcdConfig `json:"etcd,omitempty"`
	// progressDeadlineSeconds is how long the controller waits for progress,
	// from 30 to 86400 seconds. Defaults to 600. After the deadline, a
	// membership change keeps retrying and the Stalled condition reports the
	// cause. The deadline also ends other waits. Hibernation or a scale-in
	// proceeds without its snapshot, unless the EtcdBackup sets holdChanges or a
	// version change waits too. A deleted Etcd that shares an unreachable cluster
	// leaves its members in that cluster's member list. An EtcdOperation is
	// paused if its object store is still unreachable, its safety snapshot has
	// not started or its seed pod is still Pending. A member that is still
	// unhealthy is repaired; see autoRepair.
	// +optional
	// +kubebuilder:default=600
	// +kubebuilder:validation:Minimum=30
	// +kubebuilder:validation:Maximum=86400
	ProgressDeadlineSeconds *int32 `json:"progressDeadlineSeconds,omitempty"`
	// pod configures the scheduling, resources and metadata of the member pods.
	// +optional
	Pod *PodSettings `json:"pod,omitempty"`
	// deletionProtection rejects requests to delete this Etcd or its namespace.
	// If it is unset, the Etcd is protected once it has formed a cluster, which
	// status.clusterID shows. If it is true, the Etcd is protected from its
	// creation. Set it to false before you delete the Etcd.
	// +optional
	DeletionProtection *bool `json:"deletionProtection,omitempty"`
	// autoRepair lets the controller repair a member that stays unhealthy while
	// the others have a quorum. It restarts a member that hangs, and replaces a
	// member whose data is damaged or wrong, or whose Node no longer exists.
	// Defaults to true. If it is false, the status gives the command instead. A
	// member whose volume is empty is replaced in either case.
	// +optional
	AutoRepair *bool `json:"autoRepair,omitempty"`
	// paused stops the controller from changing the members and their objects.
	// The status is still updated, and backups continue. A deletion of the Etcd
	// or a running EtcdOperation still finishes, and new EtcdOperations are
	// refused.
	// +optional
	Paused bool `json:"paused,omitempty"`
	// networkPolicy creates a NetworkPolicy that admits only the members, the
	// manager and the listed clients to the member pods. Removing the field
	// deletes the NetworkPolicy.
	// +optional
	NetworkPolicy *NetworkPolicy `json:"networkPolicy,omitempty"`
	// service configures the client Service.
	// +optional
	Service *ServiceSettings `json:"service,omitempty"`
	// podDisruptionBudget controls whether the Etcd has a PodDisruptionBudget.
	// UnlessSingleMember lets the node of an Etcd with one member drain, which
	// makes that Etcd unavailable meanwhile. With Disabled, evictions can break
	// the quorum. Defaults to Enabled.
	// +optional
	// +kubebuilder:validation:Enum=Enabled;UnlessSingleMember;Disabled
	PodDisruptionBudget string `json:"podDisruptionBudget,omitempty"`
}

// The values of EtcdSpec.PodDisruptionBudget.
const (
	BudgetEnabled            = "Enabled"
	BudgetUnlessSingleMember = "UnlessSingleMember"
	BudgetDisabled           = "Disabled"
)

// ExtraMetadata is added to an object that the controller creates.
type ExtraMetadata struct {
	// labels are added to the object. The controller's own labels take precedence.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Labels map[string]LabelValue `json:"labels,omitempty"`
	// annotations are added to the object.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Annotations map[string]AnnotationValue `json:"annotations,omitempty"`
}

// ServiceSettings configures the client Service.
type ServiceSettings struct {
	ExtraMetadata `json:",inline"`
	// type is ClusterIP, NodePort or LoadBalancer. Defaults to ClusterIP.
	// +optional
	// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
	Type string `json:"type,omitempty"`
	// loadBalancerSourceRanges lists the CIDRs that a load balancer admits. At
	// most 16.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=49
	LoadBalancerSourceRanges []string `json:"loadBalancerSourceRanges,omitempty"`
}

// NetworkPolicy restricts who can connect to the members. It requires a network
// plugin that enforces NetworkPolicies.
type NetworkPolicy struct {
	// clients lists the pods that can connect to the client port.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Clients []NetworkClient `json:"clients,omitempty"`
	// metricsClients lists the pods that can connect to spec.etcd.metricsPort.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	MetricsClients []NetworkClient `json:"metricsClients,omitempty"`
}

// NetworkClient selects pods in one namespace.
type NetworkClient struct {
	// namespace is the namespace of the pods. Defaults to the Etcd's namespace.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`
	// podLabels are labels that the pods must have. If it is empty, all pods of
	// the namespace are selected.
	// +optional
	// +kubebuilder:validation:MaxProperties=8
	PodLabels map[string]LabelValue `json:"podLabels,omitempty"`
}

// StorageSpec configures the persistent volume of each member.
type StorageSpec struct {
	// size is the capacity that each member's PVC requests. Defaults to 8Gi.
	// Increasing it expands the volumes. Lowering it needs onResize: Replace.
	// +optional
	// +kubebuilder:default="8Gi"
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Size *resource.Quantity `json:"size,omitempty"`
	// class is the StorageClass of the PVCs. Defaults to the cluster's default
	// StorageClass. A change applies only to volumes that are created later, and
	// to PVCs that are not bound yet, unless those are being restored.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Class *string `json:"class,omitempty"`
	// onResize controls what happens when size is lowered, or when it increases
	// and the StorageClass cannot expand volumes. Keep leaves the volumes as they
	// are. Replace gives the members new volumes one at a time, and requires at
	// least three members. Defaults to Keep.
	// +optional
	// +kubebuilder:validation:Enum=Keep;Replace
	OnResize string `json:"onResize,omitempty"`
	// pvcMetadata is added to new and existing PVCs. A key that is removed here
	// stays on the existing PVCs.
	// +optional
	PVCMetadata *ExtraMetadata `json:"pvcMetadata,omitempty"`

	// adoptClusterID makes this Etcd adopt the PVCs and data of a deleted Etcd.
	// The members resume the etcd cluster with this ID instead of forming a new
	// one. Set it only if you are sure that the PVCs are the right ones. It must
	// be set at creation, with the same name, namespace and replicas as the
	// deleted Etcd. An Etcd that finds such PVCs reports their cluster ID in its
	// status.
	// +optional
	AdoptClusterID HexID `json:"adoptClusterID,omitempty"`
}

// EtcdList is a list of Etcd.
//
// +kubebuilder:object:root=true
type EtcdList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Etcd `json:"items"`
}
