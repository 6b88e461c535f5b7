//go:build linux

// Command large measures backups, restores, scale-outs and defragmentations of large databases, and the
// recovery of a quorum. Quorate runs from its default manifests on five real nodes. The scripts that it
// is compared with work on etcd processes without Kubernetes, and have no memory limit.
//
// BENCH_MIB sets the size of the database, and BENCH_STEPS is a regular expression that selects among
// the names that it prints. It prints its measurements as JSON; `make bench` makes ratios of them.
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
	"strconv"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"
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

// measurement compares a value with a baseline. The baseline is a fixed limit if Against is empty.
type measurement struct {
	Name, Unit, Against   string
	Value, Baseline, Goal float64
}

type bench struct {
	*product
	script *script
	steps  *regexp.Regexp
	out    []measurement
}

func run(ctx context.Context) (err error) {
	mib, err := strconv.Atoi(cmp.Or(os.Getenv("BENCH_MIB"), "2048"))
	if err != nil {
		return fmt.Errorf("read BENCH_MIB: %w", err)
	}
	b := &bench{}
	if b.steps, err = regexp.Compile(os.Getenv("BENCH_STEPS")); err != nil {
		return fmt.Errorf("read BENCH_STEPS: %w", err)
	}
	if b.product, err = startProduct(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.stop()) }()
	if b.script, err = newScript(ctx, b.product); err != nil {
		return err
	}
	for _, part := range []func(context.Context, int) error{b.recovery, b.defragmentation, b.smallKeys, b.largeKeys} {
		if err := part(ctx, mib); err != nil {
			return err
		}
	}
	return json.NewEncoder(os.Stdout).Encode(b.out)
}

func (b *bench) add(m measurement) {
	fmt.Fprintf(os.Stderr, "%s: %.2f %s against %.2f\n", m.Name, m.Value, m.Unit, m.Baseline)
	b.out = append(b.out, m)
}

func timed(ctx context.Context, do func(context.Context) error) (seconds float64, _ error) {
	began := time.Now()
	err := do(ctx)
	return time.Since(began).Seconds(), err
}

func (b *bench) smallKeys(ctx context.Context, mib int) error {
	keys := mib * 1_500_000 / 2048
	large, err := b.operations(ctx, "small keys", mib, keys, "backup", "restore", "3 to 5 members")
	if err != nil || large.seconds == 0 {
		return err
	}
	small, err := b.operations(ctx, "a tenth of the small keys", mib/10, keys/10, "backup")
	if err == nil && small.seconds > 0 {
		b.add(measurement{"backup at ten times the keys", "s", "a tenth", large.seconds, small.seconds, 12})
		b.add(measurement{"anonymous memory at ten times the keys", "MiB", "a tenth", large.mib, small.mib, 1.1})
	}
	return err
}

func (b *bench) largeKeys(ctx context.Context, mib int) error {
	_, err := b.operations(ctx, "large keys", mib, mib, "backup", "restore", "3 to 5 members")
	return err
}

// cost is that of a backup.
type cost struct{ seconds, mib float64 }

// operations gives both sides a cluster with the same database, and measures the selected steps.
func (b *bench) operations(ctx context.Context, shape string, mib, keys int, steps ...string) (backup cost, err error) {
	started := false
	for _, step := range steps {
		name := fmt.Sprintf("%s, %s, %d MiB", step, shape, mib)
		if !b.steps.MatchString(name) {
			continue
		}
		if !started {
			started = true
			defer func() { err = errors.Join(err, b.script.end(), b.end(ctx)) }()
			if err := b.begin(ctx, mib, keys, "", b.script.begin); err != nil {
				return backup, err
			}
		}
		sides := map[string]struct {
			ours, theirs func(context.Context) error
			goal         float64
		}{
			"backup":         {b.backUp, b.script.backUp, 1},
			"restore":        {b.restore, b.script.restore, 1.2},
			"3 to 5 members": {b.scaleOut, b.script.scaleOut, 1.2},
		}[step]
		m := measurement{Name: name, Unit: "s", Against: "script", Goal: sides.goal}
		syscall.Sync() // Neither side should write back what the other has left.
		if m.Baseline, err = timed(ctx, sides.theirs); err != nil {
			return backup, fmt.Errorf("%s by script: %w", name, err)
		}
		syscall.Sync()
		peak := b.watchMemory(ctx)
		m.Value, err = timed(ctx, sides.ours)
		if used := peak(); step == "backup" {
			backup = cost{m.Value, used}
		}
		if err != nil {
			return backup, fmt.Errorf("%s: %w", name, err)
		}
		b.add(m)
	}
	return backup, nil
}
