package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

const (
	patchTimeout = 30 * time.Minute // with a control plane to build
	patchGrace   = 2 * time.Minute  // to stop it
)

// How many patches make a round, by percentile. A median is steady over 100; of
// 500 the five slowest lie above the 99th, fewer would make it the maximum. What
// the sides have in common, above all a busy machine, is in both parts of a
// round's ratio and cancels out.
var patchRounds = []struct{ p, size int }{{50, 100}, {99, 500}}

// patchGoals are of the median.
var patchGoals = map[string]float64{
	"webhook that allows everything": 1.05, "no webhook, a label": 1.03, "no own rules": 1.05, "the same rules without exceptions": 1.03,
}

// latencies are what test/benchmarks/patch prints of one side.
type latencies struct {
	Name   string    `json:"name"`
	Micros []float64 `json:"micros"`
}

// patchRows measure a PATCH at a real API server, by what admits it.
func patchRows(ctx context.Context) ([]Row, error) {
	sides, err := patched(ctx)
	if err != nil {
		return nil, err
	}
	return append(comparePatches(sides[:4]), comparePatches(sides[4:])...), nil
}

// layerRows measure dry runs of updates of a Ready Etcd, in an ordinary installation.
func layerRows(ctx context.Context) (rows []Row, _ error) {
	sides, err := patched(ctx, "all-layers")
	if err != nil {
		return nil, err
	}
	median := patchRounds[0]
	for pair := range slices.Chunk(sides, 2) {
		ours, other := byRound(pair[0].Micros, median.size, median.p), byRound(pair[1].Micros, median.size, median.p)
		row := compare("PATCH with all layers, "+pair[0].Name, "µs", pair[1].Name, lower, ours, other)
		row.Goal = 1.35
		rows = append(rows, row)
	}
	return rows, nil
}

// ownRuleRows measure the same PATCH with 100 AdmissionRules, of which 5 apply, in one of the program's comparisons.
func ownRuleRows(comparison string) func(context.Context) ([]Row, error) {
	return func(ctx context.Context) ([]Row, error) {
		sides, err := patched(ctx, comparison)
		if err != nil {
			return nil, err
		}
		return comparePatches(sides), nil
	}
}

// comparePatches compares the first side with the others, which make the same change.
func comparePatches(sides []latencies) (rows []Row) {
	for _, r := range patchRounds {
		ours := byRound(sides[0].Micros, r.size, r.p)
		for _, other := range sides[1:] {
			row := compare(fmt.Sprintf("PATCH, p%d", r.p), "µs", other.Name, lower, ours, byRound(other.Micros, r.size, r.p))
			if r.p == 50 {
				row.Goal = patchGoals[other.Name]
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// byRound is the percentile of each whole round.
func byRound(micros []float64, size, p int) []float64 {
	var values []float64
	for round := range slices.Chunk(micros, size) {
		if len(round) == size {
			values = append(values, percentile(round, p))
		}
	}
	return values
}

// patched runs the measuring program, which is of another module, and answers
// its sides, ours first.
func patched(ctx context.Context, args ...string) ([]latencies, error) {
	out, err := runProgram(ctx, "patch", patchTimeout, args...)
	if err != nil {
		return nil, err
	}
	var sides []latencies
	if err := json.Unmarshal(out, &sides); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/patch prints: %w", err)
	}
	return sides, nil
}
