package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// LocalRef refers to an object in the same namespace.
type LocalRef struct {
	// name is the name of the referenced object.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
}

// HexID is an etcd member or cluster ID: lower-case hexadecimal without 0x and
// without leading zeros, as etcdctl prints it.
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=16
// +kubebuilder:validation:Pattern=`^[1-9a-f][0-9a-f]*$`
type HexID string

// URL is an HTTP or HTTPS URL with a host and a port, and no path.
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=300
// +kubebuilder:validation:Pattern=`^https?://[^/\s]+:[0-9]{1,5}$`
type URL string

// Release is an etcd version without a leading v, such as 3.6.14.
// +kubebuilder:validation:MaxLength=16
// +kubebuilder:validation:Pattern=`^[0-9]+\.[0-9]+\.[0-9]+$`
type Release string

// MemberRole is a member's role in Raft.
// +kubebuilder:validation:Enum=voter;learner
type MemberRole string

const (
	// RoleVoter counts towards quorum.
	RoleVoter MemberRole = "voter"
	// RoleLearner receives the log but does not vote.
	RoleLearner MemberRole = "learner"
)

// EtcdMember is an entry of etcd's member list.
type EtcdMember struct {
	// name is the member's name. It is empty for a member that was added but has
	// not started yet.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// id is the member ID.
	// +required
	ID HexID `json:"id"`
	// role is voter or learner. Only voters count towards quorum.
	// +required
	Role MemberRole `json:"role"`
	// started is true once the member has published its client URLs.
	// +required
	Started bool `json:"started"`
	// leader is true if the member was the leader when the list was read.
	// +required
	Leader bool `json:"leader"`
	// healthy is true if the member responded, had a leader and has no CORRUPT
	// alarm.
	// +required
	Healthy bool `json:"healthy"`
	// version is the etcd version that the member last reported.
	// +optional
	Version Release `json:"version,omitempty"`
	// databaseSize is the database size in bytes that the member last reported.
	// It is updated only when it changes by more than both 1 MiB and 5%.
	// +optional
	// +kubebuilder:validation:Minimum=0
	DatabaseSize int64 `json:"databaseSize,omitempty"`
	// unhealthySince is when the member was first observed to be unhealthy. It
	// is unset while the member is healthy.
	// +optional
	UnhealthySince metav1.Time `json:"unhealthySince,omitzero"`
	// volumeDeleted is true if the member's PersistentVolume is Terminating or
	// gone, and for an ExternalEtcd also if its PVC is Terminating. A TalosCluster
	// does not report it.
	// +optional
	VolumeDeleted bool `json:"volumeDeleted,omitempty"`
}

// RemovalState is the progress of a member's removal.
// +kubebuilder:validation:Enum=intended;confirmed
type RemovalState string

const (
	// RemovalIntended is recorded before etcd is asked to remove the member.
	RemovalIntended RemovalState = "intended"
	// RemovalConfirmed is recorded once a linearizable member list no longer contains the
	// member.
	RemovalConfirmed RemovalState = "confirmed"
)

// RemovedMember is an entry in the ledger of removed members. A member in
// the ledger can never rejoin with its old data. Entries are matched by id
// and clusterID, never by name, and are pruned once the member's volume is
// gone.
type RemovedMember struct {
	// id is the ID of the removed member.
	// +required
	ID HexID `json:"id"`
	// name is the member's name, for information only.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`
	// clusterID is the ID of the etcd cluster that the member was removed from.
	// +required
	ClusterID HexID `json:"clusterID"`
	// peerURLs are the member's peer URLs, at most 5. They identify a Talos node
	// that rejoins with a new member ID after a reboot. They are not set for an
	// Etcd.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	PeerURLs []URL `json:"peerURLs,omitempty"`
	// state is intended until etcd's member list shows that the member is gone,
	// and then confirmed.
	// +required
	State RemovalState `json:"state"`
	// at is when the entry reached its current state.
	// +required
	At metav1.Time `json:"at"`
}
