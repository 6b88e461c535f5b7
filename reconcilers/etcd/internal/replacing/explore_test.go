package replacing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

var actionNames = strings.Fields(`
	Idle Wait FindJob Admit CheckInterlock BuildTarget VerifySnapshot CheckNodes CheckSuccessors Stage CheckRoom CheckStore
	RecordDeadline ClearDeadline StopWrites ResumeWrites RequestFirstPart RequestSecondPart RequestWholeSnapshot RequestWithoutQuorum
	WithdrawRequest NoteRepetition RecordStopping ReturnToPending KeepVolumes StopMembers ConfirmStaged AwaitVolume RecordSeeding
	Seed Commit AwaitMembers Complete Pause ReportFailure StartOldMembers ClearRecovery`)

// exploration visits every world that the controller and the events can reach together, each by a shortest history.
type exploration struct {
	next   func(*Facts) Decision
	origin map[world]move
	taken  [Actions]bool
	facts  Facts
}

type move struct {
	from world
	name string
}

// explore returns the first broken promise with its history, or nothing. The manager can die, time can pass and the
// user can delete the operation at every step. faults limits the other faults of a history.
func explore(next func(*Facts) Decision, faults int8) (broken string, x *exploration) {
	x = &exploration{next: next, origin: map[world]move{}}
	var queue []world
	visit := func(w world, by move) {
		if _, isKnown := x.origin[w]; !isKnown {
			x.origin[w], queue = by, append(queue, w)
		}
	}
	for _, first := range []world{
		{job: Restore, withUndo: true},
		{job: Restore},
		{job: Restore, withUndo: true, hasLostQuorum: true},
		{job: Restore, hasLostQuorum: true},
		{job: RecoverQuorum, hasLostQuorum: true},
		{job: RestoreFrom, isScaledDown: true},
	} {
		visit(first.with(func(w *world) { w.faults, w.hasUnsavedWrites = faults, true }), move{})
	}
	for ; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		name, following, broken := x.step(w)
		if broken != "" {
			return broken + "\n" + x.history(w), x
		}
		for _, n := range following {
			visit(n, move{w, name})
		}
		for _, e := range events {
			if e.isFault && w.faults == 0 || e.isBetweenReconciles && w.reconcile.isRunning {
				continue
			}
			n := w.with(e.change)
			if e.isFault && n != w {
				n.faults--
			}
			visit(n, move{w, e.name})
		}
	}
	return "", x
}

// step returns what the controller's next step can lead to.
func (x *exploration) step(w world) (name string, following []world, broken string) {
	if !w.reconcile.isRunning {
		return "a reconcile begins", []world{w.with((*world).begin)}, x.checkEnds(w)
	}
	d := x.next(w.readFacts(&x.facts))
	x.taken[d.Action] = true
	if d.IsLast() {
		return actionNames[d.Action], []world{w.with((*world).end)}, checkDecision(w, d)
	}
	return actionNames[d.Action], w.outcomes(d.Action), cmp.Or(checkDecision(w, d), checkEvidence(w, d.Action))
}

// checkDecision has the promises about what the controller may do.
func checkDecision(w world, d Decision) string {
	r := w.reconcile
	stopsService := (d.Action == StopWrites || d.Action == StopMembers) && w.hasQuorum()
	switch {
	case r.verdicts[d.Action] != NotRun:
		return "a reconcile repeats " + actionNames[d.Action]
	case (d.Action == StopMembers || d.Action == Commit) && w.withUndo && w.hasUnsavedWrites:
		return "members stop while an acknowledged write is unsaved"
	case stopsService && w.job == RecoverQuorum:
		return "a quorum recovery stops a cluster that has a quorum"
	case stopsService && r.hadDeadNode:
		return "a serving cluster stops although a pod cannot terminate"
	case (d.Action == StopWrites || d.Action == RecordStopping) && w.hasQuorum() && r.hadStoreProblem && w.staging != StagingComplete:
		return "a serving cluster stops although its new data cannot be obtained"
	case stopsService && w.clock == noDeadline:
		return "a write stop has no deadline"
	case d.Action == RecordDeadline && w.hasStoppedService:
		return "a write stop gets a later deadline"
	case d.Action == RecordDeadline && !r.isServing:
		return "a cluster that does not serve gets a deadline"
	case d.Action == Commit && (!w.isScaledDown || w.clock == pastDeadline):
		return "the new cluster is committed while members run, or after the deadline"
	case (d.Action == Pause || d.Action == StartOldMembers) && w.isCommitted:
		return "an operation is aborted after the point of no return"
	case w.job == RestoreFrom && slices.Contains([]Action{Pause, Complete, RecordStopping, ReturnToPending}, d.Action):
		return "restoreFrom takes an action that needs an EtcdOperation"
	case w.job != RestoreFrom && d.Action == ReportFailure:
		return "an operation that has failed may still start"
	case d.IsLast() && !d.KeepsWritesStopped && r.writes == WritesRejected && r.verdicts[ResumeWrites] == NotRun:
		return "the writes stay stopped, and the decision does not say so"
	}
	return ""
}

