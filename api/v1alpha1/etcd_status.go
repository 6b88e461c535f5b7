package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// EtcdStatus is the observed state of an Etcd. Only the controller writes
// it.
type EtcdStatus struct {
	// observedGeneration is the metadata.generation that this status reflects.
	// A value below 1 means that the controller has not seen the object yet.
	// +optional
	// +kubebuilder:validation:Minimum=-1
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions describe the state of the cluster. Quorate: enough voting
	// members are healthy to commit writes. Ready: the cluster matches its spec.
	// ScaleOperationInProgress: a membership change is in progress, with the
	// reason ScalingIn, ScalingOut or BootstrapMembersRemoval; otherwise False
	// with NoScaleOperation. BootstrappedWithExistingCluster: every member has
	// joined the existing cluster as a voting member. ClusterShared, Paused,
	// VolumeSpaceLow, DrainsBlocked, VersionsSaved, MemberDisrupted, VotersAtRisk,
	// DataOutdated, Open, CARotationBlocked, PriorityOmitted, RequestsOmitted,
	// Reconciling and Stalled are absent instead of False.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=20
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// members lists all members in etcd's member list, at most 20. During a
	// migration it includes the members of the existing cluster.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=20
	Members []EtcdMember `json:"members,omitempty"`
	// membersCheckedAt is when the manager last confirmed the members' health.
	// It is set only while a healthy voter has a pod that is not ready, and
	// tells admission to believe the status instead of that pod.
	// +optional
	MembersCheckedAt metav1.Time `json:"membersCheckedAt,omitzero"`
	// foreignMembers lists the members that do not belong to this Etcd, at most
	// 20. Without a quorum, it also has those that only the members' volumes list.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=20
	ForeignMembers []ForeignMember `json:"foreignMembers,omitempty"`
	// lastOperation describes the last reconcile and its result.
	// +optional
	LastOperation *LastOperation `json:"lastOperation,omitempty"`
	// lastErrors lists the errors found by the last reconcile, at most 10. Root
	// causes (ERR_VOLUMES_LOST and ERR_KEPT_VOLUMES) come first, then the other
	// errors in the order in which the reconcile found them. An error stays
	// listed until it is resolved.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	LastErrors []LastError `json:"lastErrors,omitempty"`
	// problems has the identity, the severity and the parts of the messages in
	// conditions, lastErrors and lastOperation, at most 16. A message without an
	// entry is complete in itself.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Problems []Problem `json:"problems,omitempty"`
	// bootstrapWithExistingClusterMembers lists the members of the existing
	// cluster that this Etcd joined and has not removed yet. Only these members
	// can be removed by deleting their entries from the spec.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=10
	BootstrapWithExistingClusterMembers []BootstrapMember `json:"bootstrapWithExistingClusterMembers,omitempty"`
	// sourceEndpoints are the existing cluster's client URLs, as last set in the
	// spec. The controller keeps using them until that cluster's members are
	// removed.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	SourceEndpoints []URL `json:"sourceEndpoints,omitempty"`
	// additionalPeerURLs lists the URLs from spec.etcd.additionalAdvertisePeerURLs
	// that this Etcd's voters advertise.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	AdditionalPeerURLs []MemberPeerURLs `json:"additionalPeerURLs,omitempty"`
	// clusterID is the etcd cluster ID. Once it is recorded, members only join
	// this cluster and never form a new one. Only an EtcdOperation changes it.
	// +optional
	ClusterID HexID `json:"clusterID,omitempty"`
	// version is the etcd version that runs if the spec sets none. It is the
	// version that this Etcd was created with, or the last version from the spec
	// that all members ran. Upgrading the operator does not change it.
	// +optional
	Version Release `json:"version,omitempty"`
	// clusterVersion is the cluster version reported by etcd, such as 3.6.0.
	// etcd raises it once every member runs that minor version. After that, no
	// member can start with an older minor version.
	// +optional
	ClusterVersion Release `json:"clusterVersion,omitempty"`
	// scaleOperation is the membership change in progress, if any. It is
	// recorded before the change starts.
	// +optional
	ScaleOperation *ScaleOperation `json:"scaleOperation,omitempty"`
	// removedMembers is the ledger of removed members, at most 64.
	// +optional
	// +listType=map
	// +listMapKey=clusterID
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=64
	RemovedMembers []RemovedMember `json:"removedMembers,omitempty"`
	// hibernatedReplicas is the last size above 0. A hibernated cluster can
	// resume only at this size, because its membership is unchanged.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=9
	HibernatedReplicas *int32 `json:"hibernatedReplicas,omitempty"`
	// space reports the size of the database, its quota and the volume capacity.
	// +optional
	Space EtcdSpace `json:"space,omitzero"`

	// autoCompaction is the compaction in effect if the spec sets none. It is
	// fixed when the Etcd is created. If it is also unset, etcd keeps all
	// history.
	// +optional
	AutoCompaction *AutoCompaction `json:"autoCompaction,omitempty"`

	// downgrade is the target cluster version of a downgrade in progress. It is
	// cleared once all members run that version.
	// +optional
	Downgrade Release `json:"downgrade,omitempty"`

	// connection says how a client connects.
	// +optional
	Connection *Connection `json:"connection,omitempty"`

	// peerTLS is Enabled if the members use TLS between each other, and Disabled
	// if they do not. It is Preparing and then Switching while TLS is added. From
	// Switching on, a spec without tls, clientTLS and peerTLS means an empty tls.
	// +optional
	PeerTLS PeerTLSState `json:"peerTLS,omitempty"`

	// trusted lists the CAs that all running members have loaded, each by its
	// common name and the start of its SHA-256 fingerprint.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Trusted string `json:"trusted,omitempty"`

	// trustedManagedCAs lists which of Quorate's CAs for this Etcd all running
	// members have loaded: client for the one in the Secret NAME-quorate-client-ca,
	// and peer for the one in NAME-quorate-peer-ca.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=2
	// +kubebuilder:validation:items:Enum=client;peer
	TrustedManagedCAs []string `json:"trustedManagedCAs,omitempty"`

	// authenticationEnabled is true once the controller has found or made etcd's
	// authentication enabled. Without spec.etcd.auth or spec.etcd.tls, only a
	// restore finds that out. A new or restored cluster with spec.etcd.auth starts
	// that way.
	// +optional
	AuthenticationEnabled bool `json:"authenticationEnabled,omitempty"`

	// userSecrets lists the users whose Secrets the controller has written, and has
	// to empty when they leave spec.etcd.auth.users.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	UserSecrets []UserName `json:"userSecrets,omitempty"`

	// options reports how far spec.etcd.options have been rolled out.
	// +optional
	Options OptionsStatus `json:"options,omitzero"`

	// disks describes the data on each member's volume, at most 9 entries. It is
	// present only while the cluster has no quorum.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	Disks []MemberDisk `json:"disks,omitempty"`

	// recoveryCommand is the command that loses the least data if the members that
	// the quorum lacks cannot return. It is present only while the cluster has no
	// quorum, and the Quorate condition says when to run it.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	RecoveryCommand string `json:"recoveryCommand,omitempty"`

	// retainedVolumes lists the PersistentVolumes that the controller protects
	// from deletion, because their PVCs were deleted while their data is still
	// needed. At most 9.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	RetainedVolumes []RetainedVolume `json:"retainedVolumes,omitempty"`

	// recovery is the restore or quorum recovery in progress, if any.
	// +optional
	Recovery *Recovery `json:"recovery,omitempty"`

	// lineage records past restores and quorum recoveries, if any.
	// +optional
	Lineage *Lineage `json:"lineage,omitempty"`

	// origin shows which data of earlier Etcds with this name the Etcd lacks. A
	// quorum recovery keeps it, and a restore replaces it.
	// +optional
	Origin *DataOrigin `json:"origin,omitempty"`

	// repair reports members with wrong data, and the recent automatic repairs.
	// +optional
	Repair RepairStatus `json:"repair,omitzero"`

	// snapshotRequest asks this Etcd's EtcdBackups for a snapshot before a
	// change.
	// +optional
	SnapshotRequest *SnapshotRequest `json:"snapshotRequest,omitempty"`

	// overrides lists the annotations that skip a check, on this Etcd, on its
	// objects, on the Nodes of its pods, and on the keys of its backups, at most 64.
	// The controller never removes them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Overrides []Override `json:"overrides,omitempty"`

	// replicas is the replica count of the StatefulSet.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Replicas int32 `json:"replicas"`
	// selector is the label selector of the member pods, as a string.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Selector string `json:"selector,omitempty"`
}

