package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TalosCluster represents the etcd of a Kubernetes cluster that runs on
// Talos Linux. It declares the number of control plane nodes and reports the
// health of etcd.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=talosclusters,singular=taloscluster,shortName=tc,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Control Planes",type=integer,JSONPath=`.spec.controlPlane.count`,description="The desired number of control plane nodes"
// +kubebuilder:printcolumn:name="Quorate",type=string,JSONPath=`.status.conditions[?(@.type=="Quorate")].status`,description="Whether enough voters are healthy to commit writes"
// +kubebuilder:printcolumn:name="Operation",type=string,JSONPath=`.status.lock.operation`,description="The change in progress"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the cluster matches its spec"
// +kubebuilder:printcolumn:name="Waiting For",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Stalled")].message`,description="The problem that blocks progress"
// +kubebuilder:printcolumn:name="Endpoint",type=string,priority=1,JSONPath=`.spec.endpoint`,description="The cluster's Kubernetes API"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type TalosCluster struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the cluster.
	// +required
	Spec TalosClusterSpec `json:"spec"`
	// status is the observed state of the cluster. Read-only.
	// +optional
	Status TalosClusterStatus `json:"status,omitzero"`
}

// TalosClusterSpec is the desired state of a TalosCluster.
type TalosClusterSpec struct {
	// endpoint is the URL of the cluster's Kubernetes API, such as
	// https://k8s.example.com:6443.
	// +required
	Endpoint URL `json:"endpoint"`
	// controlPlane describes the control plane nodes, which run etcd.
	// +required
	ControlPlane ControlPlaneSpec `json:"controlPlane"`
	// secretsBundleRef names the Secret that contains the Talos secrets bundle,
	// as YAML, under the key "bundle".
	// +required
	SecretsBundleRef LocalRef `json:"secretsBundleRef"`
	// defragmentation returns unused space in etcd's database files to the
	// disks. It is off by default.
	// +optional
	Defragmentation DefragmentationSchedule `json:"defragmentation,omitzero"`
}

// DefragmentationSchedule says when the etcd of a TalosCluster is
// defragmented.
type DefragmentationSchedule struct {
	// schedule is a five-field cron expression in UTC, or @hourly, @daily or
	// @weekly. With a schedule, a full database is also defragmented at once.
	// +optional
	// +kubebuilder:validation:MaxLength=100
	// +kubebuilder:validation:Pattern=`^(@hourly|@daily|@weekly|[^\s@]+(\s+[^\s]+){4})$`
	Schedule string `json:"schedule,omitempty"`
}

// DefragmentationStatus describes the latest defragmentation of a
// TalosCluster's etcd.
type DefragmentationStatus struct {
	// observedRequest is the value that the quorate.dev/defragment-requested
	// annotation had when the defragmentation started.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	ObservedRequest string `json:"observedRequest,omitempty"`
	// startedAt is when the defragmentation started.
	// +optional
	StartedAt metav1.Time `json:"startedAt,omitzero"`
	// endedAt is when it completed or failed. It is unset while it runs.
	// +optional
	EndedAt metav1.Time `json:"endedAt,omitzero"`
	// members lists the IDs of the members whose defragmentation has started, in
	// order.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=50
	Members []HexID `json:"members,omitempty"`
	// failure is why the defragmentation stopped early.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Failure string `json:"failure,omitempty"`
	// waiting is why a due or running defragmentation does not proceed.
	// +optional
	// +kubebuilder:validation:MaxLength=32768
	Waiting string `json:"waiting,omitempty"`
	// nextAt is when the schedule is next due.
	// +optional
	NextAt metav1.Time `json:"nextAt,omitzero"`
}

// DatabaseSpace is the size of an etcd database. The sizes are rounded up to
// MiB, and are updated when they change by more than 5%.
type DatabaseSpace struct {
	// size is the size of the largest database file of any member. etcd's quota
	// applies to this size.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Size *resource.Quantity `json:"size,omitempty"`
	// inUse is the part of that file that defragmentation cannot free.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	InUse *resource.Quantity `json:"inUse,omitempty"`
}

