// Command run-tests runs the tiers and slices of test/tiers/tiers.yaml. The Makefile calls it
// in the repository's root, after it has installed the programs that the tests need.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/test/tiers"
)

var errUsage = errors.New(`usage:
  run-tests quick          run the quick tier
  run-tests ci             run the CI tier
  run-tests all [WORD...]  run and record the slices that have not passed yet, or those with these names or parts of names
  run-tests changed BASE   run and record the long tests that the changes since this commit need
  run-tests plan BASE      print those tests, and run none
  run-tests results        print the recorded results
  run-tests rotate COUNT   run the short slice of the long tier whose turn it is at this commit count
  run-tests suite DIR...   run these packages, except tests that have a slice of their own
  run-tests list           list the slices`)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "run-tests:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errUsage
	}
	plan, err := tiers.Load(os.DirFS("."))
	if err != nil {
		return err
	}
	switch command, args := args[0], args[1:]; {
	case command == "quick" && len(args) == 0:
		return runJobs(ctx, command, plan.Jobs(tiers.Quick), "-short")
	case command == "ci" && len(args) == 0:
		return runJobs(ctx, command, plan.Jobs(tiers.CI))
	case command == "all":
		return runAll(ctx, journal{".", plan}, args)
	case (command == "changed" || command == "plan") && len(args) == 1:
		needed, err := journal{".", plan}.planChanged(ctx, os.Stdout, args[0])
		if err != nil || command == "plan" || len(needed) == 0 {
			return err
		}
		return runPending(ctx, journal{".", plan}, needed)
	case command == "results" && len(args) == 0:
		return journal{".", plan}.print(ctx, os.Stdout, plan.Slices())
	case command == "rotate" && len(args) == 1:
		count, err := strconv.ParseUint(args[0], 10, 31)
		rotation := plan.Rotation()
		if err != nil || len(rotation) == 0 {
			return errUsage
		}
		return runSlices(ctx, []tiers.Slice{rotation[int(count)%len(rotation)]}, runSlice)
	case command == "suite" && len(args) > 0:
		var jobs []tiers.Job
		for _, dir := range args {
			suite, err := plan.Suite(strings.Trim(dir, "./"))
			if err != nil {
				return err
			}
			jobs = append(jobs, suite.Jobs...)
		}
		return runJobs(ctx, command, jobs)
	case command == "list" && len(args) == 0:
		listSlices(plan)
		return nil
	}
	return errUsage
}

func runAll(ctx context.Context, j journal, words []string) error {
	if len(words) == 0 {
		return runPending(ctx, j, j.plan.Slices())
	}
	chosen, err := tiers.Choose(j.plan.Slices(), words)
	if err != nil {
		return err
	}
	return runRecorded(ctx, j, chosen, chosen)
}

// runPending leaves out the slices that have a pass that counts.
func runPending(ctx context.Context, j journal, all []tiers.Slice) error {
	pending, err := j.pending(ctx, all)
	if err != nil {
		return err
	}
	fmt.Printf("== %d of %d slices have passed already, as %s records\n", len(all)-len(pending), len(all), resultsFile)
	return runRecorded(ctx, j, pending, all)
}

func runRecorded(ctx context.Context, j journal, chosen, shown []tiers.Slice) error {
	err := runSlices(ctx, chosen, func(ctx context.Context, s tiers.Slice) error { return j.record(ctx, s, runSlice) })
	return errors.Join(err, j.print(context.WithoutCancel(ctx), os.Stdout, shown))
}

func listSlices(plan *tiers.Plan) {
	rotation := plan.Rotation()
	for _, s := range plan.Slices() {
		if slices.ContainsFunc(rotation, func(r tiers.Slice) bool { return r.Name == s.Name }) {
			fmt.Printf("%s, in CI's rotation\n", s)
		} else {
			fmt.Println(s)
		}
	}
}

// runSlices goes on after a failure, so that a run of hours reports every one.
func runSlices(ctx context.Context, chosen []tiers.Slice, run func(context.Context, tiers.Slice) error) error {
	var errs []error
	for _, s := range chosen {
		if ctx.Err() != nil {
			break
		}
		repeat := s.Command()
		fmt.Printf("== %s. To repeat it: %s\n", s, repeat)
		if err := run(ctx, s); err != nil {
			errs = append(errs, fmt.Errorf("%s failed (to repeat it: %s): %w", s, repeat, err))
		}
	}
	return errors.Join(append(errs, ctx.Err())...)
}

func runSlice(ctx context.Context, s tiers.Slice) error {
	name := "slice-" + strings.ReplaceAll(s.Name, "/", "-")
	switch {
	case s.Make != "":
		cmd := command(ctx, "make", strings.Fields(s.Make)...)
		cmd.Stdout = os.Stdout
		return cmd.Run()
	case s.Shards > 0:
		return runShards(ctx, name, s)
	case s.Parallel > 0:
		return runJobs(ctx, name, s.Jobs, fmt.Sprint("-parallel=", s.Parallel))
	}
	return runJobs(ctx, name, s.Jobs)
}

// command returns a command that gets an interrupt when ctx ends, so that it can clean up.
func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}
