package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"
)

const largeTimeout = 4 * time.Hour

// largeRows measure each operation once, so they have no spread.
func largeRows(ctx context.Context) (rows []Row, _ error) {
	out, err := runProgram(ctx, "large", largeTimeout)
	if err != nil {
		return nil, err
	}
	var measured []struct {
		Name, Unit, Against   string
		Value, Baseline, Goal float64
	}
	if err := json.Unmarshal(out, &measured); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/large prints: %w", err)
	}
	for _, m := range measured {
		row := compare(m.Name, m.Unit, cmp.Or(m.Against, fmt.Sprintf("%g %s", m.Baseline, m.Unit)), lower, []float64{m.Value}, []float64{m.Baseline})
		row.Goal = m.Goal
		rows = append(rows, row)
	}
	return rows, nil
}
