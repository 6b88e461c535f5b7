// Command recording measures what a continuous backup costs: the latency of etcd's writes, and the manager's
// memory with many recording Etcds. It prints JSON for test/benchmarks/runner. With the argument command, it measures
// quorate backup run instead.
//
// BENCH_ROUNDS, BENCH_SECONDS, BENCH_ETCDS and BENCH_FLEET make a run smaller. 0 rounds, Etcds or backups skip that part.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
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

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "recording:", err)
		os.Exit(1)
	}
}

func setting(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

func run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "quorate-recording-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if len(os.Args) > 1 && os.Args[1] == "command" {
		return measureCommand(ctx, dir)
	}
	s, period := samples{Etcds: setting("BENCH_ETCDS", 50)}, time.Duration(setting("BENCH_SECONDS", 6))*time.Second
	if rounds := setting("BENCH_ROUNDS", 7); rounds > 0 {
		if err := s.measureLatency(ctx, dir, rounds, period); err != nil {
			return fmt.Errorf("measure the latency: %w", err)
		}
	}
	if s.Etcds > 0 {
		s.Peak, err = withInstallation(ctx, dir, func(ctx context.Context, in installation) error { return s.recordEtcds(ctx, in, 3*period) })
		if err != nil {
			return fmt.Errorf("measure the memory: %w", err)
		}
	}
	if s.Fleet.Size = setting("BENCH_FLEET", 250); s.Fleet.Size > 0 {
		s.Fleet.Peak, err = withInstallation(ctx, dir, func(ctx context.Context, in installation) error { return s.Fleet.measure(ctx, in, dir) })
		if err != nil {
			return fmt.Errorf("measure the fleet: %w", err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(s)
}
