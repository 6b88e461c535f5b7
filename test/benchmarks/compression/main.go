// Command compression compares quorate backup run and save with scripts, on one etcd member and an S3 server on loopback.
// With the argument maximum, it backs up, saves and starts the largest database that etcd suggests, and a tenth of it.
//
// BENCH_MIB sets the size of the database, and BENCH_ROUNDS how often each side of a comparison runs. BENCH_STEPS is a regular expression
// that selects among the steps zstd, none, slow, save, raw and random. It prints the finished rows as JSON, also after a failure.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"

	"github.com/quorate/quorate/test/benchmarks/measure"
)

func main() { measure.Main(run) }

func run(ctx context.Context) (err error) {
	b := &bench{}
	group, preset := b.compareAll, 1024
	if slices.Contains(os.Args[1:], "maximum") {
		group, preset = b.measureMaximum, 8192
	}
	if b.mib, err = measure.Setting("BENCH_MIB", preset, 10); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.stop()) }()
	if err := b.start(ctx); err != nil {
		return err
	}
	err = group(ctx)
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(b.rows))
}
