package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/quorate/quorate/test/benchmarks/measure"
)

const processTimeout = 2 * time.Minute

// timed runs a program to its end, whatever its exit code, and gives what it printed
// and how long it took.
func timed(ctx context.Context, program string, args ...string) (out []byte, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, processTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	began := time.Now()
	out, err = cmd.Output()
	took = time.Since(began)
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() > 0 {
		return out, took, nil
	}
	return out, took, err
}

// peak runs a program to its end and gives the most anonymous memory, in bytes,
// that it and its children had together, looked at every half millisecond.
// A garbage-collected heap keeps its memory for seconds, so little is missed.
func peak(ctx context.Context, program string, args ...string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, processTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start %s: %w", program, err)
	}
	pid := cmd.Process.Pid
	stop := measure.WatchPeak(500*time.Microsecond, func() float64 { return measure.AnonymousMiB(pid) })
	err := cmd.Wait()
	mib := stop()
	if exit := (*exec.ExitError)(nil); err != nil && !(errors.As(err, &exit) && exit.ExitCode() > 0) {
		return 0, fmt.Errorf("run %s: %w", program, err)
	}
	return int64(mib * (1 << 20)), nil
}
