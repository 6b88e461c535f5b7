package results

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/syntax"
	"github.com/quorate/quorate/internal/base/format"
)

// writeTable prints a report for people: what is wrong in full, the rest in one
// line a rule, and totals at the end.
func writeTable(w io.Writer, r *Report, style Style) error {
	t := table{bufio.NewWriter(w), style}
	t.overview(r)
	for _, p := range r.Problems {
		t.line("%s  %s", t.paint(red, "ERROR"), located(p.At, p.Message))
	}
	t.cases(r.Cases)
	for _, n := range r.Notes {
		t.line("%s   %s", map[string]string{KindWarning: "WARN", KindNotJudged: "SKIP"}[n.Kind], located(n.At, n.text(style)))
	}
	t.coverage(r.Coverage)
	t.mutation(r.Mutation)
	t.totals(r.Summary)
	return t.Flush()
}

type table struct {
	*bufio.Writer
	style Style
}

const (
	red   = "31"
	green = "32"
)

func (t table) paint(color, text string) string {
	if !t.style.Color {
		return text
	}
	return "\x1b[" + color + "m" + text + "\x1b[0m"
}

// line writes to a buffer, whose error Flush gives.
func (t table) line(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }

func located(at manifestfile.Position, message string) string {
	if at.File == "" {
		return message
	}
	return at.String() + ": " + message
}

// cases groups by rule: cases of a rule follow one another.
func (t table) cases(all []CaseResult) {
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].Rule == all[0].Rule && all[n].At.File == all[0].At.File {
			n++
		}
		t.rule(all[:n])
		all = all[n:]
	}
}

func (t table) rule(cases []CaseResult) {
	failed, skipped := 0, 0
	for _, c := range cases {
		if !c.Passed {
			failed++
		} else if c.Skipped {
			skipped++
		}
	}
	switch {
	case failed+skipped == 0:
		t.line("%s     %s  %s", t.paint(green, "ok"), cases[0].Rule, format.Count(len(cases), "case", "cases"))
	case failed == 0:
		t.line("SKIP   %s  %d of %s skipped", cases[0].Rule, skipped, format.Count(len(cases), "case", "cases"))
	default:
		t.line("%s   %s  %d of %s failed", t.paint(red, "FAIL"), cases[0].Rule, failed, format.Count(len(cases), "case", "cases"))
	}
	for _, c := range cases {
		if !c.Passed || t.style.Verbose {
			t.oneCase(c)
		}
	}
}

func (t table) oneCase(c CaseResult) {
	mark := t.paint(green, "ok")
	if !c.Passed {
		mark = t.paint(red, "FAIL")
	} else if c.Skipped {
		mark = "SKIP"
	}
	var verdicts []string
	for _, l := range c.Layers {
		verdicts = append(verdicts, fmt.Sprintf("%s %s", l.Layer, l.Verdict))
	}
	t.line("  %s  %s: %s  (%s)", mark, c.At, c.Name, strings.Join(verdicts, ", "))
	for _, complaint := range c.Complaints() {
		t.line("      %s", indent(complaint, "        "))
	}
}

func (t table) coverage(rules []RuleCoverage) {
	for _, c := range rules {
		if c.Reached() < 2*len(c.Conditions) || t.style.Verbose {
			t.line("%s  %s  %s, %.1f%% covered", t.mark(c.Reached() == 2*len(c.Conditions), "COVER"), c.Rule, format.Count(len(c.Conditions), "condition", "conditions"), c.Percent)
		}
		for _, condition := range c.Conditions {
			if missing := condition.Missing(); missing != "" {
				t.line("  %s: %s: %s", condition.At, missing, condition.Source)
			} else if t.style.Verbose {
				t.line("  %s: true %d, false %d: %s", condition.At, condition.True, condition.False, condition.Source)
			}
		}
	}
}

func (t table) mutation(rules []RuleMutation) {
	for _, m := range rules {
		survived := 0
		for _, mutant := range m.Mutants {
			if mutant.State == Survived {
				survived++
			}
		}
		if survived > 0 || t.style.Verbose {
			t.line("%s %s  %d of %s survived", t.mark(survived == 0, "MUTANT"), m.Rule, survived, format.Count(len(m.Mutants), "mutant", "mutants"))
		}
		for _, mutant := range m.Mutants {
			t.mutant(mutant)
		}
	}
}

func (t table) mutant(m Mutant) {
	switch {
	case m.State == Survived:
		t.line("  %s: survived: %s\n      %s", m.At, m.ID, m.Change)
	case m.State == Proved:
		t.line("  %s: equivalent: %s\n      proof: %s", m.At, m.ID, syntax.Condense(m.Proof))
	case m.State == Killed && t.style.Verbose:
		t.line("  %s: killed by %q: %s", m.At, m.KilledBy, m.ID)
	case m.State == Invalid && t.style.Verbose:
		t.line("  %s: invalid: %s", m.At, m.ID)
	}
}

func (t table) mark(good bool, text string) string {
	if good {
		return t.paint(green, text)
	}
	return t.paint(red, text)
}

// totals end with one line that test tooling knows.
func (t table) totals(s Summary) {
	t.measures(s, "")
	if s.Problems > 0 {
		t.line("%s", format.Count(s.Problems, "error", "errors"))
	}
	t.line("%s", s.counts())
}

func (s Summary) counts() string {
	counts := fmt.Sprintf("%d passed, %d failed", s.Passed, s.Failed)
	if s.Skipped+s.SkippedRules == 0 {
		return counts
	}
	return fmt.Sprintf("skipped: %s, %s\n%s", format.Count(s.Skipped, "object", "objects"), format.Count(s.SkippedRules, "rule", "rules"), counts)
}

// A report with more than manyGaps gaps in coverage and mutation does not fit on a screen. It begins
// with the totals and the worstRules rules that have the most gaps.
const manyGaps, worstRules = 20, 5

func (t table) overview(r *Report) {
	gaps, total := map[string]int{}, 0
	for _, f := range r.findings() {
		if f.kind == kindCoverage || f.kind == kindMutant {
			gaps[f.rule]++
			total++
		}
	}
	if total <= manyGaps {
		return
	}
	t.line("SUMMARY  %s in %s; %s", format.Count(total, "gap", "gaps"), format.Count(len(gaps), "rule", "rules"), r.Summary.counts())
	t.measures(r.Summary, "  ")
	rules := slices.SortedFunc(maps.Keys(gaps), func(a, b string) int { return cmp.Or(gaps[b]-gaps[a], strings.Compare(a, b)) })
	for _, rule := range rules[:min(len(rules), worstRules)] {
		t.line("  %s: %s", format.Count(gaps[rule], "gap", "gaps"), rule)
	}
	t.line("  --min-coverage and --min-mutation set the thresholds, which are 100%% by default.\n")
}

func (t table) measures(s Summary, margin string) {
	if c := s.Coverage; c != nil {
		t.line("%scoverage: %.1f%%, %d of %d outcomes of %s", margin, c.Percent, c.Reached, c.Sides, format.Count(c.Sides/2, "condition", "conditions"))
	}
	if m := s.Mutation; m != nil {
		t.line("%smutation: %.1f%%, %d of %s killed, %d survived, %d equivalent; %d invalid",
			margin, m.Percent, m.Killed, format.Count(m.Mutants, "mutant", "mutants"), m.Survived, m.Equivalent, m.Invalid)
	}
}

// indent moves all lines but the first to the right.
func indent(text, by string) string { return strings.ReplaceAll(text, "\n", "\n"+by) }
