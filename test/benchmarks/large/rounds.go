//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/pause"
)

// shape is a kind of database.
type shape struct {
	name       string
	keysPerGiB int
}

var smallKeys, largeKeys = shape{"small keys", 750_000}, shape{"large keys", 1024}

func (s shape) keys(mib int) int { return mib * s.keysPerGiB / 1024 }

func (b *bench) newComparison(s shape) *comparison {
	selects := func(step string) bool { return b.steps.MatchString(step + ", " + s.name) }
	return &comparison{bench: b, shape: s, mib: b.mib, outage: selects(stepOutage), restore: selects(stepRestore), scaleOut: selects(stepScaleOut), backup: selects(stepBackup)}
}

func (b *bench) smallKeys(ctx context.Context) error {
	whole := b.newComparison(smallKeys)
	if err := whole.run(ctx); err != nil || !whole.backup || !b.steps.MatchString(stepTenth) {
		return err
	}
	tenth := &comparison{bench: b, shape: smallKeys, mib: b.mib / 10, backup: true}
	if err := tenth.run(ctx); err != nil {
		return err
	}
	b.addOnce("backup at ten times the keys", "s", "a tenth", whole.backupSeconds, tenth.backupSeconds, 12)
	b.addOnce("anonymous memory at ten times the keys", "MiB", "a tenth", whole.backupMiB, tenth.backupMiB, 1.1)
	return nil
}

// comparison measures Quorate and the scripts with one database. Both sides keep their clusters for all rounds.
type comparison struct {
	*bench
	shape                             shape
	mib                               int
	outage, restore, scaleOut, backup bool

	// ours and script start empty, and their first restores load the database. reference has referenceMiB.
	ours, reference *managed
	script          *script

	// These have an entry for each round.
	scriptRestores, plainRestores, safeRestores, referenceRestores []restoreTimes
	openings, scriptScaleOuts, ourScaleOuts                        []float64

	backupSeconds, backupMiB float64
}

func (c *comparison) name(step string) string {
	return fmt.Sprintf("%s, %s, %d MiB", step, c.shape.name, c.mib)
}

func (c *comparison) run(ctx context.Context) (err error) {
	keys := c.shape.keys(c.mib)
	c.ours = c.newManaged(fmt.Sprint("keys-", keys))
	c.reference = c.newManaged(fmt.Sprint("reference-", keys))
	c.script = c.newScript(fmt.Sprint("script-", keys), c.ours)
	defer func() { err = errors.Join(err, c.script.end(ctx), c.reference.end(ctx), c.ours.end(ctx)) }()
	if err := c.begin(ctx); err != nil {
		return err
	}
	for round := range c.rounds {
		if round > 0 && !c.outage && !c.restore {
			break // The first round has loaded the database.
		}
		say("%s: round %d of %d", c.name("restores"), round+1, c.rounds)
		if err := c.restoreRound(ctx, round == 0); err != nil {
			return err
		}
	}
	c.addRestores()
	if err := c.compareScaleOuts(ctx); err != nil {
		return err
	}
	if err := errors.Join(c.script.end(ctx), c.reference.end(ctx)); err != nil {
		return err
	}
	return c.onLoopback(ctx)
}

func (c *comparison) usesScript() bool { return c.outage || c.restore || c.scaleOut }

func (c *comparison) isSelected() bool { return c.usesScript() || c.backup }

func (c *comparison) begin(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return c.ours.beginEmpty(ctx, c.mib, c.shape.keys(c.mib)) })
	if c.usesScript() {
		all.Go(func() error { return c.script.begin(ctx) })
	}
	if c.outage {
		all.Go(func() error { return c.reference.begin(ctx, referenceMiB, c.shape.keys(referenceMiB), "") })
	}
	return all.Wait()
}

// restoreRound measures each selected restore once. The script's restore is the baseline of two rows.
func (c *comparison) restoreRound(ctx context.Context, first bool) error {
	if c.usesScript() {
		times, err := c.script.measureRestore(ctx, "restore by script", c.script.restore)
		if err != nil {
			return err
		}
		opening, err := c.script.opening(ctx)
		if err != nil {
			return err
		}
		c.scriptRestores, c.openings = append(c.scriptRestores, times), append(c.openings, opening)
	}
	for _, restore := range []struct {
		selected, withUndo bool
		etcd               *managed
		times              *[]restoreTimes
	}{
		{c.restore || first, false, c.ours, &c.plainRestores},
		{c.outage, true, c.reference, &c.referenceRestores},
		{c.outage, true, c.ours, &c.safeRestores},
	} {
		if !restore.selected {
			continue
		}
		times, err := restore.etcd.restore(ctx, restore.withUndo)
		if err != nil {
			return err
		}
		*restore.times = append(*restore.times, times)
	}
	return nil
}

func column(rounds []restoreTimes, pick func(restoreTimes) float64) (values []float64) {
	for _, times := range rounds {
		values = append(values, pick(times))
	}
	return values
}

