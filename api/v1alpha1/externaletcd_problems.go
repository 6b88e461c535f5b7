package v1alpha1

// Conditions of an ExternalEtcd that report a problem. Each is absent instead of False.
const (
	// ConditionClusterSplit is True while a pod has other data than the protected cluster.
	ConditionClusterSplit = "ClusterSplit"
	// ConditionMemberNeedsRepair is True while a pod will not get a healthy voter by itself.
	ConditionMemberNeedsRepair = "MemberNeedsRepair"
	// ConditionPodCannotStart is True while a pod lacks its image, a node or a volume.
	ConditionPodCannotStart = "PodCannotStart"
	// ConditionRolloutStalled is True while a rolling update does not go on by itself.
	ConditionRolloutStalled = "RolloutStalled"
	// ConditionServiceUnavailable is True while a Service of the cluster is missing or has no endpoints.
	ConditionServiceUnavailable = "ServiceUnavailable"
	// ConditionVotersShareNode is True while the failure of one node would lose the quorum of three or more voters.
	ConditionVotersShareNode = "VotersShareNode"
)
