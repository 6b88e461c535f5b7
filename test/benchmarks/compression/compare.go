package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/benchmarks/measure"
)

// side is one way to back up or to save.
type side struct {
	run func(context.Context) error
	// prefix is where a backup stores its objects.
	prefix string
	// check verifies a saved file, outside the measured time.
	check func(context.Context) error

	seconds, storedMiB []float64
}

// comparison is a row of times, and a row of sizes if it has a sizeGoal.
type comparison struct {
	step, name, against string
	goal, sizeGoal      float64
	ours, theirs        *side
	// backups has the objects that the sides read, if any.
	backups *comparison
}

func (b *bench) comparisons(slowEndpoint string) (withObjects, withRandomValues []*comparison) {
	byQuorate := func(endpoint, prefix, compression string) *side {
		run := func(ctx context.Context) error {
			return runCommand(b.backupCommand(ctx, endpoint, prefix, compression))
		}
		return &side{prefix: prefix, run: run}
	}
	byScript := func(s script) *side { return &side{prefix: s.prefix, run: s.backUp} }
	save := func(raw bool, bump int64) *side {
		return &side{
			run:   func(ctx context.Context) error { return runCommand(b.saveCommand(ctx, "zstd", raw)) },
			check: func(ctx context.Context) error { return b.checkFile(ctx, "saved.db", bump) },
		}
	}
	compressed := func(step, data string) *comparison {
		return &comparison{
			step: step, name: "compressed backup of " + data, against: "script with zstd -1", goal: 0.9, sizeGoal: 1.15,
			ours: byQuorate(b.server.Endpoint, "zstd", "zstd"), theirs: byScript(b.zstdScript()),
		}
	}
	backups := compressed("zstd", "Kubernetes objects")
	return []*comparison{
		backups,
		{
			step: "save", name: "default save", against: "download and etcdutl snapshot restore", goal: 1.2,
			ours: save(false, snapshot.RevisionBump), theirs: &side{run: b.zstdScript().restore}, backups: backups,
		},
		{
			step: "raw", name: "save --raw", against: "download and etcdutl snapshot status", goal: 1,
			ours: save(true, 0), theirs: &side{run: b.zstdScript().verify}, backups: backups,
		},
		{
			step: "none", name: "uncompressed backup", against: "script", goal: 1,
			ours: byQuorate(b.server.Endpoint, "none", "none"), theirs: byScript(b.plainScript()),
		},
		{
			step: "slow", name: "compressed backup at 20 MB/s", against: "uncompressed backup", goal: 0.4,
			ours: byQuorate(slowEndpoint, "zstd", "zstd"), theirs: byQuorate(slowEndpoint, "none", "none"),
		},
	}, []*comparison{compressed("random", "random values")}
}

func (b *bench) compareAll(ctx context.Context) error {
	rounds, roundsErr := measure.Setting("BENCH_ROUNDS", 3, 1)
	steps, stepsErr := measure.Steps()
	_, zstdErr := exec.LookPath("zstd")
	if err := errors.Join(roundsErr, stepsErr, zstdErr); err != nil {
		return err
	}
	if err := runCommand(exec.CommandContext(ctx, "go", "build", "-o", b.path("age"), "filippo.io/age/cmd/age")); err != nil {
		return err
	}
	slow, err := startSlowProxy(b.server.Endpoint)
	if err != nil {
		return err
	}
	defer slow.Close()
	withObjects, withRandomValues := b.comparisons(slow.URL)
	isSkipped := func(c *comparison) bool { return !steps.MatchString(c.step) }
	if err := b.compareOn(ctx, database.KubernetesObjects(), rounds, slices.DeleteFunc(withObjects, isSkipped)); err != nil {
		return err
	}
	const valueSize = 3950 // Such values leave almost nothing of their pages empty, which could be compressed.
	if err := b.compareOn(ctx, database.RandomValues(valueSize), rounds, slices.DeleteFunc(withRandomValues, isSkipped)); err != nil {
		return err
	}
	if len(b.rows) == 0 {
		return errors.New("BENCH_STEPS selects no step")
	}
	return nil
}

// compareOn runs comparisons on one database.
func (b *bench) compareOn(ctx context.Context, source database.Source, rounds int, comparisons []*comparison) error {
	if len(comparisons) == 0 {
		return nil
	}
	if err := b.createEtcd(ctx, b.mib, source); err != nil {
		return err
	}
	for _, c := range comparisons {
		if c.backups != nil && len(c.backups.ours.seconds) == 0 {
			if err := b.runRounds(ctx, c.backups, 1); err != nil {
				return err
			}
		}
		if err := b.runRounds(ctx, c, rounds); err != nil {
			return err
		}
		name := fmt.Sprintf("%s, %d MiB", c.name, b.mib)
		b.rows.Add(name, "s", c.against, c.ours.seconds, c.theirs.seconds, c.goal)
		if c.sizeGoal > 0 {
			b.rows.Add("size of a "+name, "MiB", c.against, c.ours.storedMiB, c.theirs.storedMiB, c.sizeGoal)
		}
	}
	return b.deleteEtcd()
}

// runRounds lets the sides take turns at going first.
func (b *bench) runRounds(ctx context.Context, c *comparison, rounds int) error {
	order, names := []*side{c.ours, c.theirs}, map[*side]string{c.ours: c.name, c.theirs: c.against}
	for round := range rounds {
		for _, s := range order {
			if err := b.runSide(ctx, fmt.Sprintf("%s %d/%d: %s", c.step, round+1, rounds, names[s]), s); err != nil {
				return err
			}
		}
		slices.Reverse(order)
	}
	return nil
}

func (b *bench) runSide(ctx context.Context, name string, s *side) error {
	if s.prefix != "" {
		if err := os.RemoveAll(b.prefixPath(s.prefix)); err != nil {
			return err
		}
	}
	seconds, err := measure.Seconds(ctx, name, s.run)
	if err != nil {
		return err
	}
	s.seconds = append(s.seconds, seconds)
	if s.prefix != "" {
		mib, err := b.storedMiB(s.prefix)
		s.storedMiB = append(s.storedMiB, mib)
		return err
	}
	if s.check != nil {
		err = s.check(ctx)
	}
	return errors.Join(err, b.remove("saved.db", "restored"))
}

// storedMiB returns the size of all objects in a prefix.
func (b *bench) storedMiB(prefix string) (mib float64, _ error) {
	err := filepath.Walk(b.prefixPath(prefix), func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			mib += float64(info.Size()) / (1 << 20)
		}
		return err
	})
	return mib, err
}