func serving(t restoreTimes) float64       { return t.serving }
func withoutWrites(t restoreTimes) float64 { return t.withoutWrites }

func (c *comparison) addRestores() {
	if c.restore {
		c.add(row{c.name(stepRestore), "s", "script", column(c.plainRestores, serving), column(c.scriptRestores, serving), 1.2})
	}
	if !c.outage {
		return
	}
	outages, floors := column(c.safeRestores, withoutWrites), column(c.referenceRestores, withoutWrites)
	for i, opening := range c.openings {
		floors[i] += opening
	}
	c.add(row{c.name(stepOutage), "s", fmt.Sprintf("%d MiB plus etcd's start", referenceMiB), outages, floors, 1.3})
	c.add(row{c.name(stepOutage), "s", "script", outages, column(c.scriptRestores, withoutWrites), 0.6})
	// These limits hold for every round, so the worst one counts. A cluster without an election has one term.
	pauses := func(t restoreTimes) float64 { return t.longestPause }
	terms := column(c.safeRestores, func(t restoreTimes) float64 { return float64(t.elections + 1) })
	c.addOnce(c.name("longest pause while staging"), "s", "", slices.Max(column(c.plainRestores, pauses)), 1, 1)
	c.addOnce(c.name("longest pause while staging and taking the safety snapshot"), "s", "", slices.Max(column(c.safeRestores, pauses)), 1, 1)
	c.addOnce(c.name("Raft terms while staging"), "term", "", slices.Max(terms), 1, 1)
}

func (c *comparison) compareScaleOuts(ctx context.Context) error {
	if !c.scaleOut {
		return nil
	}
	// With a backup, each scale-in between the rounds would wait for a snapshot.
	if err := c.nodes.Run(ctx, "", "delete", "etcdbackup/"+c.ours.Name); err != nil {
		return err
	}
	for round := range c.rounds {
		say("%s: round %d of %d", c.name(stepScaleOut), round+1, c.rounds)
		theirs, err := timed(ctx, "scale-out by script", c.script.scaleOut)
		if err != nil {
			return err
		}
		ours, err := timed(ctx, "scale-out by Quorate", c.ours.scaleOut)
		if err != nil {
			return err
		}
		c.scriptScaleOuts, c.ourScaleOuts = append(c.scriptScaleOuts, theirs), append(c.ourScaleOuts, ours)
		if round == c.rounds-1 {
			c.add(row{c.name(stepScaleOut), "s", "script", c.ourScaleOuts, c.scriptScaleOuts, 1.2})
			if !c.backup { // Nothing else needs three members.
				return nil
			}
		}
		var both errgroup.Group
		both.Go(func() error { return c.script.scaleIn(ctx) })
		both.Go(func() error { return c.ours.scaleIn(ctx) })
		if err := both.Wait(); err != nil {
			return err
		}
	}
	return c.ours.createBackup(ctx)
}

// onLoopback compares a backup with its script, and shows how much the pods cost the other scripts.
func (c *comparison) onLoopback(ctx context.Context) (err error) {
	wanted := strings.Contains(c.steps.String(), "loopback") && c.usesScript()
	if !wanted && !c.backup {
		return nil
	}
	l, err := newLoopback(ctx, c.ours)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.end()) }()
	seconds, err := timed(ctx, "restore on loopback", l.restore)
	if err != nil {
		return err
	}
	if wanted {
		c.addOnce(c.name("restore by script in pods"), "s", "loopback", median(column(c.scriptRestores, serving)), seconds, 0)
	}
	if c.backup {
		if err := c.compareBackup(ctx, l); err != nil {
			return err
		}
	}
	if !wanted || !c.scaleOut {
		return nil
	}
	if err := pause.For(ctx, 5*time.Second); err != nil { // etcd refuses a new member until the others have been connected for that long.
		return err
	}
	if seconds, err = timed(ctx, "scale-out on loopback", l.scaleOut); err == nil {
		c.addOnce(c.name(stepScaleOut+" by script in pods"), "s", "loopback", median(c.scriptScaleOuts), seconds, 0)
	}
	return err
}

func (c *comparison) compareBackup(ctx context.Context, l *loopback) error {
	result := row{Name: c.name(stepBackup), Unit: "s", Against: "script", Goal: 1}
	for round := range c.rounds {
		say("%s: round %d of %d", result.Name, round+1, c.rounds)
		theirs, err := timed(ctx, "backup by script", l.backUp)
		if err != nil {
			return err
		}
		// Otherwise, the script's next round would also pay for freeing this object.
		if err := c.ours.store.Delete(ctx, "saved.age"); err != nil {
			return err
		}
		peak := c.watchMemory(ctx)
		ours, err := timed(ctx, "backup by Quorate", c.ours.backUp)
		c.backupMiB = max(c.backupMiB, peak())
		if err != nil {
			return err
		}
		result.Values, result.Baselines = append(result.Values, ours), append(result.Baselines, theirs)
	}
	c.backupSeconds = median(result.Values)
	c.add(result)
	return nil
}
