package manifestcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/suite/syntax"
)

// builtInCatalogue is shared, and must not be modified.
var builtInCatalogue = sync.OnceValues(func() (*cel.Catalogue, error) { return cel.Load(rules.FS, ".") })

// requestType is what decides which rules a request meets.
type requestType struct {
	resource  string
	operation cel.Operation
}

func applies(rule *cel.Rule, t requestType) bool {
	return slices.Contains(rule.AppliesTo(), t.resource) && rule.Covers(t.operation, cel.Main)
}

// compiledRules are a folder's rules, ready to judge any object.
type compiledRules struct {
	catalogue *cel.Catalogue
	engine    *cel.Engine
	covering  map[requestType][]*cel.Rule
	reads     map[*cel.Rule]syntax.Reads
}

func newCompiledRules(catalogue *cel.Catalogue) *compiledRules {
	return &compiledRules{catalogue: catalogue, covering: map[requestType][]*cel.Rule{}, reads: map[*cel.Rule]syntax.Reads{}}
}

// cover adds a rule to those for a type of request if it applies to that, and reports whether it does.
func (c *compiledRules) cover(t requestType, rule *cel.Rule) bool {
	if !applies(rule, t) {
		return false
	}
	if c.reads[rule] = syntax.ReadsOfRule(rule); t.operation == cel.Create && rule.In(cel.LayerCRD) && c.reads[rule].Variable("oldSelf") {
		return false
	}
	c.covering[t] = append(c.covering[t], rule)
	return true
}

// builtInRules has the *compiledRules for each requestType so far. Compiling all would take most of the time of a small check.
var builtInRules sync.Map

// compileBuiltInRules compiles the rules that can be evaluated for one type of request, with those of the resource's CRD.
func compileBuiltInRules(t requestType) (*compiledRules, error) {
	if known, ok := builtInRules.Load(t); ok {
		return known.(*compiledRules), nil
	}
	catalogue, err := builtInCatalogue()
	if err != nil {
		return nil, err
	}
	crd, err := standin.QuorateCRD(t.resource)
	if crd == nil {
		return nil, err
	}
	compiled, needed := newCompiledRules(catalogue), &cel.Catalogue{Group: catalogue.Group}
	for _, rule := range catalogue.Rules {
		own := *rule
		own.Resource, own.Resources, own.Layers = t.resource, nil, nil // A rule without a layer is not compiled, not even from the CRD.
		if len(rule.Live) > 0 && applies(rule, t) {                    // It is skipped whatever else it reads.
			compiled.covering[t] = append(compiled.covering[t], rule)
		} else if compiled.cover(t, rule) && !compiled.reads[rule].Variable(cel.FactsVar) {
			own.Layers = append(slices.Clone(rule.Layers), cel.LayerWebhook)
		}
		needed.Rules = append(needed.Rules, &own)
	}
	if compiled.engine, err = cel.New(needed, []*apiextensionsv1.CustomResourceDefinition{crd}); err != nil {
		return nil, err
	}
	builtInRules.Store(t, compiled)
	return compiled, nil
}

func (c *checker) judgeByBuiltInRules(ctx context.Context, s *subject) cel.Verdict {
	if s.of.Resource.Group != v1alpha1.Group {
		return cel.Verdict{}
	}
	compiled, err := compileBuiltInRules(requestType{s.request.Resource, s.request.Operation})
	if err != nil {
		return cel.VerdictOf([]cel.Finding{{Rule: cel.EngineRule, Outcome: cel.RuleError, Message: err.Error()}})
	}
	if compiled == nil { // The inputs have the CRD of another release.
		return cel.Verdict{}
	}
	return (&catalogueJudge{checker: c, compiledRules: compiled, controller: suite.QuorateController, isBuiltIn: true}).judge(ctx, s)
}

// bindsController needs a layer other than the webhook, which is not called for the controller.
func bindsController(rule *cel.Rule) bool {
	return rule.Binds == cel.BindsEveryone && (rule.In(cel.LayerCRD) || rule.In(cel.LayerVAP))
}

