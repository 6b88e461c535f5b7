package v1alpha1

// The types in this file have the JSON form of their namesakes in a Pod, with bounds on their size.

// NodeAffinity restricts the pods to nodes, or prefers some nodes, as in a Pod.
type NodeAffinity struct {
	// requiredDuringSchedulingIgnoredDuringExecution selects the nodes that can
	// run a member.
	// +optional
	Required *NodeSelector `json:"requiredDuringSchedulingIgnoredDuringExecution,omitempty"`
	// preferredDuringSchedulingIgnoredDuringExecution ranks the nodes. At most 8
	// terms.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Preferred []PreferredNodes `json:"preferredDuringSchedulingIgnoredDuringExecution,omitempty"`
}

// NodeSelector selects the nodes that match any of its terms.
type NodeSelector struct {
	// nodeSelectorTerms lists 1 to 8 terms.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Terms []NodeSelectorTerm `json:"nodeSelectorTerms"`
}

// PreferredNodes adds a weight to the nodes that match a term.
type PreferredNodes struct {
	// weight is from 1 to 100.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight"`
	// preference selects the nodes.
	// +required
	Preference NodeSelectorTerm `json:"preference"`
}

// NodeSelectorTerm selects the nodes that match all of its expressions.
type NodeSelectorTerm struct {
	// matchExpressions lists 1 to 8 requirements on the nodes' labels.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	MatchExpressions []NodeRequirement `json:"matchExpressions"`
}

// NodeRequirement is a requirement on one label of a node.
type NodeRequirement struct {
	// key is the label.
	// +required
	// +kubebuilder:validation:MaxLength=316
	Key string `json:"key"`
	// operator is In, NotIn, Exists, DoesNotExist, Gt or Lt.
	// +required
	// +kubebuilder:validation:Enum=In;NotIn;Exists;DoesNotExist;Gt;Lt
	Operator string `json:"operator"`
	// values are what the operator compares the label with. At most 32.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Values []LabelValue `json:"values,omitempty"`
}

// TopologySpreadConstraint spreads the members as in a Pod. The controller adds
// the selector of the members.
type TopologySpreadConstraint struct {
	// topologyKey is the node label whose values are the domains.
	// +required
	// +kubebuilder:validation:MaxLength=316
	TopologyKey string `json:"topologyKey"`
	// maxSkew is the largest difference in members between two domains.
	// +required
	// +kubebuilder:validation:Minimum=1
	MaxSkew int32 `json:"maxSkew"`
	// whenUnsatisfiable is DoNotSchedule or ScheduleAnyway.
	// +required
	// +kubebuilder:validation:Enum=DoNotSchedule;ScheduleAnyway
	WhenUnsatisfiable string `json:"whenUnsatisfiable"`
	// minDomains is the least number of domains. It requires DoNotSchedule.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MinDomains *int32 `json:"minDomains,omitempty"`
}
