package replacing

import (
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

type storeState uint8

const (
	storeWorks storeState = iota
	storeIsDown
	onlyManagerReachesStore
)

// clock is how far the write stop is towards its deadline.
type clock uint8

const (
	noDeadline clock = iota
	justStopped
	lastChangesAreLate
	pastDeadline
)

var elapsedAt = map[clock]time.Duration{lastChangesAreLate: lastChangesTimeout, pastDeadline: 5 * time.Minute}

// world is one state of an operation, its Etcd, the backup and the manager.
type world struct {
	// The API server stores these.
	job          Job
	withUndo     bool
	hasEnded     bool // The operation is paused, completed or deleted, or spec.etcd.restoreFrom no longer applies.
	step         v1alpha1.RecoveryStep
	staging      Staging
	request      Request
	answer       Answer
	clock        clock
	isScaledDown bool
	isCommitted  bool

	isFrozen, hasLostQuorum, hasDeadNode bool
	store                                storeState
	// isManagerCutOff keeps the member list from the manager, and isInterrupted makes an earlier step of each reconcile fail.
	isManagerCutOff, isInterrupted bool

	// No controller knows these. They are what the promises are about.
	wroteSinceRequest, isRequestedDataWrong, hasUnsavedWrites, hasStoppedService bool

	memory    managerMemory
	reconcile reconcile
	// faults is how many more may happen.
	faults int8
}

type managerMemory struct{ knowsRequest, wasRepeated, isPastProgressDeadline bool }

// reconcile has what the running reconcile has read, which may be out of date, and the verdicts of its actions.
type reconcile struct {
	isRunning, hasJob, isServing bool
	writes                       Writes
	// These obstacles existed when the reconcile began, so it could have known of them.
	hadDeadNode, hadStoreProblem bool
	verdicts                     [Actions]Verdict
}

func (w world) hasQuorum() bool { return !w.isScaledDown && !w.hasLostQuorum }

func (w world) canList() bool { return w.hasQuorum() && !w.isManagerCutOff }

// with returns a changed world, in which clients have written if they could.
func (w world) with(change func(*world)) world {
	change(&w)
	if w.hasQuorum() && !w.isFrozen {
		w.wroteSinceRequest, w.hasUnsavedWrites, w.hasStoppedService = true, true, false
	}
	if w.hasEnded && !w.reconcile.hasJob { // Nothing reads these again, so such worlds are the same.
		w.withUndo, w.staging, w.store, w.memory = false, StagingNotStarted, storeWorks, managerMemory{}
		w.request, w.answer, w.clock, w.isRequestedDataWrong = min(w.request, VoidRequest), NoAnswer, min(w.clock, justStopped), false
	}
	return w
}

func (w *world) begin() {
	w.reconcile = reconcile{isRunning: true, hasJob: !w.hasEnded, hadDeadNode: w.hasDeadNode, hadStoreProblem: w.store != storeWorks}
	w.reconcile.verdicts[FindJob] = Done
	w.reconcile.isServing = w.canList() || w.hasQuorum() && w.job == Restore
	if w.canList() {
		w.reconcile.writes, w.memory.knowsRequest = WritesAccepted, false
		if w.isFrozen {
			w.reconcile.writes = WritesRejected
		}
	}
}

// end plays the later steps of a reconcile, which start the members.
func (w *world) end() {
	f := w.readFacts(&Facts{})
	if !f.hasError() && !f.isReplacing() && !f.hasRun(StopMembers) && !w.isInterrupted && f.Job != RestoreFrom {
		w.isScaledDown = false
	}
	w.reconcile = reconcile{}
}

// readFacts reuses f, which is large.
func (w world) readFacts(f *Facts) *Facts {
	const progressDeadline = 10 * time.Minute
	r := w.reconcile
	var waited time.Duration
	if w.memory.isPastProgressDeadline {
		waited = progressDeadline
	}
	*f = Facts{
		Step: w.step, Staging: w.staging, IsScaledDown: w.isScaledDown, Writes: r.writes, IsServing: r.isServing,
		HasNoQuorum: r.writes == WritesUnknown, UnlistedFor: waited, ProgressDeadline: progressDeadline,
		Safety:        Safety{Request: w.request, Age: waited, Answer: w.answer, WasRepeated: w.memory.wasRepeated},
		IsInterrupted: w.isInterrupted, IsRefused: w.isInterrupted && w.memory.isPastProgressDeadline,
	}
	if r.hasJob {
		f.Job, f.WithUndo = w.job, w.withUndo
		f.WriteStop = WriteStop{HasDeadline: w.clock != noDeadline, Elapsed: elapsedAt[w.clock], Limit: elapsedAt[pastDeadline], Needed: time.Minute}
	}
	if w.request != NoRequest && !r.hasJob || w.request == SnapshotWithoutQuorum && !w.memory.knowsRequest {
		f.Safety = Safety{Request: VoidRequest}
	}
	if f.Safety.Answer == Saved && w.request != FirstPart && w.isRequestedDataWrong {
		f.Safety.Answer = Doubtful
	}
	for a, verdict := range r.verdicts {
		f.Results[a].Verdict, f.Results[a].StalledFor = verdict, waited
	}
	return f
}

func (w *world) passTime() {
	if w.clock != noDeadline {
		w.clock = min(w.clock+1, pastDeadline)
	}
}

func (w *world) setRequest(request Request) {
	w.isRequestedDataWrong = w.isRequestedDataWrong && request == SecondPart
	w.request, w.answer, w.wroteSinceRequest = request, NoAnswer, false
	w.memory.knowsRequest = request == SnapshotWithoutQuorum
}

// answerRequest plays a backup that ends its work. At worst, a snapshot has the data of the time of the request.
func (w *world) answerRequest() {
	switch {
	case w.request == NoRequest, w.answer != NoAnswer:
	case w.store == storeIsDown && w.request == SecondPart:
		w.answer = PartsFailed
	case w.store == storeIsDown:
		w.answer = BackupFailed
	case w.request == FirstPart:
		w.answer = Saved
	case w.request == SnapshotWithoutQuorum && w.canList():
		w.answer = FoundQuorum
	case w.request == SnapshotWithoutQuorum: // The backup shares the manager's network, and may reach only a member that is cut off.
		w.answer, w.hasUnsavedWrites = Saved, w.isRequestedDataWrong || w.hasQuorum()
	case w.request == WholeSnapshot && w.hasLostQuorum:
		w.answer = Doubtful
	default:
		w.answer, w.hasUnsavedWrites = Saved, w.wroteSinceRequest || w.isRequestedDataWrong
	}
}

// writes are the actions that change something with one call, which may fail before or after its effect.
var writes = map[Action]func(*world){
	RecordDeadline:       func(w *world) { w.clock = justStopped },
	ClearDeadline:        func(w *world) { w.clock = noDeadline },
	RequestFirstPart:     func(w *world) { w.setRequest(FirstPart) },
	RequestSecondPart:    func(w *world) { w.setRequest(SecondPart) },
	RequestWholeSnapshot: func(w *world) { w.setRequest(WholeSnapshot) },
	RequestWithoutQuorum: func(w *world) { w.setRequest(SnapshotWithoutQuorum) },
	WithdrawRequest:      func(w *world) { w.setRequest(NoRequest) },
	RecordStopping: func(w *world) {
		w.step = v1alpha1.RecoveryStopping
		w.setRequest(NoRequest)
	},
	ReturnToPending: func(w *world) { w.step = "" },
	StopMembers:     func(w *world) { w.isScaledDown, w.hasStoppedService = true, w.hasStoppedService || w.hasQuorum() },
	RecordSeeding:   func(w *world) { w.step = v1alpha1.RecoverySeeding },
	Commit: func(w *world) {
		w.step, w.isCommitted, w.isFrozen, w.hasLostQuorum = v1alpha1.RecoveryRejoining, true, false, false
		w.hasEnded = w.hasEnded || w.job == RestoreFrom
	},
	Complete:        func(w *world) { w.hasEnded = true },
	Pause:           func(w *world) { w.hasEnded = true },
	StartOldMembers: func(w *world) { w.isScaledDown = false },
	ClearRecovery:   func(w *world) { w.step = "" },
}

// outcomes returns the worlds that an action can lead to. The first is the one without a further fault or delay.
func (w world) outcomes(a Action) (all []world) {
	add := func(verdict Verdict, changes ...func(*world)) {
		all = append(all, w.with(func(w *world) {
			w.reconcile.verdicts[a] = verdict
			for _, change := range changes {
				change(w)
			}
		}))
	}
	addFault := func(verdict Verdict, changes ...func(*world)) {
		if w.faults > 0 {
			add(verdict, append(changes, func(w *world) { w.faults-- })...)
		}
	}
	check := func(hasObstacle bool, verdict Verdict) {
		if !hasObstacle {
			verdict = Done
		}
		add(verdict)
	}
	setStaging := func(s Staging) func(*world) { return func(w *world) { w.staging = s } }
	setFrozen := func(isFrozen bool, seen Writes) {
		call := func(w *world) { w.isFrozen, w.hasStoppedService = isFrozen, isFrozen }
		if !w.canList() {
			add(Stalled)
			return
		}
		add(Done, call, func(w *world) { w.reconcile.writes = seen })
		addFault(Stalled)
		addFault(Stalled, call)
	}

	switch write := writes[a]; a {
	case Admit:
		check(w.job == RecoverQuorum && w.reconcile.isServing, Failed)
		addFault(Errored)
		if w.job == RestoreFrom { // An earlier Etcd has left a PVC.
			addFault(Failed)
		}
	case VerifySnapshot:
		check(w.store == storeIsDown, Stalled)
	case CheckNodes:
		check(w.hasDeadNode, Failed)
	case CheckStore, Seed:
		check(w.store != storeWorks && w.job != RecoverQuorum, Failed)
		add(Working)
	case CheckSuccessors:
		add(Done)
		addFault(Stalled)
	case CheckRoom:
		add(Done)
		addFault(Stalled)
		addFault(Failed)
	case KeepVolumes:
		add(Done)
		addFault(Failed)
	case CheckInterlock, BuildTarget, AwaitVolume:
		add(Done)
		addFault(Working)
	case Stage:
		switch {
		case w.staging == StagingSkipped, !w.canList(), w.hasDeadNode, w.staging == StagingInProgress && w.store != storeWorks:
			add(Done, setStaging(StagingSkipped))
		case w.staging == StagingNotStarted:
			add(Working, setStaging(StagingInProgress))
			add(Done, setStaging(StagingSkipped))
		default:
			add(Done, setStaging(StagingComplete))
			addFault(Working, setStaging(StagingInProgress))
			addFault(Done, setStaging(StagingSkipped))
		}
	case ConfirmStaged:
		add(Done)
		addFault(Done, setStaging(StagingSkipped))
		addFault(Errored)
	case ReportFailure:
		add(Done)
	case StopWrites:
		setFrozen(true, WritesRejected)
	case ResumeWrites:
		setFrozen(false, WritesAccepted)
	case NoteRepetition:
		add(Done, func(w *world) { w.memory.wasRepeated = true })
	case StopMembers:
		if w.hasDeadNode {
			add(Failed, write)
		} else {
			add(Done, write)
		}
		add(Working, write)
	case AwaitMembers:
		check(!w.canList() || w.hasDeadNode, Working)
	case Pause, Complete:
		add(Done, write, func(w *world) { w.reconcile.hasJob = false })
	case RequestSecondPart:
		add(Done, write)
		addFault(Failed)
	default:
		add(Done, write)
	}
	if write := writes[a]; write != nil {
		addFault(Errored)
		addFault(Errored, write)
	}
	return all
}

// event is something that happens beside the controller.
type event struct {
	name    string
	isFault bool
	// isBetweenReconciles is for what a later step finds, and for the two things that no controller can rule out between
	// its last member list and the stop of the members: a person disarms the alarm, or a lost quorum returns.
	isBetweenReconciles bool
	change              func(*world)
}

var events = []event{
	{name: "the manager dies", change: func(w *world) { w.reconcile, w.memory = reconcile{}, managerMemory{} }},
	{name: "the user deletes the operation", change: func(w *world) { w.hasEnded = true }},
	{name: "time passes", change: (*world).passTime},
	{name: "the store vanishes", isFault: true, change: func(w *world) { w.store = storeIsDown }},
	{name: "the namespace loses the store", isFault: true, change: func(w *world) { w.store = onlyManagerReachesStore }},
	{name: "a member's node dies", isFault: true, change: func(w *world) { w.hasDeadNode = true }},
	{name: "the quorum is lost", isFault: true, change: func(w *world) { w.hasLostQuorum = true }},

	{name: "the backup answers", isBetweenReconciles: true, change: (*world).answerRequest},
	{name: "the progress deadline passes", isBetweenReconciles: true, change: func(w *world) { w.memory.isPastProgressDeadline = true }},
	{name: "all faults end", isBetweenReconciles: true, change: func(w *world) {
		// An election makes the members' logs longer, which voids a request without a quorum.
		w.memory.knowsRequest = w.memory.knowsRequest && !w.hasLostQuorum
		w.store, w.hasDeadNode, w.hasLostQuorum, w.isManagerCutOff, w.isInterrupted = storeWorks, false, false, false, false
	}},
	{name: "the manager cannot list the members", isFault: true, isBetweenReconciles: true, change: func(w *world) { w.isManagerCutOff = w.job == Restore }},
	{name: "the reconciles end early", isFault: true, isBetweenReconciles: true, change: func(w *world) { w.isInterrupted = true }},
	{name: "a person disarms the alarm", isFault: true, isBetweenReconciles: true, change: func(w *world) { w.isFrozen = w.isFrozen && !w.hasQuorum() }},
	{name: "the recording has a gap", isFault: true, isBetweenReconciles: true, change: func(w *world) {
		if w.request == FirstPart || w.request == SecondPart && w.answer == NoAnswer {
			w.answer = PartsFailed
		}
	}},
	{name: "a member is found to have wrong data", isFault: true, isBetweenReconciles: true, change: func(w *world) {
		if w.request != NoRequest {
			w.isRequestedDataWrong, w.hasUnsavedWrites = true, true
		}
	}},
	{name: "etcd 3.5 accepts a deletion", isFault: true, isBetweenReconciles: true, change: func(w *world) {
		if w.answer == Saved && (w.request == SecondPart || w.request == WholeSnapshot) {
			w.answer, w.hasUnsavedWrites = LacksDeletions, true
		}
	}},
}
