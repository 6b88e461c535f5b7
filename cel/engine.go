package cel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/internal/crdwalk"
	"github.com/quorate/quorate/cel/resources"
)

// EngineRule is the rule ID of findings that are about the request or the engine
// itself.
const EngineRule = "engine"

// Engine judges requests as the webhook does: by the rules in the generated CRDs,
// with the API server's own meaning and texts, and by the rules that only the
// webhook can judge. It is immutable and safe for concurrent use. The zero Engine has no rules.
type Engine struct {
	group     string
	order     Order
	resources map[string]*resourceRules
	// userRules has the AdmissionRules of each resource, in the order of their evaluation.
	userRules map[string][]*gateRule
}

// resourceRules are the rules of one resource.
type resourceRules struct {
	group, kind string
	trees       map[string]*crdwalk.Tree // by served version
	storage     string                   // the version of an object that names none
	gates       []*gateRule              // in catalogue order
}

// Judge gives the verdict on a request. The webhook, the audit, the controllers and the commands all call it.
//
// The engine's own rules share one cost budget, as in the API server. Each AdmissionRule has a budget of its own, and can only
// add to their findings. A resource without rules is allowed. What goes wrong in judging, a panic or the context's deadline
// included, is a RuleError: it never passes for an allowance.
func (e *Engine) Judge(ctx context.Context, r *Request) (v Verdict) {
	rules, userRules := e.resources[r.Resource], e.userRules[r.Resource]
	if rules == nil && userRules == nil {
		return VerdictOf(nil)
	}
	defer func() {
		if p := recover(); p != nil {
			v = engineError(fmt.Errorf("the engine failed: %v", p))
		}
	}()
	vars, err := e.newVars(r)
	if err != nil {
		return engineError(err)
	}
	var schemaWarnings []string
	if rules != nil {
		if unread := vars.readAhead(rules.gates); unread != nil {
			v = engineError(unread)
			v.Unread = unread
			return v
		}
		v.Findings, schemaWarnings = rules.judgeBySchema(ctx, r, vars.kind.Version)
		vars.judge(ctx, rules.gates, &v)
		e.order.Sort(v.Findings)
	}
	vars.judgeUserRules(ctx, userRules, &v)
	// These describe a change that happens, so they would mislead beside a refusal.
	if v.Outcome = VerdictOf(v.Findings).Outcome; v.Outcome != Allow {
		v.Warnings, v.Audited = nil, nil
	}
	v.Warnings = append(schemaWarnings, v.Warnings...)
	return v
}

func engineError(err error) Verdict {
	return VerdictOf([]Finding{{Rule: EngineRule, Outcome: RuleError, Message: err.Error()}})
}

// judgeBySchema evaluates the rules that a version of the CRD holds.
func (rules *resourceRules) judgeBySchema(ctx context.Context, r *Request, version string) (findings []Finding, warnings []string) {
	tree := rules.trees[version]
	if tree == nil || r.Operation == Delete {
		return nil, nil
	}
	found, warnings := tree.Judge(ctx, r.Object, r.replaced())
	for _, f := range found {
		finding := Finding{Rule: cmp.Or(f.Rule, EngineRule), Outcome: Deny, Message: f.Message, Field: f.Field, Reason: f.Reason}
		if f.IsError {
			finding.Outcome = RuleError
		}
		findings = append(findings, finding)
	}
	return findings, warnings
}

// newVars checks a request, and returns the variables that its rules share.
func (e *Engine) newVars(r *Request) (*gateVars, error) {
	if err := r.complete(); err != nil {
		return nil, err
	}
	rules := e.resources[r.Resource]
	if rules == nil { // AdmissionRules apply only to Quorate's kinds.
		return &gateVars{request: r, kind: v1alpha1.GroupVersion.WithKind(textAt(r.subject(), "kind"))}, nil
	}
	version, err := rules.version(r)
	return &gateVars{request: r, kind: schema.GroupVersionKind{Group: rules.group, Version: version, Kind: rules.kind}}, err
}

// subject returns the object that the request is about.
func (r *Request) subject() map[string]any {
	if r.Operation == Delete {
		return r.OldObject
	}
	return r.Object
}

// ErrBadRequest says that a request is not one that rules can be judged on.
var ErrBadRequest = errors.New("the request cannot be evaluated")

// complete checks that the objects are there which the operation has. Rules over
// a missing one would be skipped, that is, allow.
func (r *Request) complete() error {
	if !slices.Contains(Subresources(), r.Subresource) {
		return fmt.Errorf("%w: unknown subresource %q", ErrBadRequest, r.Subresource)
	}
	wantNew, wantOld := r.Operation != Delete, r.Operation != Create
	switch {
	case r.Operation != Create && r.Operation != Update && r.Operation != Delete:
		return fmt.Errorf("%w: unknown operation %q", ErrBadRequest, r.Operation)
	case wantNew && r.Object == nil:
		return fmt.Errorf("%w: %s without object", ErrBadRequest, r.Operation)
	case wantOld && r.OldObject == nil:
		return fmt.Errorf("%w: %s without old object", ErrBadRequest, r.Operation)
	}
	return nil
}

// version is the one the object is written in, of those that are served.
func (rules *resourceRules) version(r *Request) (string, error) {
	apiVersion, _ := r.subject()["apiVersion"].(string)
	if apiVersion == "" || resources.IsBuiltIn(r.Resource) { // the API server converts those to the one version that rules know
		return rules.storage, nil
	}
	version, ok := strings.CutPrefix(apiVersion, rules.group+"/")
	if _, served := rules.trees[version]; !ok || !served {
		return "", fmt.Errorf("%w: no rules for apiVersion %q", ErrBadRequest, apiVersion)
	}
	return version, nil
}

// Handles reports whether there is a rule for such requests. CRD rules are judged
// on CREATE and UPDATE, whatever the subresource.
func (e *Engine) Handles(resource string, op Operation, subresource string) bool {
	covers := func(g *gateRule) bool { return g.rule.Covers(op, subresource) }
	if rules := e.resources[resource]; rules != nil {
		for _, tree := range rules.trees {
			if !tree.IsEmpty() && op != Delete {
				return true
			}
		}
		if slices.ContainsFunc(rules.gates, covers) {
			return true
		}
	}
	return slices.ContainsFunc(e.userRules[resource], covers)
}

// replaced returns the object that an update replaces, or a nil interface.
func (r *Request) replaced() any {
	if r.Operation != Update {
		return nil
	}
	return r.OldObject
}
