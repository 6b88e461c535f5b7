package suite

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/rules"
)

// loadRules compiles the built-in rules and those of the options, and reports whether all are usable.
func (c *checker) loadRules() bool {
	before := len(c.report.Problems)
	if err := c.addBuiltInRules(); err != nil {
		c.problems("", err)
	}
	for _, path := range c.Rules {
		if err := c.addRules(path); err != nil {
			c.problems(path, err)
		}
	}
	c.judges = append(c.judges, c.crdJudge())
	return len(c.report.Problems) == before
}

func (c *checker) addBuiltInRules() error {
	catalogue, err := cel.Load(rules.FS, ".")
	if err != nil {
		return err
	}
	crds, err := quorateCRDs()
	if err != nil {
		return err
	}
	return c.addCatalogue(&Folder{Catalogue: catalogue, CRDs: crds})
}

func (c *checker) addRules(path string) error {
	f, err := c.loadPath(path)
	if err != nil {
		return err
	}
	c.library.manifests = append(c.library.manifests, f.library.manifests...)
	for _, own := range f.own {
		c.judges = append(c.judges, c.ownJudge(cel.CompileOwnRule(own.object)))
	}
	for _, m := range f.library.all(policyKind) {
		p, err := newPlainPolicy(c.fsys, f, m)
		if err != nil {
			return err
		}
		c.judges = append(c.judges, c.policyJudge(p))
	}
	if f.Catalogue == nil || len(f.Catalogue.Rules) == 0 {
		return nil
	}
	return c.addCatalogue(f)
}

// loadPath reads a folder, or one file of manifests as if it were a folder.
func (c *checker) loadPath(path string) (*Folder, error) {
	info, err := fs.Stat(c.fsys, path)
	if err != nil {
		return nil, fmt.Errorf("read the rules: %w", err)
	}
	if info.IsDir() {
		return LoadFolder(c.fsys, path)
	}
	f := &Folder{library: &library{}}
	if f.library.manifests, err = readManifests(c.fsys, path); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(f.library.manifests, func(m manifest) bool { return slices.Contains([]string{ownRuleKind, policyKind, crdKind}, m.kind()) }) {
		return nil, fmt.Errorf("%w: the file has no AdmissionRule, policy or CRD; for rule files, name their directory", ErrNoFolder)
	}
	f.own, err = f.library.ownRules(c.fsys)
	return f, err
}

// needs returns what keeps a rule from being judged on a creation, or nothing.
func needs(r *cel.Rule) string {
	switch {
	case !slices.Contains(r.RunsOn(), cel.Create) || r.In(cel.LayerCRD) && r.Mentions("oldSelf"):
		return needsOld
	case r.Mentions("authorizer") || strings.Contains(r.Expression, "userInfo"):
		return needsUser
	case r.Own == nil && len(r.Live) > 0:
		return needsLive
	}
	return ""
}

// needsIn is needs for a rule file. A folder's match conditions are part of its generated policies,
// which only an API server evaluates.
func needsIn(c *cel.Catalogue, r *cel.Rule) string {
	if c.Match != nil && len(c.Match.Conditions) > 0 {
		return cmp.Or(needs(r), needsServer)
	}
	return needs(r)
}

// hasLabels reports whether an object has the labels of a folder's match.
func hasLabels(object map[string]any, wanted map[string]string) bool {
	labels := (&unstructured.Unstructured{Object: object}).GetLabels()
	for key, want := range wanted {
		if value, ok := labels[key]; !ok || want != "*" && value != want {
			return false
		}
	}
	return true
}

// addCatalogue judges a folder's rule files. crdJudge has the other validations of its CRDs.
func (c *checker) addCatalogue(f *Folder) error {
	engine, err := cel.New(f.Catalogue, f.CRDs)
	if err == nil {
		engine, err = wholeEngine(f, engine)
	}
	c.judges = append(c.judges, func(ctx context.Context, k *kind, r *cel.Request) cel.Verdict {
		named := *r
		if k.builtIn != nil {
			named.Resource = k.apiVersion + "/" + r.Resource
		} else if k.resource.Group != f.Catalogue.Group {
			return cel.Verdict{}
		}
		if match := f.Catalogue.Match; match != nil && !hasLabels(r.Object, match.Labels) {
			return cel.Verdict{}
		}
		v := engine.Judge(ctx, &named)
		v.Findings = slices.DeleteFunc(v.Findings, func(found cel.Finding) bool {
			rule, ok := f.Catalogue.Rule(found.Rule)
			return ok && needsIn(f.Catalogue, rule) != "" || !ok && found.Rule != cel.EngineRule
		})
		for _, rule := range f.Catalogue.Rules {
			if !slices.Contains(rule.AppliesTo(), named.Resource) {
				continue
			}
			if missing := needsIn(f.Catalogue, rule); missing != "" {
				c.skip(missing, rule.ID)
				v.Warnings = slices.DeleteFunc(v.Warnings, func(w string) bool { return strings.HasSuffix(w, "("+rule.ID+")") })
			}
		}
		return v
	})
	return err
}

