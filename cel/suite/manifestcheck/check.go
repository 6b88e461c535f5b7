// Package manifestcheck judges manifests as an API server would, and reports what it could not judge. docs/gate/check-manifests.md says
// what it covers.
package manifestcheck

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/suite/syntax"
)

// Input is the content of a file with manifests.
type Input struct {
	Name string
	Data []byte
}

// CheckOptions say what Check judges manifests by.
type CheckOptions struct {
	// Rules are files and directories with rules, AdmissionRules, policies, bindings, parameters and CRDs.
	// They apply in addition to the built-in rules.
	Rules []string
	// Namespace is that of the manifests which have none.
	Namespace string
	Now       time.Time
	// Old has the objects that exist. A manifest with the kind, namespace and name of one is an update.
	Old []Input
	// Prune judges the objects that are only in Old as deletions. Otherwise they are skipped.
	Prune bool
	// Links names the links to directories that were left out of the inputs and of Old.
	Links []string
	// NamespaceLabels are those of each namespace without a manifest. Nil means that they are not known.
	NamespaceLabels map[string]string
	// User makes the requests. Nil means that the user is not known.
	User *authenticationv1.UserInfo
	// AllowDuplicateKeys takes the last value of a key that a manifest repeats, and warns.
	AllowDuplicateKeys bool
	// Strict fails whatever is skipped for lack of something that the options could supply. Otherwise only the skips of rules and of
	// Quorate's objects fail.
	Strict bool
}

// Check judges each manifest as a request to create or update it. Each object, also a removed one, is one case of the
// report. The CRDs, Namespaces, policies and parameters among the inputs are used for the other
// objects. An error means that the context ended.
func Check(ctx context.Context, fsys fs.FS, inputs []Input, o CheckOptions) (*results.Report, error) {
	c := &checker{
		Reporter: suite.NewReporter(fsys), CheckOptions: o,
		isGiven: map[manifestfile.Position]bool{}, invalidRules: map[manifestfile.Position]error{}, skipped: map[need]map[string]bool{},
		live: liveObjects{byResource: map[schema.GroupResource]map[string][]liveObject{}},
	}
	for _, link := range o.Links {
		c.skipFile(needsLink, link)
	}
	c.inputs = c.readInputs(inputs)
	if folders, ok := c.loadRules(); ok {
		c.addSubjects()
		c.addJudges(folders)
		for _, s := range c.subjects {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			if c.prepare(s) { // The cost limits bound one object, and each evaluation would register with a context that can end.
				c.Report.Cases = append(c.Report.Cases, c.check(context.WithoutCancel(ctx), s))
			}
			s.request = nil // The objects of a large input would otherwise all stay in memory.
		}
	}
	c.reportSkips()
	c.Report.Summarize()
	return c.Report, ctx.Err()
}

type checker struct {
	suite.Reporter
	CheckOptions
	// library has the inputs, and after them the rules' manifests, which are also in given.
	library       *standin.Library
	inputs, given []manifestfile.Manifest
	// isGiven has the place of each of the rules' manifests.
	isGiven map[manifestfile.Position]bool
	// kustomizations are those in the directories of the rules.
	kustomizations []manifestfile.Manifest
	// existing has the objects of Old.
	existing objectSet
	subjects []*subject
	// namespaces are the manifests of Namespaces, by name.
	namespaces map[string]map[string]any
	live       liveObjects
	judges     []manifestJudge
	// invalidRules has the reasons to refuse the AdmissionRules among the inputs.
	invalidRules map[manifestfile.Position]error
	// skipped has the names of what could not be judged, by what it needs.
	skipped map[need]map[string]bool
}

// manifestJudge is one source of rules. Its verdict leaves out the rules that it skips.
type manifestJudge func(context.Context, *subject) cel.Verdict

// subject is a manifest as a request.
type subject struct {
	manifestfile.Manifest
	of *standin.Kind
	// request is nil until the subject is prepared.
	request *cel.Request
	// faults are the API server's reasons to refuse the request before any policy sees it.
	faults []manifestfile.Fault
	// derivedStatus names the fields of the old status that were derived from the old spec. It is nil
	// unless the request is an update of an object whose status is not known.
	derivedStatus []string
	// isUnchanged is true for an update that changes nothing.
	isUnchanged bool
	// gaps describe the skips that fail the object.
	gaps []string
	// isSkipped is true if a skip could be resolved, or the object itself could not be checked.
	isSkipped bool
}

