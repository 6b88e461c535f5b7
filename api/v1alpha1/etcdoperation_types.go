package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// EtcdOperation replaces the cluster of an Etcd by a new one, which is made from a
// snapshot or from the member that survived a lost quorum. Its spec never changes.
// Creating one needs the verb override on the Etcd. Deleting it before the step
// Rejoining calls it off.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=etcdoperations,singular=etcdoperation,shortName=qeo,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Etcd",type=string,JSONPath=`.spec.etcdRef.name`,description="The Etcd that is worked on"
// +kubebuilder:printcolumn:name="Kind",type=string,JSONPath=`.spec.kind`,description="What is done"
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`,description="How far the work is"
// +kubebuilder:printcolumn:name="Step",type=string,JSONPath=`.status.step`,description="The step that it is at"
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.message`,description="What it waits for, or why it is paused"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type EtcdOperation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the order. It never changes.
	// +required
	Spec EtcdOperationSpec `json:"spec"`

	// status is how far the work is. Only the controller writes it.
	// +optional
	Status EtcdOperationStatus `json:"status,omitzero"`
}

// The kinds of an EtcdOperation.
const (
	OperationRestore       = "restore"
	OperationRecoverQuorum = "recover-quorum"
)

// EtcdOperationSpec is the order.
type EtcdOperationSpec struct {
	// kind is restore, which loses all that was written after the snapshot, or
	// recover-quorum, which keeps all that the best surviving member has.
	// +required
	// +kubebuilder:validation:Enum=restore;recover-quorum
	Kind string `json:"kind"`

	// etcdRef names the Etcd that is worked on.
	// +required
	EtcdRef LocalRef `json:"etcdRef"`

	// confirm repeats the Etcd's name, so that nobody replaces the wrong one.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Confirm string `json:"confirm"`

	// clusterID is the Etcd's status.clusterID, which names the cluster that this
	// operation replaces. The operation is paused if the Etcd has another cluster,
	// so it cannot run twice, even if a GitOps or backup tool creates it again.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`

	// restore says what is restored. Only the kind restore has it.
	// +optional
	Restore *SnapshotChoice `json:"restore,omitempty"`

	// without names members that are lost for good, at most 9. If such a member
	// does not answer, its pod is deleted by force and its volume is deleted, so
	// its node must be off.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	// +kubebuilder:validation:items:MaxLength=63
	Without []string `json:"without,omitempty"`
}

// SnapshotName is the name of a snapshot, such as etcd-20300102T150405Z.snapshot.age.
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:Pattern=`^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$`
type SnapshotName string

// SnapshotChoice is the snapshot that an Etcd goes back to.
type SnapshotChoice struct {
	// backupRef names an EtcdBackup of the same Etcd.
	// +required
	BackupRef LocalRef `json:"backupRef"`

	// snapshot is the name of one of the backup's status.snapshots.
	// +required
	Snapshot SnapshotName `json:"snapshot"`

	// withoutUndo restores without a snapshot of what is thrown away. Set it if no
	// member can give one. False when it is left out.
	// +optional
	WithoutUndo bool `json:"withoutUndo,omitempty"`
}

// EtcdOperationStatus is how far the work is.
type EtcdOperationStatus struct {
	// observedGeneration is the metadata.generation that the status is about.
	// +optional
	// +kubebuilder:validation:Minimum=0
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// phase is Pending, Running, Paused or Completed. A paused operation has not
	// replaced the cluster and never goes on; order a new one.
	// +optional
	Phase OperationPhase `json:"phase,omitempty"`

	// step is Stopping, Seeding or Rejoining; empty while nothing is changed.
	// +optional
	Step RecoveryStep `json:"step,omitempty"`

	// message says what it waits for, why it is paused, or how it ended.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Message string `json:"message,omitempty"`

	// conditions say how the operation is. Ready: it is completed. Reconciling
	// and Stalled: present only while they are True.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// Ended reports whether the operation is completed or paused.
func (op *EtcdOperation) Ended() bool {
	return op.Status.Phase == PhaseCompleted || op.Status.Phase == PhasePaused
}

// EtcdOperationList is a list of EtcdOperation.
//
// +kubebuilder:object:root=true
type EtcdOperationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []EtcdOperation `json:"items"`
}
