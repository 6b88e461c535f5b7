package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// RepairStatus reports members with wrong data, and the recent automatic repairs.
type RepairStatus struct {
	// corruptMembers lists the members whose data differs from that of a
	// majority, at most 9. They count as unhealthy, leave the client Service,
	// and are never the source of a backup.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	CorruptMembers []HexID `json:"corruptMembers,omitempty"`

	// dataDisputed is true if the members' data differs and no majority agrees.
	// The controller then replaces no member for its data.
	// +optional
	DataDisputed bool `json:"dataDisputed,omitempty"`

	// absentNodes lists the members whose volumes are tied to a Node that does
	// not exist, at most 9.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=9
	AbsentNodes []AbsentNode `json:"absentNodes,omitempty"`

	// history lists the recent repairs, oldest first, at most 64. The controller
	// uses it to limit how often it repairs the same member.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	History []MemberRepair `json:"history,omitempty"`
}

// AbsentNode is a member whose volume is tied to a Node that does not exist.
type AbsentNode struct {
	// id is the member's ID.
	// +required
	ID HexID `json:"id"`

	// since is when the controller first found the Node absent.
	// +required
	Since metav1.Time `json:"since"`
}

// RepairAction is what the controller does to repair a member.
// +kubebuilder:validation:Enum=Restart;Replace
type RepairAction string

const (
	// RepairRestart deletes the member's pod.
	RepairRestart RepairAction = "Restart"
	// RepairReplace removes the member and deletes its PVC, so that it joins again with an
	// empty volume.
	RepairReplace RepairAction = "Replace"
)

// MemberRepair is an automatic repair. It is recorded before it starts.
type MemberRepair struct {
	// member is the member's name.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Member string `json:"member"`

	// id is the member's ID before the repair.
	// +required
	ID HexID `json:"id"`

	// action is Restart or Replace.
	// +required
	Action RepairAction `json:"action"`

	// uid is the UID of the object that the repair deletes: the pod for Restart,
	// and the PVC for Replace.
	// +required
	// +kubebuilder:validation:MaxLength=63
	UID string `json:"uid"`

	// at is when the repair was decided.
	// +required
	At metav1.Time `json:"at"`
}