func (c *checker) newRequest(k *standin.Kind, operation cel.Operation) *cel.Request {
	return &cel.Request{Operation: operation, Resource: k.Resource.Resource, User: *cmp.Or(c.User, &casefile.DefaultUser), Now: c.Now}
}

// judged returns the object that the request is about. It is nil for a deletion that cannot be judged.
func (s *subject) judged() map[string]any {
	if s.isDeletion() {
		return s.request.OldObject
	}
	return s.request.Object
}

// reachesAdmission reports whether the request gets as far as admission.
func (s *subject) reachesAdmission() bool { return len(s.faults) == 0 && s.judged() != nil }

// addSubjects adds the inputs whose kind a cluster could have, and the removed objects.
func (c *checker) addSubjects() {
	c.existing = c.readOld()
	applied := objectSet{}
	for _, m := range c.inputs {
		k, err := c.library.Resolve(m)
		if err != nil {
			c.Problems(m.File, err)
			applied.add(c.keyOf(m, c.library.AnyVersionOf(m)), m) // It is invalid, and not removed.
			continue
		}
		s := &subject{Manifest: m, of: k}
		c.subjects = append(c.subjects, s)
		applied.add(c.keyOf(m, k), m)
		c.skipRepeated(s, applied)
	}
	c.subjects = append(c.subjects, c.prepareRemoved(applied)...)
}

// validSubjects prepares the subjects that are wanted, and returns those that reach admission.
func (c *checker) validSubjects(isWanted func(*subject) bool) []*subject {
	return slices.DeleteFunc(slices.Clone(c.subjects), func(s *subject) bool {
		return !isWanted(s) || !c.prepare(s) || !s.reachesAdmission()
	})
}

// prepare gives a subject its request unless it has one, and reports whether the manifests could be read.
func (c *checker) prepare(s *subject) bool {
	if s.request != nil {
		return true
	}
	if err := c.readRequest(s); err != nil {
		c.Problems(s.File, err)
		return false
	}
	return true
}

func (c *checker) readRequest(s *subject) error {
	written, err := s.Object()
	if err != nil {
		return err
	}
	k, r := s.of, c.newRequest(s.of, cel.Create)
	if old := c.existing[c.keyOf(s.Manifest, k)]; len(old) > 0 {
		c.skipRepeated(s, c.existing)
		if r.OldObject, err = c.oldObject(s, old[len(old)-1]); err != nil {
			return err
		}
	}
	s.request = r
	r.Object, s.faults = k.Admit(k.CompleteIn(written, c.Namespace), r.OldObject, cel.Main)
	r.Namespace, r.Name = standin.Identity(r.Object, nil)
	k.SetGeneration(r.Object, r.OldObject)
	if r.OldObject != nil {
		s.makeUpdate()
	}
	return nil
}

// namespaceLabels returns the labels of a namespace, and whether more than its name is known.
func (c *checker) namespaceLabels(name string) (_ labels.Set, known bool) {
	own := c.NamespaceLabels
	if namespace, ok := c.namespaces[name]; ok {
		own = labels.Merge((&unstructured.Unstructured{Object: namespace}).GetLabels(), nil)
	}
	return labels.Merge(own, labels.Set{corev1.LabelMetadataName: name}), own != nil || name == ""
}

