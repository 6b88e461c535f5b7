package v1alpha1

// Reasons of the condition ScaleOperationInProgress. The first three come with
// status True, the last with False.
const (
	// ReasonScalingIn means that members beyond spec.replicas are being removed.
	ReasonScalingIn = "ScalingIn"
	// ReasonScalingOut means that members are being added, or are joining an existing cluster.
	ReasonScalingOut = "ScalingOut"
	// ReasonBootstrapMembersRemoval means that members of the existing cluster are being
	// removed at the end of a migration.
	ReasonBootstrapMembersRemoval = "BootstrapMembersRemoval"
	// ReasonNoScaleOperation means that no membership change is in progress.
	ReasonNoScaleOperation = "NoScaleOperation"
)

// Reasons of the condition Quorate.
const (
	// ReasonQuorate means that enough voting members are healthy.
	ReasonQuorate = "Quorate"
	// ReasonNoQuorum means that too few voting members are healthy, or that none responds.
	ReasonNoQuorum = "NoQuorum"
	// ReasonNamesUnanswered means that DNS lookups of the members get no answer, so it is
	// unknown whether the cluster has quorum.
	ReasonNamesUnanswered = "NamesUnanswered"
	// ReasonHibernated means that spec.replicas is 0 and no member is running.
	ReasonHibernated = "Hibernated"
)

// Reasons of the condition Ready of an Etcd, besides those of Quorate.
const (
	// ReasonAsAsked means that every member is a healthy voting member and matches the spec.
	ReasonAsAsked = "AsAsked"
	// ReasonMemberUnhealthy means that a member is missing, unhealthy or not yet a voting
	// member.
	ReasonMemberUnhealthy = "MemberUnhealthy"
	// ReasonNoReadyPod means that the members are healthy, but the client Service has no
	// endpoints, because no pod is ready.
	ReasonNoReadyPod = "NoReadyPod"
	// ReasonVersionUndecided means that the members are healthy, but etcd has not reported a
	// cluster version yet.
	ReasonVersionUndecided = "VersionUndecided"
	// ReasonAlarmRaised means that etcd rejects writes, or all requests, because a member has
	// raised an alarm.
	ReasonAlarmRaised = "AlarmRaised"
	// ReasonRollingOut means that a rolling update of the pods is in progress.
	ReasonRollingOut = "RollingOut"
	// ReasonRestartBlocked means that a healthy pod is not stopped, because the pod that would
	// replace it might not start.
	ReasonRestartBlocked = "RestartBlocked"
	// ReasonDecommissioned means that all members of this Etcd were removed from a cluster
	// that continues to run elsewhere.
	ReasonDecommissioned = "Decommissioned"
	// ReasonLeftoverMembers means that etcd still lists members of this Etcd beyond
	// spec.replicas.
	ReasonLeftoverMembers = "LeftoverMembers"
	// ReasonBlocked means that an error in status.lastErrors blocks progress.
	ReasonBlocked = "Blocked"
	// ReasonPaused means that spec.paused stops a change. It is also the reason of the
	// condition Paused.
	ReasonPaused = "Paused"
)

// Reasons of the condition BootstrappedWithExistingCluster.
const (
	// ReasonJoining means that some members are not yet voting members of the existing
	// cluster.
	ReasonJoining = "Joining"
	// ReasonJoined means that all members are voting members of the existing cluster.
	ReasonJoined = "Joined"
)

// Reasons of ConditionClusterShared.
const (
	// ReasonSharedWithEtcd means that another Etcd has, or had, members in the cluster.
	ReasonSharedWithEtcd = "SharedWithEtcd"
	// ReasonSharedWithOthers means that the other members belong to no Etcd of this Kubernetes cluster.
	ReasonSharedWithOthers = "SharedWithOthers"
	// ReasonMembersAbandoned means that the other Etcd was deleted before its members were removed.
	ReasonMembersAbandoned = "MembersAbandoned"
)

