package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TalosEtcdBackup takes snapshots of a TalosCluster's etcd on a schedule. It
// verifies and encrypts them, and stores them in an object store. A snapshot
// is listed only once it is complete.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=talosetcdbackups,singular=talosetcdbackup,shortName=teb,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Cluster",type=string,JSONPath=`.spec.clusterRef.name`,description="The TalosCluster that is backed up"
// +kubebuilder:printcolumn:name="Schedule",type=string,JSONPath=`.spec.schedule`,description="When snapshots are taken"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the last snapshot was taken and verified"
// +kubebuilder:printcolumn:name="Latest",type=date,JSONPath=`.status.snapshots[0].time`,description="The age of the newest snapshot"
// +kubebuilder:printcolumn:name="Waiting For",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Stalled")].message`,description="The problem that blocks progress"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type TalosEtcdBackup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the backup.
	// +required
	Spec TalosEtcdBackupSpec `json:"spec"`
	// status is the observed state of the backup, including its snapshots.
	// Read-only.
	// +optional
	Status TalosEtcdBackupStatus `json:"status,omitzero"`
}

// TalosEtcdBackupSpec is the desired state of a TalosEtcdBackup.
type TalosEtcdBackupSpec struct {
	// clusterRef names the TalosCluster to back up. Immutable.
	// +required
	ClusterRef LocalRef `json:"clusterRef"`
	// schedule is when snapshots are taken: a five-field cron expression in UTC,
	// or @hourly, @daily or @weekly.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=100
	// +kubebuilder:validation:Pattern=`^(@hourly|@daily|@weekly|[^\s@]+(\s+[^\s]+){4})$`
	Schedule string `json:"schedule"`
	// retention is the number of snapshots to keep, from 1 to 500. The oldest
	// are deleted first. Defaults to 48.
	// +optional
	// +kubebuilder:default=48
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=500
	Retention int32 `json:"retention,omitempty"`
	// keep retains older snapshots beside the newest ones that retention counts.
	// By default, it retains none.
	// +optional
	Keep KeepPolicy `json:"keep,omitzero"`
	// lifecycleExpirationDays states the age at which a lifecycle rule of the
	// bucket deletes objects. If it is set, Quorate prunes nothing, and warns
	// before the rule deletes a snapshot that pruning would keep. Quorate does
	// not create the rule.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3660
	LifecycleExpirationDays int32 `json:"lifecycleExpirationDays,omitempty"`
	// compression is how new snapshots are compressed before they are encrypted:
	// zstd or none. With zstd, a script needs `age -d | zstd -d` to get the
	// snapshot, and Quorate before 0.6 cannot restore it. Defaults to none.
	// +optional
	Compression Compression `json:"compression,omitempty"`
	// objectStore is where snapshots are stored.
	// +required
	ObjectStore ObjectStore `json:"objectStore"`
	// continuous records every change between snapshots, so that a restore can
	// return to any second. It is off by default.
	// +optional
	Continuous *ContinuousBackup `json:"continuous,omitempty"`
}

// KeepPolicy retains the last snapshot of each of the most recent days, weeks
// and months, in UTC. A period without a snapshot is not counted.
type KeepPolicy struct {
	// daily is the number of days.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=300
	Daily int32 `json:"daily,omitempty"`
	// weekly is the number of weeks, which begin on Monday.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=300
	Weekly int32 `json:"weekly,omitempty"`
	// monthly is the number of months.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=300
	Monthly int32 `json:"monthly,omitempty"`
}

// DefaultRegion is the region of an object store that sets none.
const DefaultRegion = "us-east-1"

// StoreProvider is the API of an object store.
// +kubebuilder:validation:Enum=S3;Azure
type StoreProvider string

// The providers of object stores.
const (
	ProviderS3    StoreProvider = "S3"
	ProviderAzure StoreProvider = "Azure"
)

// Compression is how a snapshot is compressed before it is encrypted.
// +kubebuilder:validation:Enum=none;zstd
type Compression string

// The kinds of compression.
const (
	CompressionNone Compression = "none"
	CompressionZstd Compression = "zstd"
)

// ServerSideEncryption is how an S3 store encrypts the objects that it receives.
// +kubebuilder:validation:Enum=AES256;"aws:kms"
type ServerSideEncryption string

// The kinds of server-side encryption.
const (
	EncryptionAES256 ServerSideEncryption = "AES256"
	EncryptionKMS    ServerSideEncryption = "aws:kms"
)

// ObjectStore is a bucket in an S3-compatible object store, or a container in
// Azure Blob Storage.
type ObjectStore struct {
	// provider is S3 or Azure. Defaults to S3.
	// +optional
	Provider StoreProvider `json:"provider,omitempty"`
	// endpoint is the URL of the object store. For S3, it defaults to the AWS
	// endpoint of the region. For Azure, it is the URL of the storage account,
	// and required.
	// +optional
	// +kubebuilder:validation:MaxLength=300
	// +kubebuilder:validation:Pattern=`^https?://[-A-Za-z0-9._:\[\]]+(/[-A-Za-z0-9._~%/]*)?$`
	Endpoint string `json:"endpoint,omitempty"`
	// region is the region of an S3 store. Defaults to us-east-1.
	// +optional
	// +kubebuilder:default="us-east-1"
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9._]*$`
	Region string `json:"region,omitempty"`
	// bucket is the name of the bucket, or of the Azure container.
	// +required
	// +kubebuilder:validation:MinLength=3
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][-A-Za-z0-9._:]*$`
	Bucket string `json:"bucket"`
	// prefix is the path within the bucket, without a leading or trailing slash.
	// Defaults to the root of the bucket.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[^/\s\x00-\x1f\x7f]+(/[^/\s\x00-\x1f\x7f]+)*$`
	Prefix string `json:"prefix,omitempty"`
	// hostStyle selects virtual-hosted-style URLs (bucket.endpoint) instead of
	// path-style URLs, for stores that require them. It is not needed if
	// endpoint is unset, as for AWS S3.
	// +optional
	HostStyle bool `json:"hostStyle,omitempty"`
	// serverSideEncryption asks an S3 store to encrypt each new object with its
	// own key (AES256) or with a KMS key (aws:kms). Quorate encrypts snapshots
	// before the upload in any case.
	// +optional
	ServerSideEncryption ServerSideEncryption `json:"serverSideEncryption,omitempty"`
	// kmsKeyID is the ID, alias or ARN of the KMS key, and implies aws:kms.
	// Defaults to the store's default KMS key.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:Pattern=`^[!-~]*$`
	KMSKeyID string `json:"kmsKeyID,omitempty"`
	// credentialsRef names a Secret with the keys accessKeyID and
	// secretAccessKey, and sessionToken for temporary credentials. For Azure,
	// the keys are accountName and accountKey. Add ca.crt (PEM) if the store's
	// certificate is signed by a private CA. If unset, the manager uses its own
	// cloud identity, provided that its --cloud-identity flag lists this
	// namespace and bucket.
	// +optional
	CredentialsRef LocalRef `json:"credentialsRef,omitzero"`
}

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

// TalosEtcdBackupList is a list of TalosEtcdBackup.
//
// +kubebuilder:object:root=true
type TalosEtcdBackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosEtcdBackup `json:"items"`
}
