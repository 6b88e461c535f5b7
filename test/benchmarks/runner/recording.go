package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// managerMiB is the manager's default memory limit.
const managerMiB = 512

// recordingRows measure what a continuous backup costs etcd's clients and the manager.
func recordingRows(ctx context.Context) (rows []Row, _ error) {
	out, err := runProgram(ctx, "recording", 40*time.Minute)
	if err != nil {
		return nil, err
	}
	var s struct {
		Recorded, Watched []float64
		Etcds             int
		Peak              float64
		Fleet             struct {
			Size       int
			Tenth, All struct{ CPU, Memory []float64 }
			Peak       float64
		}
	}
	if err := json.Unmarshal(out, &s); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/recording prints: %w", err)
	}
	if len(s.Recorded) > 0 {
		row := compare("recording, median latency of 100 writes a second", "ms", "one ordinary watcher", lower, s.Recorded, s.Watched)
		row.Goal = 1.05
		rows = append(rows, row)
	}
	if s.Etcds > 0 {
		rows = append(rows, against(fmt.Sprintf("recording, %d Etcds, the manager's peak memory", s.Etcds), "MiB", []float64{s.Peak}, managerMiB))
	}
	if f := s.Fleet; f.Size > 0 {
		name, tenth := fmt.Sprintf("recording, a fleet of %d, the manager's ", f.Size), fmt.Sprint("a fleet of ", f.Size/10)
		cpu := compare(name+"CPU usage", "millicores", tenth, lower, f.All.CPU, f.Tenth.CPU)
		cpu.Goal = 11
		rows = append(rows, against(name+"peak memory", "MiB", []float64{f.Peak}, managerMiB), compare(name+"memory", "MiB", tenth, lower, f.All.Memory, f.Tenth.Memory), cpu)
	}
	return rows, nil
}

// commandRows measure what quorate backup run takes from the node that it shares with etcd.
func commandRows(ctx context.Context) ([]Row, error) {
	out, err := runProgram(ctx, "recording", 25*time.Minute, "command")
	if err != nil {
		return nil, err
	}
	var s struct {
		CPU                  []float64
		Peak, PeakInSnapshot float64
	}
	if err := json.Unmarshal(out, &s); err != nil {
		return nil, fmt.Errorf("read what test/benchmarks/recording prints: %w", err)
	}
	const name = "backup run, 100 writes a second, "
	return []Row{
		against(name+"CPU usage", "% of a core", s.CPU, 5),
		against(name+"peak memory", "MiB", []float64{s.Peak}, 100),
		compare("backup run, peak memory during a snapshot", "MiB", "recording", lower, []float64{s.PeakInSnapshot}, []float64{s.Peak}),
	}, nil
}
