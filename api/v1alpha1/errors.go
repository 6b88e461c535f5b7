package v1alpha1

// ErrorCode identifies the type of an error in status.lastErrors. It is
// written in upper case and starts with ERR_.
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:Pattern=`^ERR_[A-Z0-9]+(_[A-Z0-9]+)*$`
type ErrorCode string

const (
	// ErrQuorumUnsafeMemberRemoval means that a member was not removed because the cluster
	// would have lost quorum. The error stays until the removal is safe.
	ErrQuorumUnsafeMemberRemoval ErrorCode = "ERR_QUORUM_UNSAFE_MEMBER_REMOVAL"
)

// Other errors that can block an Etcd.
const (
	// ErrListMembers means that no member returned a linearizable member list.
	ErrListMembers ErrorCode = "ERR_LIST_MEMBERS"
	// ErrRemoveMember means that etcd failed to remove a member.
	ErrRemoveMember ErrorCode = "ERR_REMOVE_MEMBER"
	// ErrMoveLeader means that leadership could not be moved to another member, for example
	// before the leader is removed.
	ErrMoveLeader ErrorCode = "ERR_MOVE_LEADER"
	// ErrOtherCluster means that the responding etcd cluster is not the one recorded in
	// status.clusterID.
	ErrOtherCluster ErrorCode = "ERR_OTHER_CLUSTER"
	// ErrReadTLS means that a TLS Secret named in the spec is missing or has no usable
	// certificate.
	ErrReadTLS ErrorCode = "ERR_READ_TLS"
	// ErrSyncResource means that one of the Etcd's Kubernetes objects could not be created or
	// updated.
	ErrSyncResource ErrorCode = "ERR_SYNC_RESOURCE"
	// ErrForeignResource means that an object with a name that the Etcd needs already exists
	// and has another owner.
	ErrForeignResource ErrorCode = "ERR_FOREIGN_RESOURCE"
	// ErrLedgerFull means that status.removedMembers has no room to record another removal.
	ErrLedgerFull ErrorCode = "ERR_LEDGER_FULL"
	// ErrLockHeld means that another Etcd in the same etcd cluster is changing the membership.
	ErrLockHeld ErrorCode = "ERR_MEMBERSHIP_LOCK"
	// ErrReplaceMember means that a member's volume is unusable, and that the controller
	// cannot safely delete it.
	ErrReplaceMember ErrorCode = "ERR_REPLACE_MEMBER"
	// ErrKeptVolumes means that the members' volumes belong to another etcd cluster, such as
	// that of a deleted Etcd with the same name.
	ErrKeptVolumes ErrorCode = "ERR_KEPT_VOLUMES"
	// ErrVersion means that the etcd version in the spec cannot run on this cluster.
	ErrVersion ErrorCode = "ERR_VERSION"
	// ErrVolumesLost means that too few members still have their data for the cluster to
	// regain quorum.
	ErrVolumesLost ErrorCode = "ERR_VOLUMES_LOST"
	// ErrVolumeTerminating means that a voting member's PVC or PersistentVolume was deleted,
	// or that its retained volume is gone or does not fit the PVC that replaces the deleted one.
	ErrVolumeTerminating ErrorCode = "ERR_VOLUME_TERMINATING"
	// ErrEarlierData means that a new Etcd does not start empty, because its backup has or may have an earlier Etcd's data.
	ErrEarlierData ErrorCode = "ERR_EARLIER_DATA"
	// ErrTLSUndecided means that no member starts, because neither the spec nor the data says whether the Etcd uses TLS.
	ErrTLSUndecided ErrorCode = "ERR_TLS_UNDECIDED"
	// ErrShrinkVolumes means that the members do not get smaller volumes, because data would not fit or would be lost.
	ErrShrinkVolumes ErrorCode = "ERR_SHRINK_VOLUMES"
	// ErrRestoreFrom means that the snapshot of spec.etcd.restoreFrom cannot be restored.
	ErrRestoreFrom ErrorCode = "ERR_RESTORE_FROM"
	// ErrResumeWrites means that etcd still rejects writes after a restore was aborted.
	ErrResumeWrites ErrorCode = "ERR_RESUME_WRITES"
	// ErrSnapshotBefore means that a change is waiting for a snapshot that keeps failing.
	ErrSnapshotBefore ErrorCode = "ERR_SNAPSHOT_BEFORE"
	// ErrDataMismatch means that the members' data differs, and that a user has to choose the
	// data to keep.
	ErrDataMismatch ErrorCode = "ERR_DATA_MISMATCH"
	// ErrOrphanedResource means that objects of an earlier Etcd with the same name exist, and
	// that the controller cannot verify which cluster they belong to.
	ErrOrphanedResource ErrorCode = "ERR_ORPHANED_RESOURCE"
	// ErrJoinNotAllowed means that the existing cluster belongs to an Etcd in another namespace,
	// whose annotation quorate.dev/allow-join-from does not list this namespace.
	ErrJoinNotAllowed ErrorCode = "ERR_JOIN_NOT_ALLOWED"
	// ErrSourceNotReady means that a new member would fail in the existing cluster, or harm it.
	ErrSourceNotReady ErrorCode = "ERR_SOURCE_NOT_READY"
	// ErrMembersAbandoned means that the cluster still lists members of an Etcd that was deleted.
	ErrMembersAbandoned ErrorCode = "ERR_MEMBERS_ABANDONED"
	// ErrAuthentication means that spec.etcd.auth cannot be put into effect.
	ErrAuthentication ErrorCode = "ERR_AUTHENTICATION"
	// ErrOptions means that spec.etcd.options are invalid, or that a member has crashed with them.
	ErrOptions ErrorCode = "ERR_OPTIONS"
	// ErrWriteSecret means that a Secret for spec.etcd.tls or spec.etcd.auth could not be written.
	ErrWriteSecret ErrorCode = "ERR_WRITE_SECRET" //nolint:gosec // It is no credential.
	// ErrTooLarge means that the Etcd object is too large for the controller to read.
	ErrTooLarge ErrorCode = "ERR_TOO_LARGE"
	// ErrReconcile means that the last reconcile failed, usually on a request to the API server.
	ErrReconcile ErrorCode = "ERR_RECONCILE"
)
