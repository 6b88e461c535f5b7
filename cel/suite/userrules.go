package suite

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/internal/admission/builtin"
)

// QuorateController is the controller's user name in a default installation.
const QuorateController = "system:serviceaccount:quorate-system:quorate-controller"

// UserRule is an AdmissionRule in a file.
type UserRule struct {
	manifestfile.Manifest
	Object *v1alpha1.AdmissionRule
	rule   *cel.Rule
	// UnknownZones make a cluster refuse the rule, but it can be evaluated.
	UnknownZones []cel.RuleProblem
}

// UserRules reads the library's AdmissionRules, and checks them as a cluster does when they are applied, but for unknownZones.
func UserRules(l *standin.Library, fsys fs.FS) ([]*UserRule, error) {
	var all []*UserRule
	var problems []error
	for _, m := range l.All(standin.UserRuleKind) {
		if first, _ := l.Find(standin.UserRuleKind, m.Name()); first != m {
			problems = append(problems, m.Errorf([]string{"metadata", "name"}, "AdmissionRule %s is also defined in %s", m.Name(), first.File))
		}
		own, err := ReadUserRule(l, fsys, m)
		all, problems = append(all, own), append(problems, err)
	}
	return all, errors.Join(problems...)
}

func ReadUserRule(l *standin.Library, fsys fs.FS, m manifestfile.Manifest) (*UserRule, error) {
	if want := v1alpha1.GroupVersion.String(); m.APIVersion() != want {
		return nil, m.Errorf([]string{"apiVersion"}, "apiVersion: must be %s", want)
	}
	k, err := l.KindOf(v1alpha1.GroupVersion, standin.UserRuleKind)
	if err != nil {
		return nil, err
	}
	_, faults, err := k.Read(m)
	if err != nil {
		return nil, err
	}
	if len(faults) > 0 {
		return nil, m.FaultsOf(faults)
	}
	own := &UserRule{Manifest: m, Object: &v1alpha1.AdmissionRule{}}
	if err := m.Decode(own.Object); err != nil {
		return nil, err
	}
	own.rule = cel.FromAdmissionRule(own.Object)
	own.rule.File = m.File
	return own, own.check(fsys)
}

func (o *UserRule) check(fsys fs.FS) error {
	checker, err := RuleChecker()
	if err != nil {
		return err
	}
	found := checker.Check(context.Background(), o.Object)
	if o.UnknownZones = checker.UnknownZones(o.Object); slices.Equal(found, o.UnknownZones) {
		return nil
	}
	return o.errorsOf(fsys, found)
}

func (o *UserRule) errorsOf(fsys fs.FS, found []cel.RuleProblem) error {
	var problems []error
	for _, p := range found {
		problems = append(problems, o.Source().Errorf(o.Place(fsys, p), "%s: %s", p.Field, p.Message))
	}
	return errors.Join(problems...)
}

var RuleChecker = sync.OnceValues(func() (lint.RuleChecker, error) {
	builtIn, err := builtin.Load()
	if err != nil {
		return lint.RuleChecker{}, err
	}
	crds, err := standin.QuorateCRDs()
	return lint.RuleChecker{BuiltIn: builtIn, CRDs: crds}, err
})

// ReadUserRules returns the AdmissionRules of a folder. With a name, it reads only that rule.
func ReadUserRules(fsys fs.FS, dir, name string) ([]*cel.Rule, error) {
	policy, settings, err := readPolicy(fsys, dir)
	if err != nil {
		return nil, err
	}
	l, err := readLibrary(fsys, dir, policy, settings)
	if err != nil {
		return nil, err
	}
	if name != "" {
		l = &standin.Library{Manifests: slices.DeleteFunc(l.Manifests, func(m manifestfile.Manifest) bool { return m.Name() != name })}
	}
	own, err := UserRules(l, fsys)
	if err != nil {
		return nil, err
	}
	return rulesOf(own), nil
}

func rulesOf(own []*UserRule) (all []*cel.Rule) {
	for _, o := range own {
		all = append(all, o.rule)
	}
	return all
}

// UserRuleFolder returns a folder with one AdmissionRule and no cases. Such a rule is always
// tested alone, because it does not depend on other rules.
func UserRuleFolder(rule *cel.Rule) (*Folder, error) {
	f := &Folder{Catalogue: &cel.Catalogue{Group: v1alpha1.Group, Rules: []*cel.Rule{rule}}}
	f.Policy.Controller = QuorateController
	resources := []string{rule.Resource}
	for _, read := range rule.Live {
		resources = append(resources, read.Resource)
	}
	var crds []*apiextensionsv1.CustomResourceDefinition
	for _, resource := range slices.Compact(slices.Sorted(slices.Values(resources))) {
		if crd, err := standin.QuorateCRD(resource); err != nil {
			return nil, err
		} else if crd != nil { // Testing the rule reports an unknown resource.
			crds = append(crds, crd)
		}
	}
	var err error
	if f.CRDs, err = generate.Inject(f.Catalogue, crds); err != nil {
		return nil, err
	}
	f.kinds, err = standin.KindsOf(v1alpha1.Group, f.CRDs)
	return f, err
}
