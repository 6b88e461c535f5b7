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
		MiB                                       int
		Get, GetTenth, Etcd, GetPeak, AllKeysPeak []float64
	}
	if err := json.Unmarshal(out, &s); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/reading prints: %w", err)
	}
	name := fmt.Sprintf("read a prefix from a file, %d MiB", s.MiB)
	speed, growth := compare(name, "s", "etcdutl and etcd", lower, s.Get, s.Etcd), compare(name, "s", "a tenth", lower, s.Get, s.GetTenth)
	speed.Goal, growth.Goal = readingGoal, readingGrowth
	return []Row{speed, growth, against(name, "MiB", s.GetPeak, readingMiB),
		against(fmt.Sprintf("list all keys of a file, %d MiB", s.MiB), "MiB", s.AllKeysPeak, readingMiB)}, nil
}

// savingRows measure how a snapshot gets from the store into a file, and the memory for its usage.
func savingRows(ctx context.Context) ([]Row, error) {
	out, err := runProgram(ctx, "reading", readingTimeout, "saving")
	if err != nil {
		return nil, err
	}
	var s struct {
		MiB                              int
		Save, SaveRaw, Script, UsagePeak []float64
	}
	if err := json.Unmarshal(out, &s); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/reading prints: %w", err)
	}
	const script = "a download, age and etcdutl"
	raw := compare(fmt.Sprintf("save a snapshot unchanged, %d MiB", s.MiB), "s", script, lower, s.SaveRaw, s.Script)
	raw.Goal = 1
	return []Row{raw, compare(fmt.Sprintf("save a snapshot with a raised revision, %d MiB", s.MiB), "s", script, lower, s.Save, s.Script),
		against(fmt.Sprintf("show the usage of a file, %d MiB", s.MiB), "MiB", s.UsagePeak, readingMiB)}, nil
}
