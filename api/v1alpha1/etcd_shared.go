package v1alpha1

// ConditionCARotationBlocked is True while the rotation of one of an Etcd's CAs is due or in progress, and waits
// for the end of a migration. It is absent otherwise.
const ConditionCARotationBlocked = "CARotationBlocked"

// ReasonClusterShared is the reason of ConditionCARotationBlocked, and a reason of ConditionDrainsBlocked.
const ReasonClusterShared = "ClusterShared"

// Reachability says whether a member answers.
// +kubebuilder:validation:Enum=Reachable;Unreachable;Unknown
type Reachability string

const (
	// MemberReachable means that the member answers the manager or an agent.
	MemberReachable Reachability = "Reachable"
	// MemberUnreachable means that agents have tried the member's peer URLs in vain. The member may still be running.
	MemberUnreachable Reachability = "Unreachable"
	// MemberReachabilityUnknown means that no agent has tried the member's peer URLs.
	MemberReachabilityUnknown Reachability = "Unknown"
)

// ForeignMember is a member of a shared cluster that does not belong to this Etcd.
type ForeignMember struct {
	// id is the member ID.
	// +required
	ID HexID `json:"id"`
	// name is the member's name, which a member of this Etcd may have too. It is
	// empty for a member that has not started.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`
	// role is voter or learner.
	// +required
	Role MemberRole `json:"role"`
	// reachability is Reachable, Unreachable (from every agent that has tried) or
	// Unknown (no agent has tried).
	// +required
	Reachability Reachability `json:"reachability"`
}
