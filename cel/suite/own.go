package suite

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/admission/builtin"
)

// quorateController is the controller's user name in a default installation.
const quorateController = "system:serviceaccount:quorate-system:quorate-controller"

// ownRule is an AdmissionRule in a file.
type ownRule struct {
	manifest
	object *v1alpha1.AdmissionRule
	rule   *cel.Rule
	// unknownZones make a cluster refuse the rule, but it can be evaluated.
	unknownZones []cel.RuleProblem
}

// ownRules reads the library's AdmissionRules, and checks them as a cluster does when they are applied, but for unknownZones.
func ownRules(l *library, fsys fs.FS) ([]*ownRule, error) {
	var all []*ownRule
	var problems []error
	for _, m := range l.all(ownRuleKind) {
		if first, _ := l.find(ownRuleKind, m.name()); first != m {
			problems = append(problems, m.errorf([]string{"metadata", "name"}, "AdmissionRule %s is also defined in %s", m.name(), first.file))
		}
		own, err := readOwnRule(l, fsys, m)
		all, problems = append(all, own), append(problems, err)
	}
	return all, errors.Join(problems...)
}

func readOwnRule(l *library, fsys fs.FS, m manifest) (*ownRule, error) {
	if want := v1alpha1.GroupVersion.String(); m.apiVersion() != want {
		return nil, m.errorf([]string{"apiVersion"}, "apiVersion: must be %s", want)
	}
	k, err := l.kindOf(v1alpha1.GroupVersion, ownRuleKind)
	if err != nil {
		return nil, err
	}
	_, faults, err := k.read(m)
	if err != nil {
		return nil, err
	}
	if len(faults) > 0 {
		return nil, m.faultsOf(faults)
	}
	own := &ownRule{manifest: m, object: &v1alpha1.AdmissionRule{}}
	if err := m.decode(own.object); err != nil {
		return nil, err
	}
	own.rule = cel.OwnRule(own.object)
	own.rule.File = m.file
	return own, own.check(fsys)
}

func (o *ownRule) check(fsys fs.FS) error {
	checker, err := ruleChecker()
	if err != nil {
		return err
	}
	found := checker.Check(o.object)
	if o.unknownZones = checker.UnknownZones(o.object); slices.Equal(found, o.unknownZones) {
		return nil
	}
	return o.errorsOf(fsys, found)
}

func (o *ownRule) errorsOf(fsys fs.FS, found []cel.RuleProblem) error {
	var problems []error
	for _, p := range found {
		problems = append(problems, o.source().errorf(o.place(fsys, p), "%s: %s", p.Field, p.Message))
	}
	return errors.Join(problems...)
}

var ruleChecker = sync.OnceValues(func() (lint.RuleChecker, error) {
	builtIn, err := builtin.Load()
	if err != nil {
		return lint.RuleChecker{}, err
	}
	crds, err := quorateCRDs()
	return lint.RuleChecker{BuiltIn: builtIn, CRDs: crds}, err
})

// ReadOwnRules returns the AdmissionRules of a folder.
func ReadOwnRules(fsys fs.FS, dir string) ([]*cel.Rule, error) {
	policy, settings, err := readPolicy(fsys, dir)
	if err != nil {
		return nil, err
	}
	l, err := readLibrary(fsys, dir, policy, settings)
	if err != nil {
		return nil, err
	}
	own, err := ownRules(l, fsys)
	if err != nil {
		return nil, err
	}
	return rulesOf(own), nil
}

func rulesOf(own []*ownRule) (all []*cel.Rule) {
	for _, o := range own {
		all = append(all, o.rule)
	}
	return all
}

// OwnRuleFolder returns a folder with one AdmissionRule and no cases. Such a rule is always
// tested alone, because it does not depend on other rules.
func OwnRuleFolder(rule *cel.Rule) (*Folder, error) {
	f := &Folder{Catalogue: &cel.Catalogue{Group: v1alpha1.Group, Rules: []*cel.Rule{rule}}}
	f.Policy.Controller = quorateController
	crds, err := quorateCRDs()
	if err != nil {
		return nil, err
	}
	if f.CRDs, err = generate.Inject(f.Catalogue, crds); err != nil {
		return nil, err
	}
	f.kinds, err = kindsOf(v1alpha1.Group, f.CRDs)
	return f, err
}
