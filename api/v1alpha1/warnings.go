package v1alpha1

// Condition types of Etcd that warn of a problem, even while the Etcd is Ready. They are present only while True.
const (
	// ConditionMemberDisrupted describes the last time that a member ran out of memory, or was evicted or
	// preempted. It stays for one day, or until the spec has changed and no pod shows the disruption any more.
	ConditionMemberDisrupted = "MemberDisrupted"
	// ConditionVotersAtRisk means that Raft may count other voters than the member list shows.
	ConditionVotersAtRisk = "VotersAtRisk"
	// ConditionDataOutdated means that spec.etcd.restoreFrom or an empty start has left out data of an earlier Etcd with the same name.
	ConditionDataOutdated = "DataOutdated"
	// ConditionOpen means that the Etcd admits unauthenticated clients or peers, and that spec.etcd.insecure is not set.
	ConditionOpen = "Open"
	// ConditionPriorityOmitted means that the pods do not get the default PriorityClass. It stays until the spec names a class.
	ConditionPriorityOmitted = "PriorityOmitted"
	// ConditionRequestsOmitted means that etcd does not get the default requests. It stays until the spec has amounts for CPU and memory.
	ConditionRequestsOmitted = "RequestsOmitted"
)

// ReasonUnauthenticated is the reason of the condition Open.
const ReasonUnauthenticated = "Unauthenticated"

// Reasons of the conditions PriorityOmitted and RequestsOmitted.
const (
	// ReasonPodCannotStart means that a pod with the default would be refused, or would fit no node.
	ReasonPodCannotStart = "PodCannotStart"
	// ReasonSetByAdmission means that a LimitRange or an admission policy sets etcd's requests.
	ReasonSetByAdmission = "SetByAdmission"
)

// Reasons of the condition MemberDisrupted.
const (
	// ReasonOutOfMemory means that the kernel killed a container for lack of memory.
	ReasonOutOfMemory = "OutOfMemory"
	// ReasonEvicted means that a kubelet evicted a pod, because its node was short of a resource.
	ReasonEvicted = "Evicted"
	// ReasonPreempted means that a pod had to make room for one of higher priority.
	ReasonPreempted = "Preempted"
)

// Reasons of the condition DataOutdated.
const (
	// ReasonBackupHasOtherData means that one of the Etcd's backups has the data that was left out.
	ReasonBackupHasOtherData = "BackupHasOtherData"
	// ReasonBackupUnread means that one of the Etcd's backups has not been able to read its store yet.
	ReasonBackupUnread = "BackupUnread"
)

// Reasons of the condition VotersAtRisk.
const (
	// ReasonWrongVoters means that a member's Raft snapshot has the wrong voters. TalosMachines and TalosClusters use it too.
	ReasonWrongVoters = "WrongVoters"
	// ReasonCorrectionFailed means that an agent could not write the Raft snapshot that prevents wrong voters.
	ReasonCorrectionFailed = "CorrectionFailed"
	// ReasonVersionUnknown means that the agents write no such snapshot, because the spec names no etcd version.
	ReasonVersionUnknown = "VersionUnknown"
)

// Reasons of the events that come with these conditions.
const (
	// EventMemberDisrupted warns that a member ran out of memory, or was evicted or preempted.
	EventMemberDisrupted = "MemberDisrupted"
	// EventVotersAtRisk warns that the condition VotersAtRisk has appeared, or has another reason.
	EventVotersAtRisk = "VotersAtRisk"
	// EventDefaultOmitted reports that the condition PriorityOmitted or RequestsOmitted has appeared.
	EventDefaultOmitted = "DefaultOmitted"
)
