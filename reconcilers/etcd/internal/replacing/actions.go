package replacing

// Action is what the controller does next. Next returns each action at most once in a reconcile.
type Action uint8

const (
	// Idle ends the reconcile's work on the job, and reports nothing.
	Idle Action = iota
	// Wait ends it too, and reports the Decision's Reason and Text.
	Wait

	// FindJob reads the operations. The controller does that before it calls Next.
	FindJob
	// Admit checks the operation against the live cluster, and chooses the founder.
	Admit
	// CheckInterlock waits while Kubernetes itself is being restored.
	CheckInterlock
	// BuildTarget turns a time or a revision into a snapshot.
	BuildTarget
	// VerifySnapshot checks the snapshot's metadata, after merging its parts.
	VerifySnapshot
	// CheckNodes checks that every member's pod can terminate.
	CheckNodes
	// CheckSuccessors checks that the seed pod and the members' next pods can start.
	CheckSuccessors
	// Stage builds the new data beside the running members, or records why it cannot.
	Stage
	// CheckRoom checks the volumes' free space.
	CheckRoom
	// CheckStore checks that the Etcd's namespace reaches the object store.
	CheckStore

	// RecordDeadline starts the clock of the write stop.
	RecordDeadline
	// ClearDeadline stops that clock after the writes have resumed.
	ClearDeadline
	// StopWrites makes etcd reject writes.
	StopWrites
	// ResumeWrites makes etcd accept writes again.
	ResumeWrites
	// RequestFirstPart asks for the FirstPart.
	RequestFirstPart
	// RequestSecondPart asks for the SecondPart.
	RequestSecondPart
	// RequestWholeSnapshot asks for a WholeSnapshot. The Decision's Text says why.
	RequestWholeSnapshot
	// RequestWithoutQuorum asks for a SnapshotWithoutQuorum.
	RequestWithoutQuorum
	// WithdrawRequest deletes the request.
	WithdrawRequest
	// NoteRepetition sets Safety.WasRepeated.
	NoteRepetition

	// RecordStopping writes status.recovery.
	RecordStopping
	// ReturnToPending deletes status.recovery before any member has stopped, so that the operation starts over.
	ReturnToPending
	// KeepVolumes retains the volumes that stopping a pod would destroy.
	KeepVolumes
	// StopMembers scales the StatefulSet to 0, and waits for its pods to terminate.
	StopMembers
	// ConfirmStaged checks the staged data after the members have stopped. It skips the staging if any is missing.
	ConfirmStaged
	// AwaitVolume waits until the seed pod can have the founder's volume.
	AwaitVolume
	// RecordSeeding writes the step Seeding.
	RecordSeeding
	// Seed builds the new data on the founder's volume.
	Seed
	// Commit writes the new cluster's ID and the step Rejoining. It is the point of no return.
	Commit
	// AwaitMembers waits until all members of the new cluster are healthy.
	AwaitMembers
	// Complete ends the operation with the Decision's Text.
	Complete

	// Pause ends the operation with the Decision's Text and Remedy.
	Pause
	// ReportFailure is Pause for RestoreFrom, which is retried until its spec is corrected.
	ReportFailure
	// StartOldMembers scales the StatefulSet up again.
	StartOldMembers
	// ClearRecovery deletes the seed pod and status.recovery.
	ClearRecovery

	// Actions is the number of actions.
	Actions
)

// Decision is the next action, with what that action reports.
type Decision struct {
	Action       Action
	Reason, Text string
	Remedy       Remedy
	// KeepsWritesStopped is for Idle and Wait. Unless it is set, the reconcile has tried to resume any writes that etcd rejected.
	KeepsWritesStopped bool
}

// IsLast reports whether the decision ends the reconcile's work on the job.
func (d Decision) IsLast() bool { return d.Action == Idle || d.Action == Wait }