// addCatalogue judges a folder's rule files. judgeByCRD has the other validations of its CRDs.
func (c *checker) addCatalogue(f *suite.Folder) error {
	if !f.HasRuleFiles() {
		return nil
	}
	engine, err := cel.New(f.Catalogue, f.CRDs)
	if err != nil {
		return err
	}
	compiled := newCompiledRules(f.Catalogue)
	if compiled.engine, err = suite.WholeEngine(f, engine); err != nil {
		return err
	}
	for _, rule := range f.Catalogue.Rules {
		for _, resource := range rule.AppliesTo() {
			for _, operation := range rule.RunsOn() {
				compiled.cover(requestType{resource, operation}, rule)
			}
		}
	}
	j := &catalogueJudge{checker: c, compiledRules: compiled, controller: f.Policy.Controller}
	c.judges = append(c.judges, j.judge)
	return nil
}

type catalogueJudge struct {
	*checker
	*compiledRules
	controller string
	isBuiltIn  bool
}

func (j *catalogueJudge) judge(ctx context.Context, s *subject) cel.Verdict {
	r, match := *s.request, j.catalogue.Match
	if s.of.BuiltIn != nil {
		r.Resource = s.of.APIVersion + "/" + r.Resource
	} else if s.of.Resource.Group != j.catalogue.Group {
		return cel.Verdict{}
	}
	if match != nil && !suite.HasLabels(r.Object, match.Labels) && !suite.HasLabels(r.OldObject, match.Labels) {
		return cel.Verdict{}
	}
	r.Cluster = &manifestCluster{checker: j.checker, subject: s, group: j.catalogue.Group}
	v, readPermissions := withAnyPermissions(ctx, r, j.engine.Judge)
	v.Findings = slices.DeleteFunc(v.Findings, func(f cel.Finding) bool {
		_, ok := j.catalogue.Rule(f.Rule)
		return !ok && f.Rule != cel.EngineRule && !(j.isBuiltIn && s.of.IsEmbedded)
	})
	for _, rule := range j.covering[requestType{r.Resource, r.Operation}] {
		isOwn := func(f cel.Finding) bool { return f.Rule == rule.ID }
		discard := func() {
			v.Findings = slices.DeleteFunc(v.Findings, isOwn)
			v.Warnings = slices.DeleteFunc(v.Warnings, func(w string) bool { return strings.HasSuffix(w, "("+rule.ID+")") })
		}
		if j.controller != "" && r.User.Username == j.controller && !bindsController(rule) {
			discard()
		} else if missing, ok := j.lacks(s, rule, slices.ContainsFunc(v.Findings, isOwn)); ok {
			j.skip(s, missing, rule.ID)
			discard()
		} else if !slices.ContainsFunc(v.Findings, isOwn) {
			j.notePartial(s, rule.ID, j.reads[rule], readPermissions)
		}
	}
	return v
}

// lacks returns what makes a rule's verdict worthless.
func (j *catalogueJudge) lacks(s *subject, rule *cel.Rule, objects bool) (_ need, ok bool) {
	switch match := j.catalogue.Match; {
	case len(rule.Live) > 0 && (j.isBuiltIn || j.reads[rule].StatusOfOthers()), j.reads[rule].Variable(cel.FactsVar):
		return needsLive, true
	case match != nil && len(match.Conditions) > 0: // They are part of the generated policies.
		return needsServer, true
	case j.isBuiltIn && s.isDeletion(): // These rules exempt only Kubernetes' own controllers, which do not prune.
		return need{}, false
	}
	// No built-in rule names a user, so what it allows to a stranger, it allows to everybody.
	return needsUser, j.User == nil && j.reads[rule].User() && (objects || !j.isBuiltIn)
}

// notePartial records why a rule that has no objection here could have one in a cluster.
func (c *checker) notePartial(s *subject, name string, r syntax.Reads, readPermissions bool) {
	if readPermissions && r.Variable("authorizer") {
		c.skip(s, needsPermissions, name)
	}
	if s.lacksStatus(r) {
		c.skip(s, needsLive, name)
	}
	if s.lacksMetadata(r) {
		c.skip(s, needsMetadata, name)
	}
}

// addUserRule only warns of an unknown zone, because a stored rule with one stays in effect.
func (c *checker) addUserRule(own *suite.UserRule) {
	for _, p := range own.UnknownZones {
		c.Warn(own.Place(c.FS, p), p.Field+": "+p.Message+"; kubectl apply refuses a new or changed spec with this zone")
	}
	if !c.isGiven[own.Manifest.Place()] {
		c.warnOfUserRule(own)
	}
	c.judges = append(c.judges, c.userRuleJudge(cel.CompileUserRule(own.Object)))
}

