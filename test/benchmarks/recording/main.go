// Command recording measures what a continuous backup costs: the latency of etcd's writes, and the manager's
// memory with many recording Etcds. It prints JSON for test/benchmarks/runner. With the argument command, it measures
// quorate backup run instead.
//
// BENCH_ROUNDS, BENCH_SECONDS, BENCH_ETCDS and BENCH_FLEET make a run smaller. BENCH_STEPS is a regular expression that selects among the
// steps latency, etcds and fleet.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/test/benchmarks/measure"
)

type samples struct {
	// Recorded and Watched are the median latency of each round, in milliseconds.
	Recorded []float64 `json:"recorded"`
	Watched  []float64 `json:"watched"`
	Etcds    int       `json:"etcds"`
	// Peak is the resident memory of the manager and its workers, in MiB.
	Peak  float64 `json:"peak"`
	Fleet fleet   `json:"fleet"`
}

func main() { measure.Main(run) }

func run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "quorate-recording-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if len(os.Args) > 1 && os.Args[1] == "command" {
		return measureCommand(ctx, dir)
	}
	rounds, roundsErr := measure.Setting("BENCH_ROUNDS", 7, 1)
	seconds, secondsErr := measure.Setting("BENCH_SECONDS", 6, 1)
	etcds, etcdsErr := measure.Setting("BENCH_ETCDS", 50, 1)
	backups, backupsErr := measure.Setting("BENCH_FLEET", 250, 10)
	steps, stepsErr := measure.Steps()
	if err := errors.Join(roundsErr, secondsErr, etcdsErr, backupsErr, stepsErr); err != nil {
		return err
	}
	s, period := samples{}, time.Duration(seconds)*time.Second
	if steps.MatchString("latency") {
		if err := s.measureLatency(ctx, dir, rounds, period); err != nil {
			return fmt.Errorf("measure the latency: %w", err)
		}
	}
	if steps.MatchString("etcds") {
		s.Etcds = etcds
		s.Peak, err = withInstallation(ctx, dir, func(ctx context.Context, in installation) error { return s.recordEtcds(ctx, in, 3*period) })
		if err != nil {
			return fmt.Errorf("measure the memory: %w", err)
		}
	}
	if steps.MatchString("fleet") {
		s.Fleet.Size = backups
		s.Fleet.Peak, err = withInstallation(ctx, dir, func(ctx context.Context, in installation) error { return s.Fleet.measure(ctx, in, dir) })
		if err != nil {
			return fmt.Errorf("measure the fleet: %w", err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(s)
}
