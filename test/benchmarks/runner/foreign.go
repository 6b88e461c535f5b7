package main

import (
	"context"
	"encoding/json"
	"fmt"
)

// foreignRows measure what admission costs Nodes, and pods and StatefulSets that are not Quorate's.
func foreignRows(ctx context.Context) ([]Row, error) {
	out, err := runProgram(ctx, "foreign", patchTimeout)
	if err != nil {
		return nil, err
	}
	var results []struct {
		Name   string       `json:"name"`
		Goal   float64      `json:"goal"`
		Micros [2][]float64 `json:"micros"`
	}
	if err := json.Unmarshal(out, &results); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/foreign prints: %w", err)
	}
	var rows []Row
	for _, r := range results {
		row := compare(r.Name, "µs", "without Quorate", lower, byRound(r.Micros[0], 100, 50), byRound(r.Micros[1], 100, 50))
		row.Goal = r.Goal
		rows = append(rows, row)
	}
	return rows, nil
}
