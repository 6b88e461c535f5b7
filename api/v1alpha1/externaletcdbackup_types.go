package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// ExternalEtcdBackup backs up an etcd cluster that Quorate does not run, such
// as that of a kubeadm control plane. Quorate never changes the cluster's data,
// alarms or members. `quorate backup save` writes a file to restore it from.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:path=externaletcdbackups,singular=externaletcdbackup,shortName=xeb,categories=quorate,scope=Namespaced
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Schedule",type=string,JSONPath=`.spec.schedule`,description="When snapshots are taken"
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="Whether the last snapshot was taken and verified"
// +kubebuilder:printcolumn:name="Latest",type=date,JSONPath=`.status.snapshots[0].time`,description="The age of the newest snapshot"
// +kubebuilder:printcolumn:name="Waiting For",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Stalled")].message`,description="The problem that blocks progress"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ExternalEtcdBackup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the desired state of the backup.
	// +required
	Spec ExternalEtcdBackupSpec `json:"spec"`

	// status is the observed state of the backup, including its snapshots.
	// Read-only.
	// +optional
	// +kubebuilder:default={"observedGeneration":-1}
	Status ExternalEtcdBackupStatus `json:"status,omitzero"`
}

// ExternalEtcdBackupSpec is the desired state of an ExternalEtcdBackup.
type ExternalEtcdBackupSpec struct {
	// endpoints lists 1 to 10 client URLs of the cluster, such as
	// https://192.0.2.10:2379, all with the same scheme. If they fail, Quorate
	// uses status.memberURLs. Set either endpoints or externalEtcdRef.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	Endpoints []URL `json:"endpoints,omitempty"`

	// externalEtcdRef names an ExternalEtcd, whose endpoints and caRef are used. So
	// are its credentials, unless credentialsRef is set.
	// +optional
	ExternalEtcdRef LocalRef `json:"externalEtcdRef,omitzero"`

	// credentialsRef names a Secret with the CA of etcd's serving certificates
	// (ca.crt), a client certificate (tls.crt and tls.key), and a login (username
	// and password). Each of the three is optional, and username defaults to root.
	// Bitnami's keys etcd-root-password, cert.pem and key.pem are read too.
	// If authentication is enabled, the user needs the role root.
	// +optional
	CredentialsRef LocalRef `json:"credentialsRef,omitzero"`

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

	// continuous records every change between snapshots, so that a restore can
	// return to any second. It is off by default.
	// +optional
	Continuous *ContinuousBackup `json:"continuous,omitempty"`
}

// ExternalEtcdBackupStatus is the observed state of an ExternalEtcdBackup.
type ExternalEtcdBackupStatus struct {
	TalosEtcdBackupStatus `json:",inline"`

	// memberURLs lists the client URLs that the voting members last advertised,
	// as far as they were shown to lead to the cluster at spec.endpoints.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	// +kubebuilder:validation:items:MaxLength=300
	MemberURLs []string `json:"memberURLs,omitempty"`

	// observedEndpoints is the value of spec.endpoints that led to memberURLs.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	ObservedEndpoints []URL `json:"observedEndpoints,omitempty"`
}

// ExternalEtcdBackupList is a list of ExternalEtcdBackup.
//
// +kubebuilder:object:root=true
type ExternalEtcdBackupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ExternalEtcdBackup `json:"items"`
}

// ExternalClusterPrefix and the name of an ExternalEtcdBackup identify its cluster in the object
// store. No Etcd can have such a name, so no release takes the snapshots for those of an Etcd.
const ExternalClusterPrefix = "external:"

// BackupSpec implements Backup.
func (b *ExternalEtcdBackup) BackupSpec() TalosEtcdBackupSpec {
	return TalosEtcdBackupSpec{
		ClusterRef: LocalRef{Name: ExternalClusterPrefix + b.Name}, Schedule: b.Spec.Schedule, ObjectStore: b.Spec.ObjectStore, Continuous: b.Spec.Continuous,
		Retention: b.Spec.Retention, Keep: b.Spec.Keep, LifecycleExpirationDays: b.Spec.LifecycleExpirationDays,
		Compression: b.Spec.Compression,
	}
}

// BackupStatus implements Backup.
func (b *ExternalEtcdBackup) BackupStatus() *TalosEtcdBackupStatus {
	return &b.Status.TalosEtcdBackupStatus
}

// Identity implements BackupWithIdentity.
func (b *ExternalEtcdBackup) Identity() (secret LocalRef, recipients []string) {
	return b.Spec.IdentityRef, b.Spec.Recipients
}

// Conditions of an ExternalEtcdBackup. Each is present only while it is True, and has its own name as its reason.
const (
	// ConditionCertificateExpiring means that the client certificate or the CA expires soon.
	ConditionCertificateExpiring = "CertificateExpiring"
	// ConditionClusterReplaced means that the cluster was restored, emptied or replaced in the last 24 hours.
	ConditionClusterReplaced = "ClusterReplaced"
	// ConditionEndpointsOutdated means that spec.endpoints names no member any more, or also another cluster.
	ConditionEndpointsOutdated = "EndpointsOutdated"
	// ConditionMemberUnreachable means that the cluster serves, but no member responds at some of spec.endpoints.
	ConditionMemberUnreachable = "MemberUnreachable"
)

// Reasons of an ExternalEtcdBackup's condition Ready.
const (
	// ReasonCredentialsUnusable means that the Secret of spec.credentialsRef is missing or invalid, or that etcd rejects it.
	ReasonCredentialsUnusable = "CredentialsUnusable"
	// ReasonClusterUnavailable means that no member responds with a quorum, or that Quorate must not read the cluster.
	ReasonClusterUnavailable = "ClusterUnavailable"
	// ReasonV2KeysLeftOut means that snapshots are taken, but lack the keys in the v2 store of etcd 3.5.
	ReasonV2KeysLeftOut = "V2KeysLeftOut"
)
