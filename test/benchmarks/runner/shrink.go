package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

const (
	shrinkTimeout = 30 * time.Minute // with a control plane to build
	shrinkGoal    = 1.3
)

// shrinkRows measure from five members to three against a script that looks at nothing.
func shrinkRows(ctx context.Context) ([]Row, error) {
	var seconds struct{ Product, Script []float64 }
	out, err := runProgram(ctx, "shrink", shrinkTimeout)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out, &seconds); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/shrink prints: %w", err)
	}
	row := compare("etcd from 5 to 3 members", "s", "script", lower, seconds.Product, seconds.Script)
	row.Goal = shrinkGoal
	return []Row{row}, nil
}
