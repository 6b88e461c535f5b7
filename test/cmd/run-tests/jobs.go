package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/tiers"
)

// parallelJobs is low because a third suite starves etcd members of CPU on two cores. They then
// hold elections that the tests do not expect.
const parallelJobs = 2

// withoutGOGC is the command that starts an end-to-end test.
const withoutGOGC = "env -u GOGC"

// shardDelay lets a shard build the programs and start its servers before the next one begins.
const shardDelay = 20 * time.Second

// runShards runs a slice's job in several processes at the same time, each with a part of its cases.
func runShards(ctx context.Context, name string, s tiers.Slice) error {
	seed := cmp.Or(os.Getenv(tiers.SeedVariable), fmt.Sprint(rand.Uint64()))
	errs := make([]error, s.Shards)
	var shards sync.WaitGroup
	for i := range s.Shards {
		shards.Go(func() {
			select {
			case <-time.After(time.Duration(i) * shardDelay):
			case <-ctx.Done():
				return
			}
			variables := fmt.Sprintf("%s=%d/%d %s=%s", tiers.ShardVariable, i+1, s.Shards, tiers.SeedVariable, seed)
			if err := runJobs(ctx, fmt.Sprintf("%s-shard-%d", name, i+1), s.Jobs, "-exec="+withoutGOGC+" "+variables); err != nil {
				errs[i] = fmt.Errorf("with %s: %w", variables, err)
			}
		})
	}
	shards.Wait()
	return errors.Join(append(errs, ctx.Err())...)
}

// runJobs runs go test for each job, and has one gotestsum report on all of them. The events
// are kept in bin/test-results/NAME.json.
func runJobs(ctx context.Context, name string, jobs []tiers.Job, flags ...string) error {
	results, err := filepath.Abs(filepath.Join("bin", "test-results", name+".json"))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(results), 0o755); err != nil {
		return err
	}
	// Build gotestsum first, because the tests block while nothing reads their output.
	gotestsum, err := command(ctx, "go", "-C", "test", "tool", "-n", "gotestsum").Output()
	if err != nil {
		return fmt.Errorf("build gotestsum: %w", err)
	}
	// gotestsum reads the events from a command, and gives that command its own input.
	report := command(ctx, strings.TrimSpace(string(gotestsum)), "--jsonfile", results, "--raw-command", "--", "cat")
	report.Stdout = os.Stdout
	input, err := report.StdinPipe()
	if err != nil {
		return err
	}
	if err := report.Start(); err != nil {
		return fmt.Errorf("start gotestsum: %w", err)
	}

	var finished atomic.Int32
	stopProgress := showProgress(&finished, len(jobs))
	events := &lineWriter{out: input}
	errs := make([]error, len(jobs))
	var group errgroup.Group
	group.SetLimit(parallelJobs)
	for i, job := range jobs {
		group.Go(func() error {
			errs[i] = runJob(ctx, job, flags, events)
			finished.Add(1)
			return nil
		})
	}
	_ = group.Wait() // the errors are in errs
	stopProgress()
	return errors.Join(errors.Join(errs...), input.Close(), report.Wait())
}

// showProgress prints a line every minute, because gotestsum is silent while a package runs.
func showProgress(finished *atomic.Int32, total int) (stop func()) {
	began, ticker, done := time.Now(), time.NewTicker(time.Minute), make(chan struct{})
	go func() {
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				fmt.Printf("… %d of %d runs of go test have finished after %s\n", finished.Load(), total, time.Since(began).Round(time.Second))
			}
		}
	}()
	return func() { close(done) }
}

// goTestArgs returns the arguments of the go command for a job.
func goTestArgs(job tiers.Job, flags []string) []string {
	// The tags only keep the longest tests out of a plain go test.
	args := []string{"-C", job.Module, "test", "-json", "-tags=crash,upgrade", "-timeout=4h"}
	if job.Module != "." {
		// These tests run programs that Go's test cache knows nothing of. The servers that they
		// start would use much more memory with the compiler's GOGC.
		args = append(args, "-count=1", "-parallel=4", "-exec="+withoutGOGC)
	} else {
		// Many packages wait for the disk or for a timeout, which would leave a core idle.
		args = append(args, fmt.Sprint("-p=", runtime.GOMAXPROCS(0)+1))
	}
	args = append(args, flags...) // Of two flags with one name, the last counts.
	if len(job.Tests) > 0 {
		args = append(args, "-run=^("+strings.Join(job.Tests, "|")+")$")
	}
	return append(args, job.Packages...)
}

func runJob(ctx context.Context, job tiers.Job, flags []string, events *lineWriter) error {
	cmd := command(ctx, "go", goTestArgs(job, flags)...)
	// The compiler, the linker and unit tests take a third less time with this setting.
	cmd.Env = append(os.Environ(), "GOGC=400")
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start go test: %w", err)
	}
	if err := errors.Join(events.copyFrom(out), cmd.Wait()); err != nil {
		return fmt.Errorf("go -C %s test %s: %w", job.Module, strings.Join(job.Packages, " "), err)
	}
	return nil
}

// lineWriter merges streams without mixing their lines.
type lineWriter struct {
	mu  sync.Mutex
	out io.Writer
}

// copyFrom reads in to its end even after a failed write, so that the writer of in never blocks.
func (w *lineWriter) copyFrom(in io.Reader) (failed error) {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return failed // an incomplete last line is from a killed process, and is no event
		}
		if err != nil {
			return err
		}
		if failed == nil {
			w.mu.Lock()
			_, failed = w.out.Write(line)
			w.mu.Unlock()
		}
	}
}
