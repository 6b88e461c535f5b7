package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// EtcdConfig configures etcd itself.
type EtcdConfig struct {
	// version is the etcd version, from 3.5 to 3.7, such as 3.6.16 or v3.6.16.
	// It can change by only one minor version at a time. If neither version nor
	// image is set, the members run status.version, which starts as the
	// operator's default for new clusters.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	// +kubebuilder:validation:Pattern=`^v?3\.[5-7]\.[0-9]+$`
	Version string `json:"version,omitempty"`
	// image is the full reference of the etcd container image. It takes
	// precedence over version. If both are set, version must match the etcd
	// version in the image.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9._:/@\[\]]*$`
	Image string `json:"image,omitempty"`
	// clientPort is the port for client traffic. Defaults to 2379.
	// +optional
	// +kubebuilder:default=2379
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	ClientPort int32 `json:"clientPort,omitempty"`
	// peerPort is the port for traffic between members. Defaults to 2380. It
	// cannot be changed after the cluster has formed.
	// +optional
	// +kubebuilder:default=2380
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	PeerPort int32 `json:"peerPort,omitempty"`
	// metricsPort makes each member serve etcd's own metrics at this port, such
	// as 2381, over plain HTTP and without authentication.
	// +optional
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=65535
	MetricsPort int32 `json:"metricsPort,omitempty"`
	// auth enables etcd's authentication, and lists the users of your applications.
	// +optional
	Auth *Auth `json:"auth,omitempty"`
	// insecure allows settings that admit unauthenticated clients or peers. An
	// Etcd that is created with insecure, and without tls, clientTLS and peerTLS,
	// uses plain HTTP. Setting or removing it later changes no protocol.
	// +optional
	Insecure bool `json:"insecure,omitempty"`
	// tls configures the certificates that the controller issues and renews.
	// Clients mount the Secret NAME-client-tls. A new Etcd without tls, clientTLS,
	// peerTLS and insecure behaves as with an empty tls, unless it takes over
	// the data or the members of an open cluster. Add tls to close an open Etcd.
	// +optional
	TLS *ManagedTLS `json:"tls,omitempty"`
	// clientCertificates controls whether clients that connect with TLS need a
	// certificate. With Ignored, only the members present one, so it needs auth
	// or insecure. Defaults to Required.
	// +optional
	// +kubebuilder:validation:Enum=Required;Ignored
	ClientCertificates string `json:"clientCertificates,omitempty"`
	// options sets etcd's own options by their names, such as max-txn-ops or
	// log-level. Quote true and false. A change starts a rolling update, which is
	// undone if the first member crashes.
	// +optional
	Options *EtcdOptions `json:"options,omitempty"`
	// clientTLS enables TLS on the client port, with your own certificates.
	// The members also need peerTLS, or tls with clients set to false.
	// +optional
	ClientTLS *ClientTLS `json:"clientTLS,omitempty"`
	// peerTLS enables TLS between members, with your own certificates. It can be
	// added to a running Etcd, and its Secret can be changed. TLS between members
	// cannot be turned off after the cluster has formed.
	// +optional
	PeerTLS *PeerTLS `json:"peerTLS,omitempty"`
	// quota is the database size at which etcd raises its NOSPACE alarm and
	// rejects writes, such as 4Gi. It must be between 64Mi and 16Gi, and should
	// be at most 40% of spec.storage.size. Defaults to a quarter of the smallest
	// volume, up to 8Gi; the default can be higher for an adopted, migrated or
	// restored cluster. The default of an existing cluster never decreases.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	Quota *resource.Quantity `json:"quota,omitempty"`
	// quotaBackendBytes is the quota as a number of bytes. It cannot be set
	// together with quota.
	// +optional
	// +kubebuilder:validation:Minimum=67108864
	// +kubebuilder:validation:Maximum=17179869184
	QuotaBackendBytes *int64 `json:"quotaBackendBytes,omitempty"`
	// autoCompaction configures how much key history etcd keeps. Defaults to
	// status.autoCompaction, which is one hour for a new cluster.
	// +optional
	AutoCompaction *AutoCompaction `json:"autoCompaction,omitempty"`
	// defragmentation configures when the controller defragments the members.
	// +optional
	Defragmentation Defragmentation `json:"defragmentation,omitzero"`

	// additionalAdvertisePeerURLs gives each member peer URLs at which members
	// outside this Kubernetes cluster reach it. You provide the load balancers or
	// node ports. It requires peer TLS, and turns off etcd's comparison of a peer's
	// certificate with its source address. Setting or unsetting it starts a
	// rolling update. A URL that a voter advertises cannot be removed while the
	// cluster is shared.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=9
	AdditionalAdvertisePeerURLs *AdditionalPeerURLs `json:"additionalAdvertisePeerURLs,omitempty"`

	// bootstrapWithExistingCluster makes this Etcd join an existing etcd cluster
	// instead of forming a new one. It can be added only at creation. To finish
	// the migration, remove entries from its members list or unset it: the
	// controller then removes those members from the cluster.
	// +optional
	BootstrapWithExistingCluster *BootstrapWithExistingCluster `json:"bootstrapWithExistingCluster,omitempty"`

	// restoreFrom creates this Etcd from a backup, with a new cluster ID. It can be
	// corrected until the cluster has formed. After that it has no effect, and can
	// be added or changed for the case that the Etcd has to be created again.
	// +optional
	RestoreFrom *RestoreFrom `json:"restoreFrom,omitempty"`
}

// ClientTLS configures TLS on the client port.
type ClientTLS struct {
	// serverSecretRef names the Secret with the members' server certificate
	// (tls.crt and tls.key) and the CA that verifies client certificates
	// (ca.crt).
	// +required
	ServerSecretRef LocalRef `json:"serverSecretRef"`
	// clientSecretRef names the Secret with the client certificate that the
	// controller and the agents use to connect to etcd. It must contain tls.crt,
	// tls.key and ca.crt. If clientCertificates is Ignored, it can be the
	// server's Secret.
	// +required
	ClientSecretRef LocalRef `json:"clientSecretRef"`

	// caSecretRef names a Secret whose ca.crt is trusted instead of the ca.crt
	// in the certificates' Secrets. It can contain two CAs during a CA rotation.
	// +optional
	CASecretRef LocalRef `json:"caSecretRef,omitzero"`
}

// PeerTLS configures TLS between members.
type PeerTLS struct {
	// secretRef names the Secret with the certificate that members present to
	// each other, both as server and as client. It must contain tls.crt, tls.key
	// and ca.crt.
	// +required
	SecretRef LocalRef `json:"secretRef"`

	// caSecretRef names a Secret whose ca.crt is trusted instead of the ca.crt
	// in the certificate's Secret. It can contain two CAs during a CA rotation.
	// +optional
	CASecretRef LocalRef `json:"caSecretRef,omitzero"`
}

// BootstrapWithExistingCluster describes the existing etcd cluster to join,
// also called the source.
type BootstrapWithExistingCluster struct {
	// members lists the 1 to 10 members of the existing cluster, in any order.
	// The list cannot be changed until every member of this Etcd has joined.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	Members []BootstrapMember `json:"members"`
	// clientEndpoints lists 1 to 10 client URLs of the existing cluster, such as
	// https://etcd-0.example.com:2379.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	ClientEndpoints []URL `json:"clientEndpoints"`
}

// BootstrapMember is a member of the existing cluster.
type BootstrapMember struct {
	// name is the member's name in etcd.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// peerURLs lists the member's 1 to 5 peer URLs, such as
	// https://etcd-0.example.com:2380.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=5
	PeerURLs []URL `json:"peerURLs"`
}
