package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// EtcdBackup takes snapshots of an Etcd on a schedule and before risky
// changes. It verifies and encrypts them, and stores them in an object
// store. A snapshot is listed only once it is complete.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=etcdbackups,singular=etcdbackup,shortName=qeb,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Etcd",type=string,JSONPath=`.spec.etcdRef.name`,description="The Etcd that is backed up"
// +kubebuilder:printcolumn:name="Schedule",type=string,JSONPath=`.spec.schedule`,description="When snapshots are taken"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the last snapshot was taken and verified"
// +kubebuilder:printcolumn:name="Latest",type=date,JSONPath=`.status.snapshots[0].time`,description="The age of the newest snapshot"
// +kubebuilder:printcolumn:name="Waiting For",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Stalled")].message`,description="The problem that blocks progress"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type EtcdBackup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the backup.
	// +required
	Spec EtcdBackupSpec `json:"spec"`

	// status is the observed state of the backup, including its snapshots.
	// Read-only.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status TalosEtcdBackupStatus `json:"status,omitzero"`
}

// EtcdBackupSpec is the desired state of an EtcdBackup.
type EtcdBackupSpec struct {
	// etcdRef names the Etcd to back up. Immutable.
	// +required
	EtcdRef LocalRef `json:"etcdRef"`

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
	// Defaults to 7 daily and 4 weekly snapshots, unless lifecycleExpirationDays
	// is set. Set it to {} to retain none.
	// +optional
	Keep *KeepPolicy `json:"keep,omitempty"`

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

	// identityRef names the Secret that contains the output of age-keygen under
	// the key "identity". The first identity encrypts and signs new snapshots,
	// and any others decrypt older ones. Keep a copy outside the cluster:
	// snapshots cannot be restored without it.
	// +required
	IdentityRef LocalRef `json:"identityRef"`

	// recipients lists additional age public keys that snapshots are encrypted
	// to, at most 10. Their owners can decrypt a snapshot with the age tool.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	// +kubebuilder:validation:items:MaxLength=62
	// +kubebuilder:validation:items:Pattern=`^age1[a-z0-9]{58}$`
	Recipients []string `json:"recipients,omitempty"`

	// holdChanges says which changes wait if their snapshot fails, or exceeds the
	// Etcd's progressDeadlineSeconds. By default, a version change waits, and
	// hibernation and scale-ins proceed with a warning event. If true, all of
	// them wait. If false, none does.
	// +optional
	HoldChanges *bool `json:"holdChanges,omitempty"`

	// continuous records every change between snapshots, so that a restore can
	// return to any second. It is off by default.
	// +optional
	Continuous *ContinuousBackup `json:"continuous,omitempty"`
}

// KeyIdentity is the key of the age identity in the Secret named by identityRef.
const KeyIdentity = "identity"

// EtcdBackupList is a list of EtcdBackup.
//
// +kubebuilder:object:root=true
type EtcdBackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []EtcdBackup `json:"items"`
}

// Backup is an EtcdBackup, a TalosEtcdBackup or an ExternalEtcdBackup.
//
// +kubebuilder:object:generate=false
type Backup interface {
	metav1.Object
	runtime.Object
	// BackupSpec returns the fields that all kinds have. ClusterRef names the Etcd or the
	// TalosCluster, or begins with ExternalClusterPrefix.
	BackupSpec() TalosEtcdBackupSpec
	// BackupStatus returns the object's own status.
	BackupStatus() *TalosEtcdBackupStatus
}

// BackupWithIdentity is a backup whose snapshots are encrypted with an age identity.
//
// +kubebuilder:object:generate=false
type BackupWithIdentity interface {
	Backup
	// Identity returns spec.identityRef and spec.recipients.
	Identity() (secret LocalRef, recipients []string)
}

// Identity implements BackupWithIdentity.
func (b *EtcdBackup) Identity() (secret LocalRef, recipients []string) {
	return b.Spec.IdentityRef, b.Spec.Recipients
}

// BackupSpec implements Backup.
func (b *EtcdBackup) BackupSpec() TalosEtcdBackupSpec {
	return TalosEtcdBackupSpec{
		ClusterRef: b.Spec.EtcdRef, Schedule: b.Spec.Schedule, ObjectStore: b.Spec.ObjectStore, Continuous: b.Spec.Continuous,
		Retention: b.Spec.Retention, Keep: b.Spec.Keep, LifecycleExpirationDays: b.Spec.LifecycleExpirationDays,
		Compression: b.Spec.Compression,
	}
}

// BackupStatus implements Backup.
func (b *EtcdBackup) BackupStatus() *TalosEtcdBackupStatus { return &b.Status }

// BackupSpec implements Backup.
func (b *TalosEtcdBackup) BackupSpec() TalosEtcdBackupSpec { return b.Spec }

// BackupStatus implements Backup.
func (b *TalosEtcdBackup) BackupStatus() *TalosEtcdBackupStatus { return &b.Status }

// SnapshotRequest asks an Etcd's EtcdBackups for a snapshot before a change.
type SnapshotRequest struct {
	// before names the pending change. The value "sleep" means hibernation.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	Before string `json:"before"`

	// since is when the snapshot was requested. Any snapshot taken in a later
	// second satisfies the request.
	// +required
	Since metav1.Time `json:"since"`

	// undoOf names the EtcdOperation, if the change is a restore.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	UndoOf string `json:"undoOf,omitempty"`

	// inParts asks for a safety snapshot in two parts: a snapshot while writes
	// continue, and the changes since that snapshot.
	// +optional
	InParts bool `json:"inParts,omitempty"`

	// lastRevision is the etcd revision at which the writes were stopped. Setting
	// it asks for the second part.
	// +optional
	// +kubebuilder:validation:Minimum=0
	LastRevision int64 `json:"lastRevision,omitempty"`

	// done is true once the change no longer waits for the snapshot.
	// +optional
	Done bool `json:"done,omitempty"`
}
