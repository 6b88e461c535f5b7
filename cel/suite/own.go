package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/admission/builtin"
)

// DefaultNow is the variable now in a case that does not set it.
var DefaultNow = time.Date(2030, time.January, 1, 12, 0, 0, 0, time.UTC)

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
func (l *library) ownRules(fsys fs.FS) ([]*ownRule, error) {
	var all []*ownRule
	var problems []error
	for _, m := range l.all(ownRuleKind) {
		if first, _ := l.find(ownRuleKind, m.name()); first != m {
			problems = append(problems, m.errorf([]string{"metadata", "name"}, "AdmissionRule %s is also defined in %s", m.name(), first.file))
		}
		own, err := l.readOwnRule(fsys, m)
		all, problems = append(all, own), append(problems, err)
	}
	return all, errors.Join(problems...)
}

func (l *library) readOwnRule(fsys fs.FS, m manifest) (*ownRule, error) {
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
	own, err := l.ownRules(fsys)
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

// factsForm is a case's facts as they are written.
type factsForm struct {
	Voters             int64    `json:"voters"`
	HealthyVoters      int64    `json:"healthyVoters"`
	Operations         []string `json:"operations"`
	LastVerifiedBackup any      `json:"lastVerifiedBackup"`
}

// readCluster reads the fields of a case that describe the cluster.
func (c *Case) readCluster(merged map[string]any) error {
	facts, _ := merged["facts"].(map[string]any)
	c.Facts.Voters, _ = facts["voters"].(int64)
	c.Facts.HealthyVoters, _ = facts["healthyVoters"].(int64)
	c.Facts.Operations = texts(facts["operations"])
	c.NamespaceLabels = map[string]string{}
	labels, _ := merged["namespaceLabels"].(map[string]any)
	for key, value := range labels {
		c.NamespaceLabels[key] = fmt.Sprint(value)
	}
	if params, ok := merged["params"].([]any); ok {
		c.Params = []map[string]any{}
		for _, param := range params {
			object, _ := param.(map[string]any)
			c.Params = append(c.Params, object)
		}
	}
	return errors.Join(c.readTime(&c.Now, merged["now"], "now"), c.readTime(&c.Facts.LastVerifiedBackup, facts["lastVerifiedBackup"], "facts", "lastVerifiedBackup"))
}

func (c *Case) readTime(into *time.Time, value any, path ...string) (err error) {
	if value == nil {
		return nil
	}
	if *into, err = time.Parse(time.RFC3339, text(value)); err != nil {
		return c.source.errorf(c.source.at(path...), "%s: must be a time such as 2030-01-01T12:00:00Z", joined(path))
	}
	return nil
}