// Reasons of the conditions Reconciling and Stalled of an Etcd.
const (
	// ReasonInProgress means that the controller is working on a change.
	ReasonInProgress = "InProgress"
	// ReasonDeadlineExceeded means that a change made no progress for
	// spec.progressDeadlineSeconds.
	ReasonDeadlineExceeded = "ProgressDeadlineExceeded"
	// ReasonUnschedulable means that the pod of a new member cannot be scheduled.
	ReasonUnschedulable = "Unschedulable"
)

// Reasons of the conditions Reconciling and Stalled of every kind whose destructive steps
// wait for a restore. They are also reasons of the condition Removal.
const (
	// ReasonRestoreInProgress means that a restore is, or may be, in progress. Work continues
	// automatically afterwards.
	ReasonRestoreInProgress = "RestoreInProgress"
	// ReasonHeldByRestore means that a restore brought back unfinished work, which a user must
	// release.
	ReasonHeldByRestore = "HeldByRestore"
)

// Reasons of the condition Removal of a TalosMachine. The condition is True while the
// removal is proceeding, and False while it is blocked.
const (
	// ReasonRemovalRefused means that a safety check currently fails. The controller keeps
	// checking.
	ReasonRemovalRefused = "RemovalRefused"
	// ReasonRemovalApproved means that all safety checks passed and the removal is proceeding.
	ReasonRemovalApproved = "RemovalApproved"
	// ReasonEvacuating means that storage is being moved off the node.
	ReasonEvacuating = "Evacuating"
	// ReasonDraining means that pods are being evicted from the node.
	ReasonDraining = "Draining"
	// ReasonLockHeld means that another change to the cluster is in progress.
	ReasonLockHeld = "LockHeld"
	// ReasonRemovingEtcdMember means that the machine is leaving etcd, or is being removed
	// from it.
	ReasonRemovingEtcdMember = "RemovingEtcdMember"
	// ReasonEtcdMemberRemovalFailed means that neither the machine nor another control plane
	// node could remove the etcd member. The finalizer stays in place.
	ReasonEtcdMemberRemovalFailed = "EtcdMemberRemovalFailed"
	// ReasonNodeNameUnresolved means that the machine's Node could not be identified. The
	// controller retries.
	ReasonNodeNameUnresolved = "NodeNameUnresolved"
)

// Reasons of the condition Ready of a TalosMachine, besides ReasonAsAsked.
const (
	// ReasonNotApproved means that spec.approved is false.
	ReasonNotApproved = "NotApproved"
	// ReasonClusterNotFound means that the TalosCluster named by spec.clusterRef does not
	// exist.
	ReasonClusterNotFound = "ClusterNotFound"
	// ReasonBundleUnusable means that the Secret with the Talos secrets bundle is missing or
	// invalid.
	ReasonBundleUnusable = "SecretsBundleUnusable"
	// ReasonMachineUnreachable means that the Talos machine API is unreachable or rejects
	// requests.
	ReasonMachineUnreachable = "MachineUnreachable"
	// ReasonOtherCluster means that the responding machine or etcd belongs to a different
	// cluster.
	ReasonOtherCluster = "OtherCluster"
	// ReasonNodeNotReady means that the machine's Node is missing or not Ready.
	ReasonNodeNotReady = "NodeNotReady"
)

// ReasonConfigurationStaged is the reason of a TalosMachine's RebootRequired condition.
// The machine's stored configuration differs from the one that it is running.
const ReasonConfigurationStaged = "ConfigurationStaged"

// Reasons of the condition Ready of a TalosCluster, besides ReasonAsAsked,
// ReasonNoQuorum, ReasonMemberUnhealthy, ReasonBundleUnusable and ReasonOtherCluster.
const (
	// ReasonUnknownMember means that etcd lists a member that belongs to no approved
	// TalosMachine.
	ReasonUnknownMember = "UnknownEtcdMember"
	// ReasonCountDiffers means that the number of approved control plane nodes differs from
	// spec.controlPlane.count.
	ReasonCountDiffers = "ControlPlaneCountDiffers"
)

