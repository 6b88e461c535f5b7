package v1alpha1

// AdditionalPeerURLs lists peer URLs by member.
type AdditionalPeerURLs []MemberPeerURLs

// MemberPeerURLs are the peer URLs that a member has beside its name in the
// Kubernetes cluster's DNS.
type MemberPeerURLs struct {
	// memberName is the name of the member and of its pod, such as orders-0.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	MemberName string `json:"memberName"`
	// urls lists 1 to 4 URLs that lead to this member's peer port and to no other
	// member, such as https://orders-0.example.com:2380.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	URLs []URL `json:"urls"`
}

const (
	// ErrPeerURLs means that spec.etcd.additionalAdvertisePeerURLs cannot be put into effect, or that
	// the members cannot reach a voter outside the Kubernetes cluster.
	ErrPeerURLs ErrorCode = "ERR_PEER_URLS"
)

// EventPeerURLsChanged is recorded when the controller has changed a member's peer URLs.
const EventPeerURLsChanged = "PeerURLsChanged"
