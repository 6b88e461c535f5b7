package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

const (
	readingTimeout = 45 * time.Minute
	readingGoal    = 0.5
	// readingGrowth is how many times as long ten times the data may take.
	readingGrowth = 12
	readingMiB    = 256
)

// readingRows measure how a prefix is read from a snapshot file, against restoring the file into an etcd.
func readingRows(ctx context.Context) ([]Row, error) {
	out, err := runProgram(ctx, "reading", readingTimeout)
	if err != nil {
		return nil, err
	}
	var s struct {
		MiB                                                  int
		Get, GetTenth, Etcd, GetPeak, AllKeysPeak, UsagePeak []float64
	}
	if err := json.Unmarshal(out, &s); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/reading prints: %w", err)
	}
	name := fmt.Sprintf("read a prefix from a file, %d MiB", s.MiB)
	speed, growth := compare(name, "s", "etcdutl and etcd", lower, s.Get, s.Etcd), compare(name, "s", "a tenth", lower, s.Get, s.GetTenth)
	speed.Goal, growth.Goal = readingGoal, readingGrowth
	return []Row{speed, growth, against(name, "MiB", s.GetPeak, readingMiB),
		against(fmt.Sprintf("list all keys of a file, %d MiB", s.MiB), "MiB", s.AllKeysPeak, readingMiB),
		against(fmt.Sprintf("show the usage of a file, %d MiB", s.MiB), "MiB", s.UsagePeak, readingMiB)}, nil
}
