package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

const programTimeout = 4 * time.Hour

// programGroup is a group whose program prints its own rows.
func programGroup(name, program string, args ...string) group {
	return group{name, func(ctx context.Context) ([]Row, error) { return programRows(ctx, program, args) }}
}

// programRows returns the finished rows also after a failure, because each takes minutes.
func programRows(ctx context.Context, program string, args []string) (rows []Row, _ error) {
	out, failed := runProgram(ctx, program, programTimeout, args...)
	if len(out) == 0 {
		return nil, failed
	}
	var measured []struct {
		Name, Unit, Against string
		Values, Baselines   []float64
		Goal                float64
	}
	if err := json.Unmarshal(out, &measured); err != nil {
		return nil, errors.Join(failed, fmt.Errorf("read what test/benchmarks/%s prints: %w", program, err))
	}
	for _, m := range measured {
		row := compare(m.Name, m.Unit, cmp.Or(m.Against, fmt.Sprintf("%g %s", m.Baselines[0], m.Unit)), lower, m.Values, m.Baselines)
		row.Goal = m.Goal
		rows = append(rows, row)
	}
	return rows, failed
}

// runProgram builds a program of the test module and answers what it prints, also if it fails.
func runProgram(ctx context.Context, name string, limit time.Duration, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	program, err := filepath.Abs(filepath.Join("..", "..", "..", "bin", "world", name))
	if err != nil {
		return nil, fmt.Errorf("find the folder of programs: %w", err)
	}
	build := exec.CommandContext(ctx, "go", "build", "-o", program, "./"+name)
	build.Dir = ".."
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build test/benchmarks/%s: %w: %s", name, err, bytes.TrimSpace(out))
	}
	run := exec.CommandContext(ctx, program, args...)
	run.Dir, run.Stderr = "..", os.Stderr
	run.Cancel, run.WaitDelay = func() error { return run.Process.Signal(os.Interrupt) }, patchGrace
	out, err := run.Output()
	if err != nil {
		return out, fmt.Errorf("run test/benchmarks/%s: %w", name, err)
	}
	return out, nil
}
