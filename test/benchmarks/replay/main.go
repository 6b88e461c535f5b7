// Command replay measures how long it takes to turn a snapshot and its recorded changes into the snapshot
// of the last revision: the listing, the download from a folder, the replay and the checksum. The other side
// only writes the same changes to a running etcd, 100 to a transaction, and takes no snapshot.
//
// QUORATE_BENCH_CHANGES sets the number of changes. It prints seconds and MiB as JSON; `make bench` makes ratios of them.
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

const rounds = 3

type sides struct {
	Changes int       `json:"changes"`
	Replay  []float64 `json:"replay"`
	Tenth   []float64 `json:"tenth"`
	Apply   []float64 `json:"apply"`
	// Peak is the anonymous memory of this process and its worker during a replay.
	Peak []float64 `json:"peak"`
}

func main() { measure.Main(run) }

func run(ctx context.Context) (err error) {
	count, err := measure.Setting("QUORATE_BENCH_CHANGES", 1_000_000, 10)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "replay-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	s, err := newSubject(ctx, dir)
	if err != nil {
		return err
	}
	all, err := s.record(ctx, "all", count)
	if err != nil {
		return err
	}
	tenth, err := s.record(ctx, "tenth", count/10)
	if err != nil {
		return err
	}
	out := sides{Changes: count}
	for i := range rounds {
		fmt.Fprintf(os.Stderr, "round %d of %d …\n", i+1, rounds)
		stop := measure.WatchPeak(20*time.Millisecond, func() float64 { return measure.AnonymousMiB(os.Getpid()) })
		long, keys, err := replay(ctx, all)
		if out.Peak = append(out.Peak, stop()); err != nil {
			return err
		}
		short, _, err := replay(ctx, tenth)
		if err != nil {
			return err
		}
		online, err := s.apply(ctx, count, keys)
		if err != nil {
			return err
		}
		out.Replay, out.Tenth, out.Apply = append(out.Replay, long.Seconds()), append(out.Tenth, short.Seconds()), append(out.Apply, online.Seconds())
	}
	return json.NewEncoder(os.Stdout).Encode(out)
}
