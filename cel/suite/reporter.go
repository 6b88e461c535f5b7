package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
)

// Reporter adds the problems and warnings of files to a report.
type Reporter struct {
	FS     fs.FS
	Report *results.Report
	// isReported keeps a problem from being repeated, such as one in the defaults of many cases.
	isReported map[results.Problem]bool
}

// NewReporter returns a reporter with an empty report. Its copies share that report.
func NewReporter(fsys fs.FS) Reporter {
	return Reporter{FS: fsys, Report: &results.Report{Cases: []results.CaseResult{}}, isReported: map[results.Problem]bool{}}
}

func (r *Reporter) addOnce(list *[]results.Problem, p results.Problem) {
	if !r.isReported[p] {
		*list, r.isReported[p] = append(*list, p), true
	}
}

func (r *Reporter) Problems(file string, err error) {
	for _, one := range manifestfile.Flatten(err) {
		at, message := manifestfile.PositionOf(one, manifestfile.Position{File: file})
		if at.Line == 0 {
			at = manifestfile.Locate(r.FS, at, message)
		}
		r.addOnce(&r.Report.Problems, results.Problem{Kind: results.KindFile, At: at, Message: message})
	}
}

func (r *Reporter) Warn(at manifestfile.Position, message string) {
	r.addOnce(&r.Report.Notes, results.Problem{Kind: results.KindWarning, At: at, Message: message})
}

// Review reports what a cluster would refuse in the manifests that define rules, and returns those
// that cannot be used. A rule that costs too much can be evaluated, and an older cluster may accept
// it, so that is an error only in a CRD that is being tested.
func (r *Reporter) Review(l *standin.Library, manifests []manifestfile.Manifest, isTested func(manifestfile.Manifest) bool) (unusable []manifestfile.Manifest) {
	for _, m := range manifests {
		isDefinition := slices.Contains([]string{standin.CRDKind, standin.PolicyKind, standin.BindingKind}, m.Kind())
		if !isDefinition && !slices.Contains([]string{admissionv1.GroupName, apiextensionsv1.GroupName, v1alpha1.Group}, m.Group()) {
			continue
		}
		k, err := l.Resolve(m)
		var faults []manifestfile.Fault
		switch {
		case err != nil, !isDefinition:
		case k.BuiltIn == nil:
			err = m.Errorf([]string{"apiVersion"}, "apiVersion: %s has no kind %s", m.APIVersion(), m.Kind())
		default:
			_, faults, err = k.Read(m)
		}
		for _, f := range manifestfile.Only(faults, manifestfile.TooCostly) {
			if isTested(m) {
				r.Problems(m.File, m.FaultsOf([]manifestfile.Fault{f}))
			} else {
				r.Warn(m.Source().At(f.Path...), f.Problem)
			}
		}
		if err = errors.Join(err, m.FaultsOf(slices.DeleteFunc(faults, manifestfile.OfClass(manifestfile.TooCostly)))); err != nil {
			r.Problems(m.File, err)
			unusable = append(unusable, m)
		} else {
			r.WarnOfNoEffect(l, m)
		}
	}
	return unusable
}

// WarnOfNoEffect reports a policy or a binding that a cluster accepts, but that cannot apply.
func (r *Reporter) WarnOfNoEffect(l *standin.Library, m manifestfile.Manifest) {
	match := map[string]string{standin.PolicyKind: "matchConstraints", standin.BindingKind: "matchResources"}[m.Kind()]
	if l.LacksPolicy(m) {
		r.Warn(m.Source().At("spec", "policyName"), fmt.Sprintf("spec.policyName: no file has the policy %q, so this binding has no effect", m.Field("spec", "policyName").Value))
	}
	for i, node := range m.Field("spec", match, "resourceRules").Content {
		rule := manifestfile.Manifest{File: m.File, Node: node}
		for j, resource := range rule.Field("resources").Content {
			if name, _, _ := strings.Cut(resource.Value, "/"); l.MatchesNothing(rule.Values("apiGroups"), rule.Values("apiVersions"), name) {
				r.Warn(m.Source().Position(resource),
					fmt.Sprintf("spec.%s.resourceRules[%d].resources[%d]: %q matches nothing in these API groups and versions; %s",
						match, i, j, name, l.HintFor(name)))
			}
		}
	}
}
