package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const largeTimeout = 4 * time.Hour

// largeRows returns the finished rows also after a failure, because each takes minutes.
func largeRows(ctx context.Context) (rows []Row, _ error) {
	out, failed := runProgram(ctx, "large", largeTimeout)
	if len(out) == 0 {
		return nil, failed
	}
	var measured []struct {
		Name, Unit, Against string
		Values, Baselines   []float64
		Goal                float64
	}
	if err := json.Unmarshal(out, &measured); err != nil {
		return nil, errors.Join(failed, fmt.Errorf("read what test/benchmarks/large prints: %w", err))
	}
	for _, m := range measured {
		row := compare(m.Name, m.Unit, cmp.Or(m.Against, fmt.Sprintf("%g %s", m.Baselines[0], m.Unit)), lower, m.Values, m.Baselines)
		row.Goal = m.Goal
		rows = append(rows, row)
	}
	return rows, failed
}
