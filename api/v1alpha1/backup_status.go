package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TalosEtcdBackupStatus is the observed state of a backup of any kind.
// Only the controller writes it.
type TalosEtcdBackupStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// A value below 1 means that the controller has not seen the object yet.
	// +optional
	// +kubebuilder:validation:Minimum=-1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions describe the state of the backup. Ready: the last snapshot was
	// taken and verified. Reconciling and Stalled are present only while True.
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
	// observedBackupRequest is the last value of the
	// quorate.dev/backup-requested annotation for which a snapshot was taken.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	ObservedBackupRequest string `json:"observedBackupRequest,omitempty"`
	// probedStore is a fingerprint of the object store and the credentials whose
	// conditional writes were last tested. The condition RestoreReady has the
	// result.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	ProbedStore string `json:"probedStore,omitempty"`
	// snapshots lists the snapshots in the object store, newest first, at most
	// 500. It is refreshed after each backup and each pruning.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=500
	Snapshots []Snapshot `json:"snapshots,omitempty"`
	// otherSnapshots lists the imported, derived and concurrent snapshots and the
	// first parts of safety snapshots, newest first, at most 500. They count as no
	// backup and are never the default snapshot.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=500
	OtherSnapshots []Snapshot `json:"otherSnapshots,omitempty"`
	// signedSince is when a signed snapshot was first seen in the object store.
	// After that, an unsigned snapshot is accepted only if it is already listed
	// in snapshots.
	// +optional
	SignedSince *metav1.Time `json:"signedSince,omitempty"`
	// continuous reports the recorded changes.
	// +optional
	Continuous *ContinuousStatus `json:"continuous,omitempty"`
	// safety is the progress of a safety snapshot that is taken in two parts. It
	// is set only during a restore.
	// +optional
	Safety *SafetyStatus `json:"safety,omitempty"`
	// earlierEtcds lists the deleted Etcds of the same name whose data is still in
	// the object store, newest first, at most 10. For an ExternalEtcdBackup, it
	// lists the cluster as it was before each restore or replacement.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	EarlierEtcds []EarlierEtcd `json:"earlierEtcds,omitempty"`
	// overrides lists the annotation quorate.dev/skip-protection if the Secret with
	// the backup's key has it, and can therefore be deleted.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1
	Overrides []Override `json:"overrides,omitempty"`
}

// EarlierEtcd describes the last state of a deleted Etcd in the object store.
type EarlierEtcd struct {
	// snapshot is the snapshot that the state is built from.
	// +required
	Snapshot SnapshotName `json:"snapshot"`
	// time is when the Etcd had that state.
	// +required
	Time metav1.Time `json:"time"`
	// revision is the etcd revision of that state.
	// +required
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision"`
	// restoreCommand shows the plan of a restore of that state into the current
	// Etcd. For an ExternalEtcdBackup, it saves that state as a file.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	RestoreCommand string `json:"restoreCommand,omitempty"`
}

// SafetyStatus answers an Etcd's status.snapshotRequest that has inParts set.
type SafetyStatus struct {
	// requested is the time of the request that this status answers.
	// +required
	Requested metav1.Time `json:"requested"`
	// base names the first part, once that snapshot is verified and the later
	// changes are being recorded.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Base string `json:"base,omitempty"`
	// failure says why the changes cannot be used. The restore then stops the
	// writes for a whole snapshot.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Failure string `json:"failure,omitempty"`
}

// AllSnapshots returns the snapshots that can be restored by name: those that were taken, and then the others.
func (s *TalosEtcdBackupStatus) AllSnapshots() []Snapshot {
	return slices.Concat(s.Snapshots, s.OtherSnapshots)
}

