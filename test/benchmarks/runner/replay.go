package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

const (
	replayTimeout = 40 * time.Minute
	replayGoal    = 0.3
	// replayGrowthGoal is for ten times as many changes.
	replayGrowthGoal = 12
	replayMiB        = 512
)

// replaySamples are what test/benchmarks/replay prints: seconds, and MiB.
type replaySamples struct {
	Changes                    int
	Replay, Tenth, Apply, Peak []float64
}

// replayRows measure the offline replay of recorded changes, against writing them to a running etcd.
func replayRows(ctx context.Context) ([]Row, error) {
	out, err := runProgram(ctx, "replay", replayTimeout)
	if err != nil {
		return nil, err
	}
	var s replaySamples
	if err := json.Unmarshal(out, &s); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/replay prints: %w", err)
	}
	name := fmt.Sprintf("replay %d changes", s.Changes)
	online := compare(name, "s", "a running etcd, 100 to a transaction", lower, s.Replay, s.Apply)
	growth := compare(name, "s", "replaying a tenth", lower, s.Replay, s.Tenth)
	online.Goal, growth.Goal = replayGoal, replayGrowthGoal
	return []Row{online, growth, against(name, "MiB", s.Peak, replayMiB)}, nil
}
