package manifestcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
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

// builtInRules are shared, and must not be modified.
var builtInRules = sync.OnceValues(func() (compiledRules, error) {
	catalogue, err := cel.Load(rules.FS, ".")
	if err != nil {
		return compiledRules{}, err
	}
	crds, err := standin.QuorateCRDs()
	if err != nil {
		return compiledRules{}, err
	}
	return compileRules(&suite.Folder{Catalogue: catalogue, CRDs: crds})
})

// compiledRules are a folder's rules, ready to judge any object.
type compiledRules struct {
	catalogue *cel.Catalogue
	engine    *cel.Engine
	reads     map[*cel.Rule]syntax.Reads
}

func compileRules(f *suite.Folder) (compiledRules, error) {
	engine, err := cel.New(f.Catalogue, f.CRDs)
	if err == nil {
		engine, err = suite.WholeEngine(f, engine)
	}
	if err != nil {
		return compiledRules{}, err
	}
	compiled := compiledRules{catalogue: f.Catalogue, engine: engine, reads: map[*cel.Rule]syntax.Reads{}}
	for _, rule := range f.Catalogue.Rules {
		compiled.reads[rule] = syntax.ReadsOfRule(rule)
	}
	return compiled, nil
}

func (c *checker) addBuiltInRules() error {
	compiled, err := builtInRules()
	if err != nil {
		return err
	}
	j := &catalogueJudge{checker: c, compiledRules: compiled, controller: suite.QuorateController, isBuiltIn: true}
	c.judges = append(c.judges, j.judge)
	return nil
}

// covers reports whether a rule is for the request's resource and operation.
func covers(rule *cel.Rule, r *cel.Request) bool {
	return slices.Contains(rule.AppliesTo(), r.Resource) && rule.Covers(r.Operation, cel.Main) &&
		!(r.Operation == cel.Create && rule.In(cel.LayerCRD) && rule.Mentions("oldSelf"))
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
	compiled, err := compileRules(f)
	if err != nil {
		return err
	}
	j := &catalogueJudge{checker: c, compiledRules: compiled, controller: f.Policy.Controller}
	c.judges = append(c.judges, j.judge)
	return nil
}

type catalogueJudge struct {
	*checker
	compiledRules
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
	v, readPermissions := withAnyPermissions(ctx, r, j.engine.Judge)
	v.Findings = slices.DeleteFunc(v.Findings, func(f cel.Finding) bool {
		_, ok := j.catalogue.Rule(f.Rule)
		return !ok && f.Rule != cel.EngineRule
	})
	for _, rule := range j.catalogue.Rules {
		if !covers(rule, &r) {
			continue
		}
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
	case len(rule.Live) > 0, j.reads[rule].Variable("facts"):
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

// offline is a cluster that cannot be read, and remembers that a rule has tried.
type offline struct{ wasRead bool }

func (o *offline) Read(cel.LiveTarget) (any, error) {
	o.wasRead = true
	return nil, cel.ErrNoCluster
}

func (*offline) NamespaceLabels(string) (map[string]string, error) { return nil, cel.ErrNoCluster }

// addUserRule only warns of an unknown zone, because a stored rule with one stays in effect.
func (c *checker) addUserRule(own *suite.UserRule) {
	for _, p := range own.UnknownZones {
		c.Warn(own.Place(c.FS, p), p.Field+": "+p.Message+"; kubectl apply refuses a new or changed spec with this zone")
	}
	if !c.isGiven(own.Manifest) {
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
		namespace, isKnown := c.namespaceLabels(s.request.Namespace)
		if !isKnown && !suite.Selects(byName, namespace) || isKnown && !suite.Selects(selector, namespace) ||
			s.of.Resource.Group != v1alpha1.Group || !covers(rule, s.request) || s.request.User.Username == suite.QuorateController {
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
		// The live state matters only if the rest of the expression does not decide.
		cluster, r := &offline{}, *s.request
		r.Cluster, r.Authorizer = cluster, casefile.Granted{}
		if c.User == nil {
			r.User = anyUser
		}
		if rule.ExceptionFor(&r) != nil { // It admits the request whatever the live state and the permissions are.
			return engine.Judge(ctx, &r)
		}
		f, violated := own.Violation(ctx, &r)
		if violated && (f.Outcome == cel.RuleError && cluster.wasRead || s.lacksStatus(reads)) {
			c.skip(s, needsLive, rule.ID)
			return cel.Verdict{}
		}
		if e := exceptionForSomeUser(rule, r); violated && c.User == nil && e != nil {
			c.Warn(s.Source().At(), fmt.Sprintf("the exception %s of rule %s admits this request for some users; set --as", e.Name, rule.ID))
		}
		v, readPermissions := withAnyPermissions(ctx, r, engine.Judge)
		c.notePartial(s, rule.ID, reads, readPermissions)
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
