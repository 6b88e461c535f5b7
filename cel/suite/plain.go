package suite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
)

// plain is a CRD or a ValidatingAdmissionPolicy that is tested as its authors wrote it.
type plain interface {
	layer() cel.Layer
	// prepare completes a case's request. Problems carry their place.
	prepare(*Case) (*trial, error)
	// judge returns the verdict, and whether any expression that can refuse the request was evaluated.
	judge(context.Context, *trial) (cel.Verdict, bool)
	expressions() []*expression
}

// runPlain runs the case files of CRDs and policies. Files for the same manifest are measured together.
func (r *runner) runPlain(ctx context.Context) error {
	type tested struct{ kind, name, version string }
	var order []tested
	files := map[tested][]*File{}
	for _, f := range r.folder.Files {
		if key := (tested{f.Kind, f.Rule, f.Version}); f.Kind != "" && r.selected(f.Path) {
			if files[key] = append(files[key], f); len(files[key]) == 1 {
				order = append(order, key)
			}
		}
	}
	r.requirePolicyCases()
	unusable := r.review(r.folder.library, r.folder.library.manifests, func(m manifest) bool {
		return slices.ContainsFunc(order, func(key tested) bool { return key.kind == m.kind() && key.name == m.name() })
	})
	for _, key := range order {
		var p plain
		var err error
		m, _ := r.folder.library.find(key.kind, key.name)
		if slices.Contains(unusable, m) {
			continue
		}
		if key.kind == crdKind {
			p, err = newPlainCRD(r.fsys, r.folder, m, files[key][0])
		} else {
			p, err = newPlainPolicy(r.fsys, r.folder, m)
		}
		if err != nil {
			r.problems(files[key][0].Path, err)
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
	for _, m := range r.folder.library.all(policyKind) {
		if !slices.ContainsFunc(r.folder.Files, func(f *File) bool { return f.Kind == policyKind && f.Rule == m.name() }) {
			r.report.Problems = append(r.report.Problems, Problem{Kind: KindNoCase, Rule: m.name(), At: m.source().at(),
				Message: fmt.Sprintf("policy %[1]s has no test case; add a file NAME%[2]s with policy: %[1]s", m.name(), caseSuffix)})
		}
	}
}

func (r *runner) runCases(ctx context.Context, name string, p plain, all []*Case) error {
	var trials []*trial
	for _, c := range all {
		if r.options.Only != nil && !r.options.Only.MatchString(name+"/"+c.Name) {
			continue
		}
		t, err := p.prepare(c)
		if err != nil {
			r.problems(c.At.File, err)
			continue
		}
		if c.expectsInvalid() {
			r.report.Cases = append(r.report.Cases, judgeInvalid(ctx, name, t))
			continue
		}
		verdict, fired := p.judge(ctx, t)
		layer := LayerResult{Layer: p.layer(), Verdict: verdict.Outcome}
		layer.Failures = slices.Concat(comparePlain(expectedOf(c, p.layer()), verdict),
			compareWarnings(c.Warnings, verdict.Warnings), compareAnnotations(c.AuditAnnotations, verdict.AuditAnnotations))
		result := CaseResult{Rule: name, Name: c.Name, At: c.At, Layers: []LayerResult{layer}}
		if failure := vacuity(c.Fires, fired); failure != "" {
			result.Failures = []string{failure}
		}
		result.Passed = len(result.complaints()) == 0
		r.report.Cases, trials = append(r.report.Cases, result), append(trials, t)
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
		r.problems(e.place.file, fmt.Errorf("%s: %w", e.id, err))
		return nil
	}
	for _, t := range trials {
		if _, err := w.run(ctx, t); err != nil {
			return err
		}
	}
	return r.measure(ctx, w, trials)
}

func expectedOf(c *Case, layer cel.Layer) LayerExpect {
	return c.Expect.Layers[layer].over(c.Expect.Common)
}

// comparePlain identifies an objection by its message, since these expressions have no names.
// Other objections to the same request are accepted.
func comparePlain(want LayerExpect, got cel.Verdict) []string {
	if want.Verdict == Warn && got.Outcome == cel.Allow {
		return compareWarning(want, got.Warnings)
	}
	if want.Verdict == got.Outcome && len(got.Findings) == 0 ||
		slices.ContainsFunc(got.Findings, func(f cel.Finding) bool { return f.Outcome == want.Verdict && want.accepts(f.Message) }) {
		return nil
	}
	var said []string
	for _, f := range got.Findings {
		said = append(said, fmt.Sprintf("%s: %s", f.Outcome, f.Message))
	}
	return []string{fmt.Sprintf("the verdict differs\nwant: %s\ngot:  %s", want.describeWithMessage(), cmp.Or(strings.Join(said, "\n      "), string(got.Outcome)))}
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
func (f *Folder) newTrial(k *kind, c *Case) (*trial, error) {
	request, err := newRequest(k, c, k.resource.Resource)
	if c.Controller && err == nil {
		request.User, err = f.controller(c)
	}
	request.Authorizer = granted{grants: c.Allow, group: k.resource.Group, namespace: request.Namespace}
	return &trial{c: c, of: k, request: request}, err
}
