package suite

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// Input is the content of a file with manifests.
type Input struct {
	Name string
	Data []byte
}

// CheckOptions say what Check judges manifests by.
type CheckOptions struct {
	// Rules are folders or manifest files with rules, AdmissionRules, policies and CRDs. They
	// apply in addition to the built-in rules.
	Rules []string
	// Namespace is that of the manifests which have none.
	Namespace string
	Now       time.Time
}

// Check judges each manifest as a request to create it. Each object is one case of the report. The
// CRDs and Namespaces among the inputs are used for the other objects. An error means that the
// context ended.
func Check(ctx context.Context, fsys fs.FS, inputs []Input, o CheckOptions) (*Report, error) {
	c := &checker{runner: runner{fsys: fsys, report: &Report{Cases: []CaseResult{}}}, CheckOptions: o, library: &library{}, skipped: map[string]map[string]bool{}}
	var all []manifest
	for _, in := range inputs {
		found, err := parseManifests(in.Name, in.Data)
		if err == nil && len(found) == 0 {
			err = &cel.SourceError{File: in.Name, Problem: "the file has no manifest"}
		}
		if err != nil {
			c.problems(in.Name, err)
		}
		all = append(all, found...)
	}
	c.library.manifests = slices.DeleteFunc(slices.Clone(all), func(m manifest) bool { return m.kind() != crdKind && m.kind() != "Namespace" })
	if c.loadRules() {
		for _, m := range all {
			if err := c.check(ctx, m); err != nil {
				c.problems(m.file, err)
			}
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(c.skipped)) {
		names := strings.Join(slices.Sorted(maps.Keys(c.skipped[reason])), ", ")
		c.report.Notes = append(c.report.Notes, Problem{Kind: KindNotJudged, Message: fmt.Sprintf("not checked without %s: %s", reason, names)})
	}
	c.report.summarize()
	return c.report, ctx.Err()
}

type checker struct {
	runner
	CheckOptions
	library *library
	judges  []manifestJudge
	// skipped has the names of what could not be judged, by what it needs.
	skipped map[string]map[string]bool
}

// manifestJudge is one source of rules. Its verdict leaves out the rules that need a cluster.
type manifestJudge func(context.Context, *kind, *cel.Request) cel.Verdict

// What a rule can need that a manifest does not have.
const (
	needsOld       = "the existing object"
	needsUser      = "the requesting user"
	needsLive      = "the live state"
	needsNamespace = "the manifest of the Namespace"
	needsParams    = "their parameters"
	needsServer    = "an API server for their match conditions"
	needsCRD       = "their CRD"
)

func (c *checker) skip(needs, name string) {
	if c.skipped[needs] == nil {
		c.skipped[needs] = map[string]bool{}
	}
	c.skipped[needs][name] = true
}

func (c *checker) check(ctx context.Context, m manifest) error {
	version, err := schema.ParseGroupVersion(m.apiVersion())
	if err != nil || version.Empty() || m.kind() == "" {
		return m.errorf(nil, "this is not a Kubernetes manifest: it needs apiVersion and kind")
	}
	object, err := m.object()
	if err != nil {
		return err
	}
	k, err := c.kindOf(version, m)
	if err != nil {
		return err
	}
	result := CaseResult{Rule: m.file, Name: strings.TrimSpace(m.kind() + " " + m.name()), At: m.source().at()}
	r := c.request(k, object)
	// The API server evaluates no rule on an object that fails schema validation.
	layer := LayerResult{Layer: "schema", Verdict: cel.Deny}
	for _, f := range slices.Backward(k.checkWhole(r.Object)) {
		result.At, layer.Failures = m.source().at(f.path...), slices.Insert(layer.Failures, 0, f.problem)
	}
	if r.Name == "" && m.field("metadata", "generateName").Value == "" {
		layer.Failures = append(layer.Failures, "metadata.name: Required value")
	}
	if len(layer.Failures) == 0 {
		layer = c.judge(ctx, m, k, r, &result.At)
	}
	result.Layers, result.Passed = []LayerResult{layer}, len(layer.Failures) == 0
	c.report.Cases = append(c.report.Cases, result)
	return nil
}

// kindOf returns a kind without a schema if the CRD is not known. Policies can still judge it.
func (c *checker) kindOf(version schema.GroupVersion, m manifest) (*kind, error) {
	k, err := c.library.kindOf(version, m.kind())
	switch {
	case k != nil && k.name == m.kind() || err != nil:
		return k, err
	case version.Group == v1alpha1.Group:
		return nil, m.errorf([]string{"kind"}, "Quorate has no kind %s in %s", m.kind(), version)
	case m.kind() != crdKind:
		c.skip(needsCRD, m.kind()+"."+version.String())
	}
	k = guessKind(version.WithKind(m.kind()))
	k.namespaced = m.kind() != crdKind
	return k, nil
}

func (c *checker) request(k *kind, object map[string]any) *cel.Request {
	if u := (unstructured.Unstructured{Object: object}); k.namespaced && u.GetNamespace() == "" {
		u.SetNamespace(cmp.Or(c.Namespace, corev1.NamespaceDefault))
	}
	object = k.complete(object, "", false)
	if k.hasStatus && k.structural != nil {
		delete(object, "status")
	}
	r := &cel.Request{Operation: cel.Create, Resource: k.resource.Resource, User: DefaultUser, Object: object, Now: c.Now, Authorizer: granted{}}
	r.Namespace, r.Name = identity(object, nil)
	r.NamespaceLabels = labels.Set{corev1.LabelMetadataName: r.Namespace}
	if namespace, ok := c.library.find("Namespace", r.Namespace); ok {
		for label := range slices.Chunk(namespace.field("metadata", "labels").Content, 2) {
			r.NamespaceLabels[label[0].Value] = label[len(label)-1].Value
		}
	}
	return r
}

// judge moves at to the field of the first objection.
func (c *checker) judge(ctx context.Context, m manifest, k *kind, r *cel.Request, at *Position) LayerResult {
	var findings []cel.Finding
	for _, judge := range c.judges {
		v := judge(ctx, k, r)
		findings = append(findings, v.Findings...)
		for _, f := range v.Audited {
			v.Warnings = append(v.Warnings, f.Message)
		}
		for _, warning := range v.Warnings {
			c.report.Notes = append(c.report.Notes, Problem{Kind: KindWarning, At: m.source().at(), Message: warning})
		}
	}
	if k.resource == v1alpha1.GroupVersion.WithResource(v1alpha1.ResourceAdmissionRules) {
		if _, err := c.library.readOwnRule(c.fsys, m); err != nil {
			for _, one := range flatten(err) {
				position, message := positionOf(one, *at)
				*at, findings = position, append(findings, cel.Finding{Outcome: cel.Deny, Message: message})
			}
		}
	}
	layer := LayerResult{Layer: "rules", Verdict: cel.VerdictOf(findings).Outcome}
	for i, f := range findings {
		if i == 0 && f.Field != "" {
			*at = m.source().at(splitPath(f.Field)...)
		}
		if f.Outcome == cel.RuleError {
			f.Message = fmt.Sprintf("rule %s could not be evaluated: %s", f.Rule, f.Message)
		}
		layer.Failures = append(layer.Failures, strings.TrimPrefix(f.Field+": "+f.Message, ": "))
	}
	return layer
}
