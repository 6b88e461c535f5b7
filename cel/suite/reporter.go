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
)

// reporter adds the problems and warnings of files to a report.
type reporter struct {
	fsys   fs.FS
	report *Report
}

func (r *reporter) problems(file string, err error) {
	for _, one := range flatten(err) {
		at, message := positionOf(one, Position{File: file})
		if at.Line == 0 {
			at = locate(r.fsys, at, message)
		}
		p := Problem{Kind: KindFile, At: at, Message: message}
		if !slices.Contains(r.report.Problems, p) { // defaults are in many cases
			r.report.Problems = append(r.report.Problems, p)
		}
	}
}

func (r *reporter) warn(at Position, message string) {
	if p := (Problem{Kind: KindWarning, At: at, Message: message}); !slices.Contains(r.report.Notes, p) {
		r.report.Notes = append(r.report.Notes, p)
	}
}

// review reports what a cluster would refuse in the manifests that define rules, and returns those
// that cannot be used. A rule that costs too much can be evaluated, and an older cluster may accept
// it, so that is an error only in a CRD that is being tested.
func (r *reporter) review(l *library, manifests []manifest, isTested func(manifest) bool) (unusable []manifest) {
	for _, m := range manifests {
		isDefinition := slices.Contains([]string{crdKind, policyKind, bindingKind}, m.kind())
		if !isDefinition && !slices.Contains([]string{admissionv1.GroupName, apiextensionsv1.GroupName, v1alpha1.Group}, m.group()) {
			continue
		}
		k, err := l.resolve(m)
		var faults []fault
		switch {
		case err != nil, !isDefinition:
		case k.builtIn == nil:
			err = m.errorf([]string{"apiVersion"}, "apiVersion: %s has no kind %s", m.apiVersion(), m.kind())
		default:
			_, faults, err = k.read(m)
		}
		for _, f := range only(faults, tooCostly) {
			if isTested(m) {
				r.problems(m.file, m.faultsOf([]fault{f}))
			} else {
				r.warn(m.source().at(f.path...), f.problem)
			}
		}
		if err = errors.Join(err, m.faultsOf(slices.DeleteFunc(faults, ofClass(tooCostly)))); err != nil {
			r.problems(m.file, err)
			unusable = append(unusable, m)
		} else {
			r.warnOfNoEffect(l, m)
		}
	}
	return unusable
}

// warnOfNoEffect reports a policy or a binding that a cluster accepts, but that cannot apply.
func (r *reporter) warnOfNoEffect(l *library, m manifest) {
	match := map[string]string{policyKind: "matchConstraints", bindingKind: "matchResources"}[m.kind()]
	if l.lacksPolicy(m) {
		r.warn(m.source().at("spec", "policyName"), fmt.Sprintf("spec.policyName: no file has the policy %q, so this binding has no effect", m.field("spec", "policyName").Value))
	}
	for i, node := range m.field("spec", match, "resourceRules").Content {
		rule := manifest{m.file, node}
		for j, resource := range rule.field("resources").Content {
			if name, _, _ := strings.Cut(resource.Value, "/"); l.matchesNothing(rule.values("apiGroups"), rule.values("apiVersions"), name) {
				r.warn(m.source().position(resource),
					fmt.Sprintf("spec.%s.resourceRules[%d].resources[%d]: %q matches nothing in these API groups and versions; %s",
						match, i, j, name, l.hintFor(name)))
			}
		}
	}
}