// Reasons of the conditions Ready and Stalled of a TalosEtcdBackup, besides
// ReasonClusterNotFound, ReasonBundleUnusable and ReasonRestoreInProgress.
const (
	// ReasonSnapshotProved means that the newest snapshot was verified: downloaded, decrypted
	// and opened.
	ReasonSnapshotProved = "SnapshotProved"
	// ReasonNoSnapshot means that the object store has no snapshot yet.
	ReasonNoSnapshot = "NoSnapshot"
	// ReasonSnapshotFailed means that no member provided a snapshot, or that the snapshot
	// could not be checked.
	ReasonSnapshotFailed = "SnapshotFailed"
	// ReasonSnapshotDamaged means that the downloaded snapshot cannot be restored.
	ReasonSnapshotDamaged = "SnapshotDamaged"
	// ReasonStoreUnusable means that the object store settings are invalid, or that the store
	// rejects them.
	ReasonStoreUnusable = "ObjectStoreUnusable"
	// ReasonStoreUnreachable means that the object store does not respond.
	ReasonStoreUnreachable = "ObjectStoreUnreachable"
	// ReasonScheduleUnusable means that a schedule in the spec is invalid or never fires.
	ReasonScheduleUnusable = "ScheduleUnusable"
	// ReasonDatabaseGrowing is the reason of ConditionScratchSpaceLow.
	ReasonDatabaseGrowing = "DatabaseGrowing"
	// ReasonLifecycleRule is the reason of the conditions that follow from spec.lifecycleExpirationDays.
	ReasonLifecycleRule = "LifecycleRule"
	// ReasonStoreChecked means that the object store does what a restore needs.
	ReasonStoreChecked = "ObjectStoreChecked"
	// ReasonSignedLinkRefused means that no signed link to a snapshot can be made or used.
	ReasonSignedLinkRefused = "SignedLinkRefused"
	// ReasonRestoreRouteUnknown means that signed links work through the manager's proxy, which a restore's pods may lack.
	ReasonRestoreRouteUnknown = "RestoreRouteUnknown"
	// ReasonNoConditionalWrites means that the object store cannot exclude a second Talos restore.
	ReasonNoConditionalWrites = "NoConditionalWrites"
	// ReasonStoreImmutable means that a Talos restore could not overwrite or delete its marker.
	ReasonStoreImmutable = "ObjectStoreImmutable"
	// ReasonMetadataMissing means that the store has a snapshot's data without its metadata.
	ReasonMetadataMissing = "MetadataMissing"
	// ReasonChangedInStore and ReasonRemovedFromStore mean that something other than the
	// controller modified the object store. The corresponding events use the condition type as
	// their reason.
	ReasonChangedInStore   = "ChangedInStore"
	ReasonRemovedFromStore = "RemovedFromStore"
)

// Reasons of events of an Etcd.
const (
	// EventScaleOperationStarted and EventScaleOperationEnded mark the start and the end of a
	// membership change.
	EventScaleOperationStarted = "ScaleOperationStarted"
	EventScaleOperationEnded   = "ScaleOperationEnded"
	// EventMemberRemoved means that etcd removed a member at the controller's request.
	EventMemberRemoved = "MemberRemoved"
	// EventLeaderMoved means that leadership was moved to another member, for example before
	// the leader is removed or restarted.
	EventLeaderMoved = "LeaderMoved"
	// EventMemberReplaced means that a member's PVC and pod are deleted so that it rejoins
	// with an empty volume.
	EventMemberReplaced = "MemberReplaced"
	// EventImageChanged means that the pods are restarted with a new image, after a change of
	// the spec or an upgrade of the operator.
	EventImageChanged = "ImageChanged"
	// EventPodRestarted means that a pod is deleted as part of a rolling update.
	EventPodRestarted = "PodRestarted"
	// EventBlocked and EventUnblocked mean that an error was added to, or cleared from,
	// status.lastErrors.
	EventBlocked   = "Blocked"
	EventUnblocked = "Unblocked"
	// EventQuorumLost and EventQuorate mean that the Quorate condition changed.
	EventQuorumLost = "QuorumLost"
	EventQuorate    = "Quorate"
	// EventMembersAbandoned warns that a deleted Etcd left its members in the member list of a
	// shared cluster. An Etcd that remains in that cluster gets the event too.
	EventMembersAbandoned = "MembersAbandoned"
	// EventMemberCorrupt warns that a member's data differs from that of a majority.
	EventMemberCorrupt = "MemberCorrupt"
	// EventComparisonTimedOut warns that the members took too long to hash their data.
	EventComparisonTimedOut = "ComparisonTimedOut"
	// EventCertificateExpiring warns that a certificate or its CA expires soon, or has expired.
	EventCertificateExpiring = "CertificateExpiring"
	// EventAdopted means that the Etcd has taken over the cluster of an earlier Etcd with the
	// same name.
	EventAdopted = "Adopted"
)

