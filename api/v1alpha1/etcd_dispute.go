package v1alpha1

// Condition types that concern members with different data. They are present only while True.
const (
	// ConditionDrainsBlocked means that an Etcd's PodDisruptionBudget allows no eviction, because a
	// member may have the only good copy of the data.
	// With ReasonClusterShared, the quorum of a shared cluster needs all available members of this Etcd.
	ConditionDrainsBlocked = "DrainsBlocked"
	// ConditionVersionsSaved means that an EtcdBackup has snapshots of the different versions of the
	// data. The Etcd has a copy of the condition.
	ConditionVersionsSaved = "VersionsSaved"
)

// ReasonDataDisputed is the reason of ConditionDrainsBlocked and ConditionVersionsSaved.
const ReasonDataDisputed = "DataDisputed"

const (
	// ErrDataOverwritten means that the members had different data, and that one version was lost
	// before a choice had taken effect. The error stays until a user acknowledges it.
	ErrDataOverwritten ErrorCode = "ERR_DATA_OVERWRITTEN"
)
