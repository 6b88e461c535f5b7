//go:build linux

// Command large measures backups, restores, scale-outs and defragmentations of large databases, and the
// recovery of a quorum. Quorate runs from its default manifests on five real nodes. The scripts for restores
// and scale-outs use a StatefulSet on the same nodes, and the one for backups uses etcd processes on loopback.
//
// BENCH_MIB sets the size of the database, and BENCH_ROUNDS how often backups, restores and scale-outs are measured.
// BENCH_STEPS is a regular expression that selects steps by "STEP, small keys" or "STEP, large keys", or
// by the name alone if a step has one kind of keys. If it contains "loopback", the selected restores and
// scale-outs also run once on loopback. It prints the finished rows as JSON, also after a failure.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	stepOutage     = "time without writes"
	stepRestore    = "restore until three voters serve"
	stepScaleOut   = "3 to 5 members"
	stepBackup     = "backup"
	stepTenth      = "backup, a tenth of the small keys"
	stepDefragment = "longest pause while defragmenting"
	stepRecovery   = "quorum recovery, until the first write"
	stepTalos      = "read-only time before a Talos wipe"
)

const (
	// referenceMiB is the size of a database whose size costs no time.
	referenceMiB = 20
	// stepTimeout bounds each measurement and each wait.
	stepTimeout = 30 * time.Minute
)

func main() {
	log.SetLogger(logr.Discard())
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "large:", err)
		os.Exit(1)
	}
}

// row has a value and a baseline for each round. The baseline is a fixed limit if Against is empty.
type row struct {
	Name, Unit, Against string
	Values, Baselines   []float64
	Goal                float64
}

type bench struct {
	*product
	mib, rounds int
	steps       *regexp.Regexp
	rows        []row
}

func run(ctx context.Context) (err error) {
	b := &bench{rows: []row{}}
	if b.mib, err = setting("BENCH_MIB", 2048, referenceMiB); err != nil {
		return err
	}
	if b.rounds, err = setting("BENCH_ROUNDS", 3, 1); err != nil {
		return err
	}
	if b.steps, err = regexp.Compile(os.Getenv("BENCH_STEPS")); err != nil {
		return fmt.Errorf("read BENCH_STEPS: %w", err)
	}
	if err = errors.Join(b.onNodes(ctx), b.talos(ctx)); err == nil && len(b.rows) == 0 {
		err = errors.New("BENCH_STEPS selects no step")
	}
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(b.rows))
}

func setting(name string, preset, least int) (int, error) {
	value, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(preset)))
	if err != nil || value < least {
		return 0, fmt.Errorf("%s must be a number of at least %d", name, least)
	}
	return value, nil
}

// onNodes runs the selected parts that need real nodes. A part that fails does not stop the others.
func (b *bench) onNodes(ctx context.Context) (err error) {
	for _, part := range []struct {
		selected bool
		run      func(context.Context) error
	}{
		{b.steps.MatchString(stepRecovery), b.recovery},
		{b.steps.MatchString(stepDefragment), b.defragmentation},
		{b.newComparison(smallKeys).isSelected(), b.smallKeys},
		{b.newComparison(largeKeys).isSelected(), b.newComparison(largeKeys).run},
	} {
		if !part.selected || ctx.Err() != nil {
			continue
		}
		if b.product == nil {
			var failed error
			if b.product, failed = startProduct(ctx); failed != nil {
				return failed
			}
			defer func() { err = errors.Join(err, b.stop()) }()
		}
		if failed := part.run(ctx); failed != nil {
			say("failed: %v", failed)
			err = errors.Join(err, failed)
		}
	}
	return err
}

func (b *bench) add(r row) {
	ratios := make([]float64, len(r.Values))
	for i, value := range r.Values {
		ratios[i] = value / r.Baselines[i]
	}
	say("ROW %s: %.2f %s against %.2f (%s): ratio %.2f, goal %g", r.Name, r.Values, r.Unit, r.Baselines, cmp.Or(r.Against, "limit"), median(ratios), r.Goal)
	b.rows = append(b.rows, r)
}

// addOnce adds a row that has one round.
func (b *bench) addOnce(name, unit, against string, value, baseline, goal float64) {
	b.add(row{name, unit, against, []float64{value}, []float64{baseline}, goal})
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[(len(values)-1)/2] }

func say(format string, args ...any) {
	fmt.Fprintln(os.Stderr, time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// timed first writes the dirty pages, so that neither side pays for what the other has left.
func timed(ctx context.Context, name string, do func(context.Context) error) (seconds float64, _ error) {
	syscall.Sync()
	say("%s …", name)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	began := time.Now()
	if err := do(ctx); err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	seconds = time.Since(began).Seconds()
	say("%s: %.2f s", name, seconds)
	return seconds, nil
}
