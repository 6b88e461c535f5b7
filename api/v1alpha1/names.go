package v1alpha1

// Annotations.
const (
	// AnnotationAllowDelete must be set to "true" on a TalosMachine before it can be deleted.
	AnnotationAllowDelete = "quorate.dev/allow-delete"
	// AnnotationSkipProtection disables the admission rules for a pod, a PVC or another object
	// of an Etcd, or for a Node, when it is set to "true" on that object. It also works while the webhook is
	// down. While the members have different data, it also lets a drain evict that pod.
	AnnotationSkipProtection = "quorate.dev/skip-protection"
	// AnnotationSkipRestartCheck on an Etcd, when set to "true", lets the controller stop a healthy
	// pod without checking that a new pod can start. It also waives those checks of a repair, a
	// restore, a recovery or a migration that cannot be made, except the check of foreign members,
	// which EtcdOperationSpec.AllowUncheckedForeign waives. Setting it requires the verb override.
	AnnotationSkipRestartCheck = "quorate.dev/skip-restart-check"
	// AnnotationAcceptMembers on an Etcd is a comma-separated list of member IDs that are known
	// not to have been removed. Such a member may start without a quorum although its agent
	// cannot read the database or the WAL to rule out a removal.
	AnnotationAcceptMembers = "quorate.dev/accept-members"
	// AnnotationTrustMember on an Etcd chooses the member whose data is kept when the members
	// disagree. The status gives the value, which is valid for one disagreement only.
	AnnotationTrustMember = "quorate.dev/trust-member"
	// AnnotationAcknowledgeOverwrite on an Etcd ends the error ERR_DATA_OVERWRITTEN. The status
	// gives the value, which is valid for one disagreement only.
	AnnotationAcknowledgeOverwrite = "quorate.dev/acknowledge-overwrite"
	// AnnotationAcknowledgeOutdated on an Etcd keeps its data, and ends the condition DataOutdated.
	// The condition gives the value, which is not valid for a later Etcd.
	AnnotationAcknowledgeOutdated = "quorate.dev/acknowledge-outdated"
	// AnnotationStartEmpty on an Etcd lets it start without the data that its backup may have of an earlier Etcd.
	// The value is the Etcd's UID, so it is not valid for a later Etcd.
	AnnotationStartEmpty = "quorate.dev/start-empty"
	// AnnotationDeleteOldData on an Etcd is a comma-separated list of names from
	// status.lineage.oldData. The agents delete that data. Later data has other names.
	AnnotationDeleteOldData = "quorate.dev/delete-old-data"
	// AnnotationReclaimPolicy is set by the controller on a PersistentVolume that it keeps after a
	// repair, and has the volume's original reclaim policy.
	AnnotationReclaimPolicy = "quorate.dev/reclaim-policy"
	// AnnotationAllowJoinFrom on an Etcd is a comma-separated list of the other namespaces whose
	// Etcds may join its cluster with bootstrapWithExistingCluster.
	AnnotationAllowJoinFrom = "quorate.dev/allow-join-from"
	// AnnotationObservedUID is set by the controller on each EtcdOperation, and has the
	// operation's UID. A copy that a backup tool has recreated has another UID, and never runs.
	AnnotationObservedUID = "quorate.dev/observed-uid"
	// AnnotationReconcileRequested requests a reconcile of a TalosMachine. The controller
	// copies its value to status.observedReconcileRequest. A backup lists its object store again.
	AnnotationReconcileRequested = "quorate.dev/reconcile-requested"
	// AnnotationBackupRequested requests an immediate snapshot from a backup. The controller
	// copies its value to status.observedBackupRequest once the snapshot is taken and
	// verified.
	AnnotationBackupRequested = "quorate.dev/backup-requested"
	// AnnotationDefragmentRequested on a TalosCluster requests a defragmentation of its etcd. The
	// controller copies its value to status.defragmentation.observedRequest when it starts.
	AnnotationDefragmentRequested = "quorate.dev/defragment-requested"
	// AnnotationHeldByRestore marks an object that a restore brought back with unfinished
	// work: an Etcd, or a TalosMachine that is being deleted. The controller does nothing
	// irreversible for the object until a user removes the annotation. Its value is the
	// restore epoch.
	AnnotationHeldByRestore = "quorate.dev/held-by-restore"
	// AnnotationRelease resumes a TalosOperation. For a held operation, its value must be the
	// epoch of the restore that holds it. For a paused operation, any value works.
	AnnotationRelease = "quorate.dev/release"
	// AnnotationRequestedBy is the name of the user who created a TalosOperation. The
	// admission webhook accepts only the requester's own name.
	AnnotationRequestedBy = "quorate.dev/requested-by"
	// AnnotationResumes is set on a TalosOperation that the controller recreated from a
	// restore marker. Its value is the restore epoch. Such an operation finishes that restore,
	// and never starts a new one.
	AnnotationResumes = "quorate.dev/resumes"
)

// LabelMemberOf is set by the controller on the PersistentVolume of an Etcd's member. Its value is the Etcd's name.
// The labels of the Etcd's other objects would not do, because Helm and Argo CD own those on a static volume.
const LabelMemberOf = "quorate.dev/member-of"

// Finalizers.
const (
	// FinalizerEtcd keeps an Etcd until its members have safely left the cluster.
	FinalizerEtcd = "quorate.dev/etcd"
	// FinalizerMachine keeps a TalosMachine until its etcd member has been removed.
	FinalizerMachine = "quorate.dev/machine"
	// FinalizerEtcdRestore keeps a TalosOperation while its restore is in progress.
	FinalizerEtcdRestore = "quorate.dev/etcd-restore"
)

// VerbOverride is the RBAC verb on talosclusters and etcds that a user needs to create a
// destructive operation, such as an etcd restore.
const VerbOverride = "override"
