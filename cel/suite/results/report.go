// Package results has the report of a test run or a check, and writes it in each output format.
package results

import (
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// Report is the outcome of a run, in the order of folders, files and cases.
type Report struct {
	Cases    []CaseResult `json:"cases"`
	Problems []Problem    `json:"problems,omitempty"`
	// Notes are warnings, and what Check could not judge. They are no failures.
	Notes    []Problem      `json:"notes,omitempty"`
	Coverage []RuleCoverage `json:"coverage,omitempty"`
	Mutation []RuleMutation `json:"mutation,omitempty"`
	Summary  Summary        `json:"summary"`
}

// Summary counts a report's parts.
type Summary struct {
	Rules    int `json:"rules"`
	Passed   int `json:"passed"`
	Failed   int `json:"failed"`
	Problems int `json:"problems"`
	// Skipped counts the objects that Check did not refuse, but lacked a schema, a parameter or a flag for.
	// They are not in Passed.
	Skipped int `json:"skipped,omitempty"`
	// SkippedRules counts the rules and policies that Check could not evaluate for some object.
	SkippedRules int `json:"skippedRules,omitempty"`
	// Coverage and Mutation are nil where they were not asked for.
	Coverage *CoverageSummary `json:"coverage,omitempty"`
	Mutation *MutationSummary `json:"mutation,omitempty"`
}

// CoverageSummary counts the sides of all conditions: each should have been true
// and false, so there are two to a condition.
type CoverageSummary struct {
	Sides   int     `json:"sides"`
	Reached int     `json:"reached"`
	Percent float64 `json:"percent"`
}

// MutationSummary counts mutants. Invalid ones do not compile and count nowhere
// else.
type MutationSummary struct {
	Mutants    int     `json:"mutants"`
	Killed     int     `json:"killed"`
	Survived   int     `json:"survived"`
	Equivalent int     `json:"equivalent"`
	Invalid    int     `json:"invalid"`
	Percent    float64 `json:"percent"`
}

// CaseResult is one case's outcome; it passed when nothing failed.
type CaseResult struct {
	Rule   string                `json:"rule"`
	Name   string                `json:"name"`
	At     manifestfile.Position `json:"at"`
	Passed bool                  `json:"passed"`
	Layers []LayerResult         `json:"layers"`
	// Failures concern the case as a whole, such as a rule that never fired.
	Failures []string `json:"failures,omitempty"`
	// Skipped is set, beside Passed, for an object that Summary.Skipped counts.
	Skipped bool `json:"skipped,omitempty"`
	// Operation is the request that Check has judged.
	Operation cel.Operation `json:"operation,omitempty"`
}

// LayerResult is one layer's verdict on a case.
type LayerResult struct {
	Layer    cel.Layer   `json:"layer"`
	Verdict  cel.Outcome `json:"verdict"`
	Failures []string    `json:"failures,omitempty"`
}

// Problem is something wrong with the suite itself.
type Problem struct {
	Kind    string                `json:"kind"`
	Rule    string                `json:"rule,omitempty"`
	At      manifestfile.Position `json:"at"`
	Message string                `json:"message"`
	// Brief replaces a long message in the outputs for people, unless they are verbose.
	Brief string `json:"-"`
}

func (p Problem) text(style Style) string {
	if p.Brief == "" || style.Verbose {
		return p.Message
	}
	return p.Brief
}

// The kinds of problems.
const (
	// KindFile is a file that cannot be used.
	KindFile = "file"
	// KindUnknownRule is a case file whose rule does not exist.
	KindUnknownRule = "unknown-rule"
	// KindNoCase is a rule without a case.
	KindNoCase = "no-case"
	// KindEquivalent is a wrong entry in policy.yaml's list of equivalents.
	KindEquivalent = "equivalent"
	// KindWarning is a note: a rule that only warns or audits objects to a manifest, or a file has a likely mistake.
	KindWarning = "warning"
	// KindNotJudged is a note: a rule needs what only a cluster has, or an object has no known rules.
	KindNotJudged = "not-judged"
)

// Failed reports whether a case failed or the suite has a problem.
func (r *Report) Failed() bool { return r.Summary.Failed > 0 || r.Summary.Problems > 0 }

func (r *Report) Summarize() {
	rules := map[string]bool{}
	for _, c := range r.Cases {
		rules[c.At.File] = true
		switch {
		case c.Skipped:
			r.Summary.Skipped++
		case c.Passed:
			r.Summary.Passed++
		default:
			r.Summary.Failed++
		}
	}
	r.Summary.Rules = len(rules)
	r.Summary.Problems = len(r.Problems)
	r.Summary.Coverage = summarizeCoverage(r.Coverage)
	r.Summary.Mutation = summarizeMutation(r.Mutation)
}

func summarizeCoverage(rules []RuleCoverage) *CoverageSummary {
	if rules == nil {
		return nil
	}
	s := &CoverageSummary{}
	for _, rule := range rules {
		s.Sides += 2 * len(rule.Conditions)
		s.Reached += rule.Reached()
	}
	s.Percent = Percent(s.Reached, s.Sides)
	return s
}

func summarizeMutation(rules []RuleMutation) *MutationSummary {
	if rules == nil {
		return nil
	}
	s := &MutationSummary{}
	for _, rule := range rules {
		for _, m := range rule.Mutants {
			s.count(m.State)
		}
	}
	s.Percent = Percent(s.Killed+s.Equivalent, s.Mutants)
	return s
}

func (s *MutationSummary) count(state MutantState) {
	if state == Invalid {
		s.Invalid++
		return
	}
	s.Mutants++
	switch state {
	case Killed:
		s.Killed++
	case Survived:
		s.Survived++
	case Proved:
		s.Equivalent++
	}
}

// Percent is 100 for nothing of nothing: there is nothing left to reach.
func Percent(part, whole int) float64 {
	if whole == 0 {
		return 100
	}
	return float64(part) * 100 / float64(whole)
}

// SchemaLayer stands in a report for the API server's validation, which precedes all rules.
const SchemaLayer cel.Layer = "schema"

// MaxEquivalent is the share of all mutants, in percent, that may be declared
// equivalent.
const MaxEquivalent = 2.0

// TooManyEquivalents reports whether more mutants are declared equivalent than
// MaxEquivalent allows. A part of a folder says nothing of that share.
func (s *MutationSummary) TooManyEquivalents() bool {
	return s != nil && Percent(s.Equivalent, s.Mutants) > MaxEquivalent && s.Equivalent > 0
}