func (c *checker) userRuleJudge(own *cel.UserRule) manifestJudge {
	rule, reads := own.Rule, syntax.ReadsOfRule(own.Rule)
	selector := rule.UserSpec.NamespaceSelector.LabelSelector()
	byName, readsLabels := onlyByName(selector)
	engine := new(cel.Engine).WithUserRules(own)
	return func(ctx context.Context, s *subject) cel.Verdict {
		if s.of.Resource.Group != v1alpha1.Group || !applies(rule, requestType{s.request.Resource, s.request.Operation}) ||
			s.request.User.Username == suite.QuorateController {
			return cel.Verdict{}
		}
		namespace, isKnown := c.namespaceLabels(s.request.Namespace)
		if !isKnown && !suite.Selects(byName, namespace) || isKnown && !suite.Selects(selector, namespace) {
			return cel.Verdict{}
		}
		lacksNamespace, lacksUser := readsLabels && !isKnown, reads.User() && c.User == nil
		if lacksNamespace {
			c.skip(s, needsNamespace, rule.ID)
		}
		if lacksUser {
			c.skip(s, needsUser, rule.ID)
		}
		if lacksNamespace || lacksUser {
			return cel.Verdict{}
		}
		cluster, r := &manifestCluster{checker: c, subject: s, group: v1alpha1.Group}, *s.request
		r.Cluster, r.Authorizer = cluster, casefile.Granted{}
		if c.User == nil {
			r.User = anyUser
		}
		if rule.ExceptionFor(&r) != nil { // It admits the request whatever the live state and the permissions are.
			return engine.Judge(ctx, &r)
		}
		v, readPermissions := withAnyPermissions(ctx, r, engine.Judge)
		violated := len(v.Findings)+len(v.Warnings)+len(v.Audited) > 0
		// The status of other objects matters only if the rest of the expression does not decide.
		if s.lacksStatus(reads) || cluster.wasRead && (reads.Variable(cel.FactsVar) || reads.StatusOfOthers()) {
			if !violated || reads.Variable(cel.FactsVar) || !isViolatedWithAnyStatus(ctx, own, r, cluster) {
				c.skip(s, needsLive, rule.ID)
				v, violated = cel.Verdict{}, false
			}
		}
		if e := exceptionForSomeUser(rule, r); violated && c.User == nil && e != nil {
			c.Warn(s.Source().At(), fmt.Sprintf("the exception %s of rule %s admits this request for some users; set --as", e.Name, rule.ID))
		}
		if !violated {
			c.notePartial(s, rule.ID, reads, readPermissions)
		}
		return v
	}
}

// onlyByName returns the part of a namespace selector that the name decides, and whether there is more.
func onlyByName(selector *metav1.LabelSelector) (byName *metav1.LabelSelector, readsLabels bool) {
	if selector == nil {
		return nil, false
	}
	byName = &metav1.LabelSelector{MatchExpressions: slices.DeleteFunc(slices.Clone(selector.MatchExpressions), func(e metav1.LabelSelectorRequirement) bool {
		return e.Key != corev1.LabelMetadataName
	})}
	if name, ok := selector.MatchLabels[corev1.LabelMetadataName]; ok {
		byName.MatchLabels = map[string]string{corev1.LabelMetadataName: name}
	}
	return byName, len(byName.MatchLabels)+len(byName.MatchExpressions) < len(selector.MatchLabels)+len(selector.MatchExpressions)
}

// warnOfUserRule gives the warnings of kubectl apply.
func (c *checker) warnOfUserRule(own *suite.UserRule) {
	rules, _ := suite.RuleChecker() // Reading the rule has reported the error.
	for _, p := range append(rules.Warnings(own.Object), cel.ExpiredExceptions(own.Object, c.Now)...) {
		c.Warn(own.Place(c.FS, p), p.Field+": "+p.Message)
	}
}

// anyUser has what all users have in common, so that only an exception for everybody covers it.
var anyUser = authenticationv1.UserInfo{Groups: []string{user.AllAuthenticated}}

// exceptionForSomeUser returns an exception that would cover a request if one of its users made it, or nil.
func exceptionForSomeUser(rule *cel.Rule, r cel.Request) *v1alpha1.RuleException {
	for _, e := range rule.UserSpec.Exceptions {
		r.User = authenticationv1.UserInfo{Username: append(slices.Clone(e.Users), "")[0], Groups: e.Groups}
		if found := rule.ExceptionFor(&r); found != nil {
			return found
		}
	}
	return nil
}
