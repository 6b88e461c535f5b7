package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// EtcdConfig is how etcd is set up.
type EtcdConfig struct {
	// version is the etcd release, from 3.5 to 3.7, such as 3.6.16 or
	// v3.6.16. It moves one minor at a time. When neither version nor image is
	// given, status.version runs: at first the one that the controller has for new
	// clusters.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:Pattern=`^v?3\.[5-7]\.[0-9]+$`
	Version string `json:"version,omitempty"`
	// image is the full reference of a container image with etcd in it. It wins
	// over version, which then only says what is in the image and must be right.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9._:/@\[\]]*$`
	Image string `json:"image,omitempty"`
	// clientPort is the port for clients; 2379 when it is left out.
	// +optional
	// +kubebuilder:default=2379
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	ClientPort int32 `json:"clientPort,omitempty"`
	// peerPort is the port between members; 2380 when it is left out. It stays
	// once the cluster has formed.
	// +optional
	// +kubebuilder:default=2380
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	PeerPort int32 `json:"peerPort,omitempty"`
	// clientTLS secures the client port. Plain HTTP when it is left out.
	// +optional
	ClientTLS *ClientTLS `json:"clientTLS,omitempty"`
	// peerTLS secures the traffic between members. Plain HTTP when it is left out.
	// It stays on or off once the cluster has formed; its Secret may change.
	// +optional
	PeerTLS *PeerTLS `json:"peerTLS,omitempty"`
	// quota is the database size at which etcd raises its NOSPACE alarm and
	// refuses writes, such as 4Gi. It must be between 64Mi and 16Gi, and should be
	// at most 40% of storage.size. The default is a quarter of the smallest volume,
	// at most 8Gi. The default of an existing cluster never falls.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Quota *resource.Quantity `json:"quota,omitempty"`
	// quotaBackendBytes is quota as a number of bytes. Set only one of the two.
	// +optional
	// +kubebuilder:validation:Minimum=67108864
	// +kubebuilder:validation:Maximum=17179869184
	QuotaBackendBytes *int64 `json:"quotaBackendBytes,omitempty"`
	// autoCompaction says how much history is kept. When it is left out,
	// status.autoCompaction holds: one hour for a new cluster.
	// +optional
	AutoCompaction *AutoCompaction `json:"autoCompaction,omitempty"`

	// bootstrapWithExistingCluster makes this Etcd join a cluster that exists
	// instead of forming its own. It is set at creation. Taking members off its
	// list later, or unsetting it, removes those source members from the shared
	// cluster: that is how a migration ends.
	// +optional
	BootstrapWithExistingCluster *BootstrapWithExistingCluster `json:"bootstrapWithExistingCluster,omitempty"`

	// restoreFrom makes this Etcd begin with the keys of a snapshot, under a new
	// cluster ID. It is set at creation, and can be corrected until the cluster
	// has formed. After that it has no effect.
	// +optional
	RestoreFrom *RestoreFrom `json:"restoreFrom,omitempty"`
}

// ClientTLS is the TLS of the client port.
type ClientTLS struct {
	// serverSecretRef names a Secret with tls.crt and tls.key that members serve
	// with, and with ca.crt that clients' certificates are checked against.
	// +required
	ServerSecretRef LocalRef `json:"serverSecretRef"`
	// clientSecretRef names a Secret with tls.crt, tls.key and ca.crt that the
	// controller shows to the members.
	// +required
	ClientSecretRef LocalRef `json:"clientSecretRef"`

	// caSecretRef names a Secret whose ca.crt is trusted in place of the one beside
	// the certificate. It can hold two authorities while one replaces the other.
	// +optional
	CASecretRef LocalRef `json:"caSecretRef,omitzero"`
}

// PeerTLS is the TLS between members.
type PeerTLS struct {
	// secretRef names a Secret with tls.crt, tls.key and ca.crt that members use
	// as server and as client towards each other.
	// +required
	SecretRef LocalRef `json:"secretRef"`

	// caSecretRef names a Secret whose ca.crt is trusted in place of the one beside
	// the certificate. It can hold two authorities while one replaces the other.
	// +optional
	CASecretRef LocalRef `json:"caSecretRef,omitzero"`
}

// BootstrapWithExistingCluster is the cluster that is joined, the source.
type BootstrapWithExistingCluster struct {
	// members lists the source's members, 1 to 10. Their order means nothing.
	// The list is frozen until every member of this Etcd has joined.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	Members []BootstrapMember `json:"members"`
	// clientEndpoints are the source's client URLs, 1 to 10, e.g.
	// https://etcd-0.example.com:2379.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	ClientEndpoints []URL `json:"clientEndpoints"`
}

// BootstrapMember is one member of the source cluster.
type BootstrapMember struct {
	// name is the member's etcd name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// peerURLs are the member's peer URLs, 1 to 5, e.g.
	// https://etcd-0.example.com:2380.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=5
	PeerURLs []URL `json:"peerURLs"`
}
