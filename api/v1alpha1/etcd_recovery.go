package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// RestoreFrom is a snapshot that an EtcdBackup of any namespace or cluster took.
type RestoreFrom struct {
	// objectStore is where the snapshot is kept.
	// +required
	ObjectStore ObjectStore `json:"objectStore"`

	// identityRef names a Secret whose key identity holds the backup's identity.
	// +required
	IdentityRef LocalRef `json:"identityRef"`

	// snapshot is the snapshot's name, as quorate backup list shows it.
	// +required
	Snapshot SnapshotName `json:"snapshot"`
}

// DiskState is what a member's agent finds on its volume.
// +kubebuilder:validation:Enum=Log;Empty;Damaged;Unknown
type DiskState string

const (
	// DiskLog means that the volume has a readable log of this cluster.
	DiskLog DiskState = "Log"
	// DiskEmpty means that the volume has no log.
	DiskEmpty DiskState = "Empty"
	// DiskDamaged means that the log cannot be read.
	DiskDamaged DiskState = "Damaged"
	// DiskUnknown means that the agent does not say. The volume may be whole.
	DiskUnknown DiskState = "Unknown"
)

// MemberDisk is what one member has on its volume.
type MemberDisk struct {
	// name is the member's name.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// state is Log, Empty, Damaged or Unknown.
	// +required
	State DiskState `json:"state"`

	// term is the raft term of the log's last entry.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Term int64 `json:"term,omitempty"`

	// index is the raft index of the log's last entry.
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

	// reclaimPolicy is the policy that the volume had before. The volume gets it back
	// once it has a new PVC, or once its data is no longer needed.
	// +required
	// +kubebuilder:validation:MaxLength=16
	ReclaimPolicy string `json:"reclaimPolicy"`
}

// RecoveryStep is a step on the way to a new cluster.
// +kubebuilder:validation:Enum=Stopping;Seeding;Rejoining
type RecoveryStep string

const (
	// RecoveryStopping waits until no member runs.
	RecoveryStopping RecoveryStep = "Stopping"
	// RecoverySeeding builds the new cluster's data beside the old data of one member.
	RecoverySeeding RecoveryStep = "Seeding"
	// RecoveryRejoining starts that member and lets the others join. There is no way back.
	RecoveryRejoining RecoveryStep = "Rejoining"
)

// Recovery is the state of an EtcdOperation or of restoreFrom.
type Recovery struct {
	// operation names the EtcdOperation; empty for restoreFrom.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Operation string `json:"operation,omitempty"`

	// token is the new cluster's initial token: the UID of the operation, if any.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Token string `json:"token"`

	// step is Stopping, Seeding or Rejoining.
	// +required
	Step RecoveryStep `json:"step"`

	// since is when the step began.
	// +required
	Since metav1.Time `json:"since"`

	// founder is the member on whose volume the new cluster begins.
	// +required
	Founder MemberDisk `json:"founder"`

	// abandoned are the silent members that the operation gives up, at most 9.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	// +kubebuilder:validation:items:MaxLength=63
	Abandoned []string `json:"abandoned,omitempty"`
}

// Lineage is what remains of restores and recoveries.
type Lineage struct {
	// replaced are the clusters that this Etcd had before, the last 16 at most. A
	// member that finds one on its volume puts it aside and joins anew.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Replaced []HexID `json:"replaced,omitempty"`

	// revision is the one that the present cluster began with.
	// +required
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision"`

	// completedOperations has a hash of the name and spec of the last 32 operations
	// that replaced the cluster. An operation with such a hash does not run again.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=16
	CompletedOperations []string `json:"completedOperations,omitempty"`
}