// crdJudge runs the x-kubernetes-validations of every CRD but Quorate's, whose rules are the built-in ones.
func (c *checker) crdJudge() manifestJudge {
	validators := map[*kind]cel.Layered{}
	return func(ctx context.Context, k *kind, r *cel.Request) cel.Verdict {
		if k.structural == nil || k.resource.Group == v1alpha1.Group {
			return cel.Verdict{}
		}
		if validators[k] == nil {
			crd, err := c.library.crdOf(k.resource.GroupVersion(), k.name)
			if err == nil {
				validators[k], err = cel.NewCRDLayer(&cel.Catalogue{}, []*apiextensionsv1.CustomResourceDefinition{crd})
			}
			if err != nil {
				return cel.VerdictOf([]cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: err.Error()}})
			}
		}
		return validators[k].Judge(ctx, r)
	}
}

// offline is a cluster that cannot be read, and remembers that a rule has tried.
type offline struct{ wasRead bool }

func (o *offline) Read(cel.LiveTarget) (any, error) {
	o.wasRead = true
	return nil, cel.ErrNoCluster
}

func (*offline) NamespaceLabels(string) (map[string]string, error) { return nil, cel.ErrNoCluster }

func (c *checker) ownJudge(own *cel.CompiledRule) manifestJudge {
	return func(ctx context.Context, k *kind, r *cel.Request) cel.Verdict {
		rule := own.Rule
		switch selector := rule.Own.NamespaceSelector.LabelSelector(); {
		case k.resource != v1alpha1.GroupVersion.WithResource(rule.Resource):
		case needs(rule) != "":
			c.skip(needs(rule), rule.ID)
		case c.lacksNamespace(r, selector):
			c.skip(needsNamespace, rule.ID)
		default:
			// The live state matters only if the rest of the expression does not decide.
			cluster, request := &offline{}, *r
			request.Cluster = cluster
			if f, violated := own.Violation(ctx, &request); violated && f.Outcome == cel.RuleError && cluster.wasRead {
				c.skip(needsLive, rule.ID)
				break
			}
			return cel.OwnRules{own}.Judge(ctx, &request)
		}
		return cel.Verdict{}
	}
}

// lacksNamespace reports whether a selector reads labels that only the Namespace's manifest would have.
func (c *checker) lacksNamespace(r *cel.Request, selector *metav1.LabelSelector) bool {
	if _, ok := c.library.find("Namespace", r.Namespace); ok || selector == nil || r.Namespace == "" {
		return false
	}
	for key := range selector.MatchLabels {
		if key != corev1.LabelMetadataName {
			return true
		}
	}
	return slices.ContainsFunc(selector.MatchExpressions, func(e metav1.LabelSelectorRequirement) bool { return e.Key != corev1.LabelMetadataName })
}

func (c *checker) policyJudge(p *plainPolicy) manifestJudge {
	spec, _ := json.Marshal(p.policy.Spec) // It was decoded from JSON.
	mentions := func(word string) bool { return strings.Contains(string(spec), word) }
	matches := []*admissionregistrationv1.MatchResources{p.policy.Spec.MatchConstraints}
	for _, b := range p.bindings {
		matches = append(matches, b.Spec.MatchResources)
	}
	return func(ctx context.Context, k *kind, r *cel.Request) cel.Verdict {
		covered, onCreate := coversResource(p.policy, k)
		_, hasNamespace := c.library.find("Namespace", r.Namespace)
		switch {
		case !covered:
		case !onCreate:
			c.skip(needsOld, p.name())
		case p.policy.Spec.ParamKind != nil && len(c.library.all(p.policy.Spec.ParamKind.Kind)) == 0:
			c.skip(needsParams, p.name())
		case mentions("authorizer") || mentions("userInfo"):
			c.skip(needsUser, p.name())
		case mentions("namespaceObject") && !hasNamespace && r.Namespace != "",
			slices.ContainsFunc(matches, func(m *admissionregistrationv1.MatchResources) bool {
				return m != nil && c.lacksNamespace(r, m.NamespaceSelector)
			}):
			c.skip(needsNamespace, p.name())
		default:
			objects, _ := c.library.objects() // A manifest that cannot be read is reported when it is checked.
			v, _ := p.bound.Judge(ctx, cel.PolicyInput{Request: r, Resource: k.resource, Objects: objects})
			for i := range v.Findings {
				v.Findings[i].Message += " (policy " + p.name() + ")"
			}
			return v
		}
		return cel.Verdict{}
	}
}

// coversResource reports whether a policy names a kind's resource, and whether it does for a creation.
func coversResource(p *admissionregistrationv1.ValidatingAdmissionPolicy, k *kind) (covered, onCreate bool) {
	has := func(list []string, name string) bool {
		return slices.ContainsFunc(list, func(item string) bool { return item == name || strings.HasPrefix(item, "*") })
	}
	for _, rule := range p.Spec.MatchConstraints.ResourceRules {
		if has(rule.APIGroups, k.resource.Group) && has(rule.Resources, k.resource.Resource) {
			covered = true
			onCreate = onCreate || slices.Contains(rule.Operations, admissionregistrationv1.Create) || slices.Contains(rule.Operations, admissionregistrationv1.OperationAll)
		}
	}
	return covered, onCreate
}
