package external

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// answer is what a user learns who asks for the latest state, and has only the store.
type answer struct {
	// chosen is nil after a refusal. named has the states of a refusal or of a warning.
	chosen  *state
	named   []*state
	doubt   *timeline.DoubtError
	refusal error
}

func (a answer) String() string {
	return fmt.Sprintf("chosen: %v, named: %v, refusal: %v", a.chosen, a.named, a.refusal)
}

func (a answer) has(matches func(*state) bool) bool {
	return a.chosen != nil && matches(a.chosen) || slices.ContainsFunc(a.named, matches)
}

func (s *simulation) reader() backup.Repository {
	r := backup.Open(s.objects, s.key, s.owner)
	r.Worker, r.Scratch = s.truth, s.scratch
	return r
}

// restore builds a target, and ends the test if that gives a state that never existed.
func (s *simulation) restore(target v1alpha1.RestoreTarget) (changes.Point, *state, error) {
	r := s.reader()
	selected, err := r.Select(s.t.Context(), backup.Request{Purpose: backup.ToSave, Target: &target})
	if err != nil {
		return selected.Point, nil, err
	}
	f, err := changes.Archive(r).BuildWithHistory(s.t.Context(), selected.Point)
	if errors.Is(err, errMixture) {
		s.t.Fatalf("%s is restored as %s: %v", &target, selected.Point, err)
	}
	if err != nil {
		return selected.Point, nil, err
	}
	id, err := strconv.Atoi(f.Digest)
	return selected.Point, s.truth.states[id], errors.Join(err, f.Erase())
}

var flagsPattern = regexp.MustCompile(`--snapshot (\S+) --revision (\d+)`)

// ask also follows all flags that it is given, which must work.
func (s *simulation) ask() (a answer) {
	p, chosen, err := s.restore(v1alpha1.RestoreTarget{Latest: true})
	a.chosen, a.refusal = chosen, err
	text := p.Rivals
	if errors.As(err, &a.doubt) {
		text += a.doubt.Explain()
	}
	for _, flags := range flagsPattern.FindAllStringSubmatch(text, -1) {
		revision, _ := strconv.ParseInt(flags[2], 10, 64) // The pattern has matched digits.
		_, named, err := s.restore(v1alpha1.RestoreTarget{BaseSnapshot: v1alpha1.SnapshotName(flags[1]), Revision: revision})
		if err != nil {
			s.t.Fatalf("the flags %s do not work: %v", flags[0], err)
		}
		a.named = append(a.named, named)
	}
	return a
}

// checkPromises holds at any time. Every state that is restored once existed. The newest stored write of a running cluster
// is chosen or named, so no pruning has removed it. Nothing ordinary causes a doubt.
func (s *simulation) checkPromises() {
	a := s.ask()
	some := pick(s, s.truth.states...)
	_, _, _ = s.restore(v1alpha1.RestoreTarget{Revision: some.revision}) // The revision may be refused.
	if a.doubt != nil && !s.mayBeInDoubt {
		s.t.Fatalf("nothing has happened that leaves a doubt, but: %v", a)
	}
	awaitsBase := slices.ContainsFunc(s.sites, func(w *site) bool { return s.lacksBase[w] })
	if a.refusal != nil && a.doubt == nil {
		if !awaitsBase || !errors.Is(a.refusal, changes.ErrTarget) {
			s.t.Fatalf("every chain has a snapshot, but: %v", a)
		}
		return
	}
	for _, w := range s.sites {
		r := w.run
		// A copy looks like a successor until the other cluster has taken a snapshot since.
		seemsEnded := slices.ContainsFunc(s.sites, func(other *site) bool { return other != w && s.lastBeginning(other) > r.lastSnapshot })
		if r.isOver || r.stored == nil || seemsEnded || s.lacksBase[w] {
			continue
		}
		if !a.has(func(got *state) bool { return got.contains(r.stored) && r.head.contains(got) }) {
			s.t.Fatalf("the %s has stored %s, but: %v", w.name, r.stored, a)
		}
	}
	s.checkLostData(a)
}

// lastBeginning returns the number of the first snapshot of a site's last run that has one.
func (s *simulation) lastBeginning(w *site) (began int) {
	if w == s.sites[0] {
		for _, r := range s.ended {
			began = max(began, r.firstSnapshot)
		}
	}
	return max(began, w.run.firstSnapshot)
}

// furthest returns the run with the highest stored revision among those that nobody has replaced on purpose, or nil.
func (s *simulation) furthest() (found *run) {
	for _, r := range append(slices.Clone(s.ended[s.sinceReplaced:]), s.sites[0].run) {
		if r.stored != nil && (found == nil || r.stored.revision >= found.stored.revision) {
			found = r
		}
	}
	return found
}

// checkLostData wants the data to be named that a cluster has lost by an empty start, or by a return to data from before a restore,
// however many more such starts have followed.
func (s *simulation) checkLostData(a answer) {
	lost := s.furthest()
	if lost == nil || !lost.isOver || len(s.sites) > 1 {
		return
	}
	// A Talos cluster that records again on its disks from before a restore looks like an original that outlasts its restored copy.
	if s.kind == talos && timeline.WritesUpTo(lost.stored.revision) != lost.stored.revision {
		return
	}
	hadBase, wasRecorded := s.recorded[lost.stored]
	isReplaced := slices.ContainsFunc(s.truth.runs[lost.id+1:], func(later *run) bool {
		reached, stored := later.head.revision, lost.stored.revision
		return reached >= stored || timeline.WritesUpTo(reached) >= timeline.WritesUpTo(stored)
	})
	if wasRecorded && !hadBase || isReplaced || lost.stored.revision == 1 {
		return
	}
	if !a.has(func(got *state) bool { return got.contains(lost.stored) }) {
		s.t.Fatalf("the cluster has lost %s, but: %v", lost.stored, a)
	}
	if a.doubt == nil {
		return
	}
	// A timeline without a snapshot has no flags, and so is not among the named states.
	withFlags := slices.DeleteFunc(slices.Clone(a.doubt.Candidates), func(c timeline.Candidate) bool { return c.Base.Name == "" })
	for i, named := range a.named[len(a.named)-len(withFlags):] { // A warning about rivals comes first.
		if c := withFlags[i]; c.KeysAt != c.Revision || c.Keys != named.keys {
			s.t.Fatalf("%s has %d keys, but: %v", named, named.keys, a)
		}
	}
}

// checkSettled holds once the faults have ended. All that a recorder has received is stored, the newest write can be restored,
// and a disk that has returned with all stored writes leaves no doubt.
func (s *simulation) checkSettled() {
	for _, r := range s.truth.runs {
		isStored := func(by *run) bool { return by.stored != nil && by.stored.contains(r.received) }
		if r.received != nil && !slices.ContainsFunc(s.truth.runs, isStored) {
			s.t.Fatalf("the recorder has received %s, but has stored only %v", r.received, r.stored)
		}
	}
	if len(s.sites) > 1 || s.policy.Continuous == nil {
		return
	}
	a, r := s.ask(), s.sites[0].run
	if !a.has(func(got *state) bool { return got == r.head }) {
		s.t.Fatalf("the cluster has %s, but: %v", r.head, a)
	}
	isComplete := r.compacted == 0 && !slices.ContainsFunc(s.ended, func(earlier *run) bool {
		return earlier.stored != nil && (!r.head.contains(earlier.stored) || earlier.lastSnapshot == 0 && earlier.stored.revision > 1)
	})
	if isComplete && a.chosen != r.head {
		s.t.Fatalf("%s has every stored write, but: %v", r.head, a)
	}
}