// checkEvidence has the promises about what must have passed in the reconcile that takes an action.
func checkEvidence(w world, a Action) string {
	r, isStaged := w.reconcile, w.staging == StagingComplete
	beginsOutage := a == StopWrites || a == RecordStopping
	beginsRestore := beginsOutage && w.job == Restore
	stopsPods := a == StopMembers && !w.isScaledDown
	for needed, isNeeded := range [Actions]bool{
		Admit:           beginsOutage || a == Stage || a == RecordSeeding && w.step == "",
		CheckInterlock:  beginsOutage || a == Stage || a == StopMembers || a == Commit,
		BuildTarget:     beginsRestore || a == VerifySnapshot || a == Seed,
		VerifySnapshot:  beginsRestore,
		CheckNodes:      (beginsOutage || stopsPods) && r.isServing,
		CheckSuccessors: beginsOutage || stopsPods,
		Stage:           beginsRestore,
		CheckRoom:       beginsOutage && !isStaged,
		CheckStore:      beginsRestore && !isStaged && r.isServing,
		KeepVolumes:     a == StopMembers,
		StopMembers:     a == ConfirmStaged || a == Seed || a == Commit,
		ConfirmStaged:   a == Commit && isStaged,
		AwaitVolume:     a == Seed,
		Seed:            a == Commit && !isStaged,
		AwaitMembers:    a == Complete,
	} {
		if isNeeded && r.verdicts[needed] != Done {
			return fmt.Sprintf("%s is taken although %s has not passed", actionNames[a], actionNames[needed])
		}
	}
	return ""
}

// checkEnds has the promises about where a world ends, if its faults stay and no more happen.
func (x *exploration) checkEnds(w world) string {
	w.faults = 0
	// Without a member list, nobody can disarm the alarm.
	isKeptStopped := func(w world) bool { return w.isScaledDown || w.isFrozen && w.canList() }
	if w.hasStoppedService && !w.isCommitted {
		late := w
		late.clock = pastDeadline
		// One reconcile starts the members, and the next one resumes their writes. The backup does nothing meanwhile.
		for _, failing := range []Action{Idle, Pause, ClearRecovery, WithdrawRequest} {
			if w.clock == noDeadline || isKeptStopped(x.reconcile(x.reconcile(late, failing), failing)) {
				return "a write stop outlasts its deadline"
			}
		}
	}
	w.memory.isPastProgressDeadline = true
	for range 10 {
		w = x.reconcile(w, Idle).with((*world).answerRequest).with((*world).passTime)
		switch {
		case w.hasEnded && w.step == "" && !isKeptStopped(w):
			return "" // The message of a paused operation has a command.
		case w.step == v1alpha1.RecoveryRejoining && !w.isScaledDown && (w.hasDeadNode || !w.canList()):
			return "" // So has that of an operation whose members do not join.
		case x.facts.hasRun(ReportFailure):
			w.store, w.hasDeadNode = storeWorks, false // A person fixes what the status names, and restoreFrom must then finish.
		case w.isInterrupted && (w.isCommitted || w.isScaledDown && !w.hasStoppedService):
			w.isInterrupted = false // No serving cluster can be brought back. The Etcd's status has the error, and a person fixes it.
		}
	}
	return fmt.Sprintf("the operation never ends\n%+v", w)
}

