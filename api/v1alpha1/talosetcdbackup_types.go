package v1alpha1

import (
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
	// continuous records every change between snapshots, so that a restore can
	// return to any second. It is off by default.
	// +optional
	Continuous *ContinuousBackup `json:"continuous,omitempty"`
}

// TalosEtcdBackupList is a list of TalosEtcdBackup.
//
// +kubebuilder:object:root=true
type TalosEtcdBackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []TalosEtcdBackup `json:"items"`
}
