package suite

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/yamlfile"
)

// Options say what a run does besides judging the cases.
type Options struct {
	// Only leaves out cases whose RULE/NAME it does not match; nil keeps all.
	Only     *regexp.Regexp
	Coverage bool
	Mutate   bool
	// Progress, if set, is told what is being done. It may be called by several
	// goroutines.
	Progress func(format string, args ...any)
}

// Run judges the cases of the targets. What is wrong with rules or cases is in
// the report; an error means that the context ended.
func Run(ctx context.Context, fsys fs.FS, targets []Target, o Options) (*results.Report, error) {
	if o.Progress == nil {
		o.Progress = func(string, ...any) {}
	}
	reporter := NewReporter(fsys)
	report := reporter.Report
	for _, target := range targets {
		r := runner{Reporter: reporter, target: target, options: o}
		if err := r.run(ctx); err != nil {
			return nil, fmt.Errorf("test %s: %w", target.Dir, err)
		}
	}
	if len(report.Cases) == 0 && len(report.Problems) == 0 {
		report.Problems = append(report.Problems, results.Problem{Kind: results.KindNoCase, Message: "no test case was run"})
	}
	report.Summarize()
	return report, nil
}

// runner judges one folder.
type runner struct {
	Reporter
	target  Target
	options Options

	folder *Folder
	bench  *bench
	// sharing has the cases of the rules that read shared variables.
	sharing []*trial
}

func (r *runner) run(ctx context.Context) error {
	r.options.Progress("compiling the rules in %s", r.target.Dir)
	var err error
	if r.folder, err = LoadFolder(r.FS, r.target.Dir); err != nil {
		r.Problems(r.target.Dir, err)
		return nil
	}
	if r.bench, err = newBench(r.folder); err != nil {
		r.Problems(r.target.Dir, err)
		return nil
	}
	if err := apiserver.CheckCosts(r.folder.Catalogue, r.folder.CRDs); err != nil {
		r.Problems(r.target.Dir, err)
	}
	for _, p := range r.folder.Problems {
		if r.selected(p.At.File) {
			r.Report.Problems = append(r.Report.Problems, p)
		}
	}
	if r.options.Mutate {
		r.checkEquivalents()
	}
	for _, rule := range r.folder.Catalogue.Rules {
		if err := r.runRule(ctx, r.bench, rule, manifestfile.PlacersOf(r.FS, rule.File)); err != nil {
			return err
		}
	}
	if err := r.measureShared(ctx); err != nil {
		return err
	}
	for _, own := range r.folder.UserRules {
		if err := r.runUserRule(ctx, own); err != nil {
			return err
		}
	}
	return r.runPlain(ctx)
}

func (r *runner) runUserRule(ctx context.Context, own *UserRule) error {
	if err := own.errorsOf(r.FS, own.UnknownZones); err != nil {
		r.Problems(own.File, err)
		return nil
	}
	alone, err := UserRuleFolder(own.rule)
	var b *bench
	if err == nil {
		b, err = newBench(alone)
	}
	if err != nil {
		r.Problems(own.File, err)
		return nil
	}
	return r.runRule(ctx, b, own.rule, func(path ...string) *manifestfile.Placer {
		return manifestfile.NewPlacerAt(r.FS, own.File, own.Field(append([]string{"spec"}, path...)...))
	})
}

func (r *runner) selected(file string) bool {
	return r.target.Files == nil || slices.Contains(r.target.Files, file)
}

