// Command recording measures what a continuous backup costs: the latency of etcd's writes, and the manager's
// memory with many recording Etcds. It prints JSON for test/benchmarks/runner.
//
// BENCH_ROUNDS, BENCH_SECONDS and BENCH_ETCDS make a run smaller. 0 rounds or 0 Etcds skip that part.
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
	Peak float64 `json:"peak"`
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
	s, period := samples{Etcds: setting("BENCH_ETCDS", 50)}, time.Duration(setting("BENCH_SECONDS", 6))*time.Second
	if rounds := setting("BENCH_ROUNDS", 7); rounds > 0 {
		if err := s.measureLatency(ctx, dir, rounds, period); err != nil {
			return fmt.Errorf("measure the latency: %w", err)
		}
	}
	if s.Etcds > 0 {
		if err := s.measureMemory(ctx, dir, 3*period); err != nil {
			return fmt.Errorf("measure the memory: %w", err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(s)
}
