package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TalosMachine is a machine of a TalosCluster. Deleting it removes its etcd
// member first. Deletion requires the annotation
// quorate.dev/allow-delete=true, and is rejected if the cluster would lose
// quorum or have fewer control plane nodes than it declares.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=talosmachines,singular=talosmachine,shortName=tm,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.clusterRef.name`,description="The machine's TalosCluster"
// +kubebuilder:printcolumn:name="Role",type=string,JSONPath=`.spec.role`,description="controlplane or worker"
// +kubebuilder:printcolumn:name="Approved",type=boolean,JSONPath=`.spec.approved`,description="Whether the machine is approved"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the Talos API, the Node and the etcd member are healthy"
// +kubebuilder:printcolumn:name="Removal",type=string,JSONPath=`.status.conditions[?(@.type=="Removal")].reason`,description="The progress of a deletion"
// +kubebuilder:printcolumn:name="Node",type=string,JSONPath=`.status.nodeName`,description="The machine's Node"
// +kubebuilder:printcolumn:name="Address",type=string,priority=1,JSONPath=`.status.address`,description="The address at which the Talos API last responded"
// +kubebuilder:printcolumn:name="Member",type=string,priority=1,JSONPath=`.status.etcdMember.id`,description="The machine's etcd member ID"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type TalosMachine struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the machine.
	// +required
	Spec TalosMachineSpec `json:"spec"`
	// status is the observed state of the machine. Read-only.
	// +optional
	Status TalosMachineStatus `json:"status,omitzero"`
}

// The condition of a TalosMachine whose etcd member has the wrong voters. While it is True, its reason is ReasonWrongVoters.
const (
	// ConditionWrongVoters is True if the member's newest Raft snapshot counts other voters than it lists, and
	// Unknown if that snapshot cannot be read. Otherwise it is absent.
	ConditionWrongVoters = "WrongVoters"
	// ReasonVotersUnchecked is the reason while the condition is Unknown.
	ReasonVotersUnchecked = "VotersUnchecked"
)

// MachineRole is a machine's role in its cluster.
// +kubebuilder:validation:Enum=controlplane;worker
type MachineRole string

const (
	// MachineControlPlane runs etcd and the Kubernetes API server.
	MachineControlPlane MachineRole = "controlplane"
	// MachineWorker runs neither etcd nor the Kubernetes API server.
	MachineWorker MachineRole = "worker"
)

// TalosMachineSpec is the desired state of a TalosMachine.
type TalosMachineSpec struct {
	// clusterRef names the machine's TalosCluster. Immutable.
	// +required
	ClusterRef LocalRef `json:"clusterRef"`
	// role is controlplane or worker. Immutable.
	// +required
	Role MachineRole `json:"role"`
	// hostname is the machine's hostname. Defaults to the hostname that Talos
	// reports.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$`
	Hostname string `json:"hostname,omitempty"`
	// endpoint is the hostname or IP address of the Talos machine API, such as
	// 192.0.2.11. Add a port if it is not 50000. The controller tries
	// status.address first.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=300
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9._:\[\]]+$`
	Endpoint string `json:"endpoint"`
	// approved accepts the machine as part of the cluster. Only approved control
	// plane nodes are counted and used to manage etcd. Defaults to false.
	// +optional
	// +kubebuilder:default=false
	Approved bool `json:"approved"`
}

// TalosMachineStatus is the observed state of a TalosMachine. Only the
// controller writes it.
type TalosMachineStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	// +kubebuilder:validation:Minimum=0
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions describe the state of the machine. Ready: its Talos API
	// responds, its Node is Ready and, on a control plane node, its etcd member
	// is healthy. Removal: the progress of a deletion. RebootRequired: the
	// machine needs a manual reboot. WrongVoters: etcd on the machine counts other
	// voters than its member list has; Unknown if that cannot be checked.
	// Reconciling and Stalled are present only while True.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// problems has the identity, the severity and the parts of the messages in
	// conditions, at most 16. A message without an entry is complete in itself.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Problems []Problem `json:"problems,omitempty"`
	// address is the hostname or IP address at which the Talos machine API last
	// responded.
	// +optional
	// +kubebuilder:validation:MaxLength=300
	Address string `json:"address,omitempty"`
	// etcdAddress is the IP address that a control plane node's etcd advertises.
	// Quorate connects to it if address does not accept connections on port 2379.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	EtcdAddress string `json:"etcdAddress,omitempty"`
	// clusterEndpoint is the IP address to which a control plane node resolves
	// its cluster endpoint. It is unset if there are several, or if the node
	// does not respond.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	ClusterEndpoint string `json:"clusterEndpoint,omitempty"`
	// nodeName is the name of the machine's Node.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName,omitempty"`
	// nodeSystemUUID is the Node's status.nodeInfo.systemUUID, recorded when the
	// Node was identified as this machine. It identifies the Node if the machine
	// later becomes unreachable.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	NodeSystemUUID string `json:"nodeSystemUUID,omitempty"`
	// etcdMember is the machine's etcd member, recorded while it was healthy. It
	// is not set for workers.
	// +optional
	EtcdMember *MachineEtcdMember `json:"etcdMember,omitempty"`
	// observedReconcileRequest is the value of the
	// quorate.dev/reconcile-requested annotation at the last complete reconcile.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	ObservedReconcileRequest string `json:"observedReconcileRequest,omitempty"`
}

// MachineEtcdMember is the etcd member of a control plane node.
type MachineEtcdMember struct {
	// id is the member ID.
	// +required
	ID HexID `json:"id"`
	// peerURLs are the member's peer URLs, at most 5.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	PeerURLs []URL `json:"peerURLs,omitempty"`
}

// TalosMachineList is a list of TalosMachine.
//
// +kubebuilder:object:root=true
type TalosMachineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosMachine `json:"items"`
}