// check takes the steps of the API server: the schema, the CRD's rules, and admission.
func (c *checker) check(ctx context.Context, s *subject) results.CaseResult {
	s.request.NamespaceLabels, _ = c.namespaceLabels(s.request.Namespace)
	result := results.CaseResult{Rule: s.File, Name: strings.TrimSpace(s.Kind() + " " + s.Name()), At: s.Source().At(), Operation: s.request.Operation}
	var findings []cel.Finding
	if s.reachesAdmission() {
		findings = c.admission(ctx, s)
	}
	isCRDJudged := s.reachesAdmission() && s.of.IsEmbedded // The built-in rules include those of the CRD.
	if s.isDeletion() {
		result.Name = "deletion of " + result.Name
	} else if !isCRDJudged && !manifestfile.BlocksRules(s.faults) {
		findings = append(findings, s.of.JudgeByCRD(ctx, s.request).Findings...)
	}
	inRules := append(faultsOfFindings(findings), c.userRuleFaults(s)...)
	if all := slices.Concat(s.faults, inRules); len(all) > 0 {
		result.At = s.Source().At(all[0].Path...)
	}
	if len(s.faults) > 0 {
		result.Layers = append(result.Layers, results.LayerResult{Layer: results.SchemaLayer, Verdict: cel.Deny, Failures: s.Describe(s.faults, result.At)})
	}
	if len(inRules) > 0 {
		outcome := cel.VerdictOf(append(findings, cel.Finding{Outcome: cel.Deny})).Outcome
		result.Layers = append(result.Layers, results.LayerResult{Layer: "rules", Verdict: outcome, Failures: s.Describe(inRules, result.At)})
	}
	if len(result.Layers) > 0 {
		return result
	}
	result.Layers = []results.LayerResult{{Layer: "rules", Verdict: cel.Allow}}
	if !s.reachesAdmission() {
		result.Layers[0].Verdict = casefile.Skip
	}
	result.Failures = s.gaps
	result.Passed = len(result.Failures) == 0
	result.Skipped = result.Passed && s.isSkipped
	return result
}

// admission asks every judge, and notes the warnings.
func (c *checker) admission(ctx context.Context, s *subject) (findings []cel.Finding) {
	switch gvk := s.of.Resource.GroupVersion().WithKind(s.of.Name); {
	case s.isDeletion(): // It needs no schema.
	case gvk == standin.APIService:
		c.skip(s, needsServerSchema, gvk.Kind)
	case s.of.BuiltIn == nil && s.of.Structural == nil:
		c.skip(s, needsCRD, gvk.Kind+"."+s.of.APIVersion)
	case s.of.BuiltIn != nil && standin.IsPrerelease(gvk.Version):
		c.Warn(s.Source().At("apiVersion"), fmt.Sprintf("apiVersion: a cluster serves %s only if that version is enabled", s.of.APIVersion))
	}
	if s.of.Structural != nil && s.Group() != v1alpha1.Group && s.derivedStatus != nil && !s.isDeletion() {
		for _, v := range s.of.Structural.XValidations { // Only a rule at the root sees both spec and status.
			c.notePartial(s, s.of.CRD.Name, syntax.ReadsOf(v.Rule), false)
		}
	}
	for _, judge := range c.judges {
		v := c.withAnyMetadata(ctx, s, judge)
		findings = append(findings, v.Findings...)
		for _, f := range v.Audited {
			v.Warnings = append(v.Warnings, f.Message)
		}
		for _, warning := range append(v.Warnings, suite.UsedExceptions(v)...) {
			c.Warn(s.Source().At(), warning)
		}
	}
	return findings
}

// faultsOfFindings lists each objection once, although several layers may have the same rule.
func faultsOfFindings(findings []cel.Finding) (faults []manifestfile.Fault) {
	for _, f := range findings {
		if f.Outcome == cel.RuleError {
			f.Message = fmt.Sprintf("rule %s could not be evaluated: %s", f.Rule, f.Message)
		}
		problem := strings.TrimPrefix(f.Field+": "+f.Message, ": ")
		if !slices.ContainsFunc(faults, func(other manifestfile.Fault) bool { return other.Problem == problem }) {
			faults = append(faults, manifestfile.Fault{Path: manifestfile.SplitPath(f.Field), Problem: problem})
		}
	}
	return faults
}

// userRuleFaults checks an AdmissionRule as the webhook does.
func (c *checker) userRuleFaults(s *subject) (faults []manifestfile.Fault) {
	if len(s.faults) > 0 || s.isDeletion() || !s.Is(v1alpha1.GroupVersion.String(), standin.UserRuleKind) {
		return nil
	}
	if err := c.invalidRules[s.Place()]; err != nil {
		for _, one := range manifestfile.Flatten(err) {
			_, problem := manifestfile.PositionOf(one, manifestfile.Position{})
			path, _, _ := strings.Cut(problem, ": ")
			faults = append(faults, manifestfile.Fault{Path: manifestfile.SplitPath(path), Problem: problem})
		}
	}
	return faults
}
