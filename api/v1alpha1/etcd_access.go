package v1alpha1

const (
	// KeyRootPassword is the key of the password in the Secret of Auth.RootPasswordSecretRef. It
	// cannot be chosen, because whoever edits an Etcd could then read any Secret of the namespace.
	KeyRootPassword = "etcd-root-password" //nolint:gosec // It names a key.
	// SecretType is the type of all Secrets that the controller writes for an Etcd.
	SecretType = "quorate.dev/etcd" //nolint:gosec // It names a type.
	// AnnotationAdoptSecret on a Secret of SecretType lets an Etcd take the Secret over, although it cannot
	// tell that the Secret is its own. The value is the Secret's namespace, so that a copy does not inherit it.
	AnnotationAdoptSecret = "quorate.dev/adopt-in-namespace" //nolint:gosec // It names an annotation.
)

// Keys of a user's Secret, beside ca.crt, tls.crt and tls.key.
const (
	KeyEndpoint = "endpoint"
	KeyUsername = "username"
	KeyPassword = "password"
)

// Auth configures etcd's own authentication.
type Auth struct {
	// rootPasswordSecretRef names the Secret with the password of the etcd user
	// root, under the key etcd-root-password. The controller creates that user,
	// and changes its password when the Secret changes. It is optional if the Etcd
	// verifies client certificates, and root then has no password.
	// +optional
	RootPasswordSecretRef LocalRef `json:"rootPasswordSecretRef,omitzero"`
	// users are the etcd users of your applications, at most 64. The controller
	// writes the credentials of each into the Secret NAME-quorate-user-USER, and
	// revokes them when the user is removed from this list. A restore waits until
	// the users are set again, at most for the progress deadline. With your own
	// certificates, deleting a user's Secret resets its username to the name here.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Users *EtcdUsers `json:"users,omitempty"`
	// tokenLifetimeSeconds is how long a login with a password lasts, from one
	// minute to one year. Defaults to 30 days. A change starts a rolling update.
	// +optional
	// +kubebuilder:validation:Minimum=60
	// +kubebuilder:validation:Maximum=31536000
	TokenLifetimeSeconds int32 `json:"tokenLifetimeSeconds,omitempty"`
	// disabled turns authentication off, and keeps the users and roles. It must
	// have taken effect before auth can be removed.
	// +optional
	Disabled bool `json:"disabled,omitempty"`
}

// EtcdUsers is a list of users.
type EtcdUsers []EtcdUser

// EtcdUser is an etcd user that the controller manages.
type EtcdUser struct {
	// name identifies the user and its Secret. It cannot be root.
	// +required
	Name UserName `json:"name"`
	// login is how the user proves its identity. Certificate needs TLS on the
	// client port. Defaults to Certificate.
	// +optional
	// +kubebuilder:default=Certificate
	// +kubebuilder:validation:Enum=Certificate;Password
	Login string `json:"login,omitempty"`
	// keys are the key prefixes that the user can access, from 1 to 16.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Keys []KeyAccess `json:"keys"`
}

// UserName has at most 40 lowercase letters, digits and hyphens.
// +kubebuilder:validation:MaxLength=40
// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
type UserName string

// KeyAccess grants access to all keys with a prefix.
type KeyAccess struct {
	// prefix is the beginning of the keys, such as /registry/.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Prefix string `json:"prefix"`
	// access is what the user can do with these keys.
	// +required
	// +kubebuilder:validation:Enum=Read;Write;ReadWrite
	Access string `json:"access"`
}

// The values of EtcdUser.Login and KeyAccess.Access.
const (
	LoginCertificate = "Certificate"
	LoginPassword    = "Password"

	AccessRead      = "Read"
	AccessWrite     = "Write"
	AccessReadWrite = "ReadWrite"
)

// ManagedTLS configures the certificates that the controller issues and renews.
type ManagedTLS struct {
	// clients controls whether the controller issues the certificates of the
	// client port. Defaults to true. Set it to false to use clientTLS instead, or
	// to add TLS between members before the clients switch.
	// +optional
	Clients *bool `json:"clients,omitempty"`
	// peers controls whether members use TLS between each other. Defaults to
	// true. Set it to false to join a cluster without peer TLS. It is ignored if
	// peerTLS is set.
	// +optional
	Peers *bool `json:"peers,omitempty"`
	// dnsNames are added to the server certificate, which always has the names of
	// the Services. At most 16.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	DNSNames []DNSName `json:"dnsNames,omitempty"`
	// ipAddresses are added to the server certificate, for clients that connect
	// to the address of a load balancer. At most 16.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	IPAddresses []IPAddress `json:"ipAddresses,omitempty"`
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

// IPAddress is an IPv4 or IPv6 address.
// +kubebuilder:validation:MaxLength=45
type IPAddress string

// The values of EtcdConfig.ClientCertificates.
const (
	ClientCertificatesRequired = "Required"
	ClientCertificatesIgnored  = "Ignored"
)

// PeerTLSState says how far TLS between members is in effect.
// +kubebuilder:validation:Enum=Disabled;Preparing;Switching;Enabled
type PeerTLSState string

// The states, in the order in which TLS is added to a running Etcd.
const (
	// PeerTLSDisabled means that the members use plain HTTP between each other.
	PeerTLSDisabled PeerTLSState = "Disabled"
	// PeerTLSPreparing means that the members restart to load their certificate, and still listen without TLS.
	PeerTLSPreparing PeerTLSState = "Preparing"
	// PeerTLSSwitching means that the members restart to listen with TLS. It cannot be undone.
	PeerTLSSwitching PeerTLSState = "Switching"
	// PeerTLSEnabled means that every member listens with TLS.
	PeerTLSEnabled PeerTLSState = "Enabled"
)

// ListensWithTLS reports whether a member that starts in this state listens with TLS.
func (s PeerTLSState) ListensWithTLS() bool { return s == PeerTLSSwitching || s == PeerTLSEnabled }

// Connection says how a client connects to an Etcd.
type Connection struct {
	// endpoint is the URL of the client Service.
	// +required
	Endpoint URL `json:"endpoint"`
	// secretName is the Secret with ca.crt, tls.crt and tls.key for clients. It is
	// set if the controller issues the certificates.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	SecretName string `json:"secretName,omitempty"`
}
