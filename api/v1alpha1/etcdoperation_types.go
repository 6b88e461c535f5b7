package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// EtcdOperation replaces an Etcd's cluster with a new one, either by
// restoring a snapshot or by recovering from a surviving member after quorum
// is lost, or it writes earlier keys back into the running cluster. Its spec
// is immutable. Creating one requires the RBAC verb "override" on the Etcd.
// Deleting it before the Rejoining step cancels it.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=etcdoperations,singular=etcdoperation,shortName=qeo,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Etcd",type=string,JSONPath=`.spec.etcdRef.name`,description="The target Etcd"
// +kubebuilder:printcolumn:name="Kind",type=string,JSONPath=`.spec.kind`,description="The type of operation"
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`,description="The phase of the operation"
// +kubebuilder:printcolumn:name="Step",type=string,JSONPath=`.status.step`,description="The current step"
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.message`,description="What the operation is waiting for, or why it is paused"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type EtcdOperation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the requested operation. Immutable.
	// +required
	Spec EtcdOperationSpec `json:"spec"`

	// status is the progress of the operation. Read-only.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status EtcdOperationStatus `json:"status,omitzero"`
}

// The kinds of an EtcdOperation.
const (
	OperationRestore       = "restore"
	OperationRecoverQuorum = "recover-quorum"
	OperationRestoreKeys   = "restore-keys"
)

// EtcdOperationSpec is the requested operation.
type EtcdOperationSpec struct {
	// kind is restore, recover-quorum or restore-keys. restore discards all
	// writes made after the snapshot. recover-quorum keeps all data of the most
	// up-to-date surviving member. restore-keys writes selected keys into the
	// running cluster, and stops nothing.
	// +required
	// +kubebuilder:validation:Enum=restore;recover-quorum;restore-keys
	Kind string `json:"kind"`

	// etcdRef names the Etcd to restore or recover.
	// +required
	EtcdRef LocalRef `json:"etcdRef"`

	// confirm must repeat the Etcd's name, to guard against replacing the wrong
	// cluster.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Confirm string `json:"confirm"`

	// clusterID is the ID of the cluster to replace, from the Etcd's
	// status.clusterID. The operation is paused if the Etcd has a different ID,
	// so it cannot run twice, even if a GitOps or backup tool recreates it. It
	// is required in a new operation.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`

	// restore selects the snapshot to restore. Set it only if kind is restore.
	// +optional
	Restore *SnapshotChoice `json:"restore,omitempty"`

	// restoreKeys selects the keys to write. Set it only if kind is
	// restore-keys.
	// +optional
	RestoreKeys *KeysRestore `json:"restoreKeys,omitempty"`

	// without names members of this Etcd that are permanently lost, at most 9. If such a
	// member is unreachable, its pod is force-deleted and its PVC is deleted, so
	// make sure that its node is powered off. Its PersistentVolume is retained
	// for a week. For kind restore-keys, the only
	// allowed entry is "restore-keys needs a newer Quorate", which is ignored.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	// +kubebuilder:validation:items:MaxLength=63
	Without []string `json:"without,omitempty"`
	// withoutForeign gives up the other side of a shared cluster that has no
	// quorum. It must list the ID of every member in the Etcd's
	// status.foreignMembers. Quorate cannot stop those members, so make sure
	// that they are powered off. The operation is paused if one of them answers.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	WithoutForeign []HexID `json:"withoutForeign,omitempty"`
	// allowUncheckedForeign lets withoutForeign give up members that no agent
	// could check. Set it only if you have checked that they are powered off. A
	// member that answers still pauses the operation. Defaults to false.
	// +optional
	AllowUncheckedForeign bool `json:"allowUncheckedForeign,omitempty"`
	// allowOutdated lets recover-quorum continue although an EtcdBackup has
	// later writes than the surviving member. Defaults to false.
	// +optional
	AllowOutdated bool `json:"allowOutdated,omitempty"`
}

// SnapshotName is the name of a snapshot, such as etcd-20300102T150405Z.snapshot.age.
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:Pattern=`^etcd-[0-9]{8}T[0-9]{6}Z\.snapshot\.age$`
type SnapshotName string

// SnapshotChoice selects the snapshot to restore.
type SnapshotChoice struct {
	// backupRef names an EtcdBackup of the same Etcd.
	// +required
	BackupRef LocalRef `json:"backupRef"`

	// snapshot is the name of a snapshot that the backup's status lists. Set
	// either snapshot or target.
	// +optional
	Snapshot SnapshotName `json:"snapshot,omitempty"`

	// target selects the state to restore by time or revision, instead of a
	// snapshot.
	// +optional
	Target *RestoreTarget `json:"target,omitempty"`

	// withoutUndo skips the safety snapshot of the current data, so the restore
	// cannot be undone. Set it if no member can provide a snapshot. Defaults to
	// false.
	// +optional
	WithoutUndo bool `json:"withoutUndo,omitempty"`

	// allowDisablingAuthentication allows restoring data that has authentication
	// disabled into a cluster that has it enabled. Any client that can connect
	// can then read and write every key. It has no effect with spec.etcd.auth,
	// which a restore always follows. Defaults to false.
	// +optional
	AllowDisablingAuthentication bool `json:"allowDisablingAuthentication,omitempty"`

	// writeStopDeadlineSeconds limits how long a serving cluster accepts no writes
	// before the new cluster is committed. If it passes, the operation is paused
	// and the old cluster serves again. The default is 5 minutes, plus 2 minutes
	// for each GiB of the snapshot and of the safety snapshot.
	// +optional
	// +kubebuilder:validation:Minimum=30
	// +kubebuilder:validation:Maximum=86400
	WriteStopDeadlineSeconds int32 `json:"writeStopDeadlineSeconds,omitempty"`
}

// WriteStop is a time in which a restore keeps a cluster from accepting writes.
type WriteStop struct {
	// since is when the write stop began.
	// +required
	Since metav1.Time `json:"since"`

	// deadline is when the old cluster is started again, unless the operation has
	// reached the step Rejoining.
	// +required
	Deadline metav1.Time `json:"deadline"`
}

// EtcdOperationStatus is the progress of an EtcdOperation.
type EtcdOperationStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// A value below 1 means that the controller has not seen the object yet.
	// +optional
	// +kubebuilder:validation:Minimum=-1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// phase is Pending, Running, Paused or Completed. A paused operation has not
	// replaced the cluster and cannot be resumed. Create a new one instead.
	// +optional
	Phase OperationPhase `json:"phase,omitempty"`

	// step is Stopping, Seeding or Rejoining. It is empty before the first step,
	// while nothing has been changed, and after completion.
	// +optional
	Step RecoveryStep `json:"step,omitempty"`

	// message reports what the operation is waiting for, why it is paused, or
	// its result.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Message string `json:"message,omitempty"`

	// resolvedTarget is the state that spec.restore.target has selected.
	// +optional
	ResolvedTarget *ResolvedTarget `json:"resolvedTarget,omitempty"`

	// staging describes the data that a restore builds while the members still run.
	// +optional
	Staging *Staging `json:"staging,omitempty"`

	// writeStop is set once a restore stops the writes of a serving cluster.
	// +optional
	WriteStop *WriteStop `json:"writeStop,omitempty"`

	// keys counts the keys that a restore-keys operation has handled so far.
	// +optional
	Keys *KeysStatus `json:"keys,omitempty"`

	// conditions describe the state of the operation. Ready: the operation has
	// completed. Reconciling and Stalled are present only while True.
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