func (r *runner) runRule(ctx context.Context, b *bench, rule *cel.Rule, place manifestfile.Placers) error {
	files := r.filesOf(rule)
	if len(files) == 0 {
		return nil
	}
	if err := b.folder.checkResources(rule); err != nil {
		r.Problems(rule.File, err)
		return nil
	}
	w, err := newWatcher(engineExpression(rule, b.whole, place("expression"), ruleOutcome))
	if err != nil {
		r.Problems(rule.File, fmt.Errorf("rule %s: %w", rule.ID, err))
		return nil
	}
	var trials []*trial
	for _, c := range cases(files) {
		if r.options.Only != nil && !r.options.Only.MatchString(rule.ID+"/"+c.Name) {
			continue
		}
		t, err := b.prepare(rule, c)
		if err != nil {
			r.Problems(c.At.File, err)
			continue
		}
		if c.ExpectsInvalid() {
			r.Report.Cases = append(r.Report.Cases, judgeInvalid(ctx, rule.ID, t))
			continue
		}
		result, err := b.judge(ctx, t, w)
		if err != nil {
			return err
		}
		r.Report.Cases = append(r.Report.Cases, result)
		trials = append(trials, t)
	}
	if len(trials) > 0 {
		r.warnOfRule(b.folder, rule, place)
	}
	if err := r.measure(ctx, w, trials); err != nil || !r.options.Coverage && !r.options.Mutate {
		return err
	}
	trials = slices.DeleteFunc(trials, func(t *trial) bool { return t.exempt() || t.isExcepted() })
	if rule.Shared != nil {
		r.sharing = append(r.sharing, trials...)
	}
	return r.measureEach(ctx, variableExpressions(rule, b.whole, place), trials)
}

// measureShared lets the cases of all rules cover the shared variables together.
func (r *runner) measureShared(ctx context.Context) error {
	shared := r.folder.Catalogue.Shared
	if shared == nil {
		return nil
	}
	place := manifestfile.PlacersOf(r.FS, shared.File)
	for i, v := range shared.Variables {
		trials := slices.DeleteFunc(slices.Clone(r.sharing), func(t *trial) bool { return !slices.Contains(t.rule.DecidingVariables(), v) })
		if len(trials) == 0 {
			continue
		}
		e := variableExpression(trials[0].rule, r.bench.whole, i)
		e.id, e.place = yamlfile.Stem(path.Base(shared.File))+" "+v.Reference(), place("variables", strconv.Itoa(i), "expression")
		if err := r.measurePlain(ctx, e, trials); err != nil {
			return err
		}
	}
	return nil
}

// filesOf gives the rule's case files that were asked for. A rule that has none
// at all is a problem wherever its directory was asked for.
func (r *runner) filesOf(rule *cel.Rule) []*casefile.File {
	var files []*casefile.File
	has := false
	for _, f := range r.folder.Files {
		if f.Kind == "" && f.Rule == rule.ID {
			has = true
			if r.selected(f.Path) {
				files = append(files, f)
			}
		}
	}
	unreadable := slices.ContainsFunc(r.folder.Problems, func(p results.Problem) bool {
		return p.At.File == caseFileOf(r.FS, rule.File)
	})
	if !has && !unreadable && r.selected(caseFileOf(r.FS, rule.File)) {
		r.Report.Problems = append(r.Report.Problems, results.Problem{
			Kind: results.KindNoCase, Rule: rule.ID, At: manifestfile.Position{File: rule.File, Line: 1, Column: 1},
			Message: fmt.Sprintf("rule %s has no test case; add %s", rule.ID, caseFileOf(r.FS, rule.File)),
		})
	}
	return files
}

func (r *runner) measure(ctx context.Context, w *watcher, trials []*trial) error {
	if r.options.Coverage {
		r.Report.Coverage = append(r.Report.Coverage, w.coverage())
	}
	if !r.options.Mutate {
		return nil
	}
	r.options.Progress("mutating %s", w.id)
	mutation, err := w.mutate(ctx, trials)
	if err != nil {
		return err
	}
	r.applyProofs(&mutation)
	r.Report.Mutation = append(r.Report.Mutation, mutation)
	return nil
}

func cases(files []*casefile.File) []*casefile.Case {
	var all []*casefile.Case
	for _, f := range files {
		all = append(all, f.Cases...)
	}
	return all
}
