// Command replay measures how long it takes to turn a snapshot and its recorded changes into the snapshot
// of the last revision: the listing, the download from a folder, the replay and the checksum. The other side
// only writes the same changes to a running etcd, 100 to a transaction, and takes no snapshot.
//
// QUORATE_BENCH_CHANGES sets the number of changes. It prints seconds and MiB as JSON; `make bench` makes ratios of them.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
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

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	count, err := strconv.Atoi(cmp.Or(os.Getenv("QUORATE_BENCH_CHANGES"), "1000000"))
	if err != nil || count < 10 {
		return errors.New("QUORATE_BENCH_CHANGES must be a number of at least 10")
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
		stop, peak := make(chan struct{}), make(chan int64)
		go func() { peak <- watch(stop) }()
		long, keys, err := replay(ctx, all)
		close(stop)
		if out.Peak = append(out.Peak, float64(<-peak)/(1<<20)); err != nil {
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

// watch returns the most anonymous memory of this process and its workers, in bytes, until it is stopped.
func watch(stop <-chan struct{}) (peak int64) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		sum := anonymous("self")
		lists, _ := filepath.Glob("/proc/self/task/*/children")
		for _, list := range lists {
			children, _ := os.ReadFile(list) // The thread may have ended.
			for pid := range strings.FieldsSeq(string(children)) {
				if command, _ := os.ReadFile("/proc/" + pid + "/cmdline"); strings.Contains(string(command), snapshot.Role) {
					sum += anonymous(pid)
				}
			}
		}
		peak = max(peak, sum)
		select {
		case <-stop:
			return peak
		case <-tick.C:
		}
	}
}

func anonymous(pid string) int64 {
	data, _ := os.ReadFile("/proc/" + pid + "/status")
	_, rest, found := strings.Cut(string(data), "RssAnon:")
	if !found {
		return 0
	}
	kib, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
	return kib << 10
}
