package v1alpha1

const (
	// KeyRootPassword is the key of the password in the Secret of Auth.RootPasswordSecretRef. It
	// cannot be chosen, because whoever edits an Etcd could then read any Secret of the namespace.
	KeyRootPassword = "etcd-root-password" //nolint:gosec // It names a key.
	// SecretType is the type of all Secrets that the controller writes for an Etcd.
	SecretType = "quorate.dev/etcd" //nolint:gosec // It names a type.
)

// Auth configures etcd's own authentication.
type Auth struct {
	// rootPasswordSecretRef names the Secret with the password of the etcd user
	// root, under the key etcd-root-password. The controller creates that user,
	// and changes its password when the Secret changes.
	// +required
	RootPasswordSecretRef LocalRef `json:"rootPasswordSecretRef"`
	// disabled turns authentication off, and keeps the users and roles. It must
	// have taken effect before auth can be removed.
	// +optional
	Disabled bool `json:"disabled,omitempty"`
}

// ManagedTLS configures the certificates that the controller issues and renews.
type ManagedTLS struct {
	// peers controls whether members use TLS between each other. Defaults to
	// true. Set it to false for a cluster that has formed without peer TLS, or
	// that joins one. It is ignored if peerTLS is set.
	// +optional
	Peers *bool `json:"peers,omitempty"`
	// dnsNames are added to the server certificate, which always has the names of
	// the Services. At most 16.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	DNSNames []DNSName `json:"dnsNames,omitempty"`
	// overlapSeconds is how long clients have to reload their Secret in each of
	// the two phases of a CA rotation, from 120 seconds to 90 days. Defaults to
	// one day.
	// +optional
	// +kubebuilder:validation:Minimum=120
	// +kubebuilder:validation:Maximum=7776000
	OverlapSeconds int32 `json:"overlapSeconds,omitempty"`
}

// DNSName is a host name in lower case, which may begin with a wildcard.
// +kubebuilder:validation:MaxLength=253
// +kubebuilder:validation:Pattern=`^(\*\.)?[a-z0-9]([-.a-z0-9]*[a-z0-9])?$`
type DNSName string

// The values of EtcdConfig.ClientCertificates.
const (
	ClientCertificatesRequired = "Required"
	ClientCertificatesIgnored  = "Ignored"
)