// ScaleOperationType is the type of a membership change. Its values are also
// reasons of the ScaleOperationInProgress condition.
// +kubebuilder:validation:Enum=ScalingIn;ScalingOut;BootstrapMembersRemoval
type ScaleOperationType string

// The membership changes.
const (
	ScaleIn                ScaleOperationType = ReasonScalingIn
	ScaleOut               ScaleOperationType = ReasonScalingOut
	RemoveBootstrapMembers ScaleOperationType = ReasonBootstrapMembersRemoval
)

// ScaleOperation is a membership change in progress.
type ScaleOperation struct {
	// type is ScalingIn, ScalingOut or BootstrapMembersRemoval.
	// +required
	Type ScaleOperationType `json:"type"`
	// generation is the metadata.generation that requested the change.
	// +required
	// +kubebuilder:validation:Minimum=0
	Generation int64 `json:"generation"`
	// from is the number of members before the change, or 0 while the Etcd is
	// being created or is joining an existing cluster. To cancel a stalled
	// scale-out, set spec.replicas back to exactly this number. If from is 0,
	// lower spec.replicas to any number above 0.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9
	From int32 `json:"from"`
	// to is the requested number of members.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9
	To int32 `json:"to"`
	// startedAt is when the change was recorded.
	// +required
	StartedAt metav1.Time `json:"startedAt"`
}
