package suite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
)

// plain is a CRD or a ValidatingAdmissionPolicy that is tested as its authors wrote it.
type plain interface {
	layer() cel.Layer
	// prepare completes a case's request. Problems carry their place.
	prepare(*casefile.Case) (*trial, error)
	// judge returns the verdict, and whether any expression that can refuse the request was evaluated.
	judge(context.Context, *trial) (cel.Verdict, bool)
	expressions() []*expression
}

// runPlain runs the case files of CRDs and policies. Files for the same manifest are measured together.
func (r *runner) runPlain(ctx context.Context) error {
	type tested struct{ kind, name, version string }
	var order []tested
	files := map[tested][]*casefile.File{}
	for _, f := range r.folder.Files {
		if key := (tested{f.Kind, f.Rule, f.Version}); f.Kind != "" && r.selected(f.Path) {
			if files[key] = append(files[key], f); len(files[key]) == 1 {
				order = append(order, key)
			}
		}
	}
	r.requirePolicyCases()
	unusable := r.Review(r.folder.Library, r.folder.Library.Manifests, func(m manifestfile.Manifest) bool {
		return slices.ContainsFunc(order, func(key tested) bool { return key.kind == m.Kind() && key.name == m.Name() })
	})
	for _, key := range order {
		var p plain
		var err error
		m, _ := r.folder.Library.Find(key.kind, key.name)
		if slices.Contains(unusable, m) {
			continue
		}
		if key.kind == standin.CRDKind {
			p, err = newPlainCRD(r.FS, r.folder, m, files[key][0])
		} else {
			p, err = newPlainPolicy(r.FS, r.folder, m)
		}
		if err != nil {
			r.Problems(files[key][0].Path, err)
		} else if err := r.runCases(ctx, key.name, p, cases(files[key])); err != nil {
			return err
		}
	}
	return nil
}

// requirePolicyCases treats a policy without cases like such a rule. In a folder with rule files, a
// policy may have been generated from them. A CRD may be there only for its schema.
func (r *runner) requirePolicyCases() {
	if r.target.Files != nil || len(r.folder.Catalogue.Rules) > 0 || len(r.folder.Problems) > 0 {
		return
	}
	for _, m := range r.folder.Library.All(standin.PolicyKind) {
		if !slices.ContainsFunc(r.folder.Files, func(f *casefile.File) bool { return f.Kind == standin.PolicyKind && f.Rule == m.Name() }) {
			r.Report.Problems = append(r.Report.Problems, results.Problem{Kind: results.KindNoCase, Rule: m.Name(), At: m.Source().At(),
				Message: fmt.Sprintf("policy %[1]s has no test case; add a file NAME%[2]s with policy: %[1]s", m.Name(), caseSuffix)})
		}
	}
}

func (r *runner) runCases(ctx context.Context, name string, p plain, all []*casefile.Case) error {
	var trials []*trial
	for _, c := range all {
		if r.options.Only != nil && !r.options.Only.MatchString(name+"/"+c.Name) {
			continue
		}
		t, err := p.prepare(c)
		if err != nil {
			r.Problems(c.At.File, err)
			continue
		}
		if c.ExpectsInvalid() {
			r.Report.Cases = append(r.Report.Cases, judgeInvalid(ctx, name, t))
			continue
		}
		verdict, fired := p.judge(ctx, t)
		layer := results.LayerResult{Layer: p.layer(), Verdict: verdict.Outcome}
		layer.Failures = slices.Concat(comparePlain(expectedOf(c, p.layer()), verdict),
			casefile.CompareWarnings(c.Warnings, verdict.Warnings), compareAnnotations(c.AuditAnnotations, verdict.AuditAnnotations))
		result := results.CaseResult{Rule: name, Name: c.Name, At: c.At, Layers: []results.LayerResult{layer}}
		if failure := vacuity(c.Fires, fired); failure != "" {
			result.Failures = []string{failure}
		}
		result.Passed = len(result.Complaints()) == 0
		r.Report.Cases, trials = append(r.Report.Cases, result), append(trials, t)
	}
	if ctx.Err() != nil || !r.options.Coverage && !r.options.Mutate {
		return ctx.Err()
	}
	return r.measureEach(ctx, p.expressions(), trials)
}

// measureEach measures expressions that were not watched while the cases were judged.
func (r *runner) measureEach(ctx context.Context, all []*expression, trials []*trial) error {
	for _, e := range all {
		if err := r.measurePlain(ctx, e, trials); err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) measurePlain(ctx context.Context, e *expression, trials []*trial) error {
	w, err := newWatcher(e)
	if err != nil {
		r.Problems(e.place.File, fmt.Errorf("%s: %w", e.id, err))
		return nil
	}
	for _, t := range trials {
		if _, err := w.run(ctx, t); err != nil {
			return err
		}
	}
	return r.measure(ctx, w, trials)
}

func expectedOf(c *casefile.Case, layer cel.Layer) casefile.LayerExpect {
	return c.Expect.Layers[layer].Over(c.Expect.Common)
}

// comparePlain identifies an objection by its message, since these expressions have no names.
// Other objections to the same request are accepted.
func comparePlain(want casefile.LayerExpect, got cel.Verdict) []string {
	if want.Verdict == casefile.Warn && got.Outcome == cel.Allow {
		return casefile.CompareWarning(want, got.Warnings)
	}
	if want.Verdict == got.Outcome && len(got.Findings) == 0 ||
		slices.ContainsFunc(got.Findings, func(f cel.Finding) bool { return f.Outcome == want.Verdict && want.Accepts(f.Message) }) {
		return nil
	}
	var said []string
	for _, f := range got.Findings {
		said = append(said, fmt.Sprintf("%s: %s", f.Outcome, f.Message))
	}
	return []string{fmt.Sprintf("the verdict differs\nwant: %s\ngot:  %s", want.DescribeWithMessage(), cmp.Or(strings.Join(said, "\n      "), string(got.Outcome)))}
}

func compareAnnotations(want, got map[string]string) []string {
	if want == nil || maps.Equal(want, got) {
		return nil
	}
	return []string{fmt.Sprintf("the audit annotations differ\nwant: %q\ngot:  %q", want, got)}
}

// observedIn returns what a case asserts about a verdict of the layer. A mutant is killed only if that changes.
func observedIn(layer cel.Layer) func(*trial, cel.Verdict) string {
	return func(t *trial, v cel.Verdict) string {
		observed := fmt.Sprint(len(comparePlain(expectedOf(t.c, layer), v)))
		if t.c.Warnings != nil {
			observed += fmt.Sprintf("%q", v.Warnings)
		}
		return observed
	}
}

// newTrial completes the request of a case for a kind.
func (f *Folder) newTrial(k *standin.Kind, c *casefile.Case) (*trial, error) {
	request, err := casefile.NewRequest(k, c, k.Resource.Resource)
	if c.Controller && err == nil {
		request.User, err = f.controller(c)
	}
	request.Authorizer = casefile.Granted{Grants: c.Allow, Group: k.Resource.Group, Namespace: request.Namespace}
	return &trial{c: c, of: k, request: request}, err
}
