package cel

import (
	"errors"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/crdwalk"
	"github.com/quorate/quorate/cel/resources"
)

// ErrNotGenerated says that a CRD does not hold a rule as the catalogue has it.
var ErrNotGenerated = errors.New("the rule in the CRD differs from the rule file; regenerate the CRDs")

// New compiles an engine. The rules of the CRD layer are taken from the CRDs,
// which must hold them as the catalogue does (ErrNotGenerated); foreign rules in
// the CRDs are judged too. Every served version is compiled. A rule whose
// resource is not built in and has no CRD is an error (ErrNoCRD). All errors are joined.
func New(c *Catalogue, crds []*apiextensionsv1.CustomResourceDefinition) (*Engine, error) {
	e := &Engine{group: c.Group, order: c.Order(), resources: map[string]*resourceRules{}}
	var problems []error
	for _, crd := range crds {
		if crd.Spec.Group != c.Group {
			continue
		}
		rules, err := newResourceRules(c, crd)
		problems = append(problems, err)
		if rules.any() {
			e.resources[crd.Spec.Names.Plural] = rules
		}
	}
	for _, r := range c.Rules {
		if resources.IsBuiltIn(r.AppliesTo()[0]) {
			problems = append(problems, e.addBuiltInRule(r))
			continue
		}
		for _, resource := range r.AppliesTo() {
			if _, ok := crdschema.Find(c.Group, resource, crds); !ok {
				problems = append(problems, fmt.Errorf("compile rule %s: %w: %s.%s", r.ID, crdschema.ErrNoCRD, resource, c.Group))
			}
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return e, nil
}

func (e *Engine) addBuiltInRule(r *Rule) error {
	if !r.In(LayerWebhook) {
		return nil
	}
	gate, err := newGateRule(r)
	if err != nil {
		return err
	}
	for _, resource := range r.AppliesTo() {
		if e.resources[resource] == nil {
			kind := resources.BuiltIns()[resource].Kind
			e.resources[resource] = &resourceRules{group: kind.Group, kind: kind.Kind, storage: kind.Version}
		}
		e.resources[resource].gates = append(e.resources[resource].gates, gate)
	}
	return nil
}

func newResourceRules(c *Catalogue, crd *apiextensionsv1.CustomResourceDefinition) (*resourceRules, error) {
	rules := &resourceRules{group: c.Group, kind: crd.Spec.Names.Kind, trees: map[string]*crdwalk.Tree{}}
	var problems []error
	for _, version := range crd.Spec.Versions {
		if version.Storage {
			rules.storage = version.Name
		}
		if !version.Served {
			continue
		}
		tree, err := newVersionTree(c, crd.Spec.Names.Plural, version)
		if err != nil {
			problems = append(problems, fmt.Errorf("version %s of CRD %s: %w", version.Name, crd.Name, err))
			continue
		}
		rules.trees[version.Name] = tree
	}
	for _, r := range c.Rules {
		if !r.isFor(crd.Spec.Names.Plural) || r.In(LayerCRD) || !r.In(LayerWebhook) {
			continue
		}
		gate, err := newGateRule(r)
		problems = append(problems, err)
		rules.gates = append(rules.gates, gate)
	}
	return rules, errors.Join(problems...)
}

func newVersionTree(c *Catalogue, resource string, version apiextensionsv1.CustomResourceDefinitionVersion) (*crdwalk.Tree, error) {
	s, err := crdschema.Structural(version)
	if err != nil {
		return nil, fmt.Errorf("read schema: %w", err)
	}
	judged := func(source apiextensionsv1.ValidationRule, path string) bool {
		r, ok := c.Rule(crdschema.RuleID(source, path))
		return !ok || r.In(LayerWebhook)
	}
	tree, err := crdwalk.New(s, judged)
	if err != nil {
		return nil, err
	}
	return tree, checkGenerated(tree, c, resource)
}

// checkGenerated checks that the tree holds the catalogue's rules, unchanged and at
// their places.
func checkGenerated(t *crdwalk.Tree, c *Catalogue, resource string) error {
	var problems []error
	for _, r := range c.Rules {
		if r.isFor(resource) && r.In(LayerCRD) && r.In(LayerWebhook) && !holdsRule(t, r) {
			problems = append(problems, fmt.Errorf("rule %s at %q: %w", r.ID, r.Path, ErrNotGenerated))
		}
	}
	return errors.Join(problems...)
}

func holdsRule(t *crdwalk.Tree, r *Rule) bool {
	held, ok := t.Rule(r.ID)
	return ok && held.Path == r.Path && sameRule(held.Source, r.Validation())
}

func sameRule(a, b apiextensionsv1.ValidationRule) bool {
	reason := func(r apiextensionsv1.ValidationRule) apiextensionsv1.FieldValueErrorReason {
		if r.Reason == nil {
			return apiextensionsv1.FieldValueInvalid
		}
		return *r.Reason
	}
	return a.Rule == b.Rule && a.Message == b.Message && a.MessageExpression == b.MessageExpression &&
		a.FieldPath == b.FieldPath && reason(a) == reason(b)
}

func (rules *resourceRules) any() bool {
	for _, tree := range rules.trees {
		if !tree.IsEmpty() {
			return true
		}
	}
	return len(rules.gates) > 0
}