// Reasons of events of a TalosMachine and a TalosCluster. Both kinds also use
// EventMemberRemoved, and a TalosCluster uses EventQuorumLost and EventQuorate.
const (
	// EventRemovalApproved and EventRemovalRefused report the result of the safety checks for
	// a deletion.
	EventRemovalApproved = "RemovalApproved"
	EventRemovalRefused  = "RemovalRefused"
	// EventNodeDrained means that the Node of a deleted machine has been drained.
	EventNodeDrained = "NodeDrained"
	// EventEtcdMemberRemovalFailed means that the machine's etcd member could not be removed.
	EventEtcdMemberRemovalFailed = "EtcdMemberRemovalFailed"
	// EventMemberRejoined warns that a removed machine has rejoined etcd.
	EventMemberRejoined = "MemberRejoined"
	// EventNodeStillHasClusterCredentials warns that a removed machine keeps the cluster's
	// credentials until it is reset.
	EventNodeStillHasClusterCredentials = "NodeStillHasClusterCredentials"
	// EventMachineStays means that one of two TalosMachines for the same machine was deleted,
	// and that the machine itself was not changed.
	EventMachineStays = "MachineStays"
	// EventUnknownEtcdMember warns of an etcd member that belongs to no TalosMachine.
	EventUnknownEtcdMember = "UnknownEtcdMember"
)

// Reasons of events of a TalosEtcdBackup.
const (
	// EventBackupProved and EventBackupFailed mean that the Ready condition changed.
	EventBackupProved = "BackupProved"
	EventBackupFailed = "BackupFailed"
)

// ConditionDeletion is present on a deleted TalosOperation that cannot be removed yet. Its
// message says why.
const ConditionDeletion = "Deletion"

// Reasons of conditions and events of a TalosOperation that restores etcd, besides its
// steps. The events are also recorded on the TalosCluster.
const (
	// ReasonPreparing means that the restore has not changed anything yet.
	ReasonPreparing = "Preparing"
	// ReasonRestoreStarted warns that etcd is about to be wiped, and names the user who
	// requested the restore.
	ReasonRestoreStarted = "RestoreStarted"
	// ReasonRestoreDoubtful warns of something that the preparation could not determine, and
	// that a user must check.
	ReasonRestoreDoubtful = "RestoreDoubtful"
	// ReasonRestoreWaits means that the restore is waiting for something external, such as the
	// object store.
	ReasonRestoreWaits = "RestoreWaits"
	// ReasonRestorePaused means that a failure stopped the restore.
	ReasonRestorePaused = "RestorePaused"
	// ReasonRestoreResumed means that a user resumed the restore.
	ReasonRestoreResumed = "RestoreResumed"
	// ReasonRestoreRecreated means that the controller recreated the operation, because the
	// restored etcd did not contain it.
	ReasonRestoreRecreated = "RestoreRecreated"
	// ReasonRestoreGivenUp means that the operation was deleted before it completed.
	ReasonRestoreGivenUp = "RestoreGivenUp"
	// ReasonRestored means that the restore has completed and every machine is Ready.
	ReasonRestored = "Restored"
	// ReasonStaleData means that a machine still had data of the old etcd cluster and was
	// wiped again.
	ReasonStaleData = "StaleData"
	// ReasonReleased means that a user released held work.
	ReasonReleased = "Released"
	// ReasonDeletionWaits means that the operation was deleted while its cluster has no
	// running etcd, so the deletion has to wait.
	ReasonDeletionWaits = "DeletionWaits"
	// ReasonNewerMarker warns of a restore that was started by a newer version of Quorate.
	ReasonNewerMarker = "NewerMarker"
	// ReasonMarkerUnproved warns of a restore marker that the controller does not trust and
	// ignores.
	ReasonMarkerUnproved = "MarkerUnproved"
)

