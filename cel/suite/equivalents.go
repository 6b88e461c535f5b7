package suite

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/results"
)

// checkEquivalents finds entries of policy.yaml that no run can use.
func (r *runner) checkEquivalents() {
	seen := map[Equivalent]bool{}
	for i, e := range r.folder.Policy.Equivalent {
		key := Equivalent{Rule: e.Rule, Mutant: e.Mutant}
		name, _, _ := strings.Cut(e.Rule, " ") // The ID of an expression in a manifest continues with its path.
		switch _, ok := r.folder.rule(name); {
		case !ok && !slices.ContainsFunc(r.folder.Files, func(f *casefile.File) bool { return f.Rule == name }):
			r.equivalentProblem(i, fmt.Sprintf("the directory has no rule %q", e.Rule))
		case strings.TrimSpace(e.Proof) == "":
			r.equivalentProblem(i, fmt.Sprintf("mutant %q of rule %s has no proof", e.Mutant, e.Rule))
		case seen[key]:
			r.equivalentProblem(i, fmt.Sprintf("mutant %q of rule %s is listed twice", e.Mutant, e.Rule))
		}
		seen[key] = true
	}
}

func (r *runner) equivalentProblem(i int, message string) {
	r.Report.Problems = append(r.Report.Problems, results.Problem{
		Kind: results.KindEquivalent, Rule: r.folder.Policy.Equivalent[i].Rule,
		At: r.folder.source.At("equivalent", strconv.Itoa(i)), Message: message,
	})
}

// applyProofs marks survivors that policy.yaml has a proof for. An entry without
// its survivor is out of date: a case kills the mutant, or the rule changed.
func (r *runner) applyProofs(m *results.RuleMutation) {
	for i, e := range r.folder.Policy.Equivalent {
		if e.Rule != m.Rule || strings.TrimSpace(e.Proof) == "" {
			continue
		}
		at := slices.IndexFunc(m.Mutants, func(m results.Mutant) bool { return m.ID == e.Mutant })
		switch {
		case at < 0:
			r.equivalentProblem(i, fmt.Sprintf("rule %s has no mutant %q", e.Rule, e.Mutant))
		case m.Mutants[at].State == results.Killed:
			r.equivalentProblem(i, fmt.Sprintf("mutant %q of rule %s is killed by %q; remove the entry",
				e.Mutant, e.Rule, m.Mutants[at].KilledBy))
		case m.Mutants[at].State == results.Survived:
			m.Mutants[at].State, m.Mutants[at].Proof = results.Proved, e.Proof
		}
	}
}
