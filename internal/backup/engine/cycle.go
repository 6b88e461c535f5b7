package engine

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// cycle connects the parts of one run.
type cycle struct {
	in         *Input
	out        *Outcome
	contents   *contents
	continuous *continuous
	safety     *safety
	taker      *taker
	merger     *merger
	pruner     *pruner
	verifier   *verifier
}

// Run does what is due, and returns the longest time until the next run. It reports a problem of the cluster or the
// store to the host, and returns only the host's own errors. Two runs of one engine must not overlap.
func (e *Engine) Run(ctx context.Context, in Input) (time.Duration, error) {
	c := e.newCycle(&in)
	c.continuous.findRecording()
	err := run(ctx,
		step{"open", c.open},
		step{"safety request", c.safety.findSafetyRequest},
		step{"reconfigure", c.continuous.reconfigure}, // New credentials reach the recording even while the store fails.
		step{"list", c.contents.read},
		step{"inherit segments", c.continuous.inheritSegments},
		step{"check the cluster", c.checkAvailable}, // The snapshots of an unavailable cluster are listed too.
		step{"record", c.continuous.record},         // The watch begins before the snapshot that its changes are replayed on.
		step{"first part", c.safety.prepareFirstPart},
		step{"due", c.taker.decide},
		step{"snapshot", c.taker.snapshot},
		step{"offer first part", c.safety.offerFirstPart},
		step{"merge", c.merger.merge},
		step{"prune", c.pruner.pruneAll},
		step{"verify", c.verifier.verifyChanges}, // It may take minutes, and nothing else depends on it.
	)
	if err != nil && !errors.Is(err, errOver) {
		return 0, err
	}
	c.out.IsFinal = true
	err = run(ctx, step{"hold", c.continuous.holdRecording}, step{"report", c.report})
	e.watch(c.promise())
	return c.out.again, err
}

func (e *Engine) newCycle(in *Input) *cycle {
	env, settings := &in.Environment, &in.Settings
	c := &cycle{in: in, out: &Outcome{EarlierEtcds: in.Status.EarlierEtcds, env: env, store: settings.Store, names: settings.Names}}
	c.contents = &contents{
		env: env, settings: settings, host: in.Host, source: in.Source, memory: &e.memory, out: c.out, status: in.Status, saved: in.Saved,
	}
	c.continuous = &continuous{
		env: env, settings: settings, source: in.Source, listener: in.Listener, out: c.out, status: in.Status,
		saved: in.Saved, contents: c.contents, engine: e,
	}
	c.safety = &safety{
		env: env, settings: settings, host: in.Host, operator: in.Source, listener: in.Listener, out: c.out,
		status: in.Status, contents: c.contents, continuous: c.continuous,
	}
	c.taker = &taker{
		env: env, settings: settings, host: in.Host, source: in.Source, operator: in.Source, memory: &e.memory,
		out: c.out, status: in.Status, contents: c.contents, continuous: c.continuous, safety: c.safety,
	}
	c.merger = &merger{
		env: env, settings: settings, source: in.Source, operator: in.Source, memory: &e.memory, out: c.out,
		status: in.Status, saved: in.Saved, contents: c.contents, continuous: c.continuous, safety: c.safety, report: c.report,
		untilNewWork: c.untilNewWork,
	}
	c.pruner = &pruner{
		host: in.Host, env: env, settings: settings, source: in.Source, operator: in.Source, memory: &e.memory, out: c.out,
		contents: c.contents, continuous: c.continuous, untilNewWork: c.untilNewWork,
	}
	c.verifier = &verifier{
		env: env, settings: settings, source: in.Source, operator: in.Source, out: c.out, status: in.Status,
		contents: c.contents, continuous: c.continuous, report: c.report, untilNewWork: c.untilNewWork,
	}
	return c
}

func (c *cycle) open(ctx context.Context) error { return c.out.fail(c.in.Host.Open(ctx)) }

func (c *cycle) checkAvailable(ctx context.Context) error {
	return c.out.fail(c.in.Source.CheckAvailable(ctx))
}

func (c *cycle) report(ctx context.Context) error {
	return c.contents.report(ctx, c.continuous.listErr == nil)
}

type step struct {
	name string
	do   func(context.Context) error
}

// run stops at the first error.
func run(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if err := s.do(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}
