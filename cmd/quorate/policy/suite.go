package policy

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/screen"
)

// testOptions are the flags of policy test.
type testOptions struct {
	only             string
	coverage, mutate bool
	output           string
	verbose          bool
	minCoverage      float64
	minMutation      float64
}

const testHelp = `Run the test cases of admission rules in every layer that enforces the rule: the
CRD, the webhook and the ValidatingAdmissionPolicy. No cluster is needed.

PATH is a directory of rules, a test case file, a rule file, or DIR/... for every
rule directory below DIR. The default is ./... . A rule directory contains each
rule in RULE.yaml, its test cases in RULE_test.yaml or tests/RULE_test.yaml, and
policy.yaml, which sets the API group, the CRDs and the controller's user name. The
directory can also contain AdmissionRules, CRDs and ValidatingAdmissionPolicies as
plain manifests.

Every .yaml file is read, and a .yml or .json file if it has such content. Files are
UTF-8, or UTF-16 with a byte order mark. A rule, case or settings file holds one
document, whose top-level fields that begin with x- can hold anchors. Aliases can
add 4 MiB to a file, or 20 times its size if that is more.

Costs are estimated as in Kubernetes 1.37. The time zone Local is UTC. Your machine's
database of time zones takes precedence over the built-in one, so test in Quorate's
image if a zone's daylight saving time has changed lately.

--coverage lists every condition that was never true or never false in any test
case. --mutate makes one small change to a rule at a time, and lists the changes
that no test case detects.

Exit codes: 0 success, 1 a test case failed or the suite has an error, 2 usage
error, 3 coverage or the mutation score is below its threshold.`

func newTestCommand() *cobra.Command {
	var o testOptions
	cmd := &cobra.Command{
		Use:   "test [PATH...]",
		Short: "Run the test cases of rules in every layer",
		Long:  testHelp,
		Example: `  quorate policy test ./cel/rules/...
  quorate policy test --coverage --mutate policies/no-shrink.yaml
  quorate policy test -o junit > report.xml`,
		RunE: func(cmd *cobra.Command, paths []string) error {
			return runTest(cmd, paths, o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.only, "run", "", "run only the cases whose RULE/NAME matches this regular expression")
	flags.BoolVar(&o.coverage, "coverage", false, "list conditions that were never true or never false")
	flags.BoolVar(&o.mutate, "mutate", false, "mutate the rules and list the mutants that no test case detects")
	flags.BoolVarP(&o.verbose, "verbose", "v", false, "also list what passed")
	flags.Float64Var(&o.minCoverage, "min-coverage", 100, "minimum percentage of condition outcomes (true and false) that the cases must cover")
	flags.Float64Var(&o.minMutation, "min-mutation", 100, "minimum percentage of mutants that must be killed or declared equivalent")
	cli.AddOutputFlag(cmd, &o.output, results.Formats)
	return cmd
}

func runTest(cmd *cobra.Command, paths []string, o testOptions) error {
	options, err := o.options()
	if err != nil {
		return err
	}
	targets, err := suite.Find(suite.HostFS{}, paths)
	if err != nil {
		return cli.UsageError(err)
	}
	for _, target := range targets {
		tellPassedOver(cmd.ErrOrStderr(), target.Dir)
	}
	p := newProgress(cmd.ErrOrStderr())
	options.Progress = p.show
	report, err := suite.Run(cmd.Context(), suite.HostFS{}, targets, options)
	p.clear()
	if err != nil {
		return err
	}
	out := screen.Bare(cmd.OutOrStdout()) // rules are the person's own files, and the report has colours
	style := results.Style{Color: colorful(out), Verbose: o.verbose, Version: cmd.Root().Version}
	if err := report.Write(out, o.output, style); err != nil {
		return err
	}
	return o.judge(report, targets)
}

func (o testOptions) options() (suite.Options, error) {
	options := suite.Options{Coverage: o.coverage, Mutate: o.mutate}
	if err := cli.CheckOutput(o.output, results.Formats); err != nil {
		return options, err
	}
	if o.only == "" {
		return options, nil
	}
	if o.coverage || o.mutate {
		return options, cli.UsageError(errors.New("--run cannot be used with --coverage or --mutate, which need all cases of a rule; pass the rule's file instead"))
	}
	only, err := regexp.Compile(o.only)
	if err != nil {
		return options, cli.UsageError(fmt.Errorf("--run: %w", err))
	}
	options.Only = only
	return options, nil
}

// judge gives the run's result. The share of equivalents is that of whole
// folders: of a single rule it says nothing.
func (o testOptions) judge(report *results.Report, targets []suite.Target) error {
	s := report.Summary
	partial := slices.ContainsFunc(targets, func(t suite.Target) bool { return t.Files != nil })
	switch {
	case report.Failed():
		return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("%d cases failed, %d errors in the suite", s.Failed, s.Problems)}
	case s.Coverage != nil && s.Coverage.Percent < o.minCoverage:
		return &cli.ExitError{Code: cli.ExitThreshold, Err: fmt.Errorf("coverage is %.1f%%, below %.1f%%", s.Coverage.Percent, o.minCoverage)}
	case s.Mutation != nil && s.Mutation.Percent < o.minMutation:
		return &cli.ExitError{Code: cli.ExitThreshold, Err: fmt.Errorf("mutation is %.1f%%, below %.1f%%", s.Mutation.Percent, o.minMutation)}
	case s.Mutation.TooManyEquivalents() && !partial:
		return &cli.ExitError{Code: cli.ExitThreshold, Err: fmt.Errorf("%d of %d mutants are declared equivalent, more than %.0f%%",
			s.Mutation.Equivalent, s.Mutation.Mutants, results.MaxEquivalent)}
	}
	return nil
}

// progress tells a person what is being done: one line, drawn anew, on a
// terminal, and one line each elsewhere.
type progress struct {
	mutex  sync.Mutex
	out    io.Writer
	redraw bool
}

func newProgress(out io.Writer) *progress { return &progress{out: out, redraw: cli.IsTerminal(out)} }

func (p *progress) show(format string, args ...any) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	text := fmt.Sprintf(format, args...)
	if p.redraw {
		p.clearLine()
		fmt.Fprint(p.out, text)
		return
	}
	fmt.Fprintln(p.out, text)
}

func (p *progress) clear() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.redraw {
		p.clearLine()
	}
}

func (p *progress) clearLine() { fmt.Fprint(screen.Bare(p.out), "\r\x1b[K") }