// reconcile runs one reconcile without a delay, in which one action returns an error. With Idle, none does.
func (x *exploration) reconcile(w world, failing Action) world {
	w.begin()
	for range Actions {
		d := x.next(w.readFacts(&x.facts))
		if d.IsLast() {
			break
		}
		if d.Action == failing {
			w.reconcile.verdicts[failing] = Errored
		} else {
			w = w.outcomes(d.Action)[0]
		}
	}
	return w.with((*world).end)
}

func (x *exploration) history(w world) string {
	var lines []string
	for ; x.origin[w].name != ""; w = x.origin[w].from {
		line := x.origin[w].name
		if a := slices.Index(actionNames, line); a >= 0 {
			line += []string{"", "", " is in progress", " stalls", " fails", " returns an error"}[w.reconcile.verdicts[a]]
		}
		lines = append(lines, line)
	}
	slices.Reverse(lines)
	return fmt.Sprintf("job %d, undo %t, quorum %t: %s", w.job, w.withUndo, w.hasQuorum(), strings.Join(lines, ", "))
}

func TestExplorationOfRestores(t *testing.T) {
	if len(actionNames) != int(Actions) {
		t.Fatal("actionNames is out of date")
	}
	faults := int8(3)
	if testing.Short() {
		faults = 2
	}
	broken, x := explore(Next, faults)
	if broken != "" {
		t.Fatal(broken)
	}
	for a := range Actions {
		if !x.taken[a] && a != FindJob {
			t.Errorf("no history has the action %s", actionNames[a])
		}
	}
	t.Logf("%d states", len(x.origin))
}

func TestExplorationNeedsTheResultOfEachCheck(t *testing.T) {
	if testing.Short() {
		t.Skip("this checks the model, and not the product")
	}
	for job, checks := range map[Job][]Action{
		Restore: {
			CheckInterlock, BuildTarget, VerifySnapshot, CheckSuccessors, Stage, CheckRoom, KeepVolumes, ConfirmStaged, Seed, AwaitMembers,
		},
		RecoverQuorum: {CheckInterlock, CheckSuccessors, CheckRoom, StopMembers, AwaitVolume, Seed},
		RestoreFrom:   {Admit, CheckInterlock, BuildTarget, Seed},
	} {
		for _, check := range checks {
			broken, _ := explore(func(f *Facts) Decision {
				if f.Job == job && f.hasRun(check) {
					f.Results[check].Verdict = Done
				}
				return Next(f)
			}, 1)
			if want := actionNames[check] + " has not passed"; !strings.Contains(broken, want) {
				t.Errorf("job %d: found %q, want %q", job, broken, want)
			}
		}
	}
}

// Each fault is planted by hiding from the state machine the fact that prevents it.
func TestExplorationOfRestoresFindsFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("this checks the model, and not the product")
	}
	for name, c := range map[string]struct {
		plant func(*Facts)
		want  string
	}{
		"dead nodes are not checked": {func(f *Facts) { f.Results[CheckNodes].Verdict = Done }, "CheckNodes has not passed"},
		"a store check without a result has passed": {func(f *Facts) {
			if f.Results[CheckStore].Verdict == Working {
				f.Results[CheckStore].Verdict = Done
			}
		}, "CheckStore has not passed"},
		"a whole safety snapshot suspends the deadline": {func(f *Facts) {
			if f.Safety.Request == WholeSnapshot && f.Safety.Answer == NoAnswer {
				f.WriteStop.Elapsed = 0
			}
		}, "outlasts its deadline"},
		"a safety snapshot counts without a member list": {func(f *Facts) {
			if f.Writes == WritesUnknown && f.Safety.Request == SecondPart {
				f.Safety.Request = SnapshotWithoutQuorum
			}
		}, "an acknowledged write is unsaved"},
		"a whole safety snapshot of a corrupt member counts": {func(f *Facts) {
			if f.Safety.Request == WholeSnapshot && f.Safety.Answer == Doubtful {
				f.Safety.Answer = Saved
			}
		}, "an acknowledged write is unsaved"},
	} {
		t.Run(name, func(t *testing.T) {
			broken, _ := explore(func(f *Facts) Decision {
				c.plant(f)
				return Next(f)
			}, 2)
			if promise, _, _ := strings.Cut(broken, "\n"); !strings.Contains(promise, c.want) {
				t.Errorf("found %q, want %q", promise, c.want)
			}
			t.Log(broken)
		})
	}
}