// Reasons and events of the backups and the recovery of an Etcd.
const (
	// ReasonVolumesLost means that the cluster cannot regain quorum without an EtcdOperation.
	ReasonVolumesLost = "VolumesLost"
	// ReasonQuotaDoesNotFit is the reason of ConditionVolumeSpaceLow.
	ReasonQuotaDoesNotFit = "QuotaDoesNotFit"
	// ReasonTakingSnapshot means that a snapshot is being taken, or that a change is waiting
	// for one.
	ReasonTakingSnapshot = "TakingSnapshot"
	// ReasonIdentityUnusable means that the Secret named by identityRef, or a recipient, is
	// not a valid age key.
	ReasonIdentityUnusable = "IdentityUnusable"
	// ReasonEtcdNotRunning means that an EtcdBackup takes no snapshots, because its Etcd has no
	// running cluster although it is not hibernated.
	ReasonEtcdNotRunning = "EtcdNotRunning"
	// EventVolumeRetained means that the volume of a deleted PVC was retained, or was bound to
	// a new PVC.
	EventVolumeRetained = "VolumeRetained"
	// EventSnapshotSkipped means that a change proceeds although its snapshot failed.
	EventSnapshotSkipped = "SnapshotSkipped"
	// EventStagingSkipped means that a restore stops the members before it builds the new data.
	EventStagingSkipped = "StagingSkipped"
	// EventWholeSafetySnapshot means that a safety snapshot cannot be taken in two parts, so that
	// etcd rejects writes for a whole snapshot.
	EventWholeSafetySnapshot = "WholeSafetySnapshot"
	// EventPermissionsUnchecked means that a restore has stopped the writes of etcd 3.5, which then
	// does not check who changes users and roles.
	EventPermissionsUnchecked = "PermissionsUnchecked"
	// EventRestoreDisablesAuthentication means that a restore replaces a cluster that required
	// authentication with data that does not.
	EventRestoreDisablesAuthentication = "RestoreDisablesAuthentication"
	// EventLeaseLifetimesUnknown means that a restore gives some leases a default lifetime.
	EventLeaseLifetimesUnknown = "LeaseLifetimesUnknown"
)

// Reasons of maintenance events of an Etcd.
const (
	// EventCompacted means that the key history was compacted because the database was full.
	EventCompacted = "Compacted"
	// EventDefragmented means that a member's database file was defragmented.
	EventDefragmented = "Defragmented"
	// EventAlarmDisarmed means that a NOSPACE or CORRUPT alarm was disarmed and etcd accepts
	// writes again.
	EventAlarmDisarmed = "AlarmDisarmed"
	// EventUpkeepFailed means that etcd rejected a maintenance request, or did not respond to
	// it.
	EventUpkeepFailed = "UpkeepFailed"
	// EventQuotaAhead means that the database will reach its quota within a day at the current
	// growth rate.
	EventQuotaAhead = "QuotaAhead"
	// EventDeletingOldData means that the agents are asked to delete the data of a replaced cluster.
	EventDeletingOldData = "DeletingOldData"
	// EventOldDataKept means that old data no longer expires, because its safety snapshot is gone.
	EventOldDataKept = "OldDataKept"
	// EventAuthentication means that authentication was enabled or disabled, or that the root password was changed.
	EventAuthentication = "Authentication"
	// EventCARotation means that the rotation of a CA of spec.etcd.tls has taken a step.
	EventCARotation = "CARotation"
	// EventVolumeGrows means that a member's PVC is being expanded.
	EventVolumeGrows = "VolumeGrows"
	// EventDowngrade means that an etcd downgrade has started or finished.
	EventDowngrade = "Downgrade"
)
