//go:build linux

// Command large measures restores, scale-outs and defragmentations of large databases, and the
// recovery of a quorum. Quorate runs from its default manifests on five real nodes. The scripts for restores
// and scale-outs use a StatefulSet on the same nodes.
//
// BENCH_MIB sets the size of the database, and BENCH_ROUNDS how often restores and scale-outs are measured.
// BENCH_STEPS is a regular expression that selects steps by "STEP, small keys" or "STEP, large keys", or
// by the name alone if a step has one kind of keys. If it contains "loopback", the selected restores and
// scale-outs also run once on loopback. It prints the finished rows as JSON, also after a failure.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"regexp"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/benchmarks/measure"
)

const (
	stepOutage     = "time without writes"
	stepRestore    = "restore until three voters serve"
	stepScaleOut   = "3 to 5 members"
	stepDefragment = "longest pause while defragmenting"
	stepRecovery   = "quorum recovery, until the first write"
	stepTalos      = "read-only time before a Talos wipe"
)

const (
	// referenceMiB is the size of a database whose size costs no time.
	referenceMiB = 20
	// stepTimeout bounds each wait.
	stepTimeout = measure.StepTimeout
)

func main() {
	log.SetLogger(logr.Discard())
	measure.Main(run)
}

type bench struct {
	*product
	mib, rounds int
	steps       *regexp.Regexp
	rows        measure.Rows
}

func run(ctx context.Context) (err error) {
	b := &bench{}
	if b.mib, err = measure.Setting("BENCH_MIB", 2048, referenceMiB); err != nil {
		return err
	}
	if b.rounds, err = measure.Setting("BENCH_ROUNDS", 3, 1); err != nil {
		return err
	}
	if b.steps, err = measure.Steps(); err != nil {
		return err
	}
	if err = errors.Join(b.onNodes(ctx), b.talos(ctx)); err == nil && len(b.rows) == 0 {
		err = errors.New("BENCH_STEPS selects no step")
	}
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(b.rows))
}

// onNodes runs the selected parts that need real nodes. A part that fails does not stop the others.
func (b *bench) onNodes(ctx context.Context) (err error) {
	for _, part := range []struct {
		selected bool
		run      func(context.Context) error
	}{
		{b.steps.MatchString(stepRecovery), b.recovery},
		{b.steps.MatchString(stepDefragment), b.defragmentation},
		{b.newComparison(smallKeys).isSelected(), b.newComparison(smallKeys).run},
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
			measure.Logf("failed: %v", failed)
			err = errors.Join(err, failed)
		}
	}
	return err
}
