package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/syntax"
	"github.com/quorate/quorate/internal/base/format"
)

// workers is how many mutants are judged at a time.
const workers = 2

// mutate judges each mutant of an expression by its own cases.
func (w *watcher) mutate(ctx context.Context, trials []*trial) (results.RuleMutation, error) {
	m := results.RuleMutation{Rule: w.id, File: w.place.File, Mutants: mutantsOf(w.tree, w.place)}
	trials = slices.DeleteFunc(slices.Clone(trials), (*trial).exempt)
	original, err := w.replace(w.text)
	if err != nil {
		return m, fmt.Errorf("compile %s: %w", w.id, err)
	}
	expected := make([]string, len(trials))
	for i, t := range trials {
		expected[i] = original(ctx, t)
	}
	var wait sync.WaitGroup
	next := make(chan *results.Mutant)
	for range workers {
		wait.Go(func() {
			for mutant := range next {
				w.try(ctx, mutant, trials, expected)
			}
		})
	}
	for i := range m.Mutants {
		next <- &m.Mutants[i]
	}
	close(next)
	wait.Wait()
	return m, ctx.Err()
}

func (w *watcher) try(ctx context.Context, m *results.Mutant, trials []*trial, expected []string) {
	mutated, err := w.replace(m.Expression)
	if err != nil {
		m.State = results.Invalid
		return
	}
	m.State = results.Survived
	for i, t := range trials {
		if mutated(ctx, t) != expected[i] {
			m.State, m.KilledBy = results.Killed, t.c.Name
			return
		}
	}
}

// outcomeOf gives what one rule says, whatever the others do.
func outcomeOf(v cel.Verdict, rule string) cel.Outcome {
	for _, f := range v.Findings {
		if f.Rule == rule {
			return f.Outcome
		}
	}
	for _, warning := range v.Warnings {
		if strings.HasSuffix(warning, "("+rule+")") {
			return cel.Outcome(warning) // its text tells an objection from a failure
		}
	}
	return cel.Allow
}

func mutantsOf(t *syntax.Tree, place *manifestfile.Placer) []results.Mutant {
	var out []results.Mutant
	count := map[string]int{}
	for _, c := range syntax.Changes(t) {
		id := c.Operator + " " + format.Abbreviate(t.Text(c.At), maxSource)
		if c.To != "" {
			id += " -> " + c.To
		}
		if count[id]++; count[id] > 1 {
			id = fmt.Sprintf("%s #%d", id, count[id])
		}
		line, column := t.Position(c.At.Start)
		out = append(out, results.Mutant{ID: id, At: place.Position(line, column), Expression: c.Expression,
			Change: t.Excerpt(c)})
	}
	return out
}

// maxSource is how much of a part's text an ID carries, in runes.
const maxSource = 72