// Snapshot describes a snapshot in the object store.
type Snapshot struct {
	// name is the object's name without the prefix, such as
	// etcd-20300102T150405Z.snapshot.age.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// time is when the snapshot was taken.
	// +required
	Time metav1.Time `json:"time"`
	// size is the size of the encrypted object, in bytes.
	// +required
	// +kubebuilder:validation:Minimum=0
	Size int64 `json:"size"`
	// uncompressedSize is the size of a compressed snapshot after decompression,
	// in bytes. It is unset if the snapshot is not compressed.
	// +optional
	// +kubebuilder:validation:Minimum=0
	UncompressedSize int64 `json:"uncompressedSize,omitempty"`
	// revision is the etcd revision of the snapshot.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Revision int64 `json:"revision,omitempty"`
	// clusterID is the ID of the etcd cluster that the snapshot was taken of.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	ClusterID string `json:"clusterID,omitempty"`

	// keys is the number of keys in the snapshot.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Keys int64 `json:"keys,omitempty"`
	// oldestRevision is the earliest revision that the snapshot's history has.
	// It is unset for snapshots that older versions of Quorate took.
	// +optional
	// +kubebuilder:validation:Minimum=0
	OldestRevision int64 `json:"oldestRevision,omitempty"`
	// imported is true if the snapshot was stored by `quorate backup import`. Such
	// a snapshot is listed in otherSnapshots.
	// +optional
	Imported bool `json:"imported,omitempty"`
	// derivedFrom is set if a restore built this snapshot for its target, and
	// names the snapshot that it started from. Such a snapshot is listed in
	// otherSnapshots.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	DerivedFrom string `json:"derivedFrom,omitempty"`
	// verified is when the snapshot was last downloaded, decrypted and opened.
	// +optional
	Verified *metav1.Time `json:"verified,omitempty"`
	// undoOf is set on the safety snapshot taken before a restore, and names
	// that restore's operation.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	UndoOf string `json:"undoOf,omitempty"`
	// inParts is true while a safety snapshot is stored as an earlier snapshot
	// and the changes since then. Quorate can restore it, and merges the parts
	// into an object with this name after the restore.
	// +optional
	InParts bool `json:"inParts,omitempty"`
	// firstPart is true if the snapshot was taken as the first part of a safety
	// snapshot. It lacks the last writes before that restore, and is listed in
	// otherSnapshots. Recorded changes may need it as their base.
	// +optional
	FirstPart bool `json:"firstPart,omitempty"`
	// additional is true if the snapshot was taken only for the continuous backup,
	// or after a restore. It does not count towards the retention. It is deleted
	// when the window no longer needs it or, without a window, together with the
	// snapshot before it.
	// +optional
	Additional bool `json:"additional,omitempty"`
	// withoutQuorum is true if etcd had no quorum when the snapshot was taken.
	// The snapshot has one member's data, and may lack the last acknowledged
	// writes.
	// +optional
	WithoutQuorum bool `json:"withoutQuorum,omitempty"`
	// dataDisputed is true if the Etcd's members had different data when the
	// snapshot was taken. The snapshot has one member's data, which may be wrong.
	// +optional
	DataDisputed bool `json:"dataDisputed,omitempty"`
	// ofEarlierEtcd is true if the snapshot was taken of a deleted Etcd of the
	// same name, or of an external cluster before it was restored or replaced.
	// +optional
	OfEarlierEtcd bool `json:"ofEarlierEtcd,omitempty"`
	// concurrent is true if the snapshot was taken of another cluster that ran at
	// the same time with this backup's name and keys, such as a restored copy. It
	// is listed in otherSnapshots, and is never deleted.
	// +optional
	Concurrent bool `json:"concurrent,omitempty"`
	// keptUntil is set if somebody has put the snapshot back into the object
	// store. It is not deleted before that time, whatever the retention.
	// +optional
	KeptUntil *metav1.Time `json:"keptUntil,omitempty"`
	// origin is the status.origin of an Etcd that had been restored or recovered
	// when the snapshot was taken.
	// +optional
	Origin *DataOrigin `json:"origin,omitempty"`
	// authenticationEnabled is true if the snapshot's metadata says that etcd
	// required authentication. Older versions of Quorate did not record that.
	// +optional
	AuthenticationEnabled bool `json:"authenticationEnabled,omitempty"`
	// signed is true if the snapshot's metadata is signed with a key derived
	// from the secrets bundle or the backup's identity. Older versions of
	// Quorate did not sign snapshots.
	// +optional
	Signed bool `json:"signed,omitempty"`
	// metadataSum is the checksum of an unsigned snapshot's metadata when it was
	// first seen: "sha256:" followed by 64 hexadecimal digits. If the metadata
	// changes, the snapshot is no longer accepted.
	// +optional
	// +kubebuilder:validation:MaxLength=71
	MetadataSum string `json:"metadataSum,omitempty"`
}

// RestoredSize returns about how many bytes the snapshot takes on a disk, whether or not it is stored compressed.
func (s Snapshot) RestoredSize() int64 { return max(s.Size, s.UncompressedSize) }

// IsTaken reports whether the snapshot was taken as a backup of the cluster at its time. An imported or derived one has
// older data, and a first part has the data that a restore replaces. None is a default of a restore or proof of a recent backup.
func (s Snapshot) IsTaken() bool {
	return !s.Imported && s.DerivedFrom == "" && !s.FirstPart && !s.Concurrent
}