// ControlPlaneSpec describes the control plane nodes, which run etcd.
type ControlPlaneSpec struct {
	// count is the number of control plane nodes: 1, 3 or 5. An even number
	// tolerates no more failures than the odd number below it. To shrink the
	// control plane, lower the count first, from 5 to 3 or from 3 to 1, and then
	// delete the TalosMachines.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=5
	Count int32 `json:"count"`
}

// TalosClusterStatus is the observed state of a TalosCluster. Only the
// controller writes it.
type TalosClusterStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// +optional
	// +kubebuilder:validation:Minimum=0
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions describe the state of the cluster. Quorate: enough voting
	// members are healthy to commit writes. Ready: the cluster matches its spec.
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
	// lock identifies the change in progress, if any.
	// +optional
	Lock *ClusterLock `json:"lock,omitempty"`
	// members lists the members in etcd's member list, at most 16.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=16
	Members []EtcdMember `json:"members,omitempty"`
	// alarms lists etcd's active alarms: NOSPACE and CORRUPT. etcd rejects
	// writes while it has one.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=32
	Alarms []string `json:"alarms,omitempty"`
	// space is the size of etcd's database.
	// +optional
	Space DatabaseSpace `json:"space,omitzero"`
	// defragmentation describes the latest defragmentation.
	// +optional
	Defragmentation DefragmentationStatus `json:"defragmentation,omitzero"`
	// clusterID is the etcd cluster ID.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`
	// talosClusterID is the Talos cluster ID, read from the secrets bundle when
	// etcd first responded. After that, a bundle of a different cluster is
	// rejected.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	TalosClusterID string `json:"talosClusterID,omitempty"`
	// removedMembers is the ledger of removed members, at most 64. A removed
	// member that rejoins with its old data is removed again.
	// +optional
	// +listType=map
	// +listMapKey=clusterID
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=64
	RemovedMembers []RemovedMember `json:"removedMembers,omitempty"`
	// restoreEpoch identifies the cluster's latest restore by its start time, in
	// Unix milliseconds. Unfinished work from before that restore is held until
	// a user releases it.
	// +optional
	// +kubebuilder:validation:Minimum=0
	RestoreEpoch int64 `json:"restoreEpoch,omitempty"`
	// restoreMarker identifies the restore marker that was written when a
	// restore last paused or ended. An older marker that is put back into the
	// object store is ignored.
	// +optional
	RestoreMarker *RestoreMarker `json:"restoreMarker,omitempty"`
	// completedOperations lists two hashes for each of the last 16
	// operations that replaced the cluster. An operation with a listed hash does
	// not run again.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=16
	CompletedOperations []string `json:"completedOperations,omitempty"`
}

// RestoreMarker identifies one version of a restore marker, the object that
// records a restore's progress in the object store.
type RestoreMarker struct {
	// epoch identifies the restore by its start time, in Unix milliseconds.
	// +required
	// +kubebuilder:validation:Minimum=0
	Epoch int64 `json:"epoch"`
	// sequence increases each time the marker is written.
	// +required
	// +kubebuilder:validation:Minimum=0
	Sequence int64 `json:"sequence"`
	// ended is true if the restore was completed or abandoned.
	// +optional
	Ended bool `json:"ended,omitempty"`
}

// ClusterLock identifies the change in progress. Only one change runs at a
// time.
type ClusterLock struct {
	// holder is the stable identity of the lock's holder, which reacquires the
	// lock after a restart.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=316
	Holder string `json:"holder"`
	// operation describes the change, such as "remove talosmachine cp-2".
	// +required
	// +kubebuilder:validation:MaxLength=316
	Operation string `json:"operation"`
	// acquiredAt is when the lock was acquired.
	// +required
	AcquiredAt metav1.Time `json:"acquiredAt"`
}

// TalosClusterList is a list of TalosCluster.
//
// +kubebuilder:object:root=true
type TalosClusterList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosCluster `json:"items"`
}
