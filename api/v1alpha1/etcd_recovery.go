package v1alpha1

import (
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RestoreFrom identifies a snapshot taken by an EtcdBackup in any namespace
// or Kubernetes cluster.
type RestoreFrom struct {
	// objectStore is where the snapshot is stored.
	// +required
	ObjectStore ObjectStore `json:"objectStore"`

	// identityRef names the Secret that contains the backup's age identity under
	// the key "identity".
	// +required
	IdentityRef LocalRef `json:"identityRef"`

	// snapshot is the name of the snapshot, as shown by `quorate backup list`.
	// Set either snapshot or target.
	// +optional
	Snapshot SnapshotName `json:"snapshot,omitempty"`

	// target selects the state to restore by time or revision, instead of a
	// snapshot.
	// +optional
	Target *RestoreTarget `json:"target,omitempty"`

	// sourceEtcd is the Etcd that the snapshot must have been taken from, as
	// NAMESPACE/NAME. Set it if several Etcds share an identity, so that nobody
	// who can write to the bucket can substitute another Etcd's snapshot.
	// +optional
	// +kubebuilder:validation:MaxLength=127
	// +kubebuilder:validation:Pattern=`^[a-z0-9-]+/[a-z0-9-]+$`
	SourceEtcd string `json:"sourceEtcd,omitempty"`

	// allowOutdated restores the data even if an earlier Etcd with this name has
	// left newer data, in this store or in that of one of this Etcd's EtcdBackups.
	// Without it, the Etcd waits in that case, because restoreFrom was probably
	// left over from an earlier restore.
	// +optional
	AllowOutdated bool `json:"allowOutdated,omitempty"`
}

// DiskState is the state of a member's volume, as reported by its agent.
// +kubebuilder:validation:Enum=Log;Empty;Damaged;Unknown
type DiskState string

const (
	// DiskLog means that the volume has a readable Raft log of this cluster.
	DiskLog DiskState = "Log"
	// DiskEmpty means that the volume has no Raft log.
	DiskEmpty DiskState = "Empty"
	// DiskDamaged means that the Raft log cannot be read.
	DiskDamaged DiskState = "Damaged"
	// DiskUnknown means that the agent did not report a state. The volume may be intact.
	DiskUnknown DiskState = "Unknown"
)

// MemberDisk describes the data on a member's volume.
type MemberDisk struct {
	// name is the member's name.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// state is Log (a readable Raft log), Empty (no log), Damaged (an unreadable
	// log) or Unknown (not reported).
	// +required
	State DiskState `json:"state"`

	// term is the Raft term of the last log entry.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Term int64 `json:"term,omitempty"`

	// index is the Raft index of the last log entry.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Index int64 `json:"index,omitempty"`
}

// RetainedVolume is a PersistentVolume whose reclaim policy the controller has set to Retain.
type RetainedVolume struct {
	// member is the name of the member whose data is on the volume.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Member string `json:"member"`

	// volume is the name of the PersistentVolume.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Volume string `json:"volume"`

	// reclaimPolicy is the volume's original reclaim policy. It is restored once
	// the volume has a new PVC, or once its data is no longer needed.
	// +required
	// +kubebuilder:validation:MaxLength=16
	ReclaimPolicy string `json:"reclaimPolicy"`
}

// RecoveryStep is a step of a restore or a quorum recovery.
// +kubebuilder:validation:Enum=Stopping;Seeding;Rejoining
type RecoveryStep string

const (
	// RecoveryStopping waits until all members have stopped.
	RecoveryStopping RecoveryStep = "Stopping"
	// RecoverySeeding builds the new cluster's data on one member's volume, next to the old
	// data.
	RecoverySeeding RecoveryStep = "Seeding"
	// RecoveryRejoining starts the members with the new cluster. Those that do not have its
	// data join the others. It cannot be canceled.
	RecoveryRejoining RecoveryStep = "Rejoining"
)

// Recovery is the progress of an EtcdOperation or of spec.etcd.restoreFrom.
type Recovery struct {
	// operation names the EtcdOperation. It is empty for restoreFrom.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Operation string `json:"operation,omitempty"`

	// token is the initial cluster token of the new cluster. For an
	// EtcdOperation, it is the operation's UID.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Token string `json:"token"`

	// step is Stopping, Seeding or Rejoining.
	// +required
	Step RecoveryStep `json:"step"`

	// since is when the step started.
	// +required
	Since metav1.Time `json:"since"`

	// founder is the initial member, on whose volume the new cluster is created.
	// +required
	Founder MemberDisk `json:"founder"`

	// abandoned lists the unreachable members whose pods and PVCs the operation
	// deletes, at most 9.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	// +kubebuilder:validation:items:MaxLength=63
	Abandoned []string `json:"abandoned,omitempty"`

	// clusterVersion is the etcd cluster version of the snapshot that an
	// EtcdOperation restores.
	// +optional
	ClusterVersion Release `json:"clusterVersion,omitempty"`

	// snapshot is the snapshot that has the state of the restore's target.
	// +optional
	Snapshot SnapshotName `json:"snapshot,omitempty"`

	// safetySnapshot is set if a safety snapshot has all the data that the
	// restore replaces.
	// +optional
	SafetySnapshot *SnapshotRef `json:"safetySnapshot,omitempty"`

	// staged is set if the new cluster's data is on the members' volumes
	// already, so that all members start together.
	// +optional
	Staged *Staging `json:"staged,omitempty"`

	// origin becomes the Etcd's status.origin once a restore has replaced the data.
	// +optional
	Origin *DataOrigin `json:"origin,omitempty"`
}

// DataOrigin shows which data of earlier Etcds with the same name an Etcd lacks,
// although nobody chose to leave that data out.
type DataOrigin struct {
	// empty is true if the Etcd started without data.
	// +optional
	Empty bool `json:"empty,omitempty"`

	// rebuilds lists the last times that the data went through
	// spec.etcd.restoreFrom, oldest first, at most 4.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4
	Rebuilds []Rebuild `json:"rebuilds,omitempty"`
}

// Rebuild is the creation of an Etcd from a backup. The Etcd lacks what earlier
// Etcds with its name wrote between dataTime and time.
type Rebuild struct {
	// time is when the Etcd was restored.
	// +required
	Time metav1.Time `json:"time"`

	// dataTime is the time of the last state that was restored, or left out on
	// purpose. It is unset if the data is of an Etcd with another name.
	// +optional
	DataTime metav1.Time `json:"dataTime,omitzero"`

	// revision is the etcd revision of that state.
	// +required
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision"`
}

// Staging describes the data that a restore builds beside the running members.
type Staging struct {
	// since is when the staging started.
	// +required
	Since metav1.Time `json:"since"`

	// ended is when every member's data was complete, or when the staging was
	// given up.
	// +optional
	Ended metav1.Time `json:"ended,omitzero"`

	// members lists the members of the new cluster, at most 9.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	// +kubebuilder:validation:items:MaxLength=63
	Members []string `json:"members,omitempty"`

	// floor is the highest revision that the Etcd was known to have had when the
	// staging started. Every member derives the new revision from it.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Floor int64 `json:"floor,omitempty"`

	// inputs is a hash of the settings that the data is built from. Data that was
	// staged with other settings is not used.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Inputs string `json:"inputs,omitempty"`

	// clusterID is the ID of the new cluster. It is set once every member's data
	// is complete.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`

	// revision is the etcd revision at which the new cluster will start.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision,omitempty"`

	// skipped says why the data is not staged. The members then stop first, and
	// the new cluster is built on one volume.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Skipped string `json:"skipped,omitempty"`
}

// Lineage records past restores and quorum recoveries.
type Lineage struct {
	// replaced lists this Etcd's previous cluster IDs, at most the last 16. A
	// member that finds data of such a cluster on its volume moves the data
	// aside and rejoins.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Replaced []HexID `json:"replaced,omitempty"`

	// revision is the etcd revision at which the current cluster started.
	// +required
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision"`

	// completedOperations lists hashes of the names of the last 32
	// operations that replaced the cluster. An operation with a listed hash does
	// not run again.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=16
	CompletedOperations []string `json:"completedOperations,omitempty"`

	// oldData lists the data of replaced clusters that is still on the members'
	// volumes, at most 32 entries.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	OldData []OldData `json:"oldData,omitempty"`
}

// OldDataRetention is how long old data is kept if a safety snapshot also has it.
const OldDataRetention = 24 * time.Hour

// OldData is the data that a restore or a quorum recovery has set aside on the
// members' volumes.
type OldData struct {
	// name consists of the ID of the data's cluster, or "unknown", and the ID of
	// the cluster that replaced it.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// size is the most space that the data takes on one volume, including its
	// WAL. It is unset until an agent has reported the data.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Size *resource.Quantity `json:"size,omitempty"`

	// safetySnapshot also has all of this data. If it is unset, the volumes may
	// have the only copy, and the data does not expire.
	// +optional
	SafetySnapshot *SnapshotRef `json:"safetySnapshot,omitempty"`

	// expires is 24 hours after the restore, or the time of the next restore or
	// recovery if that is earlier. The data is then deleted, once the Etcd has a
	// quorum, and the backup is ready and lists the merged safety snapshot.
	// +optional
	Expires metav1.Time `json:"expires,omitzero"`

	// deleting is true once the agents are asked to delete the data. The entry
	// disappears when all of them have done so.
	// +optional
	Deleting bool `json:"deleting,omitempty"`

	// deleteCommand is the command that deletes the data from all volumes.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	DeleteCommand string `json:"deleteCommand,omitempty"`
}

// SnapshotRef identifies a snapshot of an EtcdBackup in the same namespace.
type SnapshotRef struct {
	// backup is the name of the EtcdBackup.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Backup string `json:"backup"`

	// name is the name of the snapshot.
	// +required
	Name SnapshotName `json:"name"`
}
