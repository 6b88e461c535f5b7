package v1alpha1

// Condition types common to all kinds. They follow the kstatus conventions.
const (
	// ConditionReady is True when the observed state matches the spec.
	ConditionReady = "Ready"
	// ConditionReconciling is True while the controller is working on the object, and absent
	// otherwise.
	ConditionReconciling = "Reconciling"
	// ConditionStalled is True when the controller cannot make progress without help, and
	// absent otherwise. Its message says what to fix.
	ConditionStalled = "Stalled"
)

// ConditionQuorate is True while enough voting members are healthy for etcd to commit
// writes. It is set on Etcd, ExternalEtcd and TalosCluster.
const ConditionQuorate = "Quorate"

// Condition types of Etcd.
const (
	// ConditionScaleOperationInProgress is True while a membership change is in progress. Its
	// reason names the change. Admission rejects conflicting changes.
	ConditionScaleOperationInProgress = "ScaleOperationInProgress"
	// ConditionBootstrappedWithExistingCluster is True once every member of the Etcd has
	// joined the existing cluster as a voting member.
	ConditionBootstrappedWithExistingCluster = "BootstrappedWithExistingCluster"
	// ConditionClusterShared is True while an Etcd's cluster also has members of others, and absent
	// otherwise. Kubernetes then deletes the Etcd's objects only after its members were removed.
	ConditionClusterShared = "ClusterShared"
	// ConditionPaused is True while spec.paused stops all changes, and absent otherwise.
	ConditionPaused = "Paused"
	// ConditionVolumeSpaceLow is True while a member's volume would be full before its database
	// reaches the quota, and absent otherwise.
	ConditionVolumeSpaceLow = "VolumeSpaceLow"
)

// Condition types of EtcdBackup and TalosEtcdBackup. They are present only while True.
const (
	// ConditionSnapshotsUnproved means that the object store contains snapshots of the cluster
	// whose signature is missing or invalid.
	ConditionSnapshotsUnproved = "SnapshotsUnproved"
	// ConditionMarkerUnproved means that the object store contains a restore marker that the
	// controller does not trust and ignores.
	ConditionMarkerUnproved = "MarkerUnproved"
	// ConditionSnapshotsVanished means that listed snapshots have disappeared from the object
	// store, and that the controller did not delete them. The condition stays for one day.
	ConditionSnapshotsVanished = "SnapshotsVanished"
	// ConditionConcurrentHistory means that another cluster, such as a restored copy, has recently written
	// snapshots into the same prefix with this backup's name and keys.
	ConditionConcurrentHistory = "ConcurrentHistory"
	// ConditionMergeFailed means that the parts of a safety snapshot could not be merged into an
	// ordinary snapshot. The parts are kept.
	ConditionMergeFailed = "MergeFailed"
	// ConditionScratchSpaceLow means that the snapshots will soon be too large for the manager's disk.
	ConditionScratchSpaceLow = "ScratchSpaceLow"
	// ConditionRetentionFailed means that old snapshots cannot be deleted, or that the bucket's
	// lifecycle rule does not fit the spec. Snapshots are still taken.
	ConditionRetentionFailed = "RetentionFailed"
	// ConditionSnapshotsExpiring means that the bucket's lifecycle rule will soon delete a snapshot
	// that no newer one replaces.
	ConditionSnapshotsExpiring = "SnapshotsExpiring"
)

// ConditionRestoreReady is True if a backup's object store does what a restore needs: it accepts
// signed links for an Etcd, and conditional writes for a TalosCluster.
const ConditionRestoreReady = "RestoreReady"

// ConditionRecording is True while a continuous backup records and uploads every change. It is
// set on an EtcdBackup or a TalosEtcdBackup that has spec.continuous.
const ConditionRecording = "Recording"

// Condition types of TalosMachine and TalosOperation.
const (
	// ConditionRemoval reports the progress of a TalosMachine's deletion.
	ConditionRemoval = "Removal"
	// ConditionRebootRequired is True when a TalosMachine's node has a staged configuration
	// that takes effect only after a manual reboot. A restore waits for the reboot.
	ConditionRebootRequired = "RebootRequired"
	// ConditionStaleWipeSentPrefix is followed by a machine's name. A restore uses that
	// condition type to record that it asked the machine to wipe stale etcd data.
	ConditionStaleWipeSentPrefix = "StaleWipeSent-"
)
